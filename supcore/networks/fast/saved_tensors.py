"""A backward pass that needs less memory, for networks whose weights are frozen."""

from collections.abc import Callable
from typing import Any

import torch
import torch.nn.functional as F
from torch import Tensor
from torch.overrides import TorchFunctionMode


class MemorySavingBackward(TorchFunctionMode):
    """Context in which frozen convolutions do not save their input for backward, and ReLUs save one byte per value.

    PyTorch saves the input of every convolution, although only the weight gradient needs it. It also saves the output
    of every ReLU, at four bytes per value, although a one-byte mask is sufficient.

    This context saves 29 % of the memory for 3-D convolutions and 13 % for 2-D convolutions, and takes up to 14 %
    longer.

    Results and gradients are bit-identical to PyTorch's.
    """

    def __torch_function__(
        self, func: Callable[..., Any], types: Any, args: tuple[Any, ...] = (), kwargs: dict[str, Any] | None = None
    ) -> Any:
        """Intercept convolutions and ReLUs, and run their memory-saving replacements if gradients are enabled."""
        options = kwargs or {}
        replacement = _REPLACEMENTS.get(func)
        if replacement is None or not torch.is_grad_enabled():
            return func(*args, **options)
        return replacement(func, *args, **options)


# ---- convolutions ----------------------------------------------------------------------------------------------------
# The arguments of these two functions are those of PyTorch's, in the same order.
def _convolution(
    function: Any,
    input: Tensor,
    weight: Tensor,
    bias: Tensor | None = None,
    stride: Any = 1,
    padding: Any = 0,
    dilation: Any = 1,
    groups: int = 1,
) -> Tensor:
    """Memory-saving replacement for ``F.conv2d`` and ``F.conv3d``."""
    # torch.convolution does not accept padding="same" or "valid".
    if isinstance(padding, str) or not _only_input_learns(input, weight, bias):
        return function(input, weight, bias, stride, padding, dilation, groups)
    return _convolve_frozen(input, weight, bias, stride, padding, dilation, False, 0, groups)


def _transposed_convolution(
    function: Any,
    input: Tensor,
    weight: Tensor,
    bias: Tensor | None = None,
    stride: Any = 1,
    padding: Any = 0,
    output_padding: Any = 0,
    groups: int = 1,
    dilation: Any = 1,
) -> Tensor:
    """Memory-saving replacement for ``F.conv_transpose2d`` and ``F.conv_transpose3d``."""
    if not _only_input_learns(input, weight, bias):
        return function(input, weight, bias, stride, padding, output_padding, groups, dilation)
    return _convolve_frozen(input, weight, bias, stride, padding, dilation, True, output_padding, groups)


def _only_input_learns(input: Tensor, weight: Tensor, bias: Tensor | None) -> bool:
    """Return whether the input is batched and requires a gradient, while the weight and bias do not."""
    if weight.requires_grad or (bias is not None and bias.requires_grad):
        return False
    return input.requires_grad and input.dim() == weight.dim()


def _convolve_frozen(
    input: Tensor,
    weight: Tensor,
    bias: Tensor | None,
    stride: Any,
    padding: Any,
    dilation: Any,
    transposed: bool,
    output_padding: Any,
    groups: int,
) -> Tensor:
    """Convolve without saving the input for the backward pass. The arguments are as for ``torch.convolution``."""
    # Autocast does not cover torch.convolution, so cast the arguments manually.
    device = input.device.type
    if torch.is_autocast_enabled(device) and input.dtype != torch.float64:
        dtype = torch.get_autocast_dtype(device)
        input = input.to(dtype)
        weight = weight.to(dtype)
        bias = None if bias is None else bias.to(dtype)

    axes = weight.dim() - 2

    def per_axis(value: Any) -> list[int]:
        return [value] * axes if isinstance(value, int) else list(value)

    settings = (
        per_axis(stride),
        per_axis(padding),
        per_axis(dilation),
        transposed,
        per_axis(output_padding),
        groups,
    )
    return _FrozenConvolution.apply(input, weight, bias, *settings)


