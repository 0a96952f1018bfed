"""Write command output to standard output, devices or pipes, and status messages to stderr."""

import sys
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, redirect_stdout
from pathlib import Path
from shutil import copyfileobj
from tempfile import TemporaryDirectory

import click

from supcore.errors import file_errors
from supcore.utils.files.destinations import destination, is_stream, write_stream

STANDARD_OUTPUT = ("-", "/dev/stdout")
# This key is set in the Click context's `meta` while the output is streamed.
_STREAMING = "supcore.cli.common.streams"


def is_streamed(output: Path) -> bool:
    """Return whether ``output`` is standard output, a device or a pipe, whose name does not indicate a file format."""
    if str(output) in STANDARD_OUTPUT:
        return True
    with file_errors(f"{output}: cannot be written", "choose another file"):
        return is_stream(destination(output))


@contextmanager
def streamed(output: Path, suffixes: Sequence[str]) -> Iterator[Path]:
    """Yield a temporary file, and write its content to standard output, a device or a pipe when the block succeeds.

    If the content goes to standard output, everything that the block prints goes to stderr.

    Args:
        output: standard output, a device or a pipe, see :func:`is_streamed`.
        suffixes: the file extensions that the command can write. The first is used if ``output`` has none of them.
    """
    click.get_current_context().meta[_STREAMING] = True
    suffix = output.suffix
    if suffix not in suffixes:
        suffix = suffixes[0] if suffixes else ""

    is_standard = str(output) in STANDARD_OUTPUT
    with TemporaryDirectory() as folder:
        file = Path(folder, f"output{suffix}")
        if is_standard:
            with redirect_stdout(sys.stderr):
                yield file
        else:
            yield file

        with file_errors(f"{output}: writing failed", "write to a file"):
            if is_standard:
                with file.open("rb") as content:
                    copyfileobj(content, sys.stdout.buffer)
                sys.stdout.flush()
            else:
                write_stream(file, destination(output))


def is_streaming() -> bool:
    """Return whether the running command writes its output to a stream; see :func:`streamed`."""
    context = click.get_current_context(silent=True)
    return context is not None and _STREAMING in context.meta


# ---- messages --------------------------------------------------------------------------------------------------------
def log_line(message: str) -> None:
    """Print a line about the progress of a command on stderr, because results go to stdout."""
    click.echo(message, err=True)


def pluralize(number: int, noun: str) -> str:
    """Format a count with a singular or plural noun, such as ``1 pair`` or ``4 pairs``."""
    return f"{number} {noun}" if number == 1 else f"{number} {noun}s"


def say_written(message: str) -> None:
    """Print a message about a written file on stderr. Print nothing if the output is streamed."""
    if not is_streaming():
        click.echo(message, err=True)
