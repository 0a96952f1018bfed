"""The networks of a job. A rule describes each by its architecture, options and precision."""

import json
from pathlib import Path
from typing import Any

import torch

from supcore.earlier.adapters import renamed_arguments
from supcore.networks import StereoNetwork
from supcore.networks._spec import loader
from supcore.networks._spec.resolution import planned_spec
from supcore.networks._spec.weights import Source, Weights
from supcore.networks.acceleration import accelerate


def new_network(
    description: dict[str, Any], device: str | torch.device, *, awaits_weights: bool = False
) -> StereoNetwork:
    """A network with its initial weights.

    Args:
        description: the param ``network`` of a rule: ``architecture``, ``options`` and ``precision``.
        device: the device to put it on.
        awaits_weights: whether ``load_weights`` follows. A user's code gets them before its first ``eval()``.
    """
    return loader.build(planned_spec(description, Weights(Source.INITIAL)), device, awaits_weights=awaits_weights)


def overlooked_options(network: StereoNetwork, description: dict[str, Any]) -> list[str]:
    """The options, as ``name: value``, that the loaded file of weights states, but that the network lacks.

    A network is built from the configuration alone. Options that its ``description`` names are the user's choice.
    """
    overlooked = loader.overlooked_options(network, planned_spec(description, Weights(Source.RESULT)))
    return [f"{name}: {json.dumps(value, sort_keys=True)}" for name, value in overlooked.items()]


@renamed_arguments(wanted="description")
def load_network(description: dict[str, Any], weights: str, device: str | torch.device) -> StereoNetwork:
    """A network with the weights in a file, accelerated, to attack it or to predict with."""
    return accelerate(_trainable_network(description, weights, device))


def _trainable_network(description: dict[str, Any], weights: str, device: str | torch.device) -> StereoNetwork:
    """A network with weights that another job has written, without acceleration."""
    return loader.load(planned_spec(description, Weights(Source.RESULT, path=Path(weights))), device)
