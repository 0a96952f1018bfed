"""Detect changes to stereo pairs by hashing their files.

Hashing a large dataset takes minutes, so the hashes are cached next to each manifest. A file is rehashed only if its
size, its timestamps or its inode have changed.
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
from supcore.utils.files import read_json, sha256, write_json
from supcore.utils.files.lookup import is_missing, reading

# The hash cache, which maps each path to ([size, mtime, inode, ctime], content hash).
Known = MutableMapping[str, tuple[list[int], str]]
MISSING = "missing"


def known_contents(manifest: str | Path) -> Known:
    """Read the file hashes cached next to a manifest. Return an empty dict if the cache is missing or damaged."""
    try:
        hashes: Known = read_json(_record(manifest))["files"]
    except OSError, ValueError, LookupError, TypeError:
        return {}
    return hashes


def remember_contents(manifest: str | Path, known: Known) -> None:
    """Write file hashes to the cache next to a manifest, which :func:`known_contents` reads."""
    stored = {}
    with suppress(OSError, ValueError, TypeError):
        stored = dict(read_json(_record(manifest)))  # keep the other entries, which validate older results
    write_json(_record(manifest), stored | {"files": known})


def listed_digest(samples: Sequence[StereoSample], known: Known) -> str | None:
    """Return one hash of the pairs' files and read options. For a missing file, its cached hash is used.

    Args:
        samples: the pairs.
        known: cached hashes from :func:`known_contents`, which remain valid if files are moved. New hashes are added.

    Returns:
        The hash, or None if a file is missing and has no cached hash.
    """
    files = _files(samples)
    known.update(_with_moved_files(known, files))
    contents_digest(files, known)
    if not all(file in known for file in files):
        return None
    return hashlib.sha256("\n".join(known[file][1] for file in files).encode()).hexdigest() + reading_counts(samples)


def contents_digest(files: Iterable[str], known: Known | None = None) -> str:
    """Return one hash of the contents of the files in the given order, independent of their names.

    Args:
        files: the paths of the files.
        known: cached hashes from :func:`known_contents`, which avoid rereading the files. New hashes are added.

    Raises:
        SupError: a file exists, but cannot be read.
    """
    known = {} if known is None else known
    # Threads help, since hashing and reading release the GIL. ``imap`` needs less memory than futures, which take a
    # kilobyte for each file.
    with reading("the pairs"), ThreadPool(8) as pool:
        hashes = pool.imap(lambda file: _hash(file, known), files, chunksize=64)
        return hashlib.sha256("\n".join(hashes).encode()).hexdigest()


def _hash(file: str, known: Known) -> str:
    # The path is empty if a pair lacks an optional file, such as its ground truth.
    if not file:
        return ""
    try:
        status = Path(file).stat()
    except ValueError:  # an invalid file name
        return MISSING
    except OSError as error:
        if is_missing(error):
            return MISSING
        raise
    if not stat.S_ISREG(status.st_mode):  # reading from a pipe could block forever
        return MISSING
    state = _state(status)
    if file in known and known[file][0] == state[:3]:  # cache entries of older releases lack the ctime
        known[file] = (state, known[file][1])
    if file not in known or known[file][0] != state:
        known[file] = (state, sha256(file))
    return known[file][1]


def _state(status: os.stat_result) -> list[int]:
    """Return the size, mtime, inode and ctime of a file, which are used to detect changes to its content."""
    # Only the ctime reveals that `cp -p` has overwritten a file with another of the same size and mtime.
    return [status.st_size, status.st_mtime_ns, status.st_ino, status.st_ctime_ns]


def _files(samples: Iterable[StereoSample]) -> list[str]:
    files: list[str] = []
    for sample in samples:
        files += filter(None, sample.files)
    return files


def reading_counts(samples: Iterable[StereoSample]) -> str:
    """Format the number of pairs with each non-default read option, such as ``, crop: 12``; empty if there are none."""
    ways: Counter[str] = Counter()
    for sample in samples:
        ways.update(sample.reading)
    return "".join(f", {way}: {number}" for way, number in sorted(ways.items()))


def _with_moved_files(known: Known, files: Iterable[str]) -> Known:
    """Return the hash cache extended with entries for the new paths of moved files.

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
    """Return the path of the hash cache next to a manifest."""
    return Path(manifest).with_suffix(".contents")
