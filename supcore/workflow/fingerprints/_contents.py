"""Hashes of what files, folders and lists of pairs contain, wherever they lie and however old they are."""

import hashlib
import json
import os
import time
from collections.abc import Callable, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

from supcore.data.file_hashes import Known, known_contents, listed_digest, remember_contents
from supcore.data.manifest import StereoSample, read_manifest
from supcore.data.pairing import is_readable_folder
from supcore.errors import SupError
from supcore.files import read_json, sha256
from supcore.files.package_files import resolve_path
from supcore.networks.registry import is_onnx_file
from supcore.workflow.planning.configured_files import listed_pairs

# What is there saves time or passes between a run and its jobs. It may be deleted between runs.
SCRATCH = Path(".snakemake/supcore")
_LARGE_BYTES = 2**18  # a smaller file is read as quickly as its stored hash
_SETTLED_NS = 2 * 10**9  # a younger file may change again within one tick of the file system's clock


def is_manifest(path: str) -> bool:
    """Whether a path is that of a list of pairs, ``manifests/<data set>/<split>.csv``."""
    return path.endswith(".csv") and path.split("/")[-3:-2] == ["manifests"]


class Contents:
    """The contents of files at one moment: each file is looked at once.

    Args:
        may_write: whether the hashes of images may be stored beside their list, among the results.
    """

    def __init__(self, may_write: bool = True) -> None:
        self._may_write = may_write
        self._hashes: dict[str, str | None] = {}
        self._digests: dict[tuple[StereoSample, ...], str | None] = {}
        self._rows: dict[str, list[dict[str, str]]] = {}
        self._samples: dict[str, list[StereoSample]] = {}

    def of(self, path: str, stands_for: str | None = None) -> str | None:
        """The hash of a file or folder; None if it is absent. That of a manifest is the hash of its pairs.

        Args:
            path: the file or folder.
            stands_for: the path of the original, if this is a copy.
        """
        if path not in self._hashes:
            self._hashes[path] = self._read(path, stands_for or path)
        return self._hashes[path]

    def assume(self, path: str, digest: str | None) -> None:
        """Let a file count with a hash that it had or will have."""
        self._hashes[path] = digest

    def forget(self, path: str) -> None:
        """Look again at a file that has been written."""
        self._hashes.pop(path, None)
        self._samples.pop(path, None)

    def samples(self, manifest: str) -> list[StereoSample]:
        """The pairs in a manifest."""
        if manifest not in self._samples:
            self._samples[manifest] = read_manifest(manifest)
        return self._samples[manifest]

    def listing(self, manifest: str, params: Mapping[str, Any]) -> list[dict[str, str]] | None:
        """The rows that ``index_dataset`` would write into a manifest with these params; None without the data set.

        Raises:
            SupError: the data set lacks pairs of the split.
        """
        root = Path(resolve_path(params["entry"]["root"]))
        # The mount point of a disk that is not there is an empty folder.
        if not is_readable_folder(root) or not any(root.iterdir()):
            return None
        if manifest not in self._rows:
            self._rows[manifest] = listed_pairs(params["entry"], Path(manifest).stem, params["layout_options"]).rows
        return self._rows[manifest]

    def of_pairs(self, samples: list[StereoSample], manifest: str) -> str | None:
        """The hash of some pairs. Only the files that have changed since their manifest saw them are read."""
        key = tuple(samples)
        if key in self._digests:
            return self._digests[key]
        beside_manifest = known_contents(manifest)
        before: Known = {**beside_manifest, **(_recall(manifest) or {})}
        known = dict(before)
        self._digests[key] = listed_digest(samples, known)
        if self._may_write and known != beside_manifest:
            with suppress(SupError):  # shared results may be read-only
                remember_contents(manifest, known)
                before = known
                _note_file(manifest).unlink(missing_ok=True)
        if known != before:
            _note(manifest, known)
        return self._digests[key]

    def _read(self, path: str, original: str) -> str | None:
        file = Path(path)
        if file.is_dir():
            return _digest({name: _file_hash(file / name) for name in names_in(path)})
        if not file.is_file():
            return None
        if is_manifest(original):
            with suppress(SupError):  # a damaged list counts by its bytes
                return self.of_pairs(self.samples(path), original)
        if file.name == "clean_predictions.npy":  # made again with other rounding, they stand for the first ones
            with suppress(OSError, ValueError, KeyError, TypeError):
                return str(read_json(Path(original).with_suffix(".json"))["replaces"][_file_hash(file)])
        return _file_hash(file, _weights_hash if Path(original).match("weights/*/*.safetensors") else sha256)


def names_in(folder: str) -> list[str]:
    """The sorted paths of all files within a folder, without hidden files, which Snakemake and systems leave there."""
    names = []
    for parent, _, files in os.walk(folder):
        inner = os.path.relpath(parent, folder)
        names += [f"{inner}/{name}" for name in files if not name.startswith(".")]
    return sorted(names)


def _weights_hash(file: Path) -> str:
    """The SHA-256 of weights, without the path that their header has of a user's code or ONNX file."""
    with file.open("rb") as stream, suppress(ValueError, KeyError, TypeError, AttributeError):
        length = int.from_bytes(stream.read(8), "little")
        entries = json.loads(stream.read(min(length, file.stat().st_size)))
        header = json.loads(entries.pop("__metadata__")["supcore"])
        if is_onnx_file(header["architecture"]):
            header["architecture"] = header["options"]["path"] = "ONNX"
        elif ".py:" in header["architecture"]:
            header["architecture"] = header["architecture"].rpartition("/")[2]
        else:
            return sha256(file)
        return _digest([header, entries, hashlib.file_digest(stream, "sha256").hexdigest()])
    return sha256(file)


def _file_hash(file: Path, read: Callable[[Path], str] = sha256) -> str:
    """The hash of a file. A large one is read only if it has changed."""
    status = file.stat()
    if status.st_size < _LARGE_BYTES:
        return read(file)
    state = f"{status.st_ino} {status.st_size} {status.st_mtime_ns} {status.st_ctime_ns}"
    noted = _recall(f"hash of {file}") or {}
    if state in noted:
        return str(noted[state])
    has_settled = time.time_ns() - status.st_ctime_ns > _SETTLED_NS
    digest = read(file)
    if has_settled:
        _note(f"hash of {file}", {state: digest})
    return digest


def _digest(value: Any) -> str:
    return hashlib.sha256(json.dumps(value, sort_keys=True).encode()).hexdigest()


def _note_file(subject: str) -> Path:
    return SCRATCH / "hashes" / _digest(subject)[:32]


def _note(subject: str, hashes: Mapping[str, Any] | None) -> None:
    with suppress(OSError):
        _note_file(subject).parent.mkdir(parents=True, exist_ok=True)
        _note_file(subject).write_text(json.dumps(hashes), encoding="utf-8")


def _recall(subject: str) -> Any:
    """What :func:`_note` has stored; None if it is missing or half written."""
    try:
        return read_json(_note_file(subject))
    except (OSError, ValueError):
        return None
