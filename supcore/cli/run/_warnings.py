"""Print each warning of ``supcore run`` itself once, although it may start the workflow twice."""

import logging
from collections.abc import Iterator
from contextlib import contextmanager

from supcore.workflow.snakemake_internals import LOGGER


@contextmanager
def each_warning_once() -> Iterator[None]:
    """Within the block, drop repeated warnings of Snakemake and of the library in this process."""
    shown: set[str] = set()

    def is_new(record: logging.LogRecord) -> bool:
        if record.levelno != logging.WARNING:
            return True
        is_repeated = record.getMessage() in shown
        shown.add(record.getMessage())
        return not is_repeated

    # The filters of a logger do not apply to its children, so the library needs a handler.
    library = logging.getLogger("supcore")
    terminal = logging.StreamHandler()
    terminal.addFilter(is_new)
    library.addHandler(terminal)
    LOGGER.addFilter(is_new)
    try:
        yield
    finally:
        LOGGER.removeFilter(is_new)
        library.removeHandler(terminal)
