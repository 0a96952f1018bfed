"""AANet (Xu and Zhang, CVPR 2020) and AANet+ as the SUP release runs them.

This file has the two networks and their adaptive aggregation of costs. ``aanet_features.py`` has their features, and
``aanet_refinement.py`` what follows the aggregation.
"""

from typing import Any

import torch.nn.functional as F
from torch import Tensor, nn

from supcore.networks.architectures.aanet_features import (
    BottleneckFeatures,
    HourglassFeatures,
    StridedPyramid,
    TopDownPyramid,
)
from supcore.networks.architectures.aanet_layers import LEAK, Bottleneck, conv_norm_leaky
from supcore.networks.architectures.aanet_refinement import HourglassRefinement, ResidualRefinement
from supcore.networks.base import StereoNetwork, StereoOutput
from supcore.networks.fast.correlation_volume import correlation_volume
from supcore.networks.layers.blocks import conv_norm_2d
from supcore.networks.layers.losses import masked_smooth_l1
from supcore.networks.layers.regression import expected_disparity
from supcore.networks.options import AANetOptions, AANetPlusOptions, MatchingOptions

SCALES = 3


class AdaptiveAggregationNetwork(StereoNetwork):
    """The base class of AANet and AANet+: correlate features at three scales, aggregate the costs, refine twice.

    The finest disparity map has the input's resolution. The auxiliary ones have a third and half of it, in pixels of
    their own resolution. The release cuts too much padding off these two and loses image rows and columns; here they
    cover the whole image.
    """

    family = "correlation"
    year = 2020
    # Heads of the coarser scales, which the authors supervise in training; the network of the SUP release lacks them.
    optional_weights = (
        "aggregation.fusions.5.fuse_layers.1.",
        "aggregation.fusions.5.fuse_layers.2.",
        "aggregation.final_conv.1.",
        "aggregation.final_conv.2.",
    )

    feature_extractor: nn.Module
    fpn: nn.Module
    refinement: nn.ModuleList

    def __init__(self, options: MatchingOptions) -> None:
        super().__init__()
        self.max_disparity = options.max_disparity
        self.aggregation = AdaptiveAggregation(options)

    def _matched_features(self, images: Tensor) -> Tensor:
        """The N×C×h×w features that are correlated, for the benchmark's attack on the matching costs."""
        return self.fpn(self.feature_extractor(images))[0]

    def estimate(self, left: Tensor, right: Tensor, *, finest_only: bool, **options: Any) -> list[Tensor]:
        """Disparity maps at full resolution, at a third and at half of it, each in pixels of its own resolution."""
        # Features of both views by the same layers, at 1/3, 1/6 and 1/12 of the resolution.
        left_pyramid = self.fpn(self.feature_extractor(left))
        right_pyramid = self.fpn(self.feature_extractor(right))

        # Correlation volumes at these scales, aggregated to logits at 1/3.
        third = expected_disparity(self.aggregation(left_pyramid, right_pyramid))

        # Refinement to half of the resolution, then to all of it.
        to_half, to_full = self.refinement
        left_half = F.interpolate(left, scale_factor=0.5, mode="bilinear", align_corners=False)
        right_half = F.interpolate(right, scale_factor=0.5, mode="bilinear", align_corners=False)
        half = to_half(third, left_half, right_half)
        full = to_full(half, left, right)
        if finest_only:
            return [full]
        return [full, third, half]

    def loss(self, output: StereoOutput, target: Tensor) -> Tensor:
        """Smooth-L1 of the finest map on 0 < target < max_disparity."""
        mask = (target > 0) & (target < self.max_disparity)
        return masked_smooth_l1(output.disparity, target, mask)


class AANet(AdaptiveAggregationNetwork):
    """AANet: bottleneck features with a top-down pyramid, refinement by dilated residual blocks."""

    padding_unit = 12
    encoder_stages = ("feature_extractor.conv1", "layer1", "layer2", "layer3", "fpn")

    def __init__(self, options: AANetOptions = AANetOptions()) -> None:
        super().__init__(options)
        self.options = options
        self.pads_full_block = options.extra_padding_block
        base = options.base_channels
        self.feature_extractor = BottleneckFeatures(base, options.block_counts, options.deformable_features)
        self.fpn = TopDownPyramid((4 * base, 8 * base, 16 * base), options.pyramid_channels)
        self.refinement = nn.ModuleList(
            ResidualRefinement(options.refinement_channels, options.align_corners) for _ in range(2)
        )


