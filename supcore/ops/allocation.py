"""Tensors for the results of our kernels, in memory that the next result of the same size can use again.

PyTorch asks for aligned memory. For that, glibc before 2.38 needs a free block that is larger than the tensor, so the
block of an equal tensor does not do, and the heap grows by fresh pages. NumPy asks for plain memory, which we align.
"""

import math

import numpy as np
import torch
from torch import Tensor

ALIGNMENT = 64  # bytes: a line of the cache, and the widest vector
SMALL = 1 << 20  # bytes below which the gaps do not matter, and PyTorch allocates faster
CHANNELS_LAST = {4: torch.channels_last, 5: torch.channels_last_3d}  # by the number of dimensions


def empty_channels_last(batch: int, channels: int, *sides: int) -> Tensor:
    """N×C×H×W or N×C×D×H×W of float32 on the CPU, with the channels last and any values. Do not resize it."""
    shape = (batch, channels, *sides)
    size = 4 * math.prod(shape)
    if size < SMALL:
        return torch.empty(shape, dtype=torch.float32, device="cpu", memory_format=CHANNELS_LAST[len(shape)])

    block = np.empty(size + ALIGNMENT, dtype=np.uint8)
    start = -block.ctypes.data % ALIGNMENT
    values = block[start : start + size].view(np.float32).reshape(batch, *sides, channels)
    # The axes are ordered in NumPy. A view of PyTorch could not be changed in place behind an autograd function.
    return torch.from_numpy(values.transpose(0, -1, *range(1, len(sides) + 1)))
