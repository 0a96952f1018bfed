"""Compute a cached value only once, even if several jobs or runs share its folder.

:func:`keep` lets the first process compute the value while the others wait. :func:`lock_job` is the underlying file
lock, which also prevents two processes from running the same job.
"""

import logging
import os
import socket
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from filelock import FileLock, Timeout

from supcore.errors import SupError

logger = logging.getLogger(__name__)


def keep(
    place: str | Path,
    is_made: Callable[[], bool],
    make: Callable[[], object],
    *,
    work: str,
    minutes: float | None = None,
) -> None:
    """Ensure that a cached value exists. If it is missing, one process computes it while the others wait.

    The value does not affect any result, so it is not a job input. Deleting it does not cause results to be recomputed.

    Args:
        place: the file or folder that stores the value.
        is_made: returns whether the value exists and is up to date.
        make: computes and writes the value.
        work: a description of ``make``, which a waiting process logs.
        minutes: see :func:`lock_job`.
    """
    if is_made():
        return
    with lock_job(place, minutes=minutes, work=work):
        if not is_made():  # another process may have computed the value during the wait
            make()


@contextmanager
def lock_job(
    checkpoint: str | Path, *, minutes: float | None = None, work: str = "running the same job"
) -> Iterator[None]:
    """Acquire the lock ``<checkpoint>.lock``, waiting until the process that holds it releases it or dies.

    A scheduler locks its working directory, but several working directories may share their results. If the file system
    does not support locks, a warning is logged and the job continues.

    Args:
        checkpoint: file or folder that only one process may write.
        minutes: how long to wait; None for no limit.
        work: a description of the other process's activity, for the log.

    Raises:
        OSError: the folder cannot be written.
        SupError: the other process has not finished in time.
    """
    path = Path(f"{checkpoint}.lock")
    path.parent.mkdir(parents=True, exist_ok=True)
    path.touch()
    lock = FileLock(path, fallback_to_soft=False)
    try:
        try:
            lock.acquire(blocking=False)
        except Timeout:
            holder = path.read_text() or "another process"
            limit = "" if minutes is None else f", for {minutes} minutes at most"
            logger.info("%s is %s; waiting for it to finish%s (%s)", holder, work, limit, path)
            try:
                lock.acquire(poll_interval=1, timeout=-1 if minutes is None else 60 * minutes)
            except Timeout:
                holder = path.read_text() or "another process"
                raise SupError(f"{path}: {holder} is {work}; retry when it has finished, or stop it") from None
    except OSError as error:
        logger.warning("warning: %s: cannot be locked (%s); do not run the same job concurrently", path, error.strerror)

    try:
        with suppress(OSError):
            path.write_text(f"process {os.getpid()} on {socket.gethostname()}")
        yield
    finally:
        with suppress(OSError):
            path.unlink()
        lock.release()
