"""Print each warning of ``supcore run`` once, whether it comes from planning, from a job or from the summary."""

import logging
import os
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory

from supcore.workflow.jobs.job_log import FOLLOWED
from supcore.workflow.snakemake_internals import LOGGER


class ShownWarnings:
    """The warnings printed so far, stored one per line in a file that local jobs also read and append to."""

    def __init__(self, file: Path) -> None:
        self._file = file
        self._file.touch()

    def filter(self, record: logging.LogRecord) -> bool:
        """Return whether to print a log record, and remember it if it is a new warning."""
        if record.levelno != logging.WARNING:
            return True
        text = _plain(record.getMessage())
        with self._file.open("a+", encoding="utf-8", errors="backslashreplace") as lines:
            lines.seek(0)
            if text in lines.read().splitlines():
                return False
            lines.write(f"{text}\n")
        return True

    def without_repetitions(self, lines: list[str]) -> list[str]:
        """Remove from a summary the warnings that were already printed, with or without the path of a log file."""
        shown = self._file.read_text(encoding="utf-8")
        return [line for line in lines if not (line.startswith("warning: ") and _plain(line) in shown)]


def _plain(warning: str) -> str:
    """Normalize a warning to one line without the ``warning:`` prefix, which is the form that jobs store."""
    return " ".join(warning.split()).removeprefix("warning: ").removeprefix("Warning: ")


@contextmanager
def each_warning_once() -> Iterator[ShownWarnings]:
    """Within the block, drop repeated warnings of Snakemake, the library and the jobs, even if Snakemake restarts."""
    with TemporaryDirectory() as folder:
        file = Path(folder, "warnings.txt")
        shown = ShownWarnings(file)
        os.environ[FOLLOWED] = str(file)

        # The filters of a logger do not apply to its children, so the library needs a handler.
        library = logging.getLogger("supcore")
        terminal = logging.StreamHandler()
        terminal.addFilter(shown)
        library.addHandler(terminal)
        LOGGER.addFilter(shown)
        try:
            yield shown
        finally:
            LOGGER.removeFilter(shown)
            library.removeHandler(terminal)
            del os.environ[FOLLOWED]
