"""GwcNet (Guo et al., *Group-wise Correlation Stereo Network*, CVPR 2019).

Layer names follow the authors' code (``dres0``, ``classif0`` …), so that their checkpoints load.
"""

from functools import partial
from typing import Any

import torch
from torch import Tensor, nn

from supcore.networks.base import StereoNetwork, StereoOutput
from supcore.networks.fast.channels_last import concatenated
from supcore.networks.fast.convolution_3d import Convolution3d
from supcore.networks.fast.correlation_volume import grouped_correlation_volume
from supcore.networks.fast.fusion import RELU, fused
from supcore.networks.fast.row_bands import works_in_bands
from supcore.networks.fast.soft_argmin import soft_argmin
from supcore.networks.layers.blocks import (
    classifier_3d,
    conv_norm_2d,
    conv_norm_3d,
    first_convolutions,
    initialize_convolution,
    transposed_norm_3d,
)
from supcore.networks.layers.cost_volume import concatenation_volume, group_correlation_volume
from supcore.networks.layers.losses import masked_smooth_l1
from supcore.networks.layers.residual_features import ResidualFeatures
from supcore.networks.options import GwcNetOptions


class GwcNet(StereoNetwork):
    """Residual features, a volume of group-wise correlations, three stacked hourglasses, soft-argmin.

    In the shapes below, N is the batch size, H×W the image size, and D the number of disparities (``max_disparity``,
    192 in the paper).
    """

    family = "volume"
    year = 2019
    padding_unit = 16
    encoder_stages = ("firstconv", "layer1", "layer2", "layer3", "layer4")

    def __init__(self, options: GwcNetOptions = GwcNetOptions()) -> None:
        super().__init__()
        self.options = options
        channels = options.base_channels

        self.feature_extraction = GroupwiseFeatures(options)

        # 3-D convolutions on the cost volume, and the three hourglasses.
        volume_channels = options.groups + 2 * options.concatenated_channels
        self.dres0, self.dres1 = first_convolutions(volume_channels, channels)
        self.dres2 = GwcHourglass(channels)
        self.dres3 = GwcHourglass(channels)
        self.dres4 = GwcHourglass(channels)

        # Output heads that compute logits from the volume before the hourglasses and after each hourglass.
        self.classif0 = classifier_3d(channels)
        self.classif1 = classifier_3d(channels)
        self.classif2 = classifier_3d(channels)
        self.classif3 = classifier_3d(channels)

        self.apply(initialize_convolution)

    def _matched_features(self, images: Tensor) -> Tensor:
        """Return the N×C×h×w features that are correlated, for the benchmark's attack on the matching costs."""
        return self.feature_extraction(images)[0]

    def estimate(self, left: Tensor, right: Tensor, *, finest_only: bool, **options: Any) -> list[Tensor]:
        """Return the disparity maps of the last hourglass, the initial volume, and the first and second hourglasses."""
        # Extract features from both views with shared weights, at 1/4 resolution.
        left_features, left_concatenated = self.feature_extraction(left)
        right_features, right_concatenated = self.feature_extraction(right)

        # The cost volume, N×channels×D/4×H/4×W/4: group-wise correlations, plus concatenated features in GwcNet-gc.
        disparities = self.options.max_disparity // 4
        correlate = grouped_correlation_volume if works_in_bands(self) else group_correlation_volume
        volume = correlate(left_features, right_features, disparities, self.options.groups)
        if left_concatenated is not None:
            volume = concatenated(volume, concatenation_volume(left_concatenated, right_concatenated, disparities))

        # 3-D convolutions and three stacked hourglasses.
        cost0 = self.dres0(volume)
        cost0 = fused(self.dres1, cost0, plus=cost0)
        out1 = self.dres2(cost0)
        out2 = self.dres3(out1)
        out3 = self.dres4(out2)

        # Upsample each volume's logits to N×D×H×W, and compute the expected disparity under their softmax.
        size = (self.options.max_disparity, *left.shape[-2:])
        regress = partial(soft_argmin, size=size, align_corners=False, accelerated=self.is_accelerated)
        disparity3 = regress(self.classif3(out3))
        if finest_only:
            return [disparity3]
        disparity0 = regress(self.classif0(cost0))
        disparity1 = regress(self.classif1(out1))
        disparity2 = regress(self.classif2(out2))
        return [disparity3, disparity0, disparity1, disparity2]

    def loss(self, output: StereoOutput, target: Tensor) -> Tensor:
        """Sum the smooth L1 losses of all maps over pixels with 0 < target < max_disparity.

        The weights are 0.5 for the initial volume, and 0.5, 0.7 and 1 for the three hourglasses.
        """
        mask = (target > 0) & (target < self.options.max_disparity)
        disparity0, disparity1, disparity2 = output.auxiliary
        terms = [
            0.5 * masked_smooth_l1(disparity0, target, mask),
            0.5 * masked_smooth_l1(disparity1, target, mask),
            0.7 * masked_smooth_l1(disparity2, target, mask),
            1.0 * masked_smooth_l1(output.disparity, target, mask),
        ]
        return torch.stack(terms).sum()


