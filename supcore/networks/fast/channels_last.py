"""The order of a tensor's values in memory, which changes no result but the time of a convolution."""

import torch
from torch import Tensor, nn

from supcore.ops.allocation import CHANNELS_LAST


def memory_format(tensor: Tensor, dimensions: int | None = None) -> torch.memory_format:
    """The memory format of a tensor, to give to another one.

    Args:
        tensor: a tensor of 4 or 5 dimensions.
        dimensions: the number of dimensions of the other tensor, 4 or 5; by default that of ``tensor``.

    Returns:
        Channels last if the tensor has them last, else contiguous.
    """
    if not tensor.is_contiguous(memory_format=CHANNELS_LAST[tensor.dim()]):
        return torch.contiguous_format
    return CHANNELS_LAST[dimensions or tensor.dim()]


def _planes_format(layer: nn.Conv3d) -> torch.memory_format:
    """The memory format for N×C×H×W parts of the output of a layer."""
    return torch.channels_last if getattr(layer, "is_accelerated", False) else memory_format(layer.weight, 4)


def concatenated(first: Tensor, *others: Tensor) -> Tensor:
    """``torch.cat`` along the channels in the memory format of the first tensor, whatever that of the others is."""
    if memory_format(first) == torch.contiguous_format:
        return torch.cat((first, *others), dim=1)
    return torch.cat([tensor.movedim(1, -1) for tensor in (first, *others)], dim=-1).movedim(-1, 1)
