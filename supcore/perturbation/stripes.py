"""Stripes as a universal perturbation: dark and bright bands that are shifted horizontally in the right view.

To a stereo method, the stripes look like a texture at a constant, false disparity.
"""

import math
from collections.abc import Sequence
from dataclasses import dataclass

import torch
from torch import Tensor


@dataclass(frozen=True)
class Stripes:
    """One wave of parallel stripes.

    Attributes:
        rows: periods from the top to the bottom of a tile. Negative numbers slant the stripes the other way.
        columns: periods from the left to the right of a tile, at least 1.
        shift: the leftward shift of the right view's stripes, as a fraction of the horizontal period, in [0, 1).
        phase: the phase of the left view's stripes, as a fraction of the period, in [0, 1).

    Examples:
        >>> stripes = Stripes(rows=0, columns=2, shift=0.75, phase=0.0)
        >>> stripes.disparity(width=64)  # 0.75 of a period of 32 px
        24.0
    """

    rows: int
    columns: int
    shift: float
    phase: float

    def disparity(self, width: int) -> float:
        """Return the smallest false disparity that the stripes induce, in pixels; it repeats every horizontal period.

        Args:
            width: the width of a tile in pixels.
        """
        return self.shift * width / self.columns


def draw_stripes(waves: Sequence[Stripes], size: tuple[int, int], epsilon: float) -> Tensor:
    """Draw tiles in which the sign of the sum of the waves determines whether a pixel is dark or bright.

    Args:
        waves: the waves to add up, at least one.
        size: (h, w) of a tile in pixels.
        epsilon: every element is -epsilon or +epsilon, in intensity units.

    Returns:
        The left and the right tile, 2×3×h×w. All color channels are equal.
    """
    height, width = size
    y = torch.arange(height).view(-1, 1) / height
    x = torch.arange(width).view(1, -1) / width
    views = []
    for is_right in (False, True):
        sum_of_waves = torch.zeros(height, width)
        for wave in waves:
            moved = wave.shift if is_right else 0.0
            periods = wave.rows * y + wave.columns * x + wave.phase + moved
            sum_of_waves += torch.cos(2 * math.pi * periods)
        views.append(torch.where(sum_of_waves >= 0, epsilon, -epsilon).expand(3, -1, -1))
    return torch.stack(views)
