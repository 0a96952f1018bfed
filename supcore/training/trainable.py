"""Train only some layers of a network."""

from collections.abc import Sequence

from torch import nn

from supcore.networks.acceleration import networks_of_library
from supcore.networks.fast.compiled_convolution import compile_convolution
from supcore.networks.layers.layer_names import matching_names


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
