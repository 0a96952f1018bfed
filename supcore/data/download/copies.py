"""Search a user's folder for files and datasets, regardless of the subfolders that unpacking has created."""

import os
from collections import deque
from collections.abc import Iterator, Sequence
from pathlib import Path

from supcore.errors import SupError

# The search depth limit. It exceeds the depth of any weights archive, but avoids searching a whole symlinked disk.
DEEPEST = 8


def folders_below(top: Path, depth: int = DEEPEST) -> Iterator[Path]:
    """Yield a folder and its subfolders up to ``depth`` levels deep, in breadth-first order.

    Symlinks are followed, and each folder is yielded once. Hidden and unreadable folders are not searched.
    """
    seen = set()
    waiting = deque([(top, 0)])
    while waiting:
        folder, level = waiting.popleft()
        place = os.path.realpath(folder)
        if place in seen:
            continue
        seen.add(place)
        yield folder
        if level < depth:
            waiting.extend((Path(entry.path), level + 1) for entry in _entries(folder) if _is_folder(entry))


def files_below(top: Path, depth: int = DEEPEST) -> Iterator[Path]:
    """Yield the non-hidden files in a folder and its subfolders, see :func:`folders_below`."""
    for folder in folders_below(top, depth):
        for entry in _entries(folder):
            if not _is_folder(entry):
                yield Path(entry.path)


def folder_with(top: Path, patterns: Sequence[str], depth: int = 3) -> Path | None:
    """Return the shallowest folder at or below ``top`` in which any glob pattern matches, or None if there is none.

    Raises:
        SupError: two folders at the same depth match, for example with two resolutions of a dataset.
    """
    uppermost = None
    for folder in folders_below(top, depth):
        if uppermost is not None and len(folder.parts) > len(uppermost.parts):
            break
        if not _matches(folder, patterns):
            continue
        if uppermost is not None:
            raise SupError(f"{top}: both {uppermost} and {folder} have {patterns[0]}; specify the one that you want")
        uppermost = folder
    return uppermost


def _matches(folder: Path, patterns: Sequence[str]) -> bool:
    """Return whether any glob pattern matches in a folder. An unreadable folder does not match."""
    try:
        return any(any(folder.glob(pattern)) for pattern in patterns)
    except OSError:  # an unreadable folder, such as lost+found
        return False


def _entries(folder: Path) -> list[os.DirEntry[str]]:
    """Return the non-hidden entries of a folder, sorted by name, or an empty list if the folder is unreadable."""
    try:
        with os.scandir(folder) as entries:
            visible = [entry for entry in entries if not entry.name.startswith(".")]
    except OSError:
        return []
    return sorted(visible, key=lambda entry: entry.name)


def _is_folder(entry: os.DirEntry[str]) -> bool:
    try:
        return entry.is_dir()
    except OSError:
        # Checking a symlink loop raises OSError.
        return False
