"""A channels-first frozen convolution for layers with few channels; see ``csrc/convolution/planar.h``."""

from functools import cached_property
from typing import Any

import torch
from torch import Tensor

from supcore.ops.convolution_kernels import ACTIVATIONS, Shape, kernels
from supcore.ops.frozen.convolution import RELU, Activation, FrozenConvolution, check_readable
from supcore.ops.frozen.packed_weights import filled_up

PLANAR = 3  # the ID of the planar algorithm in csrc/convolution/layer.h
GROUP = 4  # number of output channels whose packed weights are stored together


class PlanarConvolution(FrozenConvolution):
    """A frozen convolution with contiguous (channels-first) output.

    It requires dilation 1, depth stride 1, and padding smaller than the kernel.
    """

    def __call__(
        self, input: Tensor, size: tuple[int, ...], shortcut: Tensor | None = None, activation: Activation | None = None
    ) -> Tensor:
        """Compute ``activation(convolution(input) + shortcut)``. The arguments are as in the base class."""
        if shortcut is not None or activation not in (None, RELU):
            output = self(input, size)
            output = output if shortcut is None else output.add_(shortcut)
            return output if activation is None else activation.in_place(output)
        if input.requires_grad and torch.is_grad_enabled():
            differentiable: Tensor = _Convolve.apply(input, self, size, activation)
            return differentiable

        key = (input.shape, input.dtype, input.is_cpu, size)
        if key not in self._shapes:
            self._shapes[key] = self._shape(input, size)
        shape = self._shapes[key]
        input = input.contiguous()
        output = input.new_empty((shape.batch, shape.outputs, *size))
        weight, bias = self._packed
        pointers = (input.data_ptr(), weight.data_ptr(), bias.data_ptr(), None, output.data_ptr(), None)
        name = None if activation is None else activation.name
        if not kernels(self.instructions).convolve(shape, *pointers, ACTIVATIONS[name], 0.0, torch.get_num_threads()):
            raise MemoryError("not enough memory for a convolution")
        return output

    @cached_property
    def _shapes(self) -> dict[tuple[Any, ...], Shape]:
        """Cache of ``Shape`` structures by input and output size. Building one costs as much as a small convolution."""
        return {}

    def _shape(self, input: Tensor, size: tuple[int, ...]) -> Shape:
        """Validate the input, and build the ``Shape`` structure for the kernel."""
        outputs, inputs, *kernel = self.weight.shape
        check_readable("input", input, (len(input), inputs, *input.shape[-len(kernel) :]))
        axes = [(1, 1, 1, 1, 0, 1)] if len(kernel) == 2 else []
        for axis, taps in enumerate(kernel):
            padding = taps - 1 - self.padding[axis] if self.is_transposed else self.padding[axis]
            axes.append((input.shape[2 + axis], size[axis], taps, self.stride[axis], padding, 1))
        return Shape(PLANAR, self.is_transposed, len(input), inputs, outputs, *axes)

    @cached_property
    def _packed(self) -> tuple[Tensor, Tensor]:
        """The weight and bias, packed into the kernel's layout."""
        taps = self.weight.flatten(2).permute(2, 1, 0)  # the result has shape taps×inputs×outputs
        if self.is_transposed:
            taps = taps.flip(0)
        groups = filled_up(taps, GROUP).unflatten(2, (-1, GROUP)).movedim(2, 0)
        bias = taps.new_zeros(len(self.weight)) if self.bias is None else self.bias
        return groups.contiguous(), filled_up(bias, GROUP)


class _Convolve(torch.autograd.Function):
    """Autograd function for a planar convolution. Its input gradient supports double backward."""

    @staticmethod
    def forward(
        ctx: Any, input: Tensor, convolution: PlanarConvolution, size: tuple[int, ...], activation: Activation | None
    ) -> Tensor:
        output = convolution(input, size, None, activation)
        ctx.save_for_backward(None if activation is None else output)
        ctx.settings = (convolution, tuple(input.shape[2:]))
        return output

    @staticmethod
    def backward(ctx: Any, grad: Tensor) -> tuple[Tensor | None, ...]:
        convolution, input_size = ctx.settings
        (rectified,) = ctx.saved_tensors
        if rectified is not None:
            grad = torch.ops.aten.threshold_backward.default(grad, rectified, 0)
        return convolution.adjoint(grad, input_size), None, None, None
