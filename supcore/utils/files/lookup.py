"""Test what a path is, without mistaking a path that cannot be examined for a missing one.

The methods of ``Path`` return False after any error. A folder without permission would then look empty, and its pairs
would be omitted silently.
"""

import errno
import stat
from pathlib import Path

_MISSING = (errno.ENOENT, errno.ENOTDIR, errno.ELOOP)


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
        if error.errno in _MISSING:
            return 0
        raise
