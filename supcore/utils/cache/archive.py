"""Store archived copies of replaced results and checkpoints.

An :class:`Archive` is the store of one result or checkpoint: files or folders whose names share a prefix and end with
a hash. Files are archived as hard links where possible, which requires neither copying nor additional disk space.
"""

import os
import shutil
from collections.abc import Iterable
from contextlib import suppress
from glob import escape
from pathlib import Path

MOST_REPLACED = 3  # the maximum number of archived copies of one result or checkpoint


class Archive:
    """The archived copies of one result or checkpoint, each a file or folder whose name ends with a hash.

    Args:
        stem: the common path prefix of the copies, which precedes the hash.
    """

    def __init__(self, stem: Path) -> None:
        self.stem = stem

    def place(self, digest: str) -> Path:
        """Return the path of the copy whose hash is ``digest``."""
        return self.stem.with_name(f"{self.stem.name}_{digest[:12]}")

    def copies(self) -> list[Path]:
        """Return the paths of all copies, newest first."""
        ages = {}
        for copy in self.stem.parent.glob(f"{escape(self.stem.name)}_{'[0-9a-f]' * 12}"):
            with suppress(OSError):  # another process has moved or deleted the copy
                ages[copy] = -copy.stat().st_mtime_ns
        return sorted(ages, key=ages.__getitem__)


def discard(copies: Iterable[Path]) -> None:
    """Delete the given files and folders, ignoring paths that do not exist."""
    for copy in copies:
        if copy.is_dir():
            shutil.rmtree(copy, ignore_errors=True)
        else:
            copy.unlink(missing_ok=True)


def link_or_copy(source: Path, target: Path, *, may_link: bool = True) -> None:
    """Hard-link or copy a file atomically, or each file of a folder. Do nothing if ``source`` is missing.

    If ``may_link`` is False, the file is always copied, without its timestamps and permissions.
    """
    if source.is_dir():
        target.mkdir(parents=True, exist_ok=True)
        for child in source.iterdir():
            link_or_copy(child, target / child.name, may_link=may_link)
        return
    if not source.is_file() or (target.exists() and source.samefile(target)):
        return
    target.parent.mkdir(parents=True, exist_ok=True)
    unfinished = target.with_name(f".{target.stem}.{os.getpid():08x}{target.suffix}")
    unfinished.unlink(missing_ok=True)
    if may_link:
        with suppress(OSError):  # the target is on another file system, or hard links are unsupported
            os.link(source.resolve(), unfinished)
    try:
        if not unfinished.exists():
            shutil.copyfile(source, unfinished)
        unfinished.replace(target)
    finally:
        unfinished.unlink(missing_ok=True)  # remove a partial copy, for example if the disk is full
