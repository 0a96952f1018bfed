"""MC-CNN, the fast architecture (Zbontar and LeCun, JMLR 2016): learned descriptors, compared by their cosine.

Nothing is learned after the comparison, so the network has no prior about scenes. The pretrained weights (by CNES) come
from a network without padding, which predicts no disparities within five pixels of the border. This implementation uses
replicate padding.
"""

from typing import Any

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from supcore.networks.base import StereoNetwork, StereoOutput
from supcore.networks.fast.correlation_volume import banded_products
from supcore.networks.fast.row_bands import expected_disparity_of_scores, window_means, works_in_bands
from supcore.networks.layers.losses import masked_smooth_l1
from supcore.networks.options import MCCNNOptions
from supcore.networks.semi_global import semi_global_disparity
from supcore.utils.runtime.device import at_least_float32, full_precision

LAYERS = 5
BAND = 16  # image rows per band of the similarity volume
_GRAY = (0.299, 0.587, 0.114)
_SMALLEST_VARIANCE = 1e-10  # added to the variance, so that a constant image is normalized to zeros


class MCCNN(StereoNetwork):
    """MC-CNN: five convolutions on gray images, cosine similarities, then soft-argmin or semi-global matching."""

    family = "matching"
    year = 2016
    image_mean = (0.0, 0.0, 0.0)  # every image is normalized by its own statistics
    image_std = (1.0, 1.0, 1.0)
    encoder_stages = ("conv_blocks",)

    def __init__(self, options: MCCNNOptions = MCCNNOptions()) -> None:
        super().__init__()
        self.options = options
        channels = options.base_channels
        layers: list[nn.Module] = [nn.Conv2d(1, channels, 3)]
        for _ in range(LAYERS - 1):
            layers += [nn.ReLU(inplace=True), nn.Conv2d(channels, channels, 3)]
        self.conv_blocks = nn.Sequential(*layers)

    def describe(self, image: Tensor) -> Tensor:
        """Map N×3×H×W images to N×C×H×W descriptors with unit norm."""
        # Each unpadded convolution removes one pixel from every side.
        gray = F.pad(standardized(image), (LAYERS, LAYERS, LAYERS, LAYERS), "replicate")
        return F.normalize(at_least_float32(self.conv_blocks(gray)), dim=1)

    def _matched_features(self, images: Tensor) -> Tensor:
        """Return the N×C×h×w features that are correlated, for the benchmark's attack on the matching costs."""
        return self.describe(images)

    def estimate(self, left: Tensor, right: Tensor, *, finest_only: bool, **options: Any) -> list[Tensor]:
        """Return a list that contains the network's only disparity map."""
        # Compute the cosine similarities in bands of rows, because the full volume takes 126 MB for a 256×640 pair.
        rows = max(BAND, self.options.window) if works_in_bands(self) else int(left.shape[2])
        left_bands = self.describe(left).split(rows, dim=2)
        right_bands = self.describe(right).split(rows, dim=2)
        cosines = []
        for left_band, right_band in zip(left_bands, right_bands, strict=True):
            cosines.append(cosine_volume(left_band, right_band, self.options.max_disparity))
        if not self.options.semi_global:
            return [self._soft_argmin(cosines)]

        costs = 1 - torch.cat(cosines, dim=1).detach()
        matched = semi_global_disparity(costs, self.options.small_penalty, self.options.large_penalty)
        if not torch.is_grad_enabled():
            return [matched]

        # Use soft-argmin's gradient as a surrogate. Without gradients, the network would falsely appear robust.
        soft = self._soft_argmin(cosines)
        return [matched + (soft - soft.detach())]

    def loss(self, output: StereoOutput, target: Tensor) -> Tensor:
        """Return the smooth L1 loss on 0 < target < max_disparity. The MC-CNN paper trains on patch pairs instead."""
        mask = (target > 0) & (target < self.options.max_disparity)
        return masked_smooth_l1(output.disparity, target, mask)

    def _soft_argmin(self, cosines: list[Tensor]) -> Tensor:
        """Compute N×1×H×W disparities from N×rows×W×D bands of cosine similarities."""
        # At disparity d, the match of column x is column x - d. Where d > x, it is outside of the right image.
        first = cosines[0]
        columns = torch.arange(first.shape[2], device=first.device).view(-1, 1)
        disparities = torch.arange(first.shape[3], device=first.device)
        outside = first.new_zeros(first.shape[2:]).masked_fill(disparities > columns, -torch.inf)
        outside = outside.t().unsqueeze(1)  # the result has shape D×1×W

        scale = 1 / self.options.temperature
        maps = []
        for volume in window_means([band.movedim(3, 1) for band in cosines], self.options.window):
            maps.append(expected_disparity_of_scores(volume + outside, scale, in_bands=works_in_bands(self)))
        return torch.cat(maps, dim=2)


def standardized(image: Tensor) -> Tensor:
    """Convert N×3×H×W images to grayscale, N×1×H×W, and normalize each to mean 0 and standard deviation 1."""
    weights = torch.stack([image.new_full((1, 1, 1), weight) for weight in _GRAY], dim=1)  # a CUDA graph cannot upload
    gray = (weights * image).sum(dim=1, keepdim=True)
    centered = gray - gray.mean(dim=(2, 3), keepdim=True)
    variance = centered.square().mean(dim=(2, 3), keepdim=True)
    return centered * (variance + _SMALLEST_VARIANCE).rsqrt()


def cosine_volume(left: Tensor, right: Tensor, disparities: int) -> Tensor:
    """Return N×H×W×D dot products of N×C×H×W descriptors, left at x and right at x - d. Entries with d > x are 0."""
    with full_precision(left):
        left = at_least_float32(left).permute(0, 2, 3, 1)
        right = at_least_float32(right).permute(0, 2, 3, 1)
        return banded_products(left, F.pad(right, (0, 0, disparities - 1, 0)))
