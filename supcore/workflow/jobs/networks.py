"""Build the networks of a job from the architecture, options and precision in the rule's params."""

from pathlib import Path
from typing import Any

import torch

from supcore.networks import StereoNetwork
from supcore.networks.acceleration import accelerate
from supcore.networks.guard.building import guard
from supcore.networks.spec import loader
from supcore.networks.spec.resolution import planned_spec
from supcore.networks.spec.weights import Weights, WeightsKind


def new_network(description: dict[str, Any], device: str | torch.device) -> StereoNetwork:
    """Build a network with its initial weights.

    Args:
        description: the param ``network`` of a rule: ``architecture``, ``options`` and ``precision``.
        device: the device on which to build the network.
    """
    return loader.build(planned_spec(description, Weights(WeightsKind.INITIAL)), device)


def load_network(description: dict[str, Any], weights: str, device: str | torch.device) -> StereoNetwork:
    """Load a network from a weights file, add its guard if it has one, and accelerate it."""
    network = trainable_network(description, weights, device)
    if "guard" in description:
        fallback = description["guard"]["fallback"]
        network = guard(network, None if fallback is True else fallback)
    return accelerate(network)


def trainable_network(description: dict[str, Any], weights: str, device: str | torch.device) -> StereoNetwork:
    """Load a network from a weights file that another job has written, without acceleration."""
    return loader.load(planned_spec(description, Weights(WeightsKind.RESULT, path=Path(weights))), device)
