"""Write files atomically, read JSON, and hash files.

The modules ``tensors``, ``tables``, ``yaml_files`` and ``tensorrt_weights`` safely read untrusted files of these
formats. ``compressed`` defines the compressed safetensors files of stored runs. ``package_files`` locates the files
that are distributed with the library.
"""

import errno
import hashlib
import json
import os
import re
import tempfile
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from glob import escape
from pathlib import Path
from secrets import token_hex
from shutil import rmtree
from typing import Any

from supcore.errors import SupError, file_errors
from supcore.utils.files.destinations import destination, is_stream, keep_access, write_stream


@contextmanager
def atomic_path(path: str | Path) -> Iterator[Path]:
    """Yield a temporary path in the same folder; rename it to ``path`` on success, remove it on failure.

    The temporary name keeps the suffix, from which writers infer the format. After a power failure within the block,
    ``path`` is either the old file or the complete new file. Once the block has ended, the new file is on disk.

    If ``path`` is a symlink, its target is replaced. The new file keeps the permissions and the group of the old file.
    A device or a pipe is written to instead of being replaced.
    """
    path = Path(path)
    with file_errors(f"{path}: cannot write here", "free space or choose another folder"):
        target = destination(path)
        folder = Path(tempfile.gettempdir()) if is_stream(target) else target.parent
        folder.mkdir(parents=True, exist_ok=True)
        temporary = folder / f".{target.stem}.{token_hex(4)}{path.suffix}"
        temporary.touch(exist_ok=False)
    try:
        yield temporary
        _run_checks()
        _put(temporary, target)
    except OSError as error:
        is_about_another_file = error.filename is not None and Path(error.filename) not in (temporary, target)
        if is_about_another_file:
            raise
        raise SupError(
            f"{path}: writing failed ({error.strerror or error}); free space or choose another folder"
        ) from error
    finally:
        temporary.unlink(missing_ok=True)


@contextmanager
def atomic_folder(path: str | Path) -> Iterator[Path]:
    """Create a folder atomically, like :func:`atomic_path`. An existing folder may contain only hidden files."""
    path = Path(path)
    with file_errors(f"{path}: cannot be created", "choose another folder"):
        target = destination(path)
        target.parent.mkdir(parents=True, exist_ok=True)

    # An existing folder is kept, since it may be a mount point. The new files are moved into it.
    if target.is_dir():
        if has_files(target):
            raise OSError(errno.ENOTEMPTY, os.strerror(errno.ENOTEMPTY), str(path))
        with atomic_files(target) as unfinished:
            yield unfinished
        return

    with file_errors(f"{path}: cannot be created", "choose another folder"):
        temporary = tempfile.TemporaryDirectory(prefix=f".{target.name}.", dir=target.parent)
    with temporary as folder_name:
        finished = Path(folder_name, target.name)
        finished.mkdir()
        yield finished
        _run_checks()
        publish(finished, target)


@contextmanager
def atomic_files(folder: str | Path) -> Iterator[Path]:
    """Yield a temporary folder. On success, move its files to ``folder``, replacing files with the same names."""
    folder = Path(folder)
    with file_errors(f"{folder}: cannot write here", "free space or choose another folder"):
        folder.mkdir(parents=True, exist_ok=True)
        temporary = tempfile.TemporaryDirectory(prefix=".unfinished.", dir=folder)
    with temporary as folder_name:
        unfinished = Path(folder_name)
        yield unfinished
        _run_checks()
        for file in sorted(unfinished.rglob("*")):
            target = folder / file.relative_to(unfinished)
            if file.is_dir():
                target.mkdir(exist_ok=True)
            else:
                _put(file, destination(target))


def has_files(folder: Path) -> bool:
    """Return whether a folder has any non-hidden entry. Hidden files are often left by the system or by crashes."""
    return any(not entry.name.startswith(".") for entry in folder.iterdir())


def _put(finished: Path, target: Path) -> None:
    """Move a finished file to its :func:`~supcore.utils.files.destinations.destination`, or write it to a stream."""
    if is_stream(target):
        write_stream(finished, target)
        return
    keep_access(finished, target)
    publish(finished, target)


