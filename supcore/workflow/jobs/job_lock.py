"""Let only one process at a time run the same job."""

import logging

from supcore._store.kept import lock_job

__all__ = ["lock_job"]

logger = logging.getLogger(__name__)
