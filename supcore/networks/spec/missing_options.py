"""Compare the options of an already built network with the options that its weights need."""

import json
from collections.abc import Collection, Mapping
from functools import cache
from pathlib import Path
from typing import Any

from torch import nn

from supcore.data.download.registry import WeightsEntry
from supcore.errors import SupError
from supcore.networks.base import StereoNetwork
from supcore.networks.custom.module_network import ModuleNetwork
from supcore.networks.loading.distilled import checked_tensors
from supcore.networks.registry import NETWORKS
from supcore.networks.spec.architecture import Architecture
from supcore.networks.spec.known_files import recognize
from supcore.networks.spec.origin_and_options import chosen_options, with_arguments
from supcore.networks.spec.resolution import SAVED_WITH, as_keywords, stated_network
from supcore.networks.spec.weights import LazyRegistry
from supcore.utils.files.private_paths import PLACEHOLDER, without_private_paths
from supcore.utils.files.tensors import is_safetensors
from supcore.utils.validation.plausibility import FailedCheck, report_failed_checks


def lacking_options(network: StereoNetwork, needed: Mapping[str, Any], chosen: Collection[str]) -> dict[str, Any]:
    """Return the options that the weights need but that have a different value in the network.

    Args:
        network: a built network.
        needed: the options that its weights need.
        chosen: the names of the options that the user has set. They are excluded from the result.
    """
    if "factor" in chosen:  # the stored reference_width is only valid with the stored factor
        chosen = [*chosen, "reference_width"]
    needed_arguments = with_arguments({"arguments": needed.get("arguments")})
    arguments = with_arguments({"arguments": getattr(network.options, "arguments", None)})
    # On first use, a user's module reads any undetermined conventions from the header of its weights file.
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


def check_needed_options(network: nn.Module, path: Path, *, exempt: Architecture | None = None) -> None:
    """Report a failed check if a file needs options that the network, or a network within it, was not built with.

    Args:
        network: the network into which the file was loaded.
        path: the weights file. Only files that store their options or contain pretrained weights are checked.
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
                text = f"{path}: {finding} {as_keywords(lacking)}; pass them when you build the network"
                report_failed_checks(FailedCheck(text, is_strong=True))
            if needed:
                break


def has_tensors(entry: WeightsEntry, path: Path) -> bool:
    """Return whether a file is a safetensors file with the tensors that a registry entry specifies."""
    try:
        return is_safetensors(path) and bool(checked_tensors(entry, path))
    except SupError:
        return False


def _architectures_of(network: StereoNetwork) -> list[Architecture]:
    """Return the network's own architecture and the built-in architectures whose class it is an instance of."""
    own = Architecture.of(network)
    if own.is_built_in:
        return [own]
    classes = {(kind.__module__, kind.__name__) for kind in type(network).__mro__}
    built_in = [Architecture(name) for name, entry in NETWORKS.items() if (entry.module, entry.network) in classes]
    return [own, *built_in] if own.name and not own.is_onnx else built_in


def _needed_options(architecture: Architecture, path: Path) -> tuple[str, Mapping[str, Any]]:
    """Return a message fragment that describes a weights file, and the options that the architecture needs for it."""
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
def _releases() -> LazyRegistry:
    """Return the default weights registry, which is read only once."""
    return LazyRegistry()


def _as_stored(value: Any) -> Any:
    """Return a value as a file header has it, with lists for tuples, and without a user's folders."""
    text = json.dumps(without_private_paths(value), default=str)
    return json.loads(PLACEHOLDER.sub("FOLDER", text))