_checks: list[Callable[[], None]] = []  # callbacks that raise an error to prevent a file from being written


def _run_checks() -> None:
    for check in _checks:
        check()


@contextmanager
def checked_writes(check: Callable[[], None]) -> Iterator[None]:
    """Within the block, call ``check`` before each atomic write is committed. If it raises, the old file is kept."""
    _checks.append(check)
    try:
        yield
    finally:
        _checks.remove(check)


def checks_of_writes() -> tuple[Callable[[], None], ...]:
    """Return the active :func:`checked_writes` callbacks, for passing to the worker processes of a job."""
    return tuple(_checks)


def check_output(path: Path) -> None:
    """Check that an output file can be written, before starting the computation that produces it.

    Raises:
        SupError: the path is a folder, or nothing can be written there.
    """
    if path.is_dir():
        raise SupError(f"{path}: is a folder; add the name of a file")
    with file_errors(f"{path}: cannot be written", "choose another file"):
        target = destination(path)

    # Missing folders will be created, so check the deepest existing ancestor.
    existing = next(folder for folder in target.absolute().parents if os.access(folder, os.F_OK))
    if not existing.is_dir():
        raise SupError(f"{path}: cannot be written, since {existing} is not a folder; choose another folder")
    if not os.access(existing, os.W_OK | os.X_OK):
        raise SupError(f"{path}: cannot be written, since {existing} is not writable; choose another folder")


def remove_leftovers(path: str | Path) -> None:
    """Delete temporary files and folders that killed writers of ``path`` left. No writer may still be running."""
    with suppress(OSError):
        path = destination(Path(path))
        random_part = "[a-z0-9_]" * 8  # matches the random part of `atomic_path` and `tempfile` names
        for leftover in path.parent.glob(f".{escape(path.stem)}.{random_part}{escape(path.suffix)}"):
            if leftover.is_dir() and not leftover.is_symlink():
                rmtree(leftover)
            else:
                leftover.unlink(missing_ok=True)


def publish(finished: Path, path: Path) -> None:
    """Sync a finished file or folder to disk and rename it to ``path``, so that a power failure cannot truncate it."""
    for part in [*finished.rglob("*"), finished]:
        _force_to_disk(part)
    finished.replace(path)
    _force_to_disk(path.parent)


def _force_to_disk(path: Path) -> None:
    """Flush the content of a file, or the entries of a folder, to disk."""
    handle = os.open(path, os.O_RDONLY)
    try:
        os.fsync(handle)
    except OSError:
        if not path.is_dir():  # some file systems cannot sync folders
            raise
    finally:
        os.close(handle)


def write_text(path: str | Path, text: str) -> None:
    """Write ``text`` as UTF-8, atomically."""
    with atomic_path(path) as temporary:
        temporary.write_text(text, encoding="utf-8")


def write_json(path: str | Path, content: Any) -> None:
    """Write ``content`` as indented JSON with sorted keys, atomically."""
    write_text(path, json.dumps(content, indent=2, sort_keys=True, default=str) + "\n")


def require_regular(path: str | Path) -> None:
    """Raise an OSError if the path is a pipe or a device, since reading from it could block forever."""
    path = Path(path)
    if path.exists() and not (path.is_file() or path.is_dir()):
        raise OSError(errno.EINVAL, "not a regular file", str(path))


def read_json(path: str | Path) -> Any:
    """Read and parse a JSON file.

    Raises:
        OSError: the file cannot be read.
        ValueError: the file is not valid Unicode or JSON, or is nested too deeply.
    """
    require_regular(path)
    try:
        return json.loads(Path(path).read_bytes())  # parsing bytes also accepts a byte-order mark and UTF-16
    except RecursionError as error:
        raise ValueError("nests too deep") from error


def sha256(path: str | Path) -> str:
    """Return the hexadecimal SHA-256 hash of a file's content."""
    with Path(path).open("rb") as stream:
        return hashlib.file_digest(stream, "sha256").hexdigest()


def is_sha256(value: Any) -> bool:
    """Return whether a value is a string of 64 lowercase hexadecimal digits, as :func:`sha256` returns."""
    return isinstance(value, str) and re.fullmatch("[0-9a-f]{64}", value) is not None
