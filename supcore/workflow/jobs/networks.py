"""The networks of a job. A rule describes each by its architecture, options and precision."""

import json
from typing import Any

import torch

from supcore.earlier.adapters import renamed_arguments
from supcore.imports import make_own_code_importable
from supcore.networks import StereoNetwork, build_network, load_weights
from supcore.networks._spec.origin import origin_of
from supcore.networks.acceleration import accelerate
from supcore.networks.own.surroundings import building_on
from supcore.networks.registry import is_same_network


def new_network(
    description: dict[str, Any], device: str | torch.device, *, awaits_weights: bool = False
) -> StereoNetwork:
    """A network with its initial weights.

    Args:
        description: the param ``network`` of a rule: ``architecture``, ``options`` and ``precision``.
        device: the device to put it on.
        awaits_weights: whether ``load_weights`` follows. A user's code gets them before its first ``eval()``.
    """
    make_own_code_importable()
    with building_on(device, awaits_weights=awaits_weights):
        network: StereoNetwork = build_network(description["architecture"], **description["options"]).to(device)
    network.precision = description["precision"]
    return network


def overlooked_options(network: StereoNetwork, description: dict[str, Any]) -> list[str]:
    """The options, as ``name: value``, that the loaded file of weights states, but that the network lacks.

    A network is built from the configuration alone. Options that its ``description`` names are the user's choice.
    """
    origin = origin_of(network)
    stored = origin.options
    if not isinstance(stored, dict) or not is_same_network(str(origin.architecture), description["architecture"]):
        return []
    chosen = _with_arguments(description["options"])
    if "factor" in chosen:  # the stored width belongs to the stored factor
        chosen["reference_width"] = None
    arguments = _with_arguments({"arguments": stored.get("arguments")})
    overlooked = []
    for name, value in _with_arguments(stored).items():
        text = json.dumps(value, sort_keys=True)  # a list then equals a tuple
        in_use = json.dumps(getattr(network.options, name, value), sort_keys=True, default=str)
        if name not in chosen and (name in arguments or text != in_use):
            overlooked.append(f"{name}: {text}")
    return overlooked


def _with_arguments(options: dict[str, Any]) -> dict[str, Any]:
    """Options with the ``arguments`` of a user's module among them, since each may also be given by itself."""
    if not isinstance(options.get("arguments"), dict | None):
        return dict(options)
    others = {name: value for name, value in options.items() if name != "arguments"}
    return others | (options.get("arguments") or {})


@renamed_arguments(wanted="description")
def load_network(description: dict[str, Any], weights: str, device: str | torch.device) -> StereoNetwork:
    """A network with the weights in a file, accelerated, to attack it or to predict with."""
    network = new_network(description, device, awaits_weights=True)
    load_weights(network, weights)
    return accelerate(network)
