"""Write to paths that are links, devices, pipes or existing files."""

import errno
import os
import re
import stat
import sys
from contextlib import suppress
from pathlib import Path
from shutil import copyfileobj

_MOST_LINKS = 40  # the longest chain of links that Linux follows
# The folder of a process's open files; /dev/fd is a link to it.
_OPEN_FILES = re.compile(r"/proc/(\d+)(/task/\d+)?/fd")


def destination(path: Path) -> Path:
    """Resolve symlinks to a target that need not exist. File descriptor links such as ``/dev/fd/1`` are kept.

    Raises:
        OSError: the symlinks form a loop.
    """
    for _ in range(_MOST_LINKS):
        if not path.is_symlink() or _process_of(path):
            return path
        path = path.parent / path.readlink()
    raise OSError(errno.ELOOP, os.strerror(errno.ELOOP), str(path))


def is_stream(path: Path) -> bool:
    """Return whether a path is a device, a pipe or a file descriptor, which must be written to and never replaced."""
    if _process_of(path):
        return True
    return path.exists() and not (path.is_file() or path.is_dir())


def write_stream(content: Path, path: Path) -> None:
    """Write the content of a file to a device, a pipe or an open file.

    Writing to a pipe blocks until the pipe has a reader.
    """
    if _process_of(path) == os.getpid():
        # Duplicate the descriptor: reopening the path would truncate a file that the shell opened with `>>`.
        sys.stdout.flush()
        handle = os.dup(int(path.name))
    else:
        handle = os.open(path, os.O_WRONLY | os.O_TRUNC)
    with content.open("rb") as source, open(handle, "wb") as stream:  # noqa: PTH123, Path cannot open a descriptor
        copyfileobj(source, stream)


def _process_of(path: Path) -> int | None:
    """Return the process ID in a file descriptor path, such as 12 for ``/proc/12/fd/1``; None for other paths."""
    folder = os.path.realpath(path.parent)
    if folder == "/dev/fd":  # on macOS, /dev/fd is not a symlink to /proc
        return os.getpid()
    match = _OPEN_FILES.fullmatch(folder)
    return int(match[1]) if match else None


def keep_access(new: Path, old: Path) -> None:
    """Copy the owner, the group and the permissions from the file ``old`` to the file ``new``, where permitted."""
    if not old.exists():
        return
    status = old.stat()
    with suppress(OSError):
        os.chown(new, -1, status.st_gid)
    with suppress(OSError):  # only root may change the owner
        os.chown(new, status.st_uid, -1)
    with suppress(OSError):
        new.chmod(stat.S_IMODE(status.st_mode))
