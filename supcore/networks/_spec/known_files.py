"""Recognize released weights in a file that is given by its path. Without their options, they predict differently."""

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from pathlib import Path, PurePosixPath
from typing import TYPE_CHECKING
from urllib.parse import urlsplit

from supcore.files import sha256
from supcore.networks._spec.architecture import Architecture

if TYPE_CHECKING:
    from supcore.download.registry import Origin, Registry, WeightsEntry

_UNPACKED = ".checkpoint"  # the suffix of the files that supcore extracts from releases

HasTensors = Callable[["WeightsEntry", Path], bool]


@dataclass(frozen=True)
class KnownFile:
    """A file that contains released weights.

    Attributes:
        entry: their entry in the registry.
        is_unpacked: whether supcore wrote the file for this entry. Otherwise, it is a user's own copy.
        is_certain: False if the file only has the name under which the weights were published.
    """

    entry: "WeightsEntry"
    is_unpacked: bool
    is_certain: bool = True

    @property
    def finding(self) -> str:
        """The part of a warning between the path of the file and the options that it needs."""
        verb = "contains" if self.is_certain else "probably contains"
        return f"{verb} the pretrained weights {self.entry.label.rpartition('/')[2]}, which need"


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
        by_name: whether to trust a file name that supcore uses for a release whose hash is unknown. The name under
            which such a release was published is always recognized, but as uncertain.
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
    return _by_published_name(path, releases.values())


def recognize_onnx(path: Path, registry: "Registry") -> KnownFile | None:
    """Find the released weights in an ONNX file; None if it is unknown."""
    if not path.is_file():
        return None
    for network, entries in registry.weights.items():
        architecture = Architecture(network)
        if not architecture.is_onnx:
            continue
        for name, entry in entries.items():
            if path.name == unpacked_name(architecture, name) and sha256(path).startswith(entry.sha256 or ""):
                return KnownFile(entry, is_unpacked=True)
            if entry.size in (None, path.stat().st_size) and sha256(path).startswith(_hashes(entry)):
                return KnownFile(entry, is_unpacked=False)
        known = _by_published_name(path, entries.values())
        if known:
            return known
    return None


def _by_published_name(path: Path, entries: Iterable["WeightsEntry"]) -> KnownFile | None:
    """Find the released weights whose hash is unknown, and that were published under the name of a file."""
    # The name of a download from the Hugging Face Hub joins the parts of its address with two hyphens.
    ending = f"/{path.absolute().as_posix().replace('--', '/')}"
    for entry in entries:
        for origin in () if entry.sha256 else entry.origins:
            if ending.endswith(tuple(f"/{name}" for name in _published_names(origin))):
                return KnownFile(entry, is_unpacked=False, is_certain=False)
    return None


def _published_names(origin: "Origin") -> list[str]:
    """The names that a user's copy of a checkpoint may have; none if its hash identifies it."""
    if origin.member:
        return [PurePosixPath(origin.member).name]
    file = origin.file
    if file.sha256:
        return []
    # On the Hub, many files are called model.safetensors, so the folder within the repository must match, too.
    on_hub = getattr(file.source, "file", None)
    in_address = PurePosixPath(urlsplit(getattr(file.source, "url", "")).path).name
    return list(filter(None, [file.name, file.published_as, on_hub, in_address]))


def _hashes(entry: "WeightsEntry") -> tuple[str, ...]:
    """The known SHA-256 of a checkpoint, and those of its downloads that are not archives."""
    hashes = [entry.sha256, *(origin.file.sha256 for origin in entry.origins if not origin.member)]
    return tuple(filter(None, hashes))
