"""Recognize released weights in a file that is given by its path. Without their options, they predict differently."""

from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from supcore.files import sha256
from supcore.networks._spec.architecture import Architecture

if TYPE_CHECKING:
    from supcore.download.registry import Registry, WeightsEntry

_UNPACKED = ".checkpoint"  # the suffix of the files that supcore extracts from releases

HasTensors = Callable[["WeightsEntry", Path], bool]


@dataclass(frozen=True)
class KnownFile:
    """A file that contains released weights.

    Attributes:
        entry: their entry in the registry.
        is_unpacked: whether supcore wrote the file for this entry. Otherwise, it is a user's own copy.
    """

    entry: "WeightsEntry"
    is_unpacked: bool


def unpacked_name(architecture: Architecture, weights: str) -> str:
    """The name of the file that the library writes for released weights."""
    if architecture.is_onnx:
        return f"{Path(architecture.name).stem}_{weights}.onnx"
    return f"{architecture.name}_{weights}{_UNPACKED}"


def recognize(
    path: Path,
    architecture: Architecture,
    registry: "Registry",
    *,
    by_name: bool = True,
    has_tensors: HasTensors | None = None,
) -> KnownFile | None:
    """Find the released weights in a checkpoint; None if it is unknown.

    Args:
        path: an existing file.
        architecture: the network that it is loaded into.
        registry: the released weights.
        by_name: whether to trust a file name that supcore uses for a release whose hash is unknown.
        has_tensors: tells whether a file has the tensors of an entry, which requires PyTorch. None skips this test.
    """
    # The checkpoint of fine-tuned or distilled weights is that of their original or of their teacher.
    entries = registry.weights.get(architecture.name, {})
    releases = {name: entry for name, entry in entries.items() if not entry.difference and not entry.student}
    if not releases:
        return None

    is_unpacked = by_name and path.suffix == _UNPACKED
    digest = sha256(path)
    for name, entry in releases.items():
        is_in_workflow = path.absolute().match(f"downloads/{architecture.name}/{name}{_UNPACKED}")
        has_its_name = by_name and (path.name == unpacked_name(architecture, name) or is_in_workflow)
        if digest.startswith(_hashes(entry)) or (has_its_name and not entry.sha256):
            return KnownFile(entry, is_unpacked)

    # The library rewrites a teacher as safetensors, so only its tensors identify it.
    for entry in releases.values():
        if entry.tensors and has_tensors and has_tensors(entry, path):
            return KnownFile(entry, is_unpacked)
    return None


def recognize_onnx(path: Path, registry: "Registry") -> KnownFile | None:
    """Identify the pretrained weights from which supcore generated this ONNX file, or return None."""
    for network, entries in registry.weights.items():
        architecture = Architecture(network)
        for name, entry in entries.items():
            has_its_name = architecture.is_onnx and path.name == unpacked_name(architecture, name)
            if has_its_name and path.is_file() and sha256(path).startswith(entry.sha256 or ""):
                return KnownFile(entry, is_unpacked=True)
    return None


def _hashes(entry: "WeightsEntry") -> tuple[str, ...]:
    """The known SHA-256 of a checkpoint, and those of its downloads that are not archives."""
    hashes = [entry.sha256, *(origin.file.sha256 for origin in entry.origins if not origin.member)]
    return tuple(filter(None, hashes))
