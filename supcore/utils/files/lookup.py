"""Test what a path is and list folders, without mistaking a path that cannot be examined for a missing one.

The methods of ``Path`` return False, or list nothing, after any error. A folder without permission would then look
empty, and its pairs would be omitted silently.
"""

import errno
import os
import re
import stat
from collections.abc import Iterator
from contextlib import contextmanager
from fnmatch import fnmatchcase
from pathlib import Path, PurePosixPath

from supcore.errors import UnreadableError

_MISSING = (errno.ENOENT, errno.ENOTDIR, errno.ELOOP, errno.ENAMETOOLONG)
_OF_FILE_SYSTEM = "lost+found"  # at the top of many disks, and closed to every user


def unreadable(error: OSError, path: str | Path = "") -> UnreadableError:
    """Return the error for a file or folder that cannot be read. ``path`` is named if ``error`` names no file."""
    return UnreadableError(f"{error.filename or path}: cannot be read ({error.strerror or error}); fix its permissions")


@contextmanager
def reading(path: str | Path) -> Iterator[None]:
    """Turn an OSError into the error :func:`unreadable`, while ``path`` or the files below it are read."""
    try:
        yield
    except OSError as error:
        raise unreadable(error, path) from error


def is_missing(error: OSError) -> bool:
    """Return whether an error shows that a path does not exist, rather than that it cannot be read."""
    return error.errno in _MISSING


def exists(path: Path) -> bool:
    """Return whether the path exists. Raises an OSError if that cannot be determined."""
    return bool(_mode(path))


def is_file(path: Path) -> bool:
    """Return whether the path is a regular file. Raises an OSError if that cannot be determined."""
    return stat.S_ISREG(_mode(path))


def is_dir(path: Path) -> bool:
    """Return whether the path is a folder. Raises an OSError if that cannot be determined."""
    return stat.S_ISDIR(_mode(path))


def _mode(path: Path) -> int:
    """Return the mode of the path's target, or 0 if there is none."""
    try:
        return path.stat().st_mode
    except ValueError:  # a null character
        return 0
    except OSError as error:
        if is_missing(error):
            return 0
        raise


def matching(folder: Path, pattern: str) -> Iterator[Path]:
    """Yield the paths that match a glob pattern. Raises an OSError if a folder that may contain some cannot be read.

    Unlike in ``Path.glob``, ``**`` follows symlinks, and wildcards do not match a leading dot.
    """
    if PurePosixPath(pattern).name == "**" and not pattern.endswith("/"):
        pattern += "/*"
    beginning, stars, rest = pattern.partition("**/")
    for start in _matching_names(folder, PurePosixPath(beginning).parts):
        if not stars:
            yield start
            continue
        for inner in _folders(start, frozenset()):
            yield from matching(inner, rest)


def _matching_names(path: Path, patterns: tuple[str, ...]) -> Iterator[Path]:
    """Yield the paths below ``path`` whose components match one pattern each, including broken symlinks."""
    if not patterns:
        yield path
        return
    pattern, rest = patterns[0], patterns[1:]
    if re.search(r"[*?[]", pattern):
        for entry in _entries(path, with_hidden=pattern.startswith(".")):
            if fnmatchcase(entry.name, pattern):
                yield from _matching_names(path / entry.name, rest)
    elif rest or exists(path / pattern) or (path / pattern).is_symlink():
        yield from _matching_names(path / pattern, rest)


def _folders(folder: Path, outer_folders: frozenset[str]) -> Iterator[Path]:
    """Yield a folder and all its subfolders recursively, following symlinks.

    Args:
        folder: the folder to start from.
        outer_folders: the real paths of its ancestors. Symlinks to these folders are skipped to avoid cycles.
    """
    if not is_dir(folder):
        return
    real_path = os.path.realpath(folder)
    if real_path in outer_folders:
        return
    yield folder
    for entry in _entries(folder):
        if entry.is_symlink() or entry.is_dir():
            yield from _folders(folder / entry.name, outer_folders | {real_path})


def _entries(folder: Path, *, with_hidden: bool = False) -> list[os.DirEntry[str]]:
    """Return the entries of a folder, sorted by name; none if the path is not a folder."""
    if not is_dir(folder):
        return []
    with os.scandir(folder) as listing:
        entries = [entry for entry in listing if with_hidden or not entry.name.startswith(".")]
    return sorted((entry for entry in entries if entry.name != _OF_FILE_SYSTEM), key=lambda entry: entry.name)


def is_readable(path: str | Path) -> bool:
    """Return whether a file or folder exists.

    Raises:
        UnreadableError: that cannot be determined, or the current user may not read the file or list the folder.
    """
    with reading(path):
        if not exists(Path(path)):
            return False
        if not os.access(path, os.R_OK | os.X_OK if is_dir(Path(path)) else os.R_OK):
            raise PermissionError(errno.EACCES, os.strerror(errno.EACCES), str(path))
    return True


def is_readable_folder(path: str | Path) -> bool:
    """Return whether the path is a folder. Raises an error like :func:`is_readable`."""
    return is_readable(path) and is_dir(Path(path))
