"""Your PyTorch network: let ``build`` return it in place of ``BlockMatcher``.

Then every command takes it::

    supcore benchmark --open-data --network foreign_network.py:build --option values=0..255 --weights checkpoint.pth

Its finest output and the multiple of its sides are probed, and printed. The range of its images can rarely be detected,
so give it. You need a subclass such as ``Wrapped`` only for a loss of your own.
"""

from dataclasses import dataclass
from typing import Any

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from supcore.networks import StereoNetwork, StereoOutput, masked_smooth_l1


def build(max_disparity: int = 32) -> nn.Module:
    """Any module that takes the left and the right images. Arguments are what ``--option`` can set."""
    return BlockMatcher(max_disparity)


class BlockMatcher(nn.Module):
    """Compares learned features of the blocks around each pixel."""

    def __init__(self, disparities: int) -> None:
        super().__init__()
        self.disparities = disparities
        self.filters = nn.Conv2d(3, 8, kernel_size=5, padding=2, padding_mode="replicate")

    def forward(self, left: Tensor, right: Tensor) -> Tensor:
        """Disparity in pixels, N×H×W, of N×3×H×W images in 0 … 255."""
        left_features, right_features = self.filters(left), self.filters(right)
        shifted = F.pad(right_features, (self.disparities - 1, 0, 0, 0), mode="replicate")
        width = left.shape[-1]
        views = [shifted[..., self.disparities - 1 - d :][..., :width] for d in range(self.disparities)]
        costs = torch.stack([(left_features - view).abs().mean(dim=1) for view in views], dim=1)
        likeness = F.softmax(-F.avg_pool2d(costs, 5, stride=1, padding=2), dim=1)
        return (likeness * torch.arange(self.disparities, device=left.device).view(1, -1, 1, 1)).sum(dim=1)


@dataclass(frozen=True)
class WrappedOptions:
    """Options of :class:`Wrapped`.

    Attributes:
        max_disparity: in pixels.
    """

    max_disparity: int = 32


class Wrapped(StereoNetwork):
    """The same module, with its conventions and its loss written out."""

    family = "correlation"
    image_mean = (0.0, 0.0, 0.0)
    image_std = (1 / 255, 1 / 255, 1 / 255)

    def __init__(self, options: WrappedOptions = WrappedOptions()) -> None:
        super().__init__()
        self.options = options
        self.net = BlockMatcher(options.max_disparity)  # hence the prefix "net."

    def estimate(self, left: Tensor, right: Tensor, *, finest_only: bool, **options: Any) -> list[Tensor]:
        """One disparity map, with a channel dimension."""
        return [self.net(left, right).unsqueeze(1)]

    def loss(self, output: StereoOutput, target: Tensor) -> Tensor:
        """Smooth-L1 where there is a target, for attacks; use the package's own loss if it has one."""
        return masked_smooth_l1(output.disparity, target, target > 0)
