"""3-D convolutions that avoid PyTorch's slow CPU kernels.

For a single float32 volume C×D×H×W with C·D·H <= 20480, PyTorch 2 does not use oneDNN. There are two workarounds:

- The limit ignores the width, so swapping depth and width in the volume and the kernel often exceeds it. This swap
  saves 71 % of the time and 86 % of the memory; for a transposed convolution, 14 % and 31 %.
- PyTorch uses oneDNN for every batch size above 1. If swapping does not help, a batch of two copies of the volume is
  convolved. This saves 45 % of the time and 71 % of the memory.
"""

from collections.abc import Callable
from typing import Any

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from supcore.networks.fast.channels_last import memory_format
from supcore.networks.fast.compiled_convolution import CompiledConvolution
from supcore.utils.runtime.device import is_exporting

SLOW_UP_TO = 20480  # PyTorch uses its slow kernel if channels × depth × height is at most this


class Convolution3d(CompiledConvolution, nn.Conv3d):
    """The same as ``nn.Conv3d``, up to rounding."""

    def by_pytorch(self, volume: Tensor) -> Tensor:
        """Convolve an N×C×D×H×W volume with PyTorch's operators."""
        return self._by_pytorch_with(volume, self.weight, self.bias)

    def convolve(self, volume: Tensor, weight: Tensor, bias: Tensor | None = None) -> Tensor:
        """Convolve with the layer's settings but a different weight, such as a slice of the layer's weight."""
        if self.uses_kernels(volume, weight, bias):
            return self.freeze(weight, bias)(volume, self.output_size(volume.shape[2:]))
        return self._by_pytorch_with(volume, weight, bias)

    def _by_pytorch_with(self, volume: Tensor, weight: Tensor, bias: Tensor | None) -> Tensor:
        """Convolve with the given weight and bias, using PyTorch's operators."""
        volume, weight = _arranged(self._order_for(volume, weight), volume, weight)
        return _convolve(F.conv3d, volume, weight, bias, self.stride, self.padding, self.dilation, self.groups)


class TransposedConvolution3d(CompiledConvolution, nn.ConvTranspose3d):  # type: ignore[misc]
    """The same as ``nn.ConvTranspose3d`` without the argument ``output_size``, up to rounding."""

    def by_pytorch(self, volume: Tensor) -> Tensor:
        """Apply the transposed convolution to an N×C×D×H×W volume with PyTorch's operators."""
        settings = (self.stride, self.padding, self.output_padding, self.groups, self.dilation)
        volume, weight = _arranged(self._order_for(volume, self.weight), volume, self.weight)
        return _convolve(F.conv_transpose3d, volume, weight, self.bias, *settings)


def _arranged(order: torch.memory_format | None, *tensors: Tensor) -> list[Tensor]:
    return [tensor if order is None else tensor.contiguous(memory_format=order) for tensor in tensors]


def aten_convolution(volume: Tensor, weight: Tensor, bias: Tensor | None, *settings: Any) -> Tensor:
    """Compute ``aten.convolution`` of an N×C×D×H×W volume in a traced graph, avoiding PyTorch's slow CPU kernel."""
    tuples = [tuple(value) if isinstance(value, list) else value for value in settings]
    return _convolve(torch.convolution, volume, weight, bias, *tuples)


def _convolve(
    function: Callable[..., Tensor], volume: Tensor, weight: Tensor, bias: Tensor | None, *settings: Any
) -> Tensor:
    """Call a PyTorch 3-D convolution ``function`` (ordinary or transposed) so that it avoids the slow CPU kernel."""
    batch, channels, depth, height, width = volume.shape
    may_be_slow = volume.device.type == "cpu" and volume.dtype == torch.float32 and batch == 1
    if is_exporting() or not may_be_slow or channels * depth * height > SLOW_UP_TO:
        return function(volume, weight, bias, *settings)

    # Swapping depth and width would not help, so convolve a batch of two copies and return the first.
    if channels * width * height <= SLOW_UP_TO:
        copies = volume.expand(2, -1, -1, -1, -1)
        return function(copies, weight, bias, *settings)[:1]

    # Exchange depth and width in the volume, the kernel and the settings, such as a stride (1, 2, 3).
    order = memory_format(weight)
    volume = volume.transpose(2, 4).contiguous(memory_format=order)
    weight = weight.transpose(2, 4).contiguous(memory_format=order)
    exchanged = [value[::-1] if isinstance(value, tuple) else value for value in settings]
    result = function(volume, weight, bias, *exchanged)
    return result.transpose(2, 4).contiguous(memory_format=order)
