"""Code shared by AnyNet and RTStereoNet: a coarse disparity estimate, and two corrections at finer resolutions.

Each of the three stages compares the features of both views by their L1 distance, filters this cost volume by 3-D
convolutions, and takes the mean disparity under the softmax of the result.
"""

from abc import abstractmethod
from collections.abc import Sequence

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from supcore.networks.base import StereoNetwork
from supcore.networks.fast.alterations import has_altered_part
from supcore.networks.fast.both_views import in_one_batch, of_both_views
from supcore.networks.fast.compiled_convolution import kernels_apply
from supcore.networks.fast.distance_volume import distances_around
from supcore.networks.fast.thin_convolution import ThinConvolution3d
from supcore.networks.layers.cost_volume import shifted
from supcore.networks.layers.regression import expected_disparity
from supcore.ops.convolution_kernels import convolution_backend
from supcore.ops.maps import enlarged
from supcore.utils.runtime.device import at_least_float32, full_precision

COARSEST_STRIDE = 16  # the first stage works at 1/16 of the resolution, the others at 1/8 and 1/4
RADIUS = 2  # largest disparity correction per stage, in pixels of that stage's resolution


class CascadeNetwork(StereoNetwork):
    """Base class of AnyNet and RTStereoNet. The options must define ``max_disparity`` and ``align_corners``."""

    family = "volume"
    padding_unit = COARSEST_STRIDE
    _has_few_channels = True
    feature_extraction: nn.Module

    def _features(self, left: Tensor, right: Tensor) -> tuple[Sequence[Tensor], Sequence[Tensor]]:
        """Extract the features of both views. With the compiled kernels, both are batched to reduce call overhead."""
        if not self._uses_kernels(left) or self.training or has_altered_part(self.feature_extraction):
            return of_both_views(self.feature_extraction, left, right)
        return in_one_batch(self.feature_extraction, left, right)

    def _uses_kernels(self, values: Tensor) -> bool:
        return self.is_accelerated and kernels_apply(values)

    def _enlarged(self, maps: Tensor, size: Sequence[int]) -> Tensor:
        """Upsample maps bilinearly like :func:`resized`, with the compiled kernel if it applies."""
        return enlarged(maps, size, convolution_backend()) if self._uses_kernels(maps) else resized(maps, size)

    def _volume_around(self, left: Tensor, right: Tensor, disparity: Tensor) -> Tensor:
        """Build the N×1×5×h×w cost volume around an N×1×h×w disparity map (in feature pixels) from N×C×h×w features."""
        if self._uses_kernels(left):
            return distances_around(left, right, disparity, RADIUS, self.options.align_corners)
        return l1_distance(left, candidates_around(right, disparity, self.options.align_corners)).to(left.dtype)

    def coarse_volume(self, left: Tensor, right: Tensor) -> Tensor:
        """Build the first stage's N×1×D×h×w L1 cost volume from N×C×h×w features, zero-padding the right features."""
        disparities = self.options.max_disparity // COARSEST_STRIDE
        candidates = torch.stack(shifted(right, disparities), dim=2)
        return l1_distance(left, candidates)

    @abstractmethod
    def logits(self, stage: int, volume: Tensor) -> Tensor:
        """Map a stage's N×1×D×h×w cost volume to N×D×h×w logits, where larger values mean a better match."""

    def cascade(self, lefts: Sequence[Tensor], rights: Sequence[Tensor], size: Sequence[int]) -> list[Tensor]:
        """Run the three stages, and return their N×1×H×W disparity maps in image pixels, coarsest first.

        Args:
            lefts: features of the left images at 1/16, 1/8 and 1/4 of their size.
            rights: the corresponding features of the right images.
            size: (H, W) of the images.
        """
        # The first stage searches the full disparity range.
        volume = self.coarse_volume(lefts[0], rights[0])
        cells = expected_disparity(self.logits(0, volume))
        maps = [self._enlarged(COARSEST_STRIDE * cells, size)]

        # Each later stage searches around the previous disparity map, and adds a correction.
        for stage in (1, 2):
            stride = COARSEST_STRIDE // 2**stage
            previous = resized(maps[-1], lefts[stage].shape[-2:]) / stride
            volume = self._volume_around(lefts[stage], rights[stage], previous)
            correction = expected_disparity(self.logits(stage, volume)) - RADIUS
            maps.append(maps[-1] + self._enlarged(stride * correction, size))
        return maps


def l1_distance(left: Tensor, candidates: Tensor) -> Tensor:
    """Return the N×1×D×h×w L1 distances between N×C×h×w left features and their N×C×D×h×w candidate matches."""
    return (left.unsqueeze(2) - candidates).abs().sum(dim=1, keepdim=True)


def candidates_around(right: Tensor, disparity: Tensor, align_corners: bool) -> Tensor:
    """Sample the right features at columns x - disparity + j, for j = -2 … 2. Returns N×C×5×h×w, zero outside.

    Slice j therefore corresponds to disparity - j, although the correction treats it as disparity + j. The pretrained
    weights were trained with this sign convention.

    Args:
        right: N×C×h×w features.
        disparity: N×1×h×w, in pixels of the feature map.
        align_corners: passed to ``grid_sample``. Sampling is exact for True, and off by up to half a pixel for False.
    """
    with full_precision(right):
        height, width = right.shape[-2:]
        offsets = torch.arange(-RADIUS, RADIUS + 1, device=right.device).view(-1, 1, 1)
        columns = torch.arange(width, device=right.device) - disparity + offsets
        rows = torch.arange(height, device=right.device).to(columns).view(-1, 1).expand_as(columns)
        grid = torch.stack((2 * columns / (width - 1) - 1, 2 * rows / (height - 1) - 1), dim=-1)  # N×5×h×w×2
        # Stack the five sampling grids vertically, so that one `grid_sample` call handles all of them.
        sampled = F.grid_sample(at_least_float32(right), grid.flatten(1, 2), align_corners=align_corners)
        return sampled.unflatten(2, (-1, height))


def resized(maps: Tensor, size: Sequence[int]) -> Tensor:
    """Resize N×C×h×w maps bilinearly, without scaling their values."""
    return F.interpolate(maps, tuple(size), mode="bilinear", align_corners=False)


def preactivated_3d(inputs: int, outputs: int) -> nn.Sequential:
    """Batch norm, ReLU, then a 3×3×3 convolution without bias."""
    return nn.Sequential(nn.BatchNorm3d(inputs), nn.ReLU(inplace=True), ThinConvolution3d(inputs, outputs))
