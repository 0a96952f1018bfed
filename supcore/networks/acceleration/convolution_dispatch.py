"""Replace PyTorch's convolution functions with our kernels where these are faster, preserving the memory layout.

User code can depend on the memory layout: through ``view``, writes to a view, or operators that are incorrect for some
layouts. Outputs and gradients therefore get the layout that PyTorch would produce. This requires a copy, and layers for
which the copy outweighs the gain keep using PyTorch. The choice depends only on shapes, so results are reproducible.
"""

import math
from collections.abc import Callable
from typing import Any

import torch
import torch.nn.functional as F
from torch import Tensor, nn
from torch.overrides import TorchFunctionMode

from supcore.networks.fast.compiled_convolution import is_plain, kernels_apply, output_size, state_of
from supcore.networks.fast.convolution_3d import SLOW_UP_TO
from supcore.ops.convolution_kernels import convolution_backend
from supcore.ops.frozen.convolution import FrozenConvolution
from supcore.ops.frozen.planar import PlanarConvolution

FEW_PRODUCTS = 256  # largest input × output channel count for which the channels-first kernel beats PyTorch
MANY_CHANNELS = 64  # smallest channel count for which 2-D Winograd convolution outweighs the layout copies

_ORDINARY = ("input", "weight", "bias", "stride", "padding", "dilation", "groups")
_TRANSPOSED = ("input", "weight", "bias", "stride", "padding", "output_padding", "groups", "dilation")
_ARGUMENTS: dict[Any, tuple[str, ...]] = {
    F.conv2d: _ORDINARY,
    F.conv3d: _ORDINARY,
    F.conv_transpose2d: _TRANSPOSED,
    F.conv_transpose3d: _TRANSPOSED,
}
Setting = tuple[int, ...]  # a convolution setting, such as the stride, with one value per spatial axis


class Convolutions(TorchFunctionMode):
    """Context manager in which convolutions with frozen weights use the compiled kernels. Nothing else changes."""

    def __init__(self) -> None:
        super().__init__()
        # Cache of packed convolutions, keyed by the weight and the convolution settings.
        self._frozen: dict[tuple[Any, ...], tuple[Any, FrozenConvolution]] = {}

    def __torch_function__(
        self, func: Callable[..., Any], types: Any, args: tuple[Any, ...] = (), kwargs: dict[str, Any] | None = None
    ) -> Any:
        kwargs = kwargs or {}
        names = _ARGUMENTS.get(func)
        if names is not None:
            output = self._convolve(names is _TRANSPOSED, **dict(zip(names, args, strict=False)), **kwargs)
            if output is not None:
                return output
        return func(*args, **kwargs)

    def _convolve(
        self, is_transposed: bool, input: Tensor, weight: Tensor, bias: Tensor | None = None, **given: Any
    ) -> Tensor | None:
        """Convolve with a compiled kernel, or return None if no kernel applies."""
        # Accept only parameters: a weight that is recomputed in every pass would have to be repacked each time.
        parameters = [weight] if bias is None else [weight, bias]
        if not all(isinstance(values, nn.Parameter) and is_plain(values) for values in parameters):
            return None
        if torch.is_grad_enabled() and any(values.requires_grad for values in parameters):
            return None
        if given.get("groups", 1) > 1 or isinstance(given.get("padding"), str) or not kernels_apply(input):
            return None
        kernel = weight.detach().transpose(0, 1) if is_transposed else weight.detach()
        if input.dim() != kernel.dim() or input.shape[1] != kernel.shape[1]:
            return None
        if not (_is_dense(input) and _is_dense(weight)):  # for other strides, PyTorch's output layout varies by backend
            return None

        defaults = {"stride": 1, "padding": 0, "dilation": 1, "output_padding": 0}
        settings = [_per_axis(given.get(name, default), kernel.dim() - 2) for name, default in defaults.items()]
        stride, padding, dilation, extra = settings
        size = output_size(input.shape[2:], kernel.shape[2:], stride, padding, dilation, extra, is_transposed)
        kind = _faster_kernel(input, kernel, stride, padding, dilation)
        if kind is None or min(size) < 1:
            return None

        key = (id(weight), kind, is_transposed, *settings)
        instructions = convolution_backend()
        state = state_of(instructions, weight, bias)
        if key not in self._frozen or self._frozen[key][0] != state:
            bias = None if bias is None else bias.detach()
            self._frozen[key] = (state, kind(kernel, bias, stride, padding, dilation, is_transposed, instructions))
        output: Tensor = _Dense.apply(input, self._frozen[key][1], size)
        return output


def _faster_kernel(
    input: Tensor, kernel: Tensor, stride: Setting, padding: Setting, dilation: Setting
) -> type[FrozenConvolution] | None:
    """Return the kernel class that beats PyTorch (forward plus backward) on a contiguous input, or None."""
    outputs, inputs, *taps = kernel.shape
    if math.prod(taps) == 1:
        return None
    suits_planes = max(dilation) == 1 and max(padding) < min(taps) and stride[:-2] in ((), (1,))
    if suits_planes and inputs * outputs <= FEW_PRODUCTS:
        return PlanarConvolution
    if len(taps) == 2:
        is_faster = taps == [3, 3] and max(stride) == 1 and min(inputs, outputs) >= MANY_CHANNELS
    else:
        is_faster = max(stride) == 1 or (len(input) == 1 and math.prod(input.shape[1:4]) <= SLOW_UP_TO)
    return FrozenConvolution if is_faster else None


def _is_dense(tensor: Tensor) -> bool:
    """Return whether a tensor has default strides, even on size-1 axes, which ``is_contiguous`` ignores."""
    return all(tensor.stride(axis) == math.prod(tensor.shape[axis + 1 :]) for axis in range(1, tensor.dim()))


class _Dense(torch.autograd.Function):
    """A frozen convolution whose output and gradient have default contiguous strides."""

    @staticmethod
    def forward(ctx: Any, input: Tensor, convolution: FrozenConvolution, size: Setting) -> Tensor:
        ctx.settings = (convolution, tuple(input.shape[2:]))
        output = convolution(input, size)
        return output if _is_dense(output) and output._base is None else output.new_empty(output.shape).copy_(output)

    @staticmethod
    def backward(ctx: Any, grad: Tensor) -> tuple[Tensor | None, ...]:
        convolution, input_size = ctx.settings
        return _Dense.apply(grad, convolution.adjoint, input_size), None, None


def _per_axis(value: Any, axes: int) -> Setting:
    """Expand a convolution setting, which may be a single number, to one value per axis."""
    values = tuple(value) if isinstance(value, list | tuple) else (value,)
    return values * axes if len(values) == 1 else values
