"""Fuse a convolution, a residual addition and an activation into one pass over the output."""

from collections.abc import Iterable

import torch
from torch import Tensor, nn

from supcore.networks.fast.alterations import has_altered_part, is_altered
from supcore.networks.fast.compiled_convolution import CompiledConvolution, can_fold, kernels_apply
from supcore.ops.frozen.convolution import ELU, RELU, Activation

__all__ = ["ELU", "RELU", "Activation", "FusedSequential", "fused"]


def fused(
    layers: nn.Module | tuple[nn.Module, ...],
    input: Tensor,
    *,
    plus: Tensor | None = None,
    then: Activation | None = None,
) -> Tensor:
    """Compute ``then(layers(input) + plus)``, up to rounding, fusing the steps if the layers are accelerated.

    Args:
        layers: a convolution, or a ``Sequential`` or a tuple of layers that end with a convolution or its norm.
        input: the input of the first layer.
        plus: a shortcut of the output's shape; by default none.
        then: an activation, such as ``RELU``; by default none.
    """
    layers = layers if isinstance(layers, tuple) else (layers,)
    if _is_accelerated(layers[0]) and kernels_apply(input):
        return _run(_steps(layers), input, plus, then)
    for layer in layers:
        input = layer(input)
    return _finish(layers[-1], input, plus, then)


class FusedSequential(nn.Sequential):
    """Equivalent to ``nn.Sequential`` up to rounding, but fuses each activation into the preceding convolution."""

    def forward(self, input: Tensor) -> Tensor:
        """Apply the layers one after the other."""
        if not kernels_apply(input):
            output: Tensor = super().forward(input)
            return output
        return _run(_steps(self), input, None, None)


def _is_accelerated(layer: nn.Module) -> bool:
    return isinstance(layer, FusedSequential) or (isinstance(layer, CompiledConvolution) and layer.is_accelerated)


def _steps(layers: Iterable[nn.Module]) -> list[nn.Module]:
    """Flatten nested ``FusedSequential`` modules, and drop the ``Identity`` layers that replaced folded norms."""
    steps = []
    for layer in layers:
        if type(layer) not in (FusedSequential, nn.Identity) or is_altered(layer):
            steps.append(layer)
        elif isinstance(layer, FusedSequential):
            steps += _steps(layer)
    return steps


def _run(steps: list[nn.Module], values: Tensor, plus: Tensor | None, then: Activation | None) -> Tensor:
    """Apply the layers in ``steps``, fused where possible, then add ``plus`` and apply the activation ``then``."""
    layer = None
    while steps:
        layer, *steps = steps
        if isinstance(layer, CompiledConvolution) and not is_altered(layer):
            # Built-in networks that are wrapped in a user's module still have unfolded batch norms.
            norm = steps[0] if steps and can_fold(steps[0]) else None
            following = steps if norm is None else steps[1:]
            shortcut, activation = (None, _as_activation(following[0])) if following else (plus, then)
            # Bypass `MemorySavingBackward`, which saves nothing here but would intercept every shape and pointer query.
            with torch._C.DisableTorchFunction():
                output = layer._fused(values, norm, shortcut, activation)
            if output is not None and not following:
                return output
            if output is not None:
                values = output
                steps = following if activation is None else following[1:]
                continue
        values = layer(values)
    return _finish(layer, values, plus, then)


def _finish(layer: nn.Module | None, output: Tensor, plus: Tensor | None, then: Activation | None) -> Tensor:
    """Compute ``then(output + plus)`` for a layer's output with PyTorch's operators."""
    if plus is not None:
        # Add in place to save memory on large volumes, except for views, whose gradient autograd would have to copy.
        in_place = output.dim() == 5 and output._base is None and output.dtype == plus.dtype
        in_place = in_place and layer is not None and not has_altered_part(layer)  # a hook may have stored the output
        output = output.add_(plus) if in_place else output + plus
    return output if then is None else then.in_place(output)


def _as_activation(layer: nn.Module) -> Activation | None:
    """Return the kernel ``Activation`` that is equivalent to this layer, or None if there is none."""
    if is_altered(layer):
        return None
    if type(layer) is nn.LeakyReLU:
        return Activation("leaky_relu", layer.negative_slope)
    return RELU if type(layer) is nn.ReLU else None
