"""A convolution with fixed weights that runs on our CPU kernels, and is differentiable with respect to its input.

Bias, shortcut and activation are applied while each sum is still in a register. The input gradient is the transposed
convolution, computed by the same kernels. For the backward pass, a convolution saves nothing, a ReLU saves one bit per
value, and an ELU saves its output.
"""

import math
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Any, Literal, NamedTuple

import torch
import torch.nn.functional as F
from torch import Tensor

from supcore.ops.allocation import CHANNELS_LAST, empty_channels_last
from supcore.ops.convolution_kernels import ACTIVATIONS, LANES, Method, Shape, kernels
from supcore.ops.frozen.packed_weights import choose_method, filled_up, pack, side_by_side


class Activation(NamedTuple):
    """An activation that the kernels support, named as in ``torch.nn.functional``. ELU uses alpha = 1."""

    name: Literal["relu", "leaky_relu", "elu"]
    slope: float = 0.0

    def in_place(self, values: Tensor) -> Tensor:
        """Apply the activation in place with PyTorch's function."""
        if self.name == "leaky_relu":
            return F.leaky_relu(values, self.slope, inplace=True)
        return F.relu(values, inplace=True) if self.name == "relu" else F.elu(values, inplace=True)


RELU = Activation("relu")
ELU = Activation("elu")


