"""RTStereoNet, a network of 23,000 parameters (Chang et al., ACCV 2020).

Its paper is *Attention-Aware Feature Aggregation for Real-time Stereo Matching on Edge Devices*. Layer names follow the
authors' code, so that their checkpoint loads.
"""

from typing import Any

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from supcore.networks.base import StereoOutput
from supcore.networks.fast.alterations import has_altered_part
from supcore.networks.fast.fusion import FusedSequential
from supcore.networks.fast.thin_convolution import ThinConvolution3d
from supcore.networks.layers.blocks import conv_norm_2d
from supcore.networks.layers.cascade import CascadeNetwork, preactivated_3d
from supcore.networks.layers.losses import masked_smooth_l1
from supcore.networks.options import RTStereoNetOptions

CHANNELS = (4, 8, 20)  # feature channels at 1/4, 1/8 and 1/16 resolution


class RTStereoNet(CascadeNetwork):
    """RTStereoNet: separable convolutions, attention-based fusion of three scales, coarse-to-fine L1 cost volumes."""

    year = 2020
    encoder_stages = ("firstconv", "stage2", "stage3", "fusion")

    def __init__(self, options: RTStereoNetOptions = RTStereoNetOptions()) -> None:
        super().__init__()
        self.options = options
        self.feature_extraction = AttentiveFeatures()
        self.volume_postprocess = nn.ModuleList(cost_filter(channels) for channels in (8, 4, 4))

    def estimate(self, left: Tensor, right: Tensor, *, finest_only: bool, **options: Any) -> list[Tensor]:
        """Return the disparity maps of the third, first and second stages."""
        first, second, third = self.cascade(*self._features(left, right), left.shape[-2:])
        return [third] if finest_only else [third, first, second]

    def coarse_volume(self, left: Tensor, right: Tensor) -> Tensor:
        """Build the first stage's cost volume, with zeros where the match would be outside the right image."""
        volume = super().coarse_volume(left, right)
        disparities = torch.arange(volume.shape[2], device=volume.device).view(-1, 1, 1)
        columns = torch.arange(volume.shape[4], device=volume.device)
        return volume.masked_fill(disparities > columns, 0)

    def logits(self, stage: int, volume: Tensor) -> Tensor:
        """Return a stage's filtered cost volume as logits, without negation: the filters learn the sign."""
        return self.volume_postprocess[stage](volume).squeeze(1)

    def loss(self, output: StereoOutput, target: Tensor) -> Tensor:
        """Sum the stages' smooth L1 losses on target > 0, with the authors' KITTI weights 0.5, 0.7 and 1."""
        mask = target > 0
        first, second = output.auxiliary
        loss1 = masked_smooth_l1(first, target, mask)
        loss2 = masked_smooth_l1(second, target, mask)
        loss3 = masked_smooth_l1(output.disparity, target, mask)
        return 0.5 * loss1 + 0.7 * loss2 + loss3


def cost_filter(channels: int) -> nn.Sequential:
    """Build five 3-D convolutions that filter a single-channel cost volume."""
    inner = [preactivated_3d(channels, channels) for _ in range(3)]
    return nn.Sequential(ThinConvolution3d(1, channels), *inner, preactivated_3d(channels, 1))


class AttentiveFeatures(nn.Module):
    """Feature extractor with three scales, which are fused using channel attention."""

    def __init__(self) -> None:
        super().__init__()
        fine, middle, coarse = CHANNELS
        self.firstconv = nn.Sequential(
            nn.Conv2d(3, 3, 3, stride=2, padding=1, bias=False),
            nn.Conv2d(3, 3, 3, stride=2, padding=1, bias=False),
            nn.BatchNorm2d(3),
            *separable(3, fine),
            *separable(fine, fine),
        )
        self.stage2 = nn.Sequential(*separable(fine, middle, stride=2), *separable(middle, middle))
        self.stage3 = nn.Sequential(*separable(middle, coarse, stride=2), *separable(coarse, coarse))
        # One weight in (0, 1) for each channel of each scale, from the mean of the coarsest features.
        self.stage4 = nn.Sequential(
            nn.ReLU(),
            nn.AdaptiveAvgPool2d(1),
            nn.Conv2d(coarse, 10, 1),
            nn.ReLU(),
            nn.Conv2d(10, sum(CHANNELS), 1),
            nn.Sigmoid(),
        )
        self.fusion = Aggregation()

    def forward(self, image: Tensor) -> list[Tensor]:
        """Map N×3×H×W images to features with 20, 8 and 4 channels, at 1/16, 1/8 and 1/4 resolution."""
        quarter = self.firstconv(image)
        eighth = self.stage2(quarter)
        sixteenth = self.stage3(eighth)
        attention = self.stage4(sixteenth)
        return self.fusion(quarter, eighth, sixteenth, attention)


