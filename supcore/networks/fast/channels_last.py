"""Helpers for tensor memory formats, which affect the speed of convolutions."""

import torch
from torch import Tensor, nn

from supcore.ops.allocation import CHANNELS_LAST


def memory_format(tensor: Tensor, dimensions: int | None = None) -> torch.memory_format:
    """Return a tensor's memory format, so that it can be applied to another tensor.

    Args:
        tensor: a tensor of 4 or 5 dimensions.
        dimensions: the number of dimensions of the other tensor, 4 or 5; by default that of ``tensor``.

    Returns:
        The channels-last format if ``tensor`` is channels-last, otherwise the contiguous format.
    """
    if not tensor.is_contiguous(memory_format=CHANNELS_LAST[tensor.dim()]):
        return torch.contiguous_format
    return CHANNELS_LAST[dimensions or tensor.dim()]


def planes_format(layer: nn.Conv3d) -> torch.memory_format:
    """Return the memory format for N×C×H×W slices of a 3-D convolution's output."""
    return torch.channels_last if getattr(layer, "is_accelerated", False) else memory_format(layer.weight, 4)


def for_padded_pooling(maps: Tensor) -> Tensor:
    """Return N×C×H×W maps for ``avg_pool2d`` with padding, whose channels-last gradient is wrong on a GPU."""
    # With one channel, `contiguous` would keep strides that PyTorch takes for channels-last.
    return maps.clone(memory_format=torch.contiguous_format) if maps.is_cuda else maps


def concatenated(first: Tensor, *others: Tensor) -> Tensor:
    """Concatenate tensors along the channel axis. The result has the memory format of the first tensor."""
    if memory_format(first) == torch.contiguous_format:
        return torch.cat((first, *others), dim=1)
    return torch.cat([tensor.movedim(1, -1) for tensor in (first, *others)], dim=-1).movedim(-1, 1)
