"""Cost lookup around the current disparity, and convex upsampling, for iterative networks."""

import torch
import torch.nn.functional as F
from torch import Tensor

from supcore.utils.runtime.device import at_least_float32, full_precision


class CostPyramid:
    """A multi-resolution pyramid of matching costs along one axis, which can be sampled at fractional positions.

    Gradients flow to the costs, and to the positions unless the caller detaches them. Gradients are summed in a fixed
    order.

    Args:
        volume: N×H×W×C×S costs, with at least 2 ** (levels - 1) entries along S.
        levels: number of levels. Each level halves S by averaging pairs; an odd last entry is dropped.
        radius: the radius of the lookup window.
    """

    def __init__(self, volume: Tensor, levels: int, radius: int) -> None:
        self.radius = radius
        self.reach = 2 * radius + 2  # entries needed to interpolate a window at a fractional position
        self.volumes = []
        for level in range(levels):
            if level > 0:
                volume = F.avg_pool1d(volume.flatten(0, 2), 2).unflatten(0, volume.shape[:3])
            # Pad both sides with zeros, because a whole window may lie outside the volume.
            self.volumes.append(F.pad(volume, (self.reach, self.reach)))

    def window(self, position: Tensor, level: int) -> Tensor:
        """Linearly interpolate the costs within ``radius`` of ``position / 2 ** level``. Costs outside are zero.

        Args:
            position: N×1×H×W, as an index along S at the finest level.
            level: the level of the pyramid.

        Returns:
            N×C·(2·radius + 1)×H×W.
        """
        volume = self.volumes[level]
        position = position.squeeze(1).unsqueeze(-1) / 2**level
        lower = position.detach().floor()

        # Gather one more entry than the window contains, to interpolate between neighbors.
        first = (lower.long() - self.radius + self.reach).clamp(0, volume.shape[-1] - self.reach)
        cells = first + torch.arange(self.reach, device=first.device)
        values = volume.gather(-1, cells.unsqueeze(-2).expand(*volume.shape[:-1], -1))

        fraction = (position - lower).unsqueeze(-1)
        window = (1 - fraction) * values[..., :-1] + fraction * values[..., 1:]
        return window.flatten(3).movedim(3, 1)


def all_pairs_correlation(left: Tensor, right: Tensor) -> Tensor:
    """Compute the dot products of all left-right pixel pairs in each row: N×H×W×1×W, with the right column last."""
    with full_precision(left):
        left = at_least_float32(left)
        right = at_least_float32(right)
        return torch.einsum("nchl,nchr->nhlr", left, right).unsqueeze(3)


def convex_upsampling(disparity: Tensor, logits: Tensor) -> Tensor:
    """Upsample a disparity map by a factor f. Each output pixel is a convex combination of 3×3 coarse pixels.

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
