"""Print the errors and warnings of a run: each once, and without a traceback."""

import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from tempfile import NamedTemporaryFile
from typing import NoReturn

# The environment variable with the path of a file that lists the warnings that a run and its jobs have shown so far.
_SHOWN_WARNINGS = "SUPCORE_SHOWN_WARNINGS"
_shown: set[str] = set()  # replaces that file outside of a run


@contextmanager
def sharing_warnings() -> Iterator[None]:
    """Within the block, let this process and its local jobs show each warning only once."""
    if _SHOWN_WARNINGS in os.environ:
        yield
        return
    with NamedTemporaryFile(prefix="supcore-warnings-") as file:
        os.environ[_SHOWN_WARNINGS] = file.name
        try:
            yield
        finally:
            del os.environ[_SHOWN_WARNINGS]


def is_new_warning(text: str) -> bool:
    """Return whether a warning is shown for the first time in this run, and remember it."""
    warning = " ".join(text.split()).removeprefix("warning: ").removeprefix("Warning: ")
    path = os.environ.get(_SHOWN_WARNINGS)
    if not path:
        is_new = warning not in _shown
        _shown.add(warning)
        return is_new
    with suppress(OSError), Path(path).open("r+", encoding="utf-8", errors="backslashreplace") as shown_warnings:
        if warning in shown_warnings.read().splitlines():
            return False
        shown_warnings.write(f"{warning}\n")
    return True


def warn_once(warning: str) -> None:
    """Print a warning, unless this run or one of its jobs has printed it."""
    from snakemake.logging import logger

    if is_new_warning(warning):
        logger.warning(warning)


def workflow_error(problem: object) -> Exception:
    """Return a ``WorkflowError`` for invalid user input that is found while a Snakefile is parsed."""
    from snakemake import exceptions

    class WorkflowError(exceptions.WorkflowError):
        # Snakemake reads the source location from the traceback, so the traceback is hidden.
        __traceback__ = property(lambda self: None, lambda self, value: None)

    return WorkflowError(str(problem))


def stop(problem: object) -> NoReturn:
    """End the invocation from an input function. After an exception, Snakemake might accept the job's old outputs."""
    print(f"Error: {problem}", file=sys.stderr, flush=True)
    raise SystemExit(1)
