"""Matching costs that iterations look up around the current disparity, and the up-sampling of their result."""

import torch
import torch.nn.functional as F
from torch import Tensor

from supcore.running.device import at_least_float32, full_precision


class CostPyramid:
    """Matching costs along one axis at several resolutions, read around fractional positions.

    The costs get gradients, the positions get none. Sums of gradients have a fixed order.

    Args:
        volume: N×H×W×C×S costs, with at least 2 ** (levels - 1) cells along S.
        levels: each halves S by averages of two; an odd last cell is dropped.
        radius: the radius of the window that is read.
    """

    def __init__(self, volume: Tensor, levels: int, radius: int) -> None:
        self.radius = radius
        self.reach = 2 * radius + 2  # cells that a window between two cells reads
        self.volumes = []
        for level in range(levels):
            if level > 0:
                volume = F.avg_pool1d(volume.flatten(0, 2), 2).unflatten(0, volume.shape[:3])
            # Zeros on both sides, since a whole window may lie outside of the costs.
            self.volumes.append(F.pad(volume, (self.reach, self.reach)))

    def window(self, position: Tensor, level: int) -> Tensor:
        """Linearly interpolated costs within ``radius`` cells of ``position / 2 ** level``, zero outside.

        Args:
            position: N×1×H×W, in cells of the first level.
            level: the level of the pyramid.

        Returns:
            N×C·(2·radius + 1)×H×W.
        """
        volume = self.volumes[level]
        position = position.squeeze(1).unsqueeze(-1) / 2**level
        lower = position.detach().floor()

        # Read the cells around the position: one more than the window has, to interpolate between neighbors.
        first = (lower.long() - self.radius + self.reach).clamp(0, volume.shape[-1] - self.reach)
        cells = first + torch.arange(self.reach, device=first.device)
        values = volume.gather(-1, cells.unsqueeze(-2).expand(*volume.shape[:-1], -1))

        fraction = (position - lower).unsqueeze(-1)
        window = (1 - fraction) * values[..., :-1] + fraction * values[..., 1:]
        return window.flatten(3).movedim(3, 1)


def all_pairs_correlation(left: Tensor, right: Tensor) -> Tensor:
    """Dot products of all pairs of pixels in a row: N×C×H×W features to N×H×W×1×W, right pixels last."""
    with full_precision(left):
        left = at_least_float32(left)
        right = at_least_float32(right)
        return torch.einsum("nchl,nchr->nhlr", left, right).unsqueeze(3)


def convex_upsampling(disparity: Tensor, logits: Tensor) -> Tensor:
    """Enlarge a map; every fine pixel is a convex combination of 3×3 coarse ones.

    Args:
        disparity: N×1×h×w, in pixels of the result.
        logits: N×9×h×f×w×f; their softmax weighs the 3×3 neighbors, row by row, with zeros outside.

    Returns:
        N×1×f·h×f·w.
    """
    height, width = disparity.shape[-2:]
    neighbors = F.unfold(disparity, 3, padding=1).view(-1, 9, height, 1, width, 1)
    weights = F.softmax(at_least_float32(logits), dim=1)
    return (weights * neighbors).sum(dim=1).flatten(3, 4).flatten(1, 2).unsqueeze(1)