def separable(inputs: int, outputs: int, stride: int = 1) -> list[nn.Module]:
    """The layers of a blueprint separable convolution: ReLU, 1×1, then 3×3 on each channel with batch norm."""
    pointwise = nn.Conv2d(inputs, outputs, 1, bias=False)
    depthwise = nn.Conv2d(outputs, outputs, 3, stride, padding=1, groups=outputs, bias=False)
    return [nn.ReLU(), pointwise, nn.Sequential(depthwise, nn.BatchNorm2d(outputs))]


class Aggregation(nn.Module):
    """Adds the features of the other two scales to each scale, followed by an attention-weighted residual."""

    def __init__(self) -> None:
        super().__init__()
        fine, middle, coarse = CHANNELS
        self.upconv4 = conv_norm_2d(middle, fine, kernel=1)
        self.upconv8 = conv_norm_2d(coarse, fine, kernel=1)
        self.x2_fusion = residual(fine)

        self.downconv4 = conv_norm_2d(fine, middle, stride=2)
        self.upconv8_2 = conv_norm_2d(coarse, middle, kernel=1)
        self.x4_fusion = residual(middle)

        self.downconv81 = conv_norm_2d(middle, coarse, stride=2)
        self.downconv82 = conv_norm_2d(middle, coarse, stride=2)
        self.x8_fusion = residual(coarse)

    def forward(self, quarter: Tensor, eighth: Tensor, sixteenth: Tensor, attention: Tensor) -> list[Tensor]:
        """Return the fused features, coarsest first, in their input shapes. ``attention`` is N×32×1×1, finest first."""
        halved_quarter = self.downconv4(quarter)
        fine = quarter + _pointwise(self.upconv4, eighth, 2) + _pointwise(self.upconv8, sixteenth, 4)
        middle = eighth + halved_quarter + _pointwise(self.upconv8_2, sixteenth, 2)
        coarse = sixteenth + self.downconv81(halved_quarter) + self.downconv82(eighth)

        fine_weights, middle_weights, coarse_weights = attention.split(list(CHANNELS), dim=1)
        fine = fine + fine_weights * self.x2_fusion(fine)
        middle = middle + middle_weights * self.x4_fusion(middle)
        coarse = coarse + coarse_weights * self.x8_fusion(coarse)
        return [coarse, middle, fine]


def residual(channels: int) -> nn.Sequential:
    """Build two 3×3 convolutions, each preceded by a ReLU."""
    last = nn.Conv2d(channels, channels, 3, padding=1, bias=False)
    return nn.Sequential(nn.ReLU(), conv_norm_2d(channels, channels), nn.ReLU(inplace=True), last)


def _pointwise(layer: nn.Module, features: Tensor, factor: int) -> Tensor:
    """Upsample and apply a 1×1 convolution. Accelerated networks convolve first, which is equivalent but faster."""
    if isinstance(layer, FusedSequential) and not layer.training and not has_altered_part(layer):
        return enlarged(layer(features), factor)
    return layer(enlarged(features, factor))


def enlarged(features: Tensor, factor: int) -> Tensor:
    """Upsample N×C×h×w features by ``factor`` with nearest-neighbor interpolation."""
    return F.interpolate(features, scale_factor=factor, mode="nearest")
