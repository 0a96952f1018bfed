"""IGEV-Stereo (Xu et al., CVPR 2023): RAFT-Stereo's iterations with a geometry encoding volume.

``igev_features.py`` defines the feature extractor.
"""

from collections import OrderedDict
from typing import Any

import torch
from torch import Tensor, nn

from supcore.networks.architectures.igev_features import Features, Merge, conv_2d
from supcore.networks.base import StereoOutput
from supcore.networks.fast.convolution_3d import Convolution3d, TransposedConvolution3d
from supcore.networks.layers.context_encoder import ContextEncoder
from supcore.networks.layers.cost_lookup import CostPyramid, all_pairs_correlation, convex_upsampling
from supcore.networks.layers.cost_volume import group_correlation_volume
from supcore.networks.layers.iterative import ChangeHead, IterativeNetwork, MotionEncoder, UpdateBlock
from supcore.networks.layers.losses import masked_smooth_l1, sequence_loss
from supcore.networks.layers.regression import expected_disparity
from supcore.networks.options import IGEVStereoOptions

SCALES = ("04", "08", "16")  # downsampling factors of the hidden states, as spelled in the pretrained layer names
GROUPS = 8  # number of groups in the group-wise correlation
MATCHED = 96  # channels of the features that are matched
STEMS = (32, 48)  # channels of the stems at 1/2 and 1/4


