"""Recognize pretrained weights in a file that is given by path. These weights need specific network options."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from pathlib import Path, PurePosixPath
from typing import TYPE_CHECKING
from urllib.parse import urlsplit

from supcore.networks.spec.architecture import Architecture
from supcore.utils.files import sha256

if TYPE_CHECKING:
    from supcore.data.download.registry import Origin, Registry, WeightsEntry

_UNPACKED = ".checkpoint"  # suffix of the files that supcore extracts from downloaded weights

HasTensors = Callable[["WeightsEntry", Path], bool]


@dataclass(frozen=True)
class KnownFile:
    """A file that contains known pretrained weights.

    Attributes:
        entry: the registry entry of the weights.
        is_certain: False if the file was recognized only by the name under which the weights were published.
    """

    entry: WeightsEntry
    is_certain: bool = True

    @property
    def finding(self) -> str:
        """The middle of a message, such as "contains the pretrained weights NAME, which need"."""
        verb = "contains" if self.is_certain else "probably contains"
        return f"{verb} the pretrained weights {self.entry.label.rpartition('/')[2]}, which need"


def unpacked_name(architecture: Architecture, weights: str) -> str:
    """Return the file name under which supcore stores pretrained weights."""
    if architecture.is_onnx:
        return f"{Path(architecture.name).stem}_{weights}.onnx"
    return f"{architecture.name}_{weights}{_UNPACKED}"


def recognize(
    path: Path,
    architecture: Architecture,
    registry: Registry,
    *,
    by_name: bool = True,
    has_tensors: HasTensors | None = None,
) -> KnownFile | None:
    """Identify the pretrained weights in a checkpoint; return None if they are unknown.

    Args:
        path: an existing file.
        architecture: the network that the file is loaded into.
        registry: the registry of pretrained weights.
        by_name: whether to trust supcore's own file name for weights whose hash is unknown. The name under which these
            weights were published is always recognized, but the match is marked as uncertain.
        has_tensors: a function that tests whether a file contains an entry's tensors (needs PyTorch); None to skip.
    """
    # Skip fine-tuned and distilled weights: their entries refer to the checkpoint of the original or the teacher.
    entries = registry.weights.get(architecture.name, {})
    releases = {name: entry for name, entry in entries.items() if not entry.difference and not entry.student}
    if not releases:
        return None

    digest = sha256(path)
    for name, entry in releases.items():
        is_in_workflow = path.absolute().match(f"downloads/{architecture.name}/{name}{_UNPACKED}")
        has_its_name = by_name and (path.name == unpacked_name(architecture, name) or is_in_workflow)
        if digest.startswith(_hashes(entry)) or (has_its_name and not entry.sha256):
            return KnownFile(entry)

    # supcore rewrites a teacher's checkpoint as safetensors, so only the tensors can identify it, not the file hash.
    for entry in releases.values():
        if entry.tensors and has_tensors and has_tensors(entry, path):
            return KnownFile(entry)
    return _by_published_name(path, releases.values())


def recognize_onnx(path: Path, registry: Registry) -> KnownFile | None:
    """Identify the pretrained weights in an ONNX file; return None if they are unknown."""
    if not path.is_file():
        return None
    for network, entries in registry.weights.items():
        architecture = Architecture(network)
        if not architecture.is_onnx:
            continue
        for name, entry in entries.items():
            if path.name == unpacked_name(architecture, name) and sha256(path).startswith(entry.sha256 or ""):
                return KnownFile(entry)
            if entry.size in (None, path.stat().st_size) and sha256(path).startswith(_hashes(entry)):
                return KnownFile(entry)
        known = _by_published_name(path, entries.values())
        if known:
            return known
    return None


def recognize_by_hash(path: Path, architecture: Architecture, registry: Registry) -> WeightsEntry | None:
    """Return the pretrained weights that have the hash of an existing file, or None.

    The weights may be listed for another architecture, because users also load them into the authors' own code.
    """
    # Hashing a large file takes seconds, so consider the weights of other architectures only if their size matches.
    size = path.stat().st_size
    candidates = []
    for network, entries in registry.weights.items():
        for entry in entries.values():
            is_original = not entry.difference and not entry.student
            sizes = [entry.size, *(origin.file.size for origin in entry.origins)]
            if is_original and _hashes(entry) and (network == architecture.name or size in sizes):
                candidates.append(entry)
    if not candidates:
        return None
    digest = sha256(path)
    return next((entry for entry in candidates if digest.startswith(_hashes(entry))), None)


def _by_published_name(path: Path, entries: Iterable[WeightsEntry]) -> KnownFile | None:
    """Identify pretrained weights without a known hash by the file name under which they were published."""
    # In the name of a download from the Hugging Face Hub, two hyphens replace each slash of the address.
    ending = f"/{path.absolute().as_posix().replace('--', '/')}"
    for entry in entries:
        for origin in () if entry.sha256 else entry.origins:
            if ending.endswith(tuple(f"/{name}" for name in _published_names(origin))):
                return KnownFile(entry, is_certain=False)
    return None


def _published_names(origin: Origin) -> list[str]:
    """Return the file names that a user's copy of a checkpoint may have; empty if the checkpoint's hash is known."""
    if origin.member:
        return [PurePosixPath(origin.member).name]
    file = origin.file
    if file.sha256:
        return []
    # On the Hub, many files are called model.safetensors, so the folder within the repository must match, too.
    on_hub = getattr(file.source, "file", None)
    in_address = PurePosixPath(urlsplit(getattr(file.source, "url", "")).path).name
    return list(filter(None, [file.name, file.published_as, on_hub, in_address]))


def _hashes(entry: WeightsEntry) -> tuple[str, ...]:
    """Return the known SHA-256 hashes of a checkpoint and of its downloads, excluding archives."""
    hashes = [entry.sha256, *(origin.file.sha256 for origin in entry.origins if not origin.member)]
    return tuple(filter(None, hashes))
