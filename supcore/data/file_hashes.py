"""Notice changed stereo pairs by hashes of their files.

Hashing a large data set takes minutes, so the hashes are recorded next to each manifest. A file is hashed again only if
its size, its times or its inode have changed.
"""

import hashlib
import os
import stat
from collections import Counter
from collections.abc import Iterable, MutableMapping, Sequence
from contextlib import suppress
from multiprocessing.pool import ThreadPool
from pathlib import Path

from supcore.data.manifest import StereoSample
from supcore.files import read_json, sha256, write_json

# For each path: the size, modification time, inode and time of the last change, and the hash of its content.
Known = MutableMapping[str, tuple[list[int], str]]
MISSING = "missing"


def known_contents(manifest: str | Path) -> Known:
    """The hashes recorded next to a manifest; empty if the record is missing or damaged."""
    try:
        hashes: Known = read_json(_record(manifest))["files"]
    except (OSError, ValueError, LookupError, TypeError):
        return {}
    return hashes


def remember_contents(manifest: str | Path, known: Known) -> None:
    """Record hashes next to a manifest, for :func:`known_contents`."""
    stored = {}
    with suppress(OSError, ValueError, TypeError):
        stored = dict(read_json(_record(manifest)))  # results of earlier releases are judged by its other entries
    write_json(_record(manifest), stored | {"files": known})


def listed_digest(samples: Sequence[StereoSample], known: Known) -> str | None:
    """One hash of the files of some pairs and of how they are read. A file that is absent counts by its known hash.

    Args:
        samples: the pairs.
        known: hashes from :func:`known_contents`, to avoid reading these files, even after a move; others are added.

    Returns:
        None if a file is absent and unknown.
    """
    files = _files(samples)
    known.update(_with_moved_files(known, files))
    contents_digest(files, known)
    if not all(file in known for file in files):
        return None
    return hashlib.sha256("\n".join(known[file][1] for file in files).encode()).hexdigest() + _ways(samples)


def contents_digest(files: Iterable[str], known: Known | None = None) -> str:
    """One hash of the contents of files in their order, regardless of their names.

    Args:
        files: paths.
        known: hashes from :func:`known_contents`, to avoid reading these files; others are added.
    """
    known = {} if known is None else known
    # Threads help, since hashing and reading release Python's lock. ``imap`` needs less memory than futures, which take
    # a kilobyte for each file.
    with ThreadPool(8) as pool:
        hashes = pool.imap(lambda file: _hash(file, known), files, chunksize=64)
        return hashlib.sha256("\n".join(hashes).encode()).hexdigest()


def _hash(file: str, known: Known) -> str:
    if not file:  # a pair without ground truth, for example
        return ""
    try:
        status = Path(file).stat()
    except (OSError, ValueError):  # ValueError for invalid names
        return MISSING
    if not stat.S_ISREG(status.st_mode):  # reading a pipe may never end
        return MISSING
    state = _state(status)
    if file in known and known[file][0] == state[:3]:  # of a release that noted no time of the last change
        known[file] = (state, known[file][1])
    if file not in known or known[file][0] != state:
        known[file] = (state, sha256(file))
    return known[file][1]


def _state(status: os.stat_result) -> list[int]:
    """What changes with the content of a file, see :data:`Known`."""
    # Only the last of these notices `cp -p` over a file of the same size and age.
    return [status.st_size, status.st_mtime_ns, status.st_ino, status.st_ctime_ns]


def _files(samples: Iterable[StereoSample]) -> list[str]:
    """The paths of all files of stereo pairs."""
    files: list[str] = []
    for sample in samples:
        files += filter(None, sample.files)
    return files


def _ways(samples: Iterable[StereoSample]) -> str:
    """How many pairs are read in each unusual way, such as ``, crop: 12``; empty without such pairs."""
    ways: Counter[str] = Counter()
    for sample in samples:
        ways.update(sample.reading)
    return "".join(f", {way}: {number}" for way, number in sorted(ways.items()))


def _with_moved_files(known: Known, files: Iterable[str]) -> Known:
    """The known hashes, and those of files that have moved.

    If a folder moves within a file system, its files keep their sizes, times and inodes.
    """
    hash_of_state = {tuple(state): content_hash for state, content_hash in known.values()}
    extended = dict(known)
    for file in files:
        if file in known:
            continue
        with suppress(OSError, ValueError):
            state = _state(Path(file).stat())
            if tuple(state) in hash_of_state:
                extended[file] = (state, hash_of_state[tuple(state)])
    return extended


def _record(manifest: str | Path) -> Path:
    """The path of the record next to a manifest."""
    return Path(manifest).with_suffix(".contents")
