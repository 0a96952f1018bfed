"""Select the weights of a network that are trained, and refuse weights that a training could not update."""

from collections.abc import Sequence

import torch
from torch import Tensor, nn

from supcore.errors import SupError
from supcore.networks import StereoNetwork
from supcore.networks.acceleration import networks_of_library
from supcore.networks.custom.load_before_eval import has_own_modes
from supcore.networks.custom.module_network import ModuleNetwork
from supcore.networks.determinism import repeatable_prediction
from supcore.networks.fast.compiled_convolution import compile_convolution
from supcore.networks.layers.layer_names import matching_names
from supcore.networks.output_checks import network_name
from supcore.networks.snapshot import Snapshot

_NUDGE = 0.1  # the change of a weight that reveals whether it affects the prediction
_LEAST_EFFECT = 0.005  # px; a smaller mean change of the prediction may be caused by rounding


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


def check_precision(network: StereoNetwork, refused: Sequence[torch.dtype]) -> None:
    """Raise a :class:`~supcore.errors.SupError` if a trainable weight has one of the ``refused`` types."""
    for weight in network.parameters():
        if weight.requires_grad and weight.dtype in refused:
            raise SupError(
                f"{network_name(network)}: cannot be trained in {str(weight.dtype).removeprefix('torch.')}, whose "
                "precision is too low for the optimizer; call float() on it, and convert it back afterwards"
            )


def check_adapters(network: StereoNetwork, left: Tensor, right: Tensor) -> None:
    """Refuse trainable weights that a user's module uses only when its mode changes, such as merged adapters.

    Such a module is trained in evaluation mode, where these weights get no gradient. Weights that never affect the
    prediction, such as those of auxiliary outputs, are accepted.

    Args:
        network: a network in evaluation mode.
        left: 1×3×H×W in [0, 1].
        right: the right image, in the same shape and range.
    """
    if not isinstance(network, ModuleNetwork) or not has_own_modes(network):
        return
    idle = _without_gradient(network, left, right)
    if not idle:
        return

    def prediction_after_nudge(mode: bool) -> Tensor:
        snapshot = Snapshot(network.net)
        try:
            if mode:
                network.net.train()
            for weight in idle.values():
                weight.data += _NUDGE
            if mode:
                network.net.eval()
            return repeatable_prediction(network, left, right)
        finally:
            snapshot.restore()

    effect = (prediction_after_nudge(True) - prediction_after_nudge(False)).nan_to_num(0).abs().mean()
    if effect > _LEAST_EFFECT:
        names = ", ".join(list(idle)[:3]) + (", …" if len(idle) > 3 else "")
        raise SupError(
            f"{network_name(network)}: the trainable weights {names} get no gradient, because eval() merges or caches "
            "them; turn that off (in LoRA layers, merge_weights=False), or freeze them"
        )


def _without_gradient(network: ModuleNetwork, left: Tensor, right: Tensor) -> dict[str, Tensor]:
    """Return the trainable weights of a user's module, by name, that its prediction for a pair is not computed from."""
    weights: dict[str, Tensor] = {name: each for name, each in network.net.named_parameters() if each.requires_grad}
    disparity = network(left, right).disparity
    if not disparity.requires_grad:
        return weights
    # Unlike `autograd.grad`, `backward` also works with reentrant activation checkpointing.
    network.zero_grad()
    with network._foreign.surrounded(network):
        torch.autograd.backward(disparity.mean())
    return {name: weight for name, weight in weights.items() if weight.grad is None}
