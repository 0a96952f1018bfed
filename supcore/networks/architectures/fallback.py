"""The guard's fallback: a small network that is designed to resist perturbations, and to work with any camera.

Four choices keep it from depending on the cameras and scenes of its training:

- It sees only gray images, through filters that ignore their brightness.
- Matching costs are correlations, to which texture as faint as a perturbation contributes little.
- All disparities share the same weights, so it can search any range, and has no layer that could memorize a depth.
- An hourglass carries the matches of strong edges far into smooth surfaces, where a perturbation would win.
"""

import math
from typing import Any

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from supcore.networks.base import StereoNetwork, StereoOutput
from supcore.networks.layers.regression import expected_disparity
from supcore.networks.layers.warping import sample_at_disparity
from supcore.networks.options import FallbackOptions

LEVEL = 8  # px; the disparity step of the cost volume, and the side of its cells
MOST_LEVELS = 48  # for a larger range, the images are shrunk, which limits the time and memory per pixel
GROUPS = 4  # the number of channel groups that are correlated separately
SLOPE = 0.1  # of the leaky ReLUs
SHARPNESS = 4.0  # scales the logits, so that a short training suffices for sharp distributions
OFFSETS = (-3.0, 0.0, 3.0)  # px; the refinement compares the views at these distances from the coarse disparity
UNIT = 3.0  # px; the D1 threshold, which is the unit of the refinement and of the loss


