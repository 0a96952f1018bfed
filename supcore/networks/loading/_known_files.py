"""Which released weights are in a file that is given by its path? Without their options, they predict otherwise."""

import json
from collections.abc import Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Any

from supcore.checking.doubts import Doubt, report
from supcore.files import sha256
from supcore.networks.registry import is_onnx_file

if TYPE_CHECKING:
    from supcore.download.registry import Registry, WeightsEntry

UNPACKED = ".checkpoint"  # the suffix of the files that the library takes out of releases


def unpacked_onnx(name: str, weights: str) -> str:
    """The name of the file that the library writes for a released ONNX network."""
    return f"{Path(name).stem}_{weights}.onnx"


def release_in(path: Path, network: str, registry: "Registry") -> "WeightsEntry | None":
    """The entry of the weights in a file, by a hash or by the name that the library gave it; None if unknown."""
    from supcore.files.tensors import is_safetensors, read_tensors  # these two import PyTorch
    from supcore.networks.loading.students import _tensors_hash

    # The checkpoint of our own weights is their original or their teacher.
    entries = registry.weights.get(network, {})
    releases = {name: entry for name, entry in entries.items() if not entry.difference and not entry.student}

    digest = sha256(path)
    for name, entry in releases.items():
        in_workflow = f"downloads/{network}/{name}{UNPACKED}"
        has_its_name = path.name == f"{network}_{name}{UNPACKED}" or path.absolute().match(in_workflow)
        if digest.startswith(_hashes(entry)) or (has_its_name and not entry.sha256):
            return entry

    # The library writes a teacher as safetensors, so only its tensors tell.
    if not is_safetensors(path):
        return None
    for entry in releases.values():
        if entry.tensors and _tensors_hash(read_tensors(path)[0]).startswith(entry.tensors.sha256):
            return entry
    return None


def _hashes(entry: "WeightsEntry") -> tuple[str, ...]:
    """The known SHA-256 of a checkpoint, and those of its downloads that are no archives."""
    hashes = [entry.sha256, *(origin.file.sha256 for origin in entry.origins if not origin.member)]
    return tuple(filter(None, hashes))


def onnx_options(path: Path, registry: "Registry") -> dict[str, Any]:
    """The options of a released ONNX network, if this is the file that the library has written for it; else none."""
    for network in filter(is_onnx_file, registry.weights):
        for name, entry in registry.weights[network].items():
            has_its_name = path.name == unpacked_onnx(network, name)
            if has_its_name and path.is_file() and sha256(path).startswith(entry.sha256 or ""):
                return dict(entry.network_options(as_published=False))
    return {}


def doubt_options(path: Path, entry: "WeightsEntry", needed: Mapping[str, Any], in_use: Mapping[str, Any]) -> None:
    """Doubt a user's copy of released weights if it runs with other options than it would by their name."""
    lacking = []
    for option, value in needed.items():
        text = json.dumps(value)  # as --option takes it; a list then equals a tuple
        if text != json.dumps(in_use.get(option, value)):
            lacking.append(f"{option}={text}")
    if lacking:
        _, _, name = entry.label.rpartition("/")
        report(Doubt(f"{path}: has the released weights {name}, which need {', '.join(lacking)}; add --option"))
