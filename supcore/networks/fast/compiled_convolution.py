"""Convolution layers that use our compiled kernels, where applicable, once their network is accelerated.

The kernels support only float32 on the CPU, and compute no weight gradients. All other cases fall back to PyTorch. So
do passes that PyTorch traces or transforms, because the kernels are opaque to PyTorch.
"""

from collections.abc import Sequence
from functools import lru_cache
from typing import Any

import torch
from torch import Tensor, nn
from torch.autograd import forward_ad

from supcore.networks.fast.alterations import is_altered
from supcore.ops.allocation import CHANNELS_LAST
from supcore.ops.convolution_kernels import convolution_backend, kernels
from supcore.ops.frozen.convolution import Activation, FrozenConvolution
from supcore.ops.frozen.planar import PlanarConvolution
from supcore.utils.runtime.device import is_exporting

MOST_GROUPED_CHANNELS = 24  # up to this many channels, running a grouped convolution as a dense one beats PyTorch


class CompiledConvolution(nn.modules.conv._ConvNd):
    """Base class for layers that are equivalent to PyTorch's convolutions, up to rounding.

    Attributes:
        is_accelerated: whether the kernels may be used; ``accelerate`` sets it.
    """

    is_accelerated = False
    _is_planar = False  # whether to use the channels-first kernel, which is faster for few channels
    # Whether the PyTorch fallback converts to channels-last. If False, it matches a plain layer bit for bit.
    _prefers_channels_last = False
    # Cache: the settings and weight state that the packed convolution was built from, and that convolution.
    _frozen: tuple[tuple[Any, ...], FrozenConvolution] | None = None

    def __getstate__(self) -> dict[str, Any]:
        # Omit the packed weights from copies and pickles, because they are large and specific to one CPU type.
        return {**super().__getstate__(), "_frozen": None}

    def forward(self, input: Tensor) -> Tensor:
        """Convolve an N×C×H×W or N×C×D×H×W input, with the compiled kernels if they apply."""
        output = self.by_kernels(input)
        return self.by_pytorch(input) if output is None else output

    def by_pytorch(self, input: Tensor) -> Tensor:
        """Convolve with PyTorch's operators instead of the compiled kernels."""
        order = self._order_for(input, self.weight)
        output: Tensor = super().forward(input if order is None else input.contiguous(memory_format=order))
        return output

    def _order_for(self, input: Tensor, weight: Tensor) -> torch.memory_format | None:
        """Return the memory format for an accelerated layer's PyTorch fallback, or None to keep the input's format.

        Channels-last saves 18 % of the time and 11 % of the memory, but makes PyTorch 2.14 corrupt memory when it
        computes the gradients of some weights. The weights keep their layout, because pruning and optimizers rely on
        it.
        """
        if not (self.is_accelerated and input.is_cpu and input.dim() == weight.dim()):
            return None
        if torch.is_grad_enabled() and weight.requires_grad:
            return torch.contiguous_format
        return CHANNELS_LAST[weight.dim()] if self._prefers_channels_last else None

    def by_kernels(
        self, input: Tensor, shortcut: Tensor | None = None, activation: Activation | None = None
    ) -> Tensor | None:
        """Compute ``activation(self(input) + shortcut)`` in one pass, or return None if the kernels do not apply."""
        return self._fused(input, None, shortcut, activation) if kernels_apply(input) else None

    def _fused(self, input: Tensor, norm: Any, shortcut: Tensor | None, activation: Activation | None) -> Tensor | None:
        """Like :meth:`by_kernels`, but also apply an optional batch norm. The caller checks :func:`kernels_apply`."""
        convolution = self._frozen_with(input, norm)
        if convolution is None:
            return None
        size = self.output_size(input.shape[2:])
        return convolution(input, size, shortcut, activation) if self._can_write(len(input), size, shortcut) else None

    def _can_write(self, batch: int, size: tuple[int, ...], shortcut: Tensor | None) -> bool:
        """Return whether the kernels can produce an output of this spatial size and add ``shortcut`` to it."""
        if min(size) < 1:  # let PyTorch raise the error for an empty output
            return False
        return shortcut is None or (is_plain(shortcut) and shortcut.shape == (batch, self.out_channels, *size))

    def _frozen_with(self, input: Tensor, norm: Any) -> FrozenConvolution | None:
        """Return the cached ``FrozenConvolution`` with an optional batch norm folded in; None if no kernel applies."""
        weight, bias = self.weight, self.bias
        if not (self.is_accelerated and is_plain(weight) and is_plain(input) and self.padding_mode == "zeros"):
            return None
        if input.dim() != weight.dim() or input.shape[1] != self.in_channels:
            return None
        tensors = [weight] if bias is None else [weight, bias]
        if norm is not None:
            tensors += [norm.weight, norm.bias, norm.running_mean, norm.running_var]
        if torch.is_grad_enabled() and any(tensor.requires_grad for tensor in tensors):
            return None

        settings = (self.stride, self.padding, self.dilation, None if norm is None else norm.eps)
        state = (settings, state_of(convolution_backend(), *tensors))
        if self._frozen is None or self._frozen[0] != state:
            if norm is not None:
                weight, bias = with_norm(self, norm)
            self._frozen = (state, self.freeze(weight.detach(), None if bias is None else bias.detach()))
        return self._frozen[1]

    def uses_kernels(self, input: Tensor, weight: Tensor, bias: Tensor | None) -> bool:
        """Return whether the kernels apply to this input, given the layer's weight and bias or slices of them."""
        if not self.is_accelerated or not kernels_apply(input) or not is_plain(weight) or input.dim() != weight.dim():
            return False
        return not (torch.is_grad_enabled() and (weight.requires_grad or (bias is not None and bias.requires_grad)))

    def freeze(self, weight: Tensor, bias: Tensor | None) -> FrozenConvolution:
        """Build a ``FrozenConvolution`` with this layer's settings and the given weight and bias."""
        assert not isinstance(self.padding, str)
        if self.groups > 1:  # convert to a dense convolution with a block-diagonal weight
            taps = weight.flatten(2).unbind(2)
            matrices = [torch.block_diag(*tap.chunk(self.groups)) for tap in taps]
            weight = torch.stack(matrices, dim=2).unflatten(2, self.kernel_size)
        weight = weight.transpose(0, 1) if self.transposed else weight
        settings = (self.stride, self.padding, self.dilation, self.transposed)
        is_usual = max(self.dilation) == 1 and max(self.padding) < min(self.kernel_size)
        if self._is_planar and is_usual and self.stride[:-2] in ((), (1,)):
            return PlanarConvolution(weight, bias, *settings, convolution_backend())
        return FrozenConvolution(weight, bias, *settings, convolution_backend())

    def output_size(self, sides: tuple[int, ...]) -> tuple[int, ...]:
        """Return the spatial output size for the spatial input size ``sides``."""
        settings = (self.stride, self.padding, self.dilation, self.output_padding, self.transposed)
        return output_size(tuple(sides), self.kernel_size, *settings)