def _layer(inputs: int, outputs: int, kernel: int = 3, stride: int | tuple[int, int] = 1) -> nn.Sequential:
    return nn.Sequential(nn.Conv2d(inputs, outputs, kernel, stride, (kernel - 1) // 2), nn.LeakyReLU(SLOPE, True))


class VolumeLayer(nn.Module):
    """A convolution over the image, followed by one over the disparities.

    Volumes are (N·D)×C×h×w in channels-last format. Both convolutions are then 2-D and need no copy, which is several
    times faster on a CPU than a 3-D convolution.
    """

    def __init__(self, inputs: int, outputs: int, stride: int = 1, dilation: int = 1) -> None:
        super().__init__()
        kernel = 3 if stride == 1 else 4  # an even kernel keeps the cells centered for bilinear upsampling
        self.over_image = nn.Conv2d(inputs, outputs, kernel, stride, dilation, dilation, bias=False)
        self.over_disparities = nn.Conv2d(outputs, outputs, (3, 1), padding=(1, 0))

    def forward(self, volume: Tensor, levels: int) -> Tensor:
        """Filter a volume with D = ``levels`` disparities."""
        volume = self.over_image(volume)
        _, channels, height, width = volume.shape
        by_disparity = volume.permute(0, 2, 3, 1).reshape(-1, levels, height * width, channels).permute(0, 3, 1, 2)
        mixed = F.leaky_relu(self.over_disparities(by_disparity), SLOPE, inplace=True)
        return mixed.permute(0, 2, 3, 1).reshape(-1, height, width, channels).permute(0, 3, 1, 2)


class Hourglass(nn.Module):
    """Aggregates matching costs at 1/8, 1/16 and 1/32 of the image size."""

    def __init__(self, guide_channels: int) -> None:
        super().__init__()
        self.fine = VolumeLayer(2 * GROUPS, 16)
        self.to_middle = VolumeLayer(16, 16, stride=2)
        self.to_coarse = VolumeLayer(16, 32, stride=2)
        self.coarse = nn.ModuleList([VolumeLayer(32, 32), VolumeLayer(32, 32, dilation=2)])
        self.from_coarse = nn.Conv2d(32, 16, 1)
        self.middle = VolumeLayer(16, 16)
        self.gates = nn.Conv2d(guide_channels, 16, 3, padding=1)
        self.logits = nn.Conv2d(16, 1, 1, bias=False)

    def forward(self, costs: Tensor, guide: Tensor, levels: int) -> Tensor:
        """Turn (N·D)×8×h×w correlations into N×D×h×w logits. ``guide`` contains N×C×h×w features of the left view."""
        # The left view only weights the correlations. It adds no evidence for any disparity.
        gates = self.gates(guide).sigmoid()[:, None]
        fine = (self.fine(costs, levels).unflatten(0, (-1, levels)) * gates).flatten(0, 1)
        middle = self.to_middle(fine, levels)
        coarse = self.to_coarse(middle, levels)
        for layer in self.coarse:
            coarse = coarse + layer(coarse, levels)
        middle = middle + _doubled(self.from_coarse(coarse))
        middle = middle + self.middle(middle, levels)
        fine = F.leaky_relu(fine + _doubled(middle), SLOPE, inplace=True)
        return SHARPNESS * self.logits(fine).reshape(-1, levels, *fine.shape[2:])


class Fallback(StereoNetwork):
    """Correlation at 1/8 of the image size, an hourglass, and one refinement at 1/4."""

    family = "volume"
    year = 2027
    image_mean = (0.5, 0.5, 0.5)
    image_std = (0.1, 0.1, 0.1)  # the filters respond to local contrast, which is far below that of a whole image
    padding_unit = 32
    padding_mode = "replicate"
    encoder_stages = ("quarter", "eighth")

    def __init__(self, options: FallbackOptions) -> None:
        super().__init__()
        self.options = options
        self.filters = nn.Parameter(torch.randn(16, 1, 6, 6) / 6)
        self.quarter = _layer(16, 16)
        # These features keep every column, so that the views can be compared at steps of 4 px.
        self.eighth = nn.Sequential(
            nn.Conv2d(16, 32, (4, 5), (2, 1), (1, 2)),
            nn.LeakyReLU(SLOPE, True),
            nn.Conv2d(32, 32, 3, padding=(1, 2), dilation=(1, 2)),
        )
        self.hourglass = Hourglass(32)
        self.descriptors = nn.Conv2d(16, 8, 3, padding=1)
        self.neighbor_weights = nn.Conv2d(16, 9, 3, padding=1)
        self.refinement = nn.Sequential(
            _layer(16 + 8 * len(OFFSETS) + 1, 16, 1), _layer(16, 16), _layer(16, 16), nn.Conv2d(16, 1, 3, padding=1)
        )

    def estimate(
        self, left: Tensor, right: Tensor, *, finest_only: bool, max_disparity: int | None = None, **options: Any
    ) -> list[Tensor]:
        """Return the refined and the coarse disparity. ``max_disparity`` (px) replaces the option for this call."""
        height, width = map(int, left.shape[2:])
        searched = min(max_disparity or self.options.max_disparity, width)
        shrinkage = math.ceil(searched / (LEVEL * MOST_LEVELS))
        levels = math.ceil(searched / (LEVEL * shrinkage))

        gray = torch.cat([view.mean(dim=1, keepdim=True) for view in (left, right)])
        unit = self.padding_unit * shrinkage
        gray = F.pad(gray, (0, -width % unit, 0, -height % unit), "replicate")
        quarter = self._quarter_features(F.avg_pool2d(gray, 2 * shrinkage))
        of_left, of_right = self.eighth(quarter).chunk(2)
        of_left = of_left[..., ::2]

        costs = correlations(of_left, of_right, levels)
        coarse = LEVEL * expected_disparity(self.hourglass(costs, of_left, levels))
        coarse = self._upsampled(coarse, quarter.chunk(2)[0])
        refined = self._refined(coarse, quarter)
        maps = []
        for disparity in [refined] if finest_only else [refined, coarse]:
            enlarged = F.interpolate(shrinkage * disparity, scale_factor=4 * shrinkage, mode="bilinear")
            maps.append(enlarged[:, :, :height, :width])
        return maps

    def loss(self, output: StereoOutput, target: Tensor) -> Tensor:
        """Compute a logarithmic loss of both maps, which damps large errors, because D1 counts them like small ones."""
        is_labeled = target > 0
        total = target.new_zeros(())
        for weight, disparity in zip((1.0, 0.5), (output.disparity, *output.auxiliary), strict=False):
            errors = torch.log1p(F.smooth_l1_loss(disparity, target, reduction="none") / UNIT)
            total = total + weight * (errors * is_labeled).sum()
        return total / is_labeled.sum().clamp(min=1)

    def _quarter_features(self, gray: Tensor) -> Tensor:
        """Turn gray images of half the size into 16 features at 1/4, which do not depend on the brightness."""
        filters = self.filters - self.filters.mean(dim=(2, 3), keepdim=True)
        responses = F.conv2d(F.pad(gray, (2, 2, 2, 2), "replicate"), filters, stride=2)
        # Limit the responses to strong edges, whose contrast depends on the camera. Faint texture stays faint.
        responses = responses * (responses.square().mean(dim=1, keepdim=True) + 1).rsqrt()
        return self.quarter(F.leaky_relu(2 * responses.contiguous(memory_format=torch.channels_last), SLOPE))

    def _upsampled(self, disparity: Tensor, guide: Tensor) -> Tensor:
        """Double the size of a map. Each pixel is a weighted mean of 3×3 cells, which keeps the edges of objects."""
        height, width = disparity.shape[2:]
        padded = F.pad(disparity, (1, 1, 1, 1), "replicate")
        neighbors = []
        for row in range(3):
            neighbors += [padded[..., row : row + height, column : column + width] for column in range(3)]
        weights = self.neighbor_weights(guide).contiguous().softmax(dim=1)
        return (weights * _doubled(torch.cat(neighbors, dim=1))).sum(dim=1, keepdim=True)

    def _refined(self, disparity: Tensor, quarter: Tensor) -> Tensor:
        """Correct a map at 1/4 of the size, in pixels of the images, with the features of both views."""
        of_left, of_right = self.descriptors(quarter).chunk(2)
        fixed = disparity.detach() if self.training else disparity  # attacks need the whole gradient
        parts = [quarter.chunk(2)[0]]
        parts += [(of_left - sample_at_disparity(of_right, (fixed + offset) / 4)).abs() for offset in OFFSETS]
        surroundings = F.avg_pool2d(F.pad(disparity, (2, 2, 2, 2), "replicate"), 5, stride=1)
        parts.append((disparity - surroundings) / UNIT)
        joined = torch.cat(parts, dim=1).contiguous(memory_format=torch.channels_last)
        return disparity + UNIT * self.refinement(joined)


def correlations(of_left: Tensor, of_right: Tensor, levels: int) -> Tensor:
    """Correlate N×C×h×w features of the left view with N×C×h×2w features of the right view.

    Returns:
        (N·levels)×8×h×w values in (-1, 1), in channels-last format. The channels of level k are those of all groups at
        the disparities 8k and 8k + 4 px. They are 0 where the match lies outside the image.
    """
    width = of_left.shape[3]
    left = _shortened(of_left).repeat_interleave(2, dim=4)
    # Each cell of the right view gets its own column, followed by the column 4 px to its left.
    right = F.pad(_shortened(of_right), (0, 0, 2 * levels - 1, -1)).unflatten(3, (-1, 2))
    right = torch.stack((right[:, :, :, :, 1], right[:, :, :, :, 0]), dim=5).flatten(4)
    # One level at a time stays in the cache, unlike a matrix product of whole rows.
    products = [(left * right[:, :, :, start : start + width]).sum(dim=1) for start in reversed(range(levels))]
    return torch.stack(products, dim=1).flatten(0, 1).permute(0, 3, 1, 2)


def _shortened(features: Tensor) -> Tensor:
    """Split N×C×h×w features into N×(C/G)×h×w×G vectors that are shorter than 1. Faint features stay faint."""
    groups = features.unflatten(1, (GROUPS, -1)).permute(0, 2, 3, 4, 1).contiguous()
    return groups * (groups.square().sum(dim=1, keepdim=True) + 1).rsqrt()


def _doubled(maps: Tensor) -> Tensor:
    return F.interpolate(maps, scale_factor=2, mode="bilinear")
