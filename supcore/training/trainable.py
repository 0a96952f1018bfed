"""Select the weights of a network that are trained, and refuse weights that a training could not update."""

from collections.abc import Sequence

import torch
from torch import nn

from supcore.errors import SupError
from supcore.networks import StereoNetwork
from supcore.networks.acceleration import networks_of_library
from supcore.networks.fast.compiled_convolution import compile_convolution
from supcore.networks.layers.layer_names import matching_names
from supcore.networks.output_checks import network_name


def freeze_all_but(network: nn.Module, layers: Sequence[str]) -> None:
    """Freeze all weights except in the layers whose names match a pattern in ``layers``; ``*`` matches any text.

    In built-in networks, the frozen convolutions then use supcore's compiled kernels on the CPU.

    Raises:
        SupError: a pattern matches no layer with weights.
    """
    candidates = {name: layer for name, layer in network.named_modules() if name and list(layer.parameters())}
    names = matching_names(candidates, layers, key="trainable", kind="layer with weights")
    network.requires_grad_(False)
    for name in names:
        candidates[name].requires_grad_()
    compile_frozen(network)


def compile_frozen(network: nn.Module) -> None:
    """Switch the frozen convolutions of built-in networks to supcore's compiled kernels."""
    for part in networks_of_library(network):
        for layer in part.modules():
            if not any(weight.requires_grad for weight in layer.parameters()):
                compile_convolution(layer, has_few_channels=part._has_few_channels)


def check_precision(network: StereoNetwork) -> None:
    """Raise a :class:`~supcore.errors.SupError` if a trainable weight is in float16."""
    if any(weight.requires_grad and weight.dtype == torch.float16 for weight in network.parameters()):
        raise SupError(
            f"{network_name(network)}: cannot be trained in float16, whose precision is too low for the optimizer; "
            "call float() on it, and convert it back afterwards"
        )