class Convolution2d(CompiledConvolution, nn.Conv2d):
    """The same as ``nn.Conv2d``, up to rounding."""


class TransposedConvolution2d(CompiledConvolution, nn.ConvTranspose2d):  # type: ignore[misc]
    """The same as ``nn.ConvTranspose2d`` without the argument ``output_size``, up to rounding."""


_COMPILED_CLASSES: dict[type, type] = {nn.Conv2d: Convolution2d, nn.ConvTranspose2d: TransposedConvolution2d}


def compile_convolution(layer: nn.Module, *, has_few_channels: bool = False) -> None:
    """Enable the compiled kernels for a layer if it is a supported convolution. Parameters and hooks are kept.

    Set ``has_few_channels`` if most layers of the network have few channels. The layer then uses the channels-first
    kernel, unless its input or output channel count is a multiple of 16 and thus fills whole SIMD vectors.
    """
    if not isinstance(layer, nn.modules.conv._ConvNd):
        return
    # Merging two groups doubles the multiplications, but Winograd's method then cuts them to a quarter.
    is_worth_joining = layer.groups == 2 and set(layer.kernel_size) == {3} and set(layer.stride) == {1}
    if layer.groups > 1 and layer.in_channels > MOST_GROUPED_CHANNELS and not is_worth_joining:
        return
    if layer.padding_mode != "zeros" or isinstance(layer.padding, str):
        return
    layer.__class__ = _COMPILED_CLASSES.get(type(layer), type(layer))
    if isinstance(layer, CompiledConvolution):
        layer.is_accelerated = True
        layer._is_planar = has_few_channels and bool(layer.in_channels % 16 and layer.out_channels % 16)


