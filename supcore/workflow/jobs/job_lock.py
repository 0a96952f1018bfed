"""Re-export :func:`lock_job`, the file lock that prevents two processes from running the same job."""

import logging

from supcore.utils._cache.compute_once import lock_job

__all__ = ["lock_job"]

logger = logging.getLogger(__name__)