class IGEVStereo(IterativeNetwork):
    """A regularized correlation volume gives the first disparity, which iterations correct.

    Each iteration looks up the costs around the current disparity, both in that volume and in the all-pairs
    correlation.
    """

    year = 2023
    encoder_stages = ("feature.block0", "feature.block1", "feature.block2", "feature.block4", "feature.conv4", "desc")

    def __init__(self, options: IGEVStereoOptions = IGEVStereoOptions()) -> None:
        super().__init__()
        self.options = options
        base = options.base_channels
        hidden = 2 * base

        # Layers that extract the features of both views.
        self.feature = Features()
        self.stem_2 = _stem(3, STEMS[0])
        self.stem_4 = _stem(STEMS[0], STEMS[1])
        self.conv = conv_2d(MATCHED, MATCHED, "instance")
        self.desc = nn.Conv2d(MATCHED, MATCHED, 1)

        # Layers that regularize the correlation volume into the geometry encoding volume.
        self.corr_stem = conv_3d(GROUPS, GROUPS)
        self.corr_feature_att = Attention(GROUPS, MATCHED)
        self.cost_agg = GeometryEncoding(GROUPS)
        self.classifier = Convolution3d(GROUPS, 1, 3, padding=1, bias=False)

        # Layers for the iterative updates.
        self.cnet = ContextEncoder(base, 2, "batch", SCALES)
        self.context_zqr_convs = nn.ModuleList(nn.Conv2d(hidden, 3 * hidden, 3, padding=1) for _ in SCALES)
        self.update_block = IGEVUpdate(options)

        # Layers that predict the upsampling weights, for the initial disparity and for the iterations.
        self.spx_4 = _stem(MATCHED, 24, stride=1)
        self.spx_2 = Merge(24, 32, STEMS[0], "instance")
        self.spx_2_gru = Merge(32, 32, STEMS[0], "batch")
        self.spx = nn.Sequential(nn.ConvTranspose2d(32 + STEMS[0], 9, 4, 2, padding=1))
        self.spx_gru = nn.Sequential(nn.ConvTranspose2d(32 + STEMS[0], 9, 4, 2, padding=1))

    def _matched_features(self, images: Tensor) -> Tensor:
        """Return the N×C×h×w features that are correlated, for the benchmark's attack on the matching costs."""
        quarter = torch.cat((self.feature(images)[0], self.stem_4(self.stem_2(images))), dim=1)
        return self.desc(self.conv(quarter))

    def estimate(self, left: Tensor, right: Tensor, *, finest_only: bool, **options: Any) -> list[Tensor]:
        """Return the last iteration's disparity map, the initial estimate, and the other iterations' maps in order."""
        # Features of both views at 1/2, 1/4, 1/8, 1/16 and 1/32 of the resolution. Those at 1/4 are matched.
        pair = torch.cat((left, right))
        half = self.stem_2(pair)
        quarter, eighth, sixteenth, coarsest = self.feature(pair)
        quarter = torch.cat((quarter, self.stem_4(half)), dim=1)
        left_matched, right_matched = self.desc(self.conv(quarter)).chunk(2)

        # From here on, only the left image's features are used as guidance.
        half = half[: len(left)]
        quarter = quarter[: len(left)]
        eighth = eighth[: len(left)]
        sixteenth = sixteenth[: len(left)]
        coarsest = coarsest[: len(left)]

        # The geometry encoding volume (section 3.2), N×groups×D/4×H/4×W/4, and the first disparity.
        volume = group_correlation_volume(left_matched, right_matched, self.options.max_disparity // 4, GROUPS)
        volume = self.corr_feature_att(self.corr_stem(volume), quarter)
        volume = self.cost_agg(volume, eighth, sixteenth, coarsest)
        first = expected_disparity(self.classifier(volume).squeeze(1))

        # The iterations (section 3.3) look up costs in the geometry encoding volume and in the all-pairs correlation.
        states, gates = self.begin(self.cnet.trunk(left))
        levels = self.options.correlation_levels
        radius = self.options.correlation_radius
        geometry = CostPyramid(volume.permute(0, 3, 4, 1, 2).to(first.dtype), levels, radius)
        correlation = CostPyramid(all_pairs_correlation(left_matched, right_matched), levels, radius)
        columns = torch.arange(first.shape[-1], device=first.device, dtype=first.dtype)

        def update(states: list[Tensor], disparity: Tensor) -> tuple[list[Tensor], Tensor]:
            """Run one iteration, and return the new hidden states and the disparity update."""
            windows = []
            for level in range(levels):
                windows.append(geometry.window(disparity, level))
                windows.append(correlation.window(columns - disparity, level))
            motion = self.update_block.encoder(torch.cat(windows, dim=1), disparity)
            states = self.update_block(states, gates, motion)
            return states, self.update_block.disp_head(states[0])

        def upsample(disparity: Tensor, state: Tensor) -> Tensor:
            """Upsample an N×1×H/4×W/4 disparity map to N×1×H×W."""
            features = self.update_block.mask_feat_4(state)
            logits = self.spx_gru(self.spx_2_gru(features, half))
            return _enlarge(disparity, logits)

        # Each iteration updates the hidden states, adds the change to the disparity, and upsamples the result.
        finest, *others = self.refine(first, states, update, upsample, finest_only=finest_only)
        if finest_only:
            return [finest]
        first_logits = self.spx(self.spx_2(self.spx_4(quarter), half))
        return [finest, _enlarge(first, first_logits), *others]

    def loss(self, output: StereoOutput, target: Tensor) -> Tensor:
        """Sum the initial estimate's smooth L1 loss and the iterations' sequence loss on 0 < target < max_disparity."""
        mask = (target > 0) & (target < self.options.max_disparity)
        first, *others = output.auxiliary
        first_loss = masked_smooth_l1(first, target, mask)
        return first_loss + sequence_loss((*others, output.disparity), target, mask)


class IGEVUpdate(UpdateBlock):
    """The update block with two heads, which predict the disparity update and the features for upsampling."""

    def __init__(self, options: IGEVStereoOptions) -> None:
        base = options.base_channels
        hidden = 2 * base
        costs = (GROUPS + 1) * options.correlation_levels * (2 * options.correlation_radius + 1)
        super().__init__(MotionEncoder(costs, base, 1, "d"), hidden, 3, SCALES)
        self.disp_head = ChangeHead(hidden, 1)
        self.mask_feat_4 = nn.Sequential(nn.Conv2d(hidden, 32, 3, padding=1), nn.ReLU())


def _enlarge(disparity: Tensor, logits: Tensor) -> Tensor:
    """Upsample an N×1×h×w disparity map and its values by 4, using N×9×4h×4w logits as convex upsampling weights."""
    height, width = disparity.shape[-2:]
    return convex_upsampling(4 * disparity, logits.view(-1, 9, height, 4, width, 4))


def _stem(inputs: int, outputs: int, stride: int = 2) -> nn.Sequential:
    """Build two 3×3 convolutions with instance norm. Only the first convolution is strided."""
    return nn.Sequential(
        conv_2d(inputs, outputs, "instance", stride=stride),
        nn.Conv2d(outputs, outputs, 3, padding=1, bias=False),
        nn.InstanceNorm2d(outputs),
        nn.ReLU(),
    )


class GeometryEncoding(nn.Module):
    """A light 3-D hourglass that regularizes a correlation volume, guided by image features."""

    def __init__(self, groups: int) -> None:
        super().__init__()
        first = 2 * groups
        second = 4 * groups
        third = 6 * groups
        self.conv1 = _down(groups, first)
        self.conv2 = _down(first, second)
        self.conv3 = _down(second, third)
        self.conv3_up = conv_3d(third, second, doubles=True)
        self.conv2_up = conv_3d(second, first, doubles=True)
        # Only the convolution is used. The norm exists because the pretrained files contain its weights.
        self.conv1_up = nn.ModuleDict(dict(conv_3d(first, groups, doubles=True).named_children()))
        self.agg_0 = _aggregation(second)
        self.agg_1 = _aggregation(first)
        self.feature_att_8 = Attention(first, 64)
        self.feature_att_up_8 = Attention(first, 64)
        self.feature_att_16 = Attention(second, 192)
        self.feature_att_up_16 = Attention(second, 192)
        self.feature_att_32 = Attention(third, 160)

    def forward(self, volume: Tensor, eighth: Tensor, sixteenth: Tensor, coarsest: Tensor) -> Tensor:
        """Regularize an N×groups×D×H/4×W/4 volume, guided by image features at 1/8, 1/16 and 1/32 resolution."""
        down1 = self.feature_att_8(self.conv1(volume), eighth)
        down2 = self.feature_att_16(self.conv2(down1), sixteenth)
        down3 = self.feature_att_32(self.conv3(down2), coarsest)
        up2 = self.agg_0(torch.cat((self.conv3_up(down3), down2), dim=1))
        up2 = self.feature_att_up_16(up2, sixteenth)
        up1 = self.agg_1(torch.cat((self.conv2_up(up2), down1), dim=1))
        return self.conv1_up["conv"](self.feature_att_up_8(up1, eighth))


class Attention(nn.Module):
    """Weigh the channels of a volume by features of the left image, equally for all disparities (equation 4)."""

    def __init__(self, volume: int, features: int) -> None:
        super().__init__()
        half = features // 2
        self.feat_att = nn.Sequential(conv_2d(features, half, "batch", kernel=1), nn.Conv2d(half, volume, 1))

    def forward(self, volume: Tensor, features: Tensor) -> Tensor:
        """Multiply an N×C×D×H×W volume by attention weights computed from N×features×H×W image features."""
        return volume * torch.sigmoid(self.feat_att(features)).unsqueeze(2)


def conv_3d(inputs: int, outputs: int, kernel: int = 3, stride: int = 1, *, doubles: bool = False) -> nn.Sequential:
    """Build a 3-D convolution, batch norm and leaky ReLU. ``doubles`` upsamples by 2 with a transposed convolution."""
    convolution: nn.Module
    if doubles:
        convolution = TransposedConvolution3d(inputs, outputs, 4, 2, padding=1, bias=False)
    else:
        convolution = Convolution3d(inputs, outputs, kernel, stride, padding=kernel // 2, bias=False)
    return nn.Sequential(OrderedDict(conv=convolution, bn=nn.BatchNorm3d(outputs), relu=nn.LeakyReLU()))


def _down(inputs: int, outputs: int) -> nn.Sequential:
    return nn.Sequential(conv_3d(inputs, outputs, stride=2), conv_3d(outputs, outputs))


def _aggregation(channels: int) -> nn.Sequential:
    """Three convolutions, the first of which merges a volume with its skip connection."""
    return nn.Sequential(
        conv_3d(2 * channels, channels, kernel=1),
        conv_3d(channels, channels),
        conv_3d(channels, channels),
    )
