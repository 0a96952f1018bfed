"""Write a job's log messages to its log file and to the terminal."""

import logging
import os
import sys
from contextlib import suppress
from pathlib import Path

from supcore.errors import SupError
from supcore.workflow.console import is_new_warning

# The loggers for supcore's messages and for Python warnings, such as PyTorch's about nondeterministic operations.
_LOGGERS = ("supcore", "py.warnings")


def open_log(path: Path) -> logging.Logger:
    """Start logging to a new file and to the terminal, and return the logger.

    Raises:
        OSError: the file cannot be written.
    """
    path.parent.mkdir(parents=True, exist_ok=True)
    path.unlink(missing_ok=True)
    file = _LogFile(path, encoding="utf-8")
    terminal = _Terminal(sys.stderr)

    with_time = logging.Formatter("%(asctime)s %(message)s", "%H:%M:%S")
    file.setFormatter(with_time)
    terminal.setFormatter(with_time)
    terminal.addFilter(lambda record: record.levelno != logging.WARNING or is_new_warning(record.getMessage()))

    logging.captureWarnings(True)
    for name in _LOGGERS:
        logging.getLogger(name).addHandler(file)
        logging.getLogger(name).addHandler(terminal)
    log = logging.getLogger("supcore")
    log.setLevel(logging.INFO)
    return log


def name_job_in_terminal(name: str) -> None:
    """Prefix progress messages with the job's name, because concurrent jobs share the terminal."""
    for handler in logging.getLogger("supcore").handlers:
        if isinstance(handler, _Terminal):
            handler.job_name = name


def check_newest(log: Path, opened: os.stat_result) -> None:
    """Raise ``SupError`` if a newer process of the same job has replaced the log file.

    If only Snakemake is killed, its jobs keep running, and the next run may start the same job with other parameters.
    Without this check, the older process could overwrite the results of the newer one.

    Args:
        log: the log file.
        opened: the ``stat`` result of the log file when this process opened it.
    """
    with suppress(OSError):
        if os.path.samestat(log.stat(), opened):
            return
    raise SupError(f"{log}: a newer process runs this job; this one stops without saving results")


class _Terminal(logging.StreamHandler):
    """A log handler for the terminal that prefixes progress messages with the job's name."""

    job_name = ""

    def format(self, record: logging.LogRecord) -> str:
        line = super().format(record)
        if record.levelno != logging.INFO or not self.job_name:
            return line
        time, _, message = line.partition(" ")
        return f"{time} {self.job_name}: {message.removeprefix('result: ')}"


class _LogFile(logging.FileHandler):
    """A log file handler. If writing fails, it prints one warning, and the job continues without a log file."""

    def handleError(self, record: logging.LogRecord) -> None:  # noqa: N802, overrides a method of logging.Handler
        for name in _LOGGERS:
            logging.getLogger(name).removeHandler(self)
        sys.stderr.write(f"warning: {self.baseFilename}: the log ends here ({sys.exception()})\n")
