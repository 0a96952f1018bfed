"""Compare the options of a built network with those that its weights need. It is too late to apply them."""

import json
from collections.abc import Collection, Mapping
from functools import cache
from pathlib import Path
from typing import Any

from torch import nn

from supcore.checking.doubts import Doubt, report
from supcore.download.registry import WeightsEntry
from supcore.errors import SupError
from supcore.files.tensors import is_safetensors
from supcore.networks._spec.architecture import Architecture
from supcore.networks._spec.known_files import recognize
from supcore.networks._spec.origin import chosen_options, with_arguments
from supcore.networks._spec.resolution import SAVED_WITH, as_keywords, stated_network
from supcore.networks._spec.weights import Releases
from supcore.networks.base import StereoNetwork
from supcore.networks.loading.students import checked_tensors
from supcore.networks.own.module_network import ModuleNetwork
from supcore.networks.registry import NETWORKS


def lacking_options(network: StereoNetwork, needed: Mapping[str, Any], chosen: Collection[str]) -> dict[str, Any]:
    """The needed options that have other values in a network.

    Args:
        network: a built network.
        needed: the options that its weights need.
        chosen: the names of the options that the user has set. They are not listed.
    """
    if "factor" in chosen:  # the stored width belongs to the stored factor
        chosen = [*chosen, "reference_width"]
    needed_arguments = with_arguments({"arguments": needed.get("arguments")})
    arguments = with_arguments({"arguments": getattr(network.options, "arguments", None)})
    # At its first use, a user's module takes the conventions that are still open from the header of its weights.
    has_open_conventions = isinstance(network, ModuleNetwork) and not network._is_complete

    lacking = {}
    for name, value in with_arguments(needed).items():
        if name in chosen:
            continue
        if name in needed_arguments:
            is_lacking = name not in arguments or _as_stored(arguments[name]) != _as_stored(value)
        else:
            in_use = getattr(network.options, name, value)
            is_lacking = _as_stored(in_use) != _as_stored(value) and not (in_use is None and has_open_conventions)
        if is_lacking:
            lacking[name] = value
    return lacking


def warn_of_lacking_options(network: nn.Module, path: Path, *, exempt: Architecture | None = None) -> None:
    """Warn if a file needs options that the network, or a network within it, was not built with.

    Args:
        network: has received the weights in the file.
        path: a file that states its options, or that contains released weights. Other files cause no warning.
        exempt: an architecture whose options the caller has compared already.
    """
    for part in network.modules():
        if not isinstance(part, StereoNetwork):
            continue
        for architecture in _architectures_of(part):
            if part is network and architecture == exempt:
                continue
            finding, needed = _needed_options(architecture, path)
            lacking = lacking_options(part, needed, chosen_options(part))
            if lacking:
                report(Doubt(f"{path}: {finding} {as_keywords(lacking)}; pass them when you build the network"))
            if needed:
                break


def has_tensors(entry: WeightsEntry, path: Path) -> bool:
    """Whether a file is a safetensors copy of the weights that an entry identifies by their tensors."""
    try:
        return is_safetensors(path) and bool(checked_tensors(entry, path))
    except SupError:
        return False


def _architectures_of(network: StereoNetwork) -> list[Architecture]:
    """The architectures whose files may apply: the network's own, and the built-in ones whose class it has."""
    own = Architecture.of(network)
    if own.is_built_in:
        return [own]
    classes = {(kind.__module__, kind.__name__) for kind in type(network).__mro__}
    built_in = [Architecture(name) for name, entry in NETWORKS.items() if (entry.module, entry.network) in classes]
    return [own, *built_in] if own.name and not own.is_onnx else built_in


def _needed_options(architecture: Architecture, path: Path) -> tuple[str, Mapping[str, Any]]:
    """What is known about a file, as a part of a message, and the options that an architecture needs for it."""
    name, saved = stated_network(architecture.name, path)
    if not architecture.is_same_as(name):
        return "", {}
    if saved and isinstance(saved, dict):
        return SAVED_WITH, saved
    if not architecture.is_built_in:
        return "", {}
    known = recognize(path, architecture, _releases().registry, has_tensors=has_tensors)
    return (known.finding, known.entry.network_options(as_published=False)) if known else ("", {})


@cache
def _releases() -> Releases:
    """The library's registry, which is read only once."""
    return Releases()


def _as_stored(value: Any) -> Any:
    """A value as a header would contain it, so that a tuple equals a list."""
    return json.loads(json.dumps(value, default=str))
