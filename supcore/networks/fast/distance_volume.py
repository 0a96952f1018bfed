"""Compute the L1 cost volume around a disparity map without materializing the sampled features."""

from functools import lru_cache
from typing import NamedTuple

import torch
import torch.nn.functional as F
from torch import Tensor

from supcore.ops.convolution_kernels import convolution_backend
from supcore.ops.row_distances import Rows, row_distances


class _Grid(NamedTuple):
    """Cached sampling indices that depend only on sizes. h×w is the feature size, and D the number of offsets."""

    columns: Tensor  # D×1×w: sampling position in a padded row for disparity 0
    stretch: float  # shift of the sampling position, in columns, per unit of disparity
    row_mix: Tensor | None  # h×h: vertical interpolation weights; None with `align_corners`
    row_starts: Tensor  # N×1×h×1: flat index of the first pixel of each padded row
    own: Tensor  # flat index of the left pixel for each cost volume element


def distances_around(left: Tensor, right: Tensor, disparity: Tensor, radius: int, align_corners: bool) -> Tensor:
    """Compute ``l1_distance(left, candidates_around(right, disparity, align_corners))`` with a compiled kernel.

    Args:
        left: N×C×h×w features, with h and w at least 2.
        right: the same shape.
        disparity: N×1×h×w, in pixels of the feature map.
        radius: the largest offset from ``disparity``.
        align_corners: as in ``grid_sample``.

    Returns:
        N×1×(2 radius + 1)×h×w, equal to the plain formula up to rounding.
    """
    batch, channels, height, width = left.shape
    grid = _grid(batch, height, width, radius, align_corners)
    if grid.row_mix is not None:
        right = grid.row_mix @ right
    # Pad the rows with zeros, which out-of-range samples then read.
    right_pixels = F.pad(right.movedim(1, 3), (0, 0, 1, 2)).reshape(-1, channels)
    left_pixels = left.movedim(1, 3).reshape(-1, channels)
    columns = torch.sub(grid.columns, disparity, alpha=grid.stretch).clamp(0, width + 1)
    lower = (columns.int() + grid.row_starts).flatten()
    rows = Rows(grid.own, lower, lower + 1)
    cells = row_distances(rows, left_pixels, right_pixels, columns.frac().flatten(), convolution_backend())
    return cells.view(batch, 1, -1, height, width)


@lru_cache(maxsize=8)
@torch.inference_mode(False)  # cached inference tensors could not be saved for a later backward pass
def _grid(batch: int, height: int, width: int, radius: int, align_corners: bool) -> _Grid:
    """Build the sampling grid. Without ``align_corners``, x on an axis of length n samples at x n / (n - 1) - 1/2."""
    with torch.device("cpu"):
        columns = (torch.arange(width) + torch.arange(-radius, radius + 1).view(-1, 1, 1)).float()
        rows = torch.arange(height).float()
        row_starts = (width + 3) * torch.arange(batch * height, dtype=torch.int32).view(batch, 1, height, 1)
        pixels = torch.arange(batch * height * width, dtype=torch.int32).view(batch, 1, -1)
    own = pixels.expand(-1, len(columns), -1).flatten()
    if align_corners:
        return _Grid(columns + 1, 1.0, None, row_starts, own)
    stretch = width / (width - 1)
    read_rows = rows * height / (height - 1) - 0.5
    row_mix = (1 - (read_rows[:, None] - rows).abs()).clamp(min=0)
    return _Grid(stretch * columns + 0.5, stretch, row_mix, row_starts, own)
