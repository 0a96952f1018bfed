"""Compute stereo correlation volumes with matrix products."""

import torch
import torch.nn.functional as F
from torch import Tensor

from supcore.networks.fast.channels_last import memory_format

BAND = 2  # image rows per band, so that a band of a group-wise volume fits in the CPU cache


def correlation_volume(left: Tensor, right: Tensor, disparities: int) -> Tensor:
    """Correlate left features with right features shifted by each disparity, averaging over the channels.

    The value at disparity d and column x is ``(left[..., x] * right[..., x - d]).mean(dim=1)``, and 0 where x < d. This
    is :func:`~supcore.networks.layers.cost_volume.group_correlation_volume` with one group.

    Saves 93 % of the time and 91 % of the memory.

    Args:
        left: N×C×H×W.
        right: the same shape.
        disparities: D, the shifts 0 … D - 1 in columns.

    Returns:
        N×D×H×W.
    """
    padded = F.pad(right, (disparities - 1, 0))
    products = banded_products(left.permute(0, 2, 3, 1), padded.permute(0, 2, 3, 1))
    return products.permute(0, 3, 1, 2).contiguous() / left.shape[1]


def grouped_correlation_volume(left: Tensor, right: Tensor, disparities: int, groups: int) -> Tensor:
    """Compute :func:`~supcore.networks.layers.cost_volume.group_correlation_volume` (N×G×D×H×W), up to rounding.

    The volume is computed in bands of rows, which suits the CPU cache. It has the memory format of the left features.
    """
    bands = []
    for left_band, right_band in zip(left.split(BAND, dim=2), right.split(BAND, dim=2), strict=True):
        # Treat each (row, group) pair as a separate row: N×(rows·G)×W×(C/G).
        left_rows = left_band.unflatten(1, (groups, -1)).permute(0, 3, 1, 4, 2).flatten(1, 2)
        right_rows = right_band.unflatten(1, (groups, -1)).permute(0, 3, 1, 4, 2).flatten(1, 2)
        products = banded_products(left_rows / left_rows.shape[3], F.pad(right_rows, (0, 0, disparities - 1, 0)))
        bands.append(products.unflatten(1, (-1, groups)).permute(0, 4, 1, 3, 2))  # the result has shape N×D×rows×W×G
    return torch.cat(bands, dim=2).movedim(4, 1).contiguous(memory_format=memory_format(left, 5))


def banded_products(left: Tensor, right: Tensor) -> Tensor:
    """Dot products of every left column x with the right columns x, x - 1 … x - D + 1.

    One matrix product per image row multiplies all pairs of columns. The needed products are a diagonal band of the
    result. Columns are processed in blocks to limit the number of unused products.

    Args:
        left: N×H×W×C.
        right: N×H×(W + D - 1)×C, which begins D - 1 columns further left.

    Returns:
        N×H×W×D.
    """
    width = int(left.shape[2])  # shapes are tensors during tracing
    disparities = int(right.shape[2]) - width + 1
    # Mirror the rows, so that the disparity increases with the column index. ``flip`` is several times slower.
    mirrored = right.index_select(2, torch.arange(width + disparities - 2, -1, -1, device=right.device))
    blocks = []
    end = width
    most = max(64, disparities // 2)
    sizes = [min(most, width - first) for first in range(0, width, most)]  # legacy ONNX export needs explicit sizes
    for columns, left_block in zip(sizes, left.split(sizes, dim=2), strict=True):
        right_block = mirrored[:, :, end - columns : end + disparities - 1]
        products = left_block @ right_block.transpose(2, 3)  # N×H×columns×(columns + D - 1)
        blocks.append(_upright_band(products, disparities))
        end -= columns
    return torch.cat(blocks, dim=2)


def _upright_band(products: Tensor, disparities: int) -> Tensor:
    """Extract a diagonal band from each matrix: from row x, the D values that start at column rows - 1 - x."""
    rows, columns = map(int, products.shape[2:])
    if rows == 1:
        return products
    # Reshaping to rows that are one element shorter shifts each row by one column relative to the previous row.
    values = products.flatten(2)[..., rows - 1 : -1]
    return values.unflatten(2, (rows, columns - 1))[..., :disparities]
