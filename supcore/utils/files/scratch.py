"""Provide a temporary folder for large files that is removed even if its process is terminated or killed."""

import os
import shutil
import signal
import socket
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from tempfile import TemporaryDirectory, gettempdir

from filelock import FileLock

_PREFIX = "supcore-"
_LOCK = ".lock"  # held while the folder is in use
_open_folders: set[str] = set()  # a process has only one SIGTERM handler, but blocks can be nested


@contextmanager
def scratch_folder() -> Iterator[Path]:
    """Yield a folder in ``TMPDIR`` that is removed after the block, or when the process receives SIGTERM.

    The folders of killed processes are removed first.
    """
    _remove_abandoned()
    with TemporaryDirectory(prefix=_PREFIX) as folder, _in_use(Path(folder)):
        _open_folders.add(folder)
        # Do not replace a SIGTERM handler that the program has installed itself.
        is_main = threading.current_thread() is threading.main_thread()
        handles = is_main and signal.getsignal(signal.SIGTERM) is signal.SIG_DFL
        if handles:
            signal.signal(signal.SIGTERM, _remove_and_end)
        try:
            yield Path(folder)
        finally:
            _open_folders.remove(folder)
            if handles:
                signal.signal(signal.SIGTERM, signal.SIG_DFL)


def _marker() -> str:
    """Return the name of the file that marks a scratch folder. It names this computer, whose locks may be local."""
    return f".scratch of {socket.gethostname()}"


@contextmanager
def _in_use(folder: Path) -> Iterator[None]:
    """Lock a folder within the block. Only a locked folder is marked, so that no other process removes it too early."""
    lock = FileLock(folder / _LOCK, fallback_to_soft=False)
    with suppress(OSError):  # the file system has no locks
        lock.acquire(blocking=False)
        (folder / _marker()).touch()
    try:
        yield
    finally:
        lock.release()


def _remove_abandoned() -> None:
    """Remove this user's scratch folders whose process has ended."""
    for folder in Path(gettempdir()).glob(f"{_PREFIX}*"):
        with suppress(OSError):  # includes the `Timeout` of a folder that is in use
            if (folder / _marker()).exists() and not folder.is_symlink() and folder.stat().st_uid == os.getuid():
                with FileLock(folder / _LOCK, blocking=False, fallback_to_soft=False):
                    shutil.rmtree(folder, ignore_errors=True)


def _remove_and_end(number: int, _: object) -> None:
    for folder in list(_open_folders):
        shutil.rmtree(folder, ignore_errors=True)
    signal.signal(number, signal.SIG_DFL)
    signal.raise_signal(number)
