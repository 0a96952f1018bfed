"""Where the weights of a network come from: the meaning of ``--weights``, and of an entry in a configuration."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from enum import Enum, auto
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING, Any

from supcore.errors import SupError
from supcore.networks.spec.advice import advice
from supcore.networks.spec.architecture import Architecture
from supcore.utils.files.package_files import resolve_path, shipped_file

if TYPE_CHECKING:
    from supcore.data.download.registry import Registry, WeightsEntry

REGISTRY = "config/weights.yaml"
DEMO = "demo"
DEMO_FOLDER = "resources/demo_weights"
# Metadata key that marks converted weights as having loaded correctly. It is not part of the fingerprint.
VERIFIED = "verified"
# The value of that setting. Version 0.11.0 stored True, and could discard a module's own load. Version 0.12.0 stored 2,
# and could detect a padding unit that was too small.
VERIFICATION = 3


class WeightsKind(Enum):
    """The kinds of weights."""

    INCLUDED = auto()  # the network has no parameters, or loads them itself
    INITIAL = auto()  # the values that the network is initialized with, even random ones
    FILE = auto()
    HUB = auto()  # a file on the Hugging Face Hub
    RELEASE = auto()  # an entry of the weights registry
    RESULT = auto()  # a file that the workflow has converted or trained, and thereby checked


@dataclass(frozen=True)
class Weights:
    """The weights of a network.

    Attributes:
        source: the kind of weights.
        name: the name in the registry, the address on the Hub, or ``demo``; otherwise empty.
        path: the weights file; None if there is no file, or if it has not been downloaded yet.
        key: the entry of the file that contains the weights, see :func:`~supcore.networks.load_weights`.
        prefix: a prefix to add to the parameter names in the file, see :func:`~supcore.networks.load_weights`.
    """

    source: WeightsKind
    name: str = ""
    path: Path | None = None
    key: str | None = None
    prefix: str = ""


class LazyRegistry:
    """A weights registry, by default the library's. It is read on first use, since most files do not need it."""

    def __init__(self, path: str | Path | None = None) -> None:
        self._path = path

    @cached_property
    def registry(self) -> Registry:
        """The parsed registry file."""
        from supcore.data.download.registry import load_registry

        return load_registry(self._path or shipped_file(REGISTRY))

    def names(self, architecture: Architecture) -> list[str]:
        """The names of the weights that are listed for an architecture."""
        return list(self.registry.weights.get(architecture.name, {}))

    def entry(self, architecture: Architecture, weights: Weights) -> WeightsEntry:
        """Return the registry entry of pretrained weights.

        Raises:
            SupError: the registry does not list the weights.
        """
        return self.registry.entry(architecture.name, weights.name)


def named_weights(architecture: Architecture, word: str | Path | None, releases: LazyRegistry) -> Weights:
    """Interpret the value of ``--weights``. A file need not exist yet, and nothing is downloaded.

    Raises:
        SupError: the value is not valid for this network.
    """
    if word is None:
        return Weights(WeightsKind.INCLUDED)
    name = str(word)
    if architecture.is_onnx:
        if not releases.names(architecture) or Path(architecture.name).exists():
            remedy = advice(
                python="leave out the argument weights",
                command="leave out --weights, or pass '' for this network",
                configuration="remove the key weights",
            )
            raise SupError(f"{architecture.name}: an ONNX file contains its own weights; {remedy}")
        return Weights(WeightsKind.RELEASE, name)
    if name.startswith("hf://"):
        return Weights(WeightsKind.HUB, name)
    if name == DEMO:
        return Weights(WeightsKind.FILE, name, _demo_file(architecture))

    # Names of pretrained weights contain no suffix or folder. They take precedence over a file with the same name.
    path = Path(name)
    if path.suffix or len(path.parts) > 1 or (path.is_file() and name not in releases.names(architecture)):
        return Weights(WeightsKind.FILE, path=path)
    if architecture.is_imported and not releases.names(architecture):
        flag = advice(python="", command=" (--weights)", configuration="")
        raise SupError(f"network {architecture.name}: has no weights called {name!r}; give the path of a file{flag}")
    return Weights(WeightsKind.RELEASE, name)


def configured_weights(entry: Mapping[str, Any]) -> Weights:
    """Interpret a valid entry of ``networks.<name>.weights``."""
    if "bundled" in entry:
        path = resolve_path(Path(entry["bundled"]))
        return Weights(WeightsKind.FILE, path=path, key=entry.get("key"), prefix=entry.get("prefix", ""))
    if "registry" in entry:
        return Weights(WeightsKind.RELEASE, entry["registry"])
    if "hub" in entry:
        return Weights(WeightsKind.HUB)
    if "untrained" in entry:
        return Weights(WeightsKind.INITIAL if entry["untrained"] else WeightsKind.INCLUDED)
    return Weights(WeightsKind.RESULT)


def demo_networks() -> list[str]:
    """The names of the networks with demo weights."""
    return sorted(file.stem for file in shipped_file(DEMO_FOLDER).glob("*.safetensors"))


def _demo_file(architecture: Architecture) -> Path:
    known = demo_networks()
    if architecture.name not in known:
        raise SupError(f"network {architecture.name}: has no demo weights; demo weights exist for {', '.join(known)}")
    return shipped_file(f"{DEMO_FOLDER}/{architecture.name}.safetensors")
