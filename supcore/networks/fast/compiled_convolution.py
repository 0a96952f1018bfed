"""Convolutional layers that run our compiled kernels once their network is accelerated, wherever these apply.

The kernels take float32 on a CPU, and give no gradient of the weight. Everything else goes to PyTorch, as does a pass
that PyTorch records or transforms: it cannot look into them.
"""

from typing import Any

import torch
from torch import Tensor, nn
from torch.autograd import forward_ad

from supcore.device import is_exporting
from supcore.ops.convolution_kernels import convolution_backend
from supcore.ops.frozen_convolution import Activation, FrozenConvolution

MOST_GROUPED_CHANNELS = 24  # up to which the kernels are faster with all groups at once than PyTorch is


class CompiledConvolution(nn.modules.conv._ConvNd):
    """Base class of layers that compute the same as PyTorch's convolutions, up to rounding.

    Attributes:
        is_accelerated: whether the kernels may be used; ``accelerate`` sets it.
    """

    is_accelerated = False
    # The convolution for the kernels, and what it was made of.
    _frozen: tuple[tuple[Any, ...], FrozenConvolution] | None = None

    def __getstate__(self) -> dict[str, Any]:
        # Copies and files do without the packed weights, which are large and for one kind of processor.
        return {**super().__getstate__(), "_frozen": None}

    def forward(self, input: Tensor) -> Tensor:
        """Convolve N×C×H×W or N×C×D×H×W."""
        output = self.by_kernels(input)
        return self.by_pytorch(input) if output is None else output

    def by_pytorch(self, input: Tensor) -> Tensor:
        """The convolution by PyTorch's operators."""
        output: Tensor = super().forward(input)
        return output

    def by_kernels(
        self, input: Tensor, shortcut: Tensor | None = None, activation: Activation | None = None
    ) -> Tensor | None:
        """``activation(self(input) + shortcut)`` in one pass; None if the kernels do not apply."""
        convolution = self.frozen_for(input)
        if convolution is None:
            return None
        size = self.output_size(input.shape[2:])
        if min(size) < 1:  # PyTorch has the message for it
            return None
        if shortcut is not None and not (
            is_plain(shortcut) and shortcut.shape == (len(input), self.out_channels, *size)
        ):
            return None
        return convolution(input, size, shortcut, activation)

    def frozen_for(self, input: Tensor) -> FrozenConvolution | None:
        """The convolution that the kernels compute for this layer; None if they do not apply to this input."""
        weight, bias = self.weight, self.bias
        if not self.uses_kernels(input, weight, bias) or input.shape[1] != self.in_channels:
            return None
        state = (convolution_backend(), _state(weight), _state(bias))
        if self._frozen is None or self._frozen[0] != state:
            self._frozen = (state, self.freeze(weight.detach(), None if bias is None else bias.detach()))
        return self._frozen[1]

    def uses_kernels(self, input: Tensor, weight: Tensor, bias: Tensor | None) -> bool:
        """Whether the kernels apply to this input, with the layer's own weight and bias or with parts of them."""
        if not self.is_accelerated or not kernels_apply(input) or not is_plain(weight) or input.dim() != weight.dim():
            return False
        return not (torch.is_grad_enabled() and (weight.requires_grad or (bias is not None and bias.requires_grad)))

    def freeze(self, weight: Tensor, bias: Tensor | None) -> FrozenConvolution:
        """The convolution of this layer for the kernels."""
        assert not isinstance(self.padding, str)
        if self.groups > 1:  # as one group, whose other weights are zero
            taps = weight.flatten(2).unbind(2)
            matrices = [torch.block_diag(*tap.chunk(self.groups)) for tap in taps]
            weight = torch.stack(matrices, dim=2).unflatten(2, self.kernel_size)
        weight = weight.transpose(0, 1) if self.transposed else weight
        settings = (self.stride, self.padding, self.dilation, self.transposed)
        return FrozenConvolution(weight, bias, *settings, convolution_backend())

    def output_size(self, sides: tuple[int, ...]) -> tuple[int, ...]:
        """The sides of the output for those of an input."""
        size = []
        for axis, side in enumerate(sides):
            reach = self.dilation[axis] * (self.kernel_size[axis] - 1) - 2 * int(self.padding[axis])
            if self.transposed:
                size.append((side - 1) * self.stride[axis] + reach + 1 + self.output_padding[axis])
            else:
                size.append((side - reach - 1) // self.stride[axis] + 1)
        return tuple(size)


class Convolution2d(CompiledConvolution, nn.Conv2d):
    """The same as ``nn.Conv2d``, up to rounding."""


class TransposedConvolution2d(CompiledConvolution, nn.ConvTranspose2d):  # type: ignore[misc]
    """The same as ``nn.ConvTranspose2d`` without the argument ``output_size``, up to rounding."""


_COMPILED_CLASSES: dict[type, type] = {nn.Conv2d: Convolution2d, nn.ConvTranspose2d: TransposedConvolution2d}


def compile_convolution(layer: nn.Module) -> None:
    """Let a layer use the kernels, if it is a convolution that they know. It keeps its parameters and its hooks."""
    if not isinstance(layer, nn.modules.conv._ConvNd):
        return
    # As one group, two have twice the products, of which Winograd's method leaves a quarter.
    is_worth_joining = layer.groups == 2 and set(layer.kernel_size) == {3} and set(layer.stride) == {1}
    if layer.groups > 1 and layer.in_channels > MOST_GROUPED_CHANNELS and not is_worth_joining:
        return
    if layer.padding_mode != "zeros" or isinstance(layer.padding, str):
        return
    layer.__class__ = _COMPILED_CLASSES.get(type(layer), type(layer))
    if isinstance(layer, CompiledConvolution):
        layer.is_accelerated = True


def kernels_apply(input: Tensor) -> bool:
    """Whether this machine has the kernels, and they can stand for PyTorch's operators on this tensor now."""
    if torch.compiler.is_compiling() or is_exporting() or not is_plain(input) or torch.is_autocast_enabled("cpu"):
        return False
    # Modes of dispatch count or record operators; torch.func and forward derivatives need rules for each.
    if torch._C._len_torch_dispatch_stack() or torch._C._are_functorch_transforms_active():
        return False
    return forward_ad._current_level < 0 and convolution_backend() != "torch"


def is_plain(tensor: Tensor) -> bool:
    """Whether this is an ordinary tensor of float32 on the CPU, with at least one value."""
    return (
        type(tensor) in (Tensor, nn.Parameter)
        and tensor.dtype == torch.float32
        and tensor.is_cpu
        and tensor.numel() > 0
    )


def _state(parameter: Tensor | None) -> tuple[int, int] | None:
    """Changes if a parameter is replaced or written to."""
    if parameter is None:
        return None
    return parameter.data_ptr(), 0 if parameter.is_inference() else parameter._version