def kernels_apply(input: Tensor) -> bool:
    """Return whether the kernels are available and can replace PyTorch's operators for this tensor in this context."""
    if torch.compiler.is_compiling() or is_exporting() or not is_plain(input) or torch.is_autocast_enabled("cpu"):
        return False
    # Dispatch modes must see every operator, and torch.func and forward-mode AD need rules that the kernels lack.
    if torch._C._len_torch_dispatch_stack() or torch._C._are_functorch_transforms_active():
        return False
    return forward_ad._current_level < 0 and convolution_backend() != "torch"


def is_plain(tensor: Tensor) -> bool:
    """Return whether the tensor is a non-empty float32 CPU tensor or parameter, and not another subclass."""
    return (
        type(tensor) in (Tensor, nn.Parameter)
        and tensor.dtype == torch.float32
        and tensor.is_cpu
        and tensor.numel() > 0
    )


@lru_cache(maxsize=1024)
def output_size(
    sides: Sequence[int],
    kernel: Sequence[int],
    stride: Sequence[int],
    padding: Sequence[int],
    dilation: Sequence[int],
    output_padding: Sequence[int],
    is_transposed: bool,
) -> tuple[int, ...]:
    """Return a convolution's spatial output size. Each sequence must be a tuple with one value per spatial axis."""
    size = []
    for axis, side in enumerate(sides):
        reach = dilation[axis] * (kernel[axis] - 1) - 2 * padding[axis]
        if is_transposed:
            size.append((side - 1) * stride[axis] + reach + 1 + output_padding[axis])
        else:
            size.append((side - reach - 1) // stride[axis] + 1)
    return tuple(size)


def state_of(instructions: str, *tensors: Tensor | None) -> list[Any]:
    """Return a cache key that changes whenever the contents of the given CPU tensors change.

    PyTorch's version counter is not sufficient: ``.data``, fused optimizers and inference mode do not update it.
    """
    state: list[Any] = [instructions]
    for tensor in tensors:
        if tensor is None:
            continue
        dense = tensor.contiguous(memory_format=_order_of(tensor))
        content = kernels(instructions).fingerprint(dense.data_ptr(), dense.nbytes // 4)
        state += (tensor.data_ptr(), tensor.stride(), content)
    return state


def _order_of(tensor: Tensor) -> torch.memory_format:
    """Guess the tensor's memory format: contiguous, or otherwise channels-last."""
    if tensor.is_contiguous():
        return torch.contiguous_format
    return CHANNELS_LAST.get(tensor.dim(), torch.contiguous_format)


def can_fold(layer: nn.Module) -> bool:
    """Return whether a layer is a batch norm that applies a fixed scale and shift, and can therefore be folded."""
    if not isinstance(layer, (nn.BatchNorm2d, nn.BatchNorm3d)) or layer.training or is_altered(layer):
        return False
    return layer.affine and layer.running_mean is not None


@torch.no_grad()
def with_norm(convolution: Any, norm: Any) -> tuple[Tensor, Tensor]:
    """Return a convolution's weight and bias with the following batch norm folded in, computed in float64."""
    factor = torch.rsqrt(norm.running_var.double() + norm.eps) * norm.weight.double()
    old_weight = convolution.weight
    old_bias = 0 if convolution.bias is None else convolution.bias.double()
    output_axis = 1 if isinstance(convolution, nn.ConvTranspose2d | nn.ConvTranspose3d) else 0
    weight = (old_weight.double().movedim(output_axis, -1) * factor).movedim(-1, output_axis)
    bias = norm.bias.double() + (old_bias - norm.running_mean.double()) * factor
    return weight.to(old_weight.dtype), bias.to(old_weight.dtype)
