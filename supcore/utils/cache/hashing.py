"""Compute content hashes of files and folders, independently of their locations and timestamps.

:class:`HashCache` caches the hashes for one point in time. A *reader* is a custom hash function for a file that should
not be compared byte by byte, such as a manifest, which is hashed by the images that it lists.

A *note* is a small JSON file in ``.snakemake/supcore``. Notes cache the hashes of large files across runs, and carry
messages between the scheduler and its jobs. They can be deleted between runs.
"""

import hashlib
import json
import os
import time
from collections.abc import Callable, Hashable, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

from supcore.errors import SupError
from supcore.utils.files import lookup, read_json, sha256
from supcore.utils.files.compressed import decompressed, is_compressed

# Folder for cached hashes and for messages between the scheduler and its jobs. It may be deleted between runs.
SCRATCH = Path(".snakemake/supcore")
_LARGE_BYTES = 2**18  # hashing a smaller file is as fast as reading its cached hash
_SETTLED_NS = 2 * 10**9  # a newer file could change again without getting a different timestamp

# A custom hash function. Its arguments are the file, the original path (if the file is a copy), and the hash cache.
Reader = Callable[[Path, str, "HashCache"], str | None]


class HashCache:
    """A cache of file hashes for one point in time, in which each file is hashed at most once.

    Attributes:
        may_write: whether custom hash functions may write cache files next to the results.
        readers: the custom hash functions, keyed by file path.
        stand_ins: maps the path of a file to the path of another file whose hash is used instead.
    """

    def __init__(self, may_write: bool = True) -> None:
        self.may_write = may_write
        self.readers: dict[str, Reader] = {}
        self.stand_ins: dict[str, str] = {}
        self._hashes: dict[str, str | None] = {}
        self._values: dict[Hashable, Any] = {}

    def anew(self) -> HashCache:
        """Return an empty hash cache that uses the same custom hash functions and file substitutions."""
        later = HashCache(self.may_write)
        later.readers = self.readers
        later.stand_ins = self.stand_ins
        return later

    def of(self, path: str, stands_for: str | None = None) -> str | None:
        """Return the hash of a file or folder, or None if it is missing.

        Args:
            path: the file or folder.
            stands_for: the path of the original file, if ``path`` is a copy.

        Raises:
            UnreadableError: the path cannot be read.
        """
        path = self.stand_ins.get(path, path)
        if path not in self._hashes:
            with lookup.reading(path):
                self._hashes[path] = self._read(path, stands_for or path)
        return self._hashes[path]

    def assume(self, path: str, digest: str | None) -> None:
        """Use ``digest``, a recorded or predicted hash, as the hash of a file instead of reading the file."""
        self._hashes[path] = digest

    def forget(self, path: str) -> None:
        """Discard the cached hash and the cached value of a file after the file has been rewritten."""
        self._hashes.pop(path, None)
        self._values.pop(path, None)

    def once[Value](self, key: Hashable, find: Callable[[], Value]) -> Value:
        """Return the cached value of ``key``, calling ``find`` on first use. :meth:`forget` clears path keys."""
        if key not in self._values:
            self._values[key] = find()
        value: Value = self._values[key]
        return value

    def _read(self, path: str, original: str) -> str | None:
        file = Path(path)
        if lookup.is_dir(file):
            return digest_of({name: file_hash(file / name) for name in names_in(path)})
        if not lookup.is_file(file):
            return None
        if original in self.readers:
            return self.readers[original](file, original, self)
        if file.suffix == ".safetensors" and is_compressed(file):
            return file_hash(file, _hash_of_original)
        return file_hash(file)


def _hash_of_original(file: Path) -> str:
    """Return the hash that a compressed file had before compression, which is the hash in provenance records."""
    try:
        return hashlib.sha256(decompressed(file)).hexdigest()
    except SupError:
        return sha256(file)  # matches no record, so the damaged file is reported as altered and is never restored


def names_in(folder: str) -> list[str]:
    """Return the sorted relative paths of all files in a folder tree, excluding hidden files such as ``.DS_Store``."""

    def refuse(error: OSError) -> None:
        if not lookup.is_missing(error):
            raise lookup.unreadable(error) from error

    names = []
    for parent, _, files in os.walk(folder, onerror=refuse):
        inner = os.path.relpath(parent, folder)
        names += [f"{inner}/{name}" for name in files if not name.startswith(".")]
    return sorted(names)


def file_hash(file: Path, read: Callable[[Path], str] = sha256) -> str:
    """Return the hash of a file. The hash of a large file is cached on disk until the file changes."""
    status = file.stat()
    if status.st_size < _LARGE_BYTES:
        return read(file)
    subject = f"{read.__name__} of {file}"
    state = f"{status.st_ino} {status.st_size} {status.st_mtime_ns} {status.st_ctime_ns}"
    noted = recall(subject) or {}
    if state in noted:
        return str(noted[state])
    has_settled = time.time_ns() - status.st_ctime_ns > _SETTLED_NS
    digest = read(file)
    if has_settled:
        note(subject, {state: digest})
    return digest


def digest_of(value: Any) -> str:
    """Return the SHA-256 hash of a JSON-serializable value."""
    return hashlib.sha256(json.dumps(value, sort_keys=True).encode()).hexdigest()


def note_file(subject: str) -> Path:
    """Return the path of the file in which :func:`note` stores the values for ``subject``."""
    return SCRATCH / "hashes" / digest_of(subject)[:32]


def note(subject: str, values: Mapping[str, Any] | None) -> None:
    """Store JSON-serializable values for other processes and later runs. Write errors are ignored."""
    with suppress(OSError):
        note_file(subject).parent.mkdir(parents=True, exist_ok=True)
        note_file(subject).write_text(json.dumps(values), encoding="utf-8")


def recall(subject: str) -> Any:
    """Return the values that :func:`note` stored for ``subject``, or None if the file is missing or incomplete."""
    try:
        return read_json(note_file(subject))
    except OSError, ValueError:
        return None
