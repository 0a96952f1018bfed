"""Keep characters and paths printable regardless of the terminal's encoding and width."""

import io
import os
import shutil
import sys


def print_any_letter() -> None:
    """Make stdout and stderr escape the characters that the terminal's encoding cannot represent.

    Otherwise, printing a character such as ``…`` on a Latin-1 terminal would raise an error.
    """
    for stream in (sys.stdout, sys.stderr):
        if isinstance(stream, io.TextIOWrapper):
            stream.reconfigure(errors="backslashreplace")


def terminal_width() -> int | None:
    """Return the terminal width in columns, or None for a pipe or a file, where tables must not be shortened."""
    return shutil.get_terminal_size().columns if sys.stdout.isatty() else None


def let_jobs_print_any_letter() -> None:
    """Apply the behavior of :func:`print_any_letter` to child processes."""
    os.environ.setdefault("PYTHONIOENCODING", ":backslashreplace")