@dataclass(frozen=True, eq=False)
class FrozenConvolution:
    """An ungrouped 2-D or 3-D float32 convolution with fixed weights.

    Attributes:
        weight: outputs×inputs×kernel, even for a transposed convolution.
        bias: one value per output channel, or None.
        stride: the stride for each spatial axis.
        padding: the zero padding at the start of each axis. The padding at the end follows from the output size.
        dilation: the dilation for each spatial axis.
        is_transposed: whether the convolution is transposed.
        instructions: the instruction set (``avx2``, ``avx512`` or ``neon``), which the CPU must support.
    """

    weight: Tensor
    bias: Tensor | None
    stride: tuple[int, ...]
    padding: tuple[int, ...]
    dilation: tuple[int, ...]
    is_transposed: bool
    instructions: str

    def __call__(
        self, input: Tensor, size: tuple[int, ...], shortcut: Tensor | None = None, activation: Activation | None = None
    ) -> Tensor:
        """Compute ``activation(convolution(input) + shortcut)``. The output is channels-last.

        Args:
            input: N×inputs×H×W or N×inputs×D×H×W, float32 on the CPU.
            size: the spatial size of the output.
            shortcut: optional, N×outputs×size, float32 on the CPU.
            activation: optional activation to fuse.
        """
        outputs, inputs = self.weight.shape[:2]
        check_readable("input", input, (len(input), inputs, *input.shape[-len(self.stride) :]))
        if shortcut is not None:
            check_readable("shortcut", shortcut, (len(input), outputs, *size))

        if self.method == Method.FEW_OUTPUTS and (shortcut is not None or activation is not None):
            output = self(input, size)
            output = output if shortcut is None else output.add_(shortcut)
            return output if activation is None else activation.in_place(output)
        if torch.is_grad_enabled() and (input.requires_grad or (shortcut is not None and shortcut.requires_grad)):
            differentiable: Tensor = _Convolve.apply(input, shortcut, self, size, activation)
            return differentiable
        return self.compute(input, size, shortcut, activation)

    @cached_property
    def method(self) -> Method:
        """The algorithm that computes this convolution."""
        return choose_method(self.weight, self.stride, self.dilation)

    @cached_property
    def adjoint(self) -> FrozenConvolution:
        """The adjoint convolution, which maps the output gradient to the input gradient."""
        return replace(self, weight=self.weight.transpose(0, 1), bias=None, is_transposed=not self.is_transposed)

    def compute(
        self,
        input: Tensor,
        size: tuple[int, ...],
        shortcut: Tensor | None,
        activation: Activation | None,
        signs: Tensor | None = None,
    ) -> Tensor:
        """Call the kernel with validated arguments. If given, ``signs`` receives a bit mask of the positive outputs."""
        order = CHANNELS_LAST[input.dim()]
        input = input.contiguous(memory_format=order)
        shortcut = None if shortcut is None else shortcut.contiguous(memory_format=order)
        batch, _, *sides = input.shape
        output = empty_channels_last(batch, len(self.weight), *size)
        if output.numel() == 0:
            return output

        joined = self._joined_pixels(size[-1])
        plan = self._plan(joined)
        shape = Shape.from_buffer_copy(plan.shape)
        shape.batch = batch
        for axis, side, length in zip((shape.z, shape.y, shape.x)[-len(size) :], sides, size, strict=True):
            axis.input = side
            axis.output = length
        shape.x.output //= joined

        tensors = (input, plan.weight, plan.bias, shortcut, output, signs)
        pointers = [None if tensor is None else tensor.data_ptr() for tensor in tensors]
        name, slope = activation or (None, 0.0)
        convolve = kernels(self.instructions).convolve
        if not convolve(shape, *pointers, ACTIVATIONS[name], slope, torch.get_num_threads()):
            raise MemoryError("not enough memory for a convolution")
        return output

    def new_signs(self, batch: int, size: tuple[int, ...]) -> Tensor:
        """Allocate the bit mask of positive outputs, in the kernel's layout: pixels × SIMD vectors of channels."""
        joined = self._joined_pixels(size[-1])
        vectors = math.ceil(joined * len(self.weight) / LANES[self.instructions])
        return self.weight.new_empty((batch * math.prod(size) // joined, vectors), dtype=torch.int16)

    @cached_property
    def _plans(self) -> dict[int, _Plan]:
        """Cache of packed weights and sizes, keyed by the number of output pixels that share a SIMD vector."""
        return {}

    def _joined_pixels(self, width: int) -> int:
        """Return how many adjacent output pixels in a row share one SIMD vector."""
        is_ordinary = not self.is_transposed or set(self.stride) == {1}
        if self.method != Method.DIRECT or not is_ordinary or self.dilation[-1] > 1:
            return 1
        most = max(1, LANES[self.instructions] // len(self.weight))
        return math.gcd(width, 2 ** int(math.log2(most)))

    def _plan(self, joined: int) -> _Plan:
        """Return the cached packed weight, bias and sizes for ``joined`` output pixels per SIMD vector."""
        if joined in self._plans:
            return self._plans[joined]
        weight, stride, padding, is_transposed = self.weight, self.stride, self.padding, self.is_transposed
        bias = weight.new_zeros(len(weight)) if self.bias is None else self.bias

        # With stride 1, a transposed convolution equals an ordinary convolution with a flipped kernel.
        if is_transposed and set(stride) == {1}:
            weight = weight.flip(list(range(2, weight.dim())))
            settings = zip(weight.shape[2:], self.dilation, padding, strict=True)
            padding = tuple((taps - 1) * distance - zeros for taps, distance, zeros in settings)
            is_transposed = False
        if joined > 1:
            weight = side_by_side(weight, joined, stride[-1])
            bias = bias.repeat(joined)
            stride = (*stride[:-1], joined * stride[-1])

        outputs, inputs, *kernel = weight.shape
        axes = [(0, 0, *axis) for axis in zip(kernel, stride, padding, self.dilation, strict=True)]
        depth = [(1, 1, 1, 1, 0, 1)] if len(axes) == 2 else []
        shape = Shape(self.method, is_transposed, 0, inputs, outputs, *depth, *axes)
        lanes = LANES[self.instructions]
        self._plans[joined] = _Plan(pack(weight, self.method, lanes), filled_up(bias, lanes), shape)
        return self._plans[joined]


class _Plan(NamedTuple):
    """The packed weight and bias for the kernel, and the sizes that do not depend on the input."""

    weight: Tensor
    bias: Tensor
    shape: Shape


def check_readable(name: str, tensor: Tensor, shape: tuple[int, ...]) -> None:
    """Raise ``ValueError`` unless the tensor is float32 on the CPU with this shape, to prevent out-of-bounds reads."""
    if tensor.shape != shape or tensor.dtype != torch.float32 or not tensor.is_cpu:
        given = f"{tuple(tensor.shape)} of {tensor.dtype} on {tensor.device}"
        raise ValueError(f"convolution: the {name} must be {shape} of torch.float32 on cpu, got {given}")


class _Convolve(torch.autograd.Function):
    """Autograd function for a frozen convolution. Its input and shortcut gradients support double backward."""

    @staticmethod
    def forward(
        ctx: Any,
        input: Tensor,
        shortcut: Tensor | None,
        convolution: FrozenConvolution,
        size: tuple[int, ...],
        activation: Activation | None,
    ) -> Tensor:
        signs = None if activation in (None, ELU) else convolution.new_signs(len(input), size)
        output = convolution.compute(input, size, shortcut, activation, signs)
        ctx.save_for_backward(output if activation == ELU else signs)
        ctx.settings = (convolution, tuple(input.shape[2:]), activation)
        return output

    @staticmethod
    def backward(ctx: Any, grad: Tensor) -> tuple[Tensor | None, ...]:
        convolution, input_size, activation = ctx.settings
        (saved,) = ctx.saved_tensors
        if activation == ELU and torch.is_grad_enabled():  # a second derivative also depends on the output
            grad = torch.ops.aten.elu_backward(grad, 1.0, 1.0, 1.0, True, saved)
        elif activation is not None:
            grad = BeforeActivation.apply(grad, saved, activation, convolution.instructions)
        grad_input = convolution.adjoint(grad, input_size) if ctx.needs_input_grad[0] else None
        return grad_input, grad if ctx.needs_input_grad[1] else None, None, None, None


class BeforeActivation(torch.autograd.Function):
    """Multiplies a gradient by the derivative of an activation. This operation is self-adjoint."""

    @staticmethod
    def forward(ctx: Any, grad: Tensor, saved: Tensor, activation: Activation, instructions: str) -> Tensor:
        """Multiply the gradient by the activation's derivative."""
        ctx.settings = (saved, activation, instructions)
        order = CHANNELS_LAST[grad.dim()]
        grad = grad.contiguous(memory_format=order)
        # A saved-tensor hook may have changed the memory layout.
        saved = saved.contiguous(memory_format=order if activation == ELU else torch.contiguous_format)
        result = empty_channels_last(*grad.shape)
        pointers = (grad.data_ptr(), saved.data_ptr(), result.data_ptr())
        channels = grad.shape[1] if activation == ELU or len(saved) == 0 else grad.numel() // len(saved)
        settings = (ACTIVATIONS[activation.name], activation.slope, torch.get_num_threads())
        kernels(instructions).activation_gradient(*pointers, grad.numel() // channels, channels, *settings)
        return result

    @staticmethod
    def backward(ctx: Any, grad: Tensor) -> tuple[Tensor | None, ...]:
        """Apply the same map, which is linear and diagonal in the gradient."""
        return BeforeActivation.apply(grad, *ctx.settings), None, None, None
