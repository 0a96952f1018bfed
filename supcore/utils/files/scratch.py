"""Provide a temporary folder for large files that is removed even if a cluster's time limit terminates the job."""

import shutil
import signal
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory

_open_folders: set[str] = set()  # a process has only one SIGTERM handler, but blocks can be nested


@contextmanager
def scratch_folder() -> Iterator[Path]:
    """Yield a folder in ``TMPDIR`` that is removed after the block, or when the process receives SIGTERM."""
    with TemporaryDirectory(prefix="supcore-") as folder:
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


def _remove_and_end(number: int, _: object) -> None:
    for folder in list(_open_folders):
        shutil.rmtree(folder, ignore_errors=True)
    signal.signal(number, signal.SIG_DFL)
    signal.raise_signal(number)
