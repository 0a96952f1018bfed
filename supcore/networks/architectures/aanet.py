"""AANet (Xu and Zhang, CVPR 2020) and AANet+, as implemented in the SUP authors' code.

This module defines the two networks and their adaptive cost aggregation. ``aanet_features.py`` defines the feature
extractors, and ``aanet_refinement.py`` the disparity refinement.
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
from supcore.networks.fast.both_views import of_both_views
from supcore.networks.fast.correlation_volume import correlation_volume
from supcore.networks.layers.blocks import conv_norm_2d
from supcore.networks.layers.losses import masked_smooth_l1
from supcore.networks.layers.regression import expected_disparity
from supcore.networks.options import AANetOptions, AANetPlusOptions, MatchingOptions

SCALES = 3


class AdaptiveAggregationNetwork(StereoNetwork):
    """The base class of AANet and AANet+: correlate features at three scales, aggregate the costs, refine twice.

    The finest disparity map has the input's resolution. The auxiliary maps have 1/3 and 1/2 of that resolution, and are
    in pixels of their own resolution. The SUP authors' code crops too much padding from the auxiliary maps and loses
    image rows and columns; here they cover the whole image.
    """

    family = "correlation"
    year = 2020
    # Heads for the coarser scales. AANet's authors use them in training; the SUP authors' network omits them.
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
        """Return the N×C×h×w features that are correlated, for the benchmark's attack on the matching costs."""
        return self._pyramid(images)[0]

    def _pyramid(self, images: Tensor) -> list[Tensor]:
        pyramid: list[Tensor] = self.fpn(self.feature_extractor(images))
        return pyramid

    def estimate(self, left: Tensor, right: Tensor, *, finest_only: bool, **options: Any) -> list[Tensor]:
        """Return disparity maps at full, 1/3 and 1/2 resolution, each in pixels of its own resolution."""
        # Extract features from both views with shared weights, at 1/3, 1/6 and 1/12 resolution.
        left_pyramid, right_pyramid = of_both_views(self, left, right, self._pyramid)

        # Aggregate the correlation volumes of all three scales, and regress the disparity at 1/3 resolution.
        third = expected_disparity(self.aggregation(left_pyramid, right_pyramid))

        # Refine to half resolution, then to full resolution.
        to_half, to_full = self.refinement
        left_half = F.interpolate(left, scale_factor=0.5, mode="bilinear", align_corners=False)
        right_half = F.interpolate(right, scale_factor=0.5, mode="bilinear", align_corners=False)
        half = to_half(third, left_half, right_half)
        full = to_full(half, left, right)
        if finest_only:
            return [full]
        return [full, third, half]

    def loss(self, output: StereoOutput, target: Tensor) -> Tensor:
        """Return the smooth L1 loss of the finest map, over pixels with 0 < target < max_disparity."""
        mask = (target > 0) & (target < self.max_disparity)
        return masked_smooth_l1(output.disparity, target, mask)


class AANet(AdaptiveAggregationNetwork):
    """AANet: bottleneck features with a top-down pyramid, refinement by dilated residual blocks."""

    padding_unit = 12
    _searches_in_bfloat16 = True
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

    The SUP authors' code pads to a multiple of 32 by adding 1 to 32 pixels, but its hourglasses at a third of the
    resolution need a multiple of 96 and fail on anything else. This class pads to a multiple of 96, which is equivalent
    for all sizes that the authors' code accepts.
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
    """A stack of aggregation modules for correlation volumes at three scales. The last modules are deformable.

    Each scale has half as many candidate disparities as the next finer one.
    """

    def __init__(self, options: MatchingOptions) -> None:
        super().__init__()
        candidates = options.max_disparity // 3
        self.candidates = tuple(candidates // 2**scale for scale in range(SCALES))
        self.fusions = nn.Sequential()
        for number in range(options.aggregation_modules):
            modules_after = options.aggregation_modules - 1 - number
            outputs = 1 if modules_after == 0 else SCALES  # the last module computes only the finest scale
            deformable = modules_after < options.deformable_modules
            self.fusions.append(AggregationModule(self.candidates, outputs, deformable=deformable))
        # Only the finest scale is needed. The list preserves the name `final_conv.0` of the pretrained weights.
        self.final_conv = nn.ModuleList([nn.Conv2d(candidates, candidates, 1)])

    def forward(self, left: list[Tensor], right: list[Tensor]) -> Tensor:
        """Compute N×D×H×W disparity logits at the finest level from two feature pyramids (finest level first)."""
        volumes = []
        for left_level, right_level, candidates in zip(left, right, self.candidates, strict=True):
            volumes.append(correlation_volume(left_level, right_level, candidates))
        finest = self.fusions(volumes)[0]
        return self.final_conv[0](finest)


class AggregationModule(nn.Module):
    """Intra-scale cost aggregation, followed by cross-scale aggregation.

    Args:
        candidates: number of disparities at each scale, finest first.
        outputs: number of output scales, starting from the finest.
        deformable: use deformable convolutions.
    """

    def __init__(self, candidates: tuple[int, ...], outputs: int, *, deformable: bool) -> None:
        super().__init__()
        self.branches = nn.ModuleList(
            nn.Sequential(Bottleneck(count, count, count, deformable=deformable)) for count in candidates
        )
        # For each output scale, one fusion layer per input scale.
        self.fuse_layers = nn.ModuleList()
        for target in range(outputs):
            layers = nn.ModuleList(_exchange(candidates, source, target) for source in range(len(candidates)))
            self.fuse_layers.append(layers)

    def forward(self, volumes: list[Tensor]) -> list[Tensor]:
        """Aggregate the N×D×H×W cost volumes of all scales, and return one volume per output scale."""
        # Intra-scale aggregation.
        volumes = [branch(volume) for branch, volume in zip(self.branches, volumes, strict=True)]

        # Cross-scale aggregation: each output is the sum of all scales, resized to the output's resolution.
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
    """Build the layer that maps the cost volume at scale ``source`` to scale ``target``."""
    inputs = candidates[source]
    outputs = candidates[target]
    if source == target:
        return nn.Identity()
    if source > target:
        return conv_norm_2d(inputs, outputs, kernel=1)
    halvings = [conv_norm_leaky(inputs, inputs, stride=2) for _ in range(target - source - 1)]
    return nn.Sequential(*halvings, conv_norm_2d(inputs, outputs, stride=2))