class GroupwiseFeatures(ResidualFeatures):
    """Feature extractor for the correlation volume and, optionally, for the concatenation volume.

    The correlation features are the outputs of the last three stages. Two convolutions reduce them to the concatenation
    features.
    """

    def __init__(self, options: GwcNetOptions) -> None:
        base = options.base_channels
        super().__init__(base, options.block_counts)
        self.lastconv: nn.Module | None = None
        if options.concatenated_channels:
            self.lastconv = nn.Sequential(
                conv_norm_2d(10 * base, 4 * base),
                nn.ReLU(inplace=True),
                nn.Conv2d(4 * base, options.concatenated_channels, 1, bias=False),
            )

    def forward(self, image: Tensor) -> tuple[Tensor, Tensor | None]:
        """Return N×10·base×H/4×W/4 correlation features, and N×C×H/4×W/4 concatenation features or None."""
        last_three = self.layers(image)[2:]
        features = torch.cat(last_three, dim=1)
        if self.lastconv is None:
            return features, None
        return features, self.lastconv(features)


class GwcHourglass(nn.Module):
    """3-D encoder-decoder with 1×1×1 convolutions in its skip connections, and no links to the other hourglasses."""

    def __init__(self, channels: int) -> None:
        super().__init__()
        wide = 2 * channels
        widest = 4 * channels
        self.conv1 = nn.Sequential(conv_norm_3d(channels, wide, stride=2), nn.ReLU(inplace=True))
        self.conv2 = nn.Sequential(conv_norm_3d(wide, wide), nn.ReLU(inplace=True))
        self.conv3 = nn.Sequential(conv_norm_3d(wide, widest, stride=2), nn.ReLU(inplace=True))
        self.conv4 = nn.Sequential(conv_norm_3d(widest, widest), nn.ReLU(inplace=True))
        self.conv5 = transposed_norm_3d(widest, wide)
        self.conv6 = transposed_norm_3d(wide, channels)
        self.redir1 = nn.Sequential(Convolution3d(channels, channels, 1, bias=False), nn.BatchNorm3d(channels))
        self.redir2 = nn.Sequential(Convolution3d(wide, wide, 1, bias=False), nn.BatchNorm3d(wide))

    def forward(self, volume: Tensor) -> Tensor:
        """Filter an N×C×D×H×W cost volume, preserving its shape. D, H and W must be multiples of 4."""
        half = self.conv2(self.conv1(volume))
        quarter = self.conv4(self.conv3(half))
        half = fused(self.redir2, half, plus=self.conv5(quarter), then=RELU)
        return fused(self.redir1, volume, plus=self.conv6(half), then=RELU)