class _FrozenConvolution(torch.autograd.Function):
    """A convolution that saves only its weight and the input's shape and strides for the backward pass."""

    @staticmethod
    def forward(ctx: Any, input: Tensor, weight: Tensor, bias: Tensor | None, *settings: Any) -> Tensor:
        ctx.save_for_backward(weight)
        ctx.input_layout = (input.shape, input.stride())
        ctx.settings = settings
        return torch.convolution(input, weight, bias, *settings)

    @staticmethod
    def backward(ctx: Any, grad: Tensor) -> tuple[Tensor | None, ...]:
        (weight,) = ctx.saved_tensors
        # An uninitialized input is enough: PyTorch reads its values only to compute the weight gradient.
        input = grad.new_empty_strided(*ctx.input_layout)
        needed = [True, False, False]  # which gradients to compute: input, weight, bias
        grad_input, _, _ = torch.ops.aten.convolution_backward(grad, input, weight, None, *ctx.settings, needed)
        no_gradients = [None] * (2 + len(ctx.settings))
        return grad_input, *no_gradients


# ---- activations -----------------------------------------------------------------------------------------------------
def _relu(function: Any, input: Tensor, inplace: bool = False) -> Tensor:
    """Memory-saving replacement for ``F.relu``."""
    if not input.requires_grad:
        return function(input, inplace)
    return _ReLU.apply(input, inplace)


def _leaky_relu(function: Any, input: Tensor, negative_slope: float = 0.01, inplace: bool = False) -> Tensor:
    """Memory-saving replacement for ``F.leaky_relu``."""
    if not input.requires_grad:
        return function(input, negative_slope, inplace)
    return _LeakyReLU.apply(input, negative_slope, inplace)


# Integer dtypes by size in bytes, used to reinterpret the bits of a gradient.
_INTEGERS = {2: torch.int16, 4: torch.int32, 8: torch.int64}


class _ReLU(torch.autograd.Function):
    """ReLU that saves an int8 mask (-1 where the output is nonzero), so that backward is an exact, fast bitwise AND."""

    @staticmethod
    def forward(ctx: Any, input: Tensor, inplace: bool) -> Tensor:
        if inplace:
            ctx.mark_dirty(input)
        result = F.relu(input, inplace)
        # The gradient passes where the result is nonzero. Casting to bool is several times faster than a comparison.
        passes = result.to(torch.bool).view(torch.int8).neg_()
        ctx.save_for_backward(passes)
        return result

    @staticmethod
    def backward(ctx: Any, grad: Tensor) -> tuple[Tensor | None, ...]:
        (passes,) = ctx.saved_tensors
        if torch.is_grad_enabled():  # bitwise operations do not support second derivatives
            return torch.where(passes != 0, grad, 0), None
        integers = _INTEGERS[grad.element_size()]
        # Apply the AND in place on the widened mask, to avoid another copy.
        grad_input = passes.to(integers).bitwise_and_(grad.view(integers)).view(grad.dtype)
        return grad_input, None


class _LeakyReLU(torch.autograd.Function):
    """Leaky ReLU that saves only a one-byte mask for the backward pass: 1 where the input is positive, else 0."""

    @staticmethod
    def forward(ctx: Any, input: Tensor, slope: float, inplace: bool) -> Tensor:
        is_positive = (input > 0).view(torch.int8)
        ctx.save_for_backward(is_positive)
        ctx.slope = slope
        if inplace:
            ctx.mark_dirty(input)
        return F.leaky_relu(input, slope, inplace)

    @staticmethod
    def backward(ctx: Any, grad: Tensor) -> tuple[Tensor | None, ...]:
        (is_positive,) = ctx.saved_tensors
        # `leaky_relu_backward` uses only the sign of its second argument, so the mask can replace the input.
        grad_input = torch.ops.aten.leaky_relu_backward(grad, is_positive.to(grad.dtype), ctx.slope, False)
        return grad_input, None, None


_REPLACEMENTS: dict[Any, Callable[..., Tensor]] = {
    F.conv2d: _convolution,
    F.conv3d: _convolution,
    F.conv_transpose2d: _transposed_convolution,
    F.conv_transpose3d: _transposed_convolution,
    F.relu: _relu,
    F.leaky_relu: _leaky_relu,
}
