"""Allocate output tensors for our kernels so that freed memory is reused by the next output of the same size.

PyTorch requests aligned memory. For aligned requests, glibc before 2.38 needs a free block larger than the tensor, so
it cannot reuse the block of an equally sized tensor, and the heap keeps growing. This module allocates unaligned memory
through NumPy and aligns it manually.
"""

import math

import numpy as np
import torch
from torch import Tensor

ALIGNMENT = 64  # in bytes: one cache line, and the widest SIMD vector
SMALL = 1 << 20  # below this size in bytes, fragmentation is negligible and PyTorch's allocator is faster
CHANNELS_LAST = {4: torch.channels_last, 5: torch.channels_last_3d}  # keyed by the number of dimensions


def empty_channels_last(batch: int, channels: int, *sides: int) -> Tensor:
    """Allocate an uninitialized channels-last float32 CPU tensor, N×C×H×W or N×C×D×H×W. It must not be resized."""
    shape = (batch, channels, *sides)
    size = 4 * math.prod(shape)
    if size < SMALL:
        return torch.empty(shape, dtype=torch.float32, device="cpu", memory_format=CHANNELS_LAST[len(shape)])

    block = np.empty(size + ALIGNMENT, dtype=np.uint8)
    start = -block.ctypes.data % ALIGNMENT
    values = block[start : start + size].view(np.float32).reshape(batch, *sides, channels)
    # Transpose in NumPy: a PyTorch view returned by a custom autograd function could not be modified in place.
    return torch.from_numpy(values.transpose(0, -1, *range(1, len(sides) + 1)))
