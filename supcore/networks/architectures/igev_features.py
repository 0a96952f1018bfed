"""The image features of IGEV-Stereo: MobileNetV2 (Sandler et al., CVPR 2018) and a decoder."""

from collections import OrderedDict
from typing import ClassVar

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from supcore.networks.layers.blocks import FrozenBatchNorm2d, named_layers
from supcore.networks.layers.context_encoder import make_norm


class Features(nn.Module):
    """Feature extractor with four output resolutions, from 1/4 to 1/32. Batch norm is frozen.

    The MobileNetV2 layer names follow PyTorch Image Models (timm).
    """

    # Maps each convolution to its batch norm, for `fold_batch_norm`. Pairs inside a `Sequential` need no entry.
    norms: ClassVar = {"conv_stem": "bn1"}

    def __init__(self) -> None:
        super().__init__()
        # MobileNetV2. Its blocks end at 1/2, 1/4, 1/8, 1/16 and 1/32 of the resolution.
        self.conv_stem = nn.Conv2d(3, 32, 3, 2, padding=1, bias=False)
        self.bn1 = FrozenBatchNorm2d(32)
        separable = OrderedDict[str, nn.Module](
            conv_dw=nn.Conv2d(32, 32, 3, padding=1, groups=32, bias=False),
            bn1=FrozenBatchNorm2d(32),
            relu=nn.ReLU6(),
            conv_pw=nn.Conv2d(32, 16, 1, bias=False),
            bn2=FrozenBatchNorm2d(16),
        )
        # The nesting reproduces the parameter names of the pretrained weights, such as `block0.0.0.conv_dw`.
        self.block0 = nn.Sequential(nn.Sequential(nn.Sequential(separable)))
        self.block1 = nn.Sequential(_stage(16, 24, layers=2, stride=2))
        self.block2 = nn.Sequential(_stage(24, 32, layers=3, stride=2))
        self.block3 = nn.Sequential(_stage(32, 64, layers=4, stride=2), _stage(64, 96, layers=3, stride=1))
        self.block4 = nn.Sequential(_stage(96, 160, layers=3, stride=2))

        # The decoder, from 1/32 to 1/4 of the resolution.
        self.deconv32_16 = Merge(160, 96, 96, "instance")
        self.deconv16_8 = Merge(192, 32, 32, "instance")
        self.deconv8_4 = Merge(64, 24, 24, "instance")
        self.conv4 = conv_2d(48, 48, "instance")

    def forward(self, images: Tensor) -> list[Tensor]:
        """Map N×3×H×W images to features at 1/4 (48 channels), 1/8 (64), 1/16 (192) and 1/32 (160) resolution."""
        half = self.block0(F.relu6(self.bn1(self.conv_stem(images))))
        quarter = self.block1(half)
        eighth = self.block2(quarter)
        sixteenth = self.block3(eighth)
        coarsest = self.block4(sixteenth)

        sixteenth = self.deconv32_16(coarsest, sixteenth)
        eighth = self.deconv16_8(sixteenth, eighth)
        quarter = self.conv4(self.deconv8_4(eighth, quarter))
        return [quarter, eighth, sixteenth, coarsest]


def _stage(inputs: int, outputs: int, layers: int, stride: int) -> nn.Sequential:
    """Build a stage of inverted residual blocks. The first block changes the channel count and the resolution."""
    stage = nn.Sequential(InvertedResidual(inputs, outputs, stride))
    for _ in range(layers - 1):
        stage.append(InvertedResidual(outputs, outputs, 1))
    return stage


class InvertedResidual(nn.Sequential):
    """MobileNetV2 block: 6× expansion, depthwise 3×3 and linear 1×1 convolutions, and a shortcut if shapes match."""

    def __init__(self, inputs: int, outputs: int, stride: int) -> None:
        wide = 6 * inputs
        layers = OrderedDict[str, nn.Module](
            conv_pw=nn.Conv2d(inputs, wide, 1, bias=False),
            bn1=FrozenBatchNorm2d(wide),
            relu1=nn.ReLU6(),
            conv_dw=nn.Conv2d(wide, wide, 3, stride, padding=1, groups=wide, bias=False),
            bn2=FrozenBatchNorm2d(wide),
            relu2=nn.ReLU6(),
            conv_pwl=nn.Conv2d(wide, outputs, 1, bias=False),
            bn3=FrozenBatchNorm2d(outputs),
        )
        super().__init__(layers)

    def forward(self, features: Tensor) -> Tensor:
        """Map N×inputs×H×W features to N×outputs×H/stride×W/stride."""
        result = super().forward(features)
        if result.shape != features.shape:
            return result
        return result + features


class Merge(nn.Module):
    """Decoder block that doubles the resolution, concatenates a skip connection, and applies a convolution."""

    def __init__(self, inputs: int, outputs: int, skip: int, norm: str) -> None:
        super().__init__()
        self.conv1 = conv_2d(inputs, outputs, norm, doubles=True)
        self.conv2 = conv_2d(outputs + skip, outputs + skip, norm)

    def forward(self, coarse: Tensor, skip: Tensor) -> Tensor:
        """Merge N×inputs×h×w features with an N×skip×2h×2w skip connection into N×(outputs + skip)×2h×2w."""
        return self.conv2(torch.cat((self.conv1(coarse), skip), dim=1))


def conv_2d(
    inputs: int, outputs: int, norm: str, kernel: int = 3, stride: int = 1, *, doubles: bool = False
) -> nn.Sequential:
    """Build a convolution, instance or frozen batch norm, and leaky ReLU. ``doubles`` doubles the resolution."""
    return named_layers(inputs, make_norm(norm, outputs), nn.LeakyReLU(), kernel, stride, doubles=doubles)