class AANetPlus(AdaptiveAggregationNetwork):
    """AANet+: hourglass features (after GANet) with a pyramid derived from them, hourglass refinement.

    The release pads to a multiple of 32 by adding 1 to 32 pixels, but its hourglasses at a third of the resolution need
    a multiple of 96 and fail on anything else. Wherever the release works, padding to a multiple of 96 is the same.
    """

    padding_unit = 96
    encoder_stages = (
        "feature_extractor.conv_start",
        "feature_extractor.conv2a",
        "feature_extractor.deconv1a",
        "feature_extractor",
    )

    def __init__(self, options: AANetPlusOptions = AANetPlusOptions()) -> None:
        super().__init__(options)
        self.options = options
        channels = options.hourglass_channels
        self.feature_extractor = HourglassFeatures(channels, options.deformable_features)
        self.fpn = StridedPyramid(channels[0])
        self.refinement = nn.ModuleList(HourglassRefinement(channels, options.align_corners) for _ in range(2))


class AdaptiveAggregation(nn.Module):
    """A stack of aggregation modules, the last ones deformable, on correlation volumes at three scales.

    Each scale has half as many candidate disparities as the next finer one.
    """

    def __init__(self, options: MatchingOptions) -> None:
        super().__init__()
        candidates = options.max_disparity // 3
        self.candidates = tuple(candidates // 2**scale for scale in range(SCALES))
        self.fusions = nn.Sequential()
        for number in range(options.aggregation_modules):
            modules_after = options.aggregation_modules - 1 - number
            outputs = 1 if modules_after == 0 else SCALES  # the last one computes the finest scale alone
            deformable = modules_after < options.deformable_modules
            self.fusions.append(AggregationModule(self.candidates, outputs, deformable=deformable))
        # Only the finest scale is needed. It stays in a list, because the released weights call it `final_conv.0`.
        self.final_conv = nn.ModuleList([nn.Conv2d(candidates, candidates, 1)])

    def forward(self, left: list[Tensor], right: list[Tensor]) -> Tensor:
        """Feature pyramids, finest level first, to N×D×H×W logits at the finest level."""
        volumes = []
        for left_level, right_level, candidates in zip(left, right, self.candidates, strict=True):
            volumes.append(correlation_volume(left_level, right_level, candidates))
        finest = self.fusions(volumes)[0]
        return self.final_conv[0](finest)


class AggregationModule(nn.Module):
    """Aggregation within each scale, then between the scales.

    Args:
        candidates: number of disparities at each scale, finest first.
        outputs: how many scales are computed, from the finest one on.
        deformable: use deformable convolutions.
    """

    def __init__(self, candidates: tuple[int, ...], outputs: int, *, deformable: bool) -> None:
        super().__init__()
        self.branches = nn.ModuleList(
            nn.Sequential(Bottleneck(count, count, count, deformable=deformable)) for count in candidates
        )
        # For each computed scale, a layer from every scale to it.
        self.fuse_layers = nn.ModuleList()
        for target in range(outputs):
            layers = nn.ModuleList(_exchange(candidates, source, target) for source in range(len(candidates)))
            self.fuse_layers.append(layers)

    def forward(self, volumes: list[Tensor]) -> list[Tensor]:
        """Volumes N×D×H×W of every scale to those of the computed scales."""
        # Within each scale.
        volumes = [branch(volume) for branch, volume in zip(self.branches, volumes, strict=True)]

        # Between the scales: each computed one is the sum of all.
        fused = []
        for target, layers in enumerate(self.fuse_layers):
            total = volumes[target]
            for source, layer in enumerate(layers.children()):
                if source == target:
                    continue
                volume = layer(volumes[source])
                size = total.shape[-2:]
                if volume.shape[-2:] != size:
                    volume = F.interpolate(volume, size, mode="bilinear", align_corners=False)
                total = total + volume
            fused.append(F.leaky_relu(total, LEAK, inplace=True))
        return fused


def _exchange(candidates: tuple[int, ...], source: int, target: int) -> nn.Module:
    """The layer that turns costs of the scale ``source`` into costs of the scale ``target``."""
    inputs = candidates[source]
    outputs = candidates[target]
    if source == target:
        return nn.Identity()
    if source > target:
        return conv_norm_2d(inputs, outputs, kernel=1)
    halvings = [conv_norm_leaky(inputs, inputs, stride=2) for _ in range(target - source - 1)]
    return nn.Sequential(*halvings, conv_norm_2d(inputs, outputs, stride=2))
