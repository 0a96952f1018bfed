"""Building blocks of AANet and AANet+: convolutions with batch norm, bottleneck blocks and hourglasses."""

from collections.abc import Sequence
from itertools import pairwise
from typing import ClassVar

import torch
from torch import Tensor, nn

from supcore.networks.fast.fusion import RELU, fused
from supcore.networks.layers.blocks import DeformableConvolution, conv_norm_2d, named_layers

LEAK = 0.2  # negative slope of every leaky ReLU in these networks


def conv_norm_relu(inputs: int, outputs: int, kernel: int = 3, stride: int = 1, **options: bool) -> nn.Sequential:
    """Convolution without bias, batch norm, ReLU; see :func:`~supcore.networks.layers.blocks.named_layers`."""
    return named_layers(inputs, nn.BatchNorm2d(outputs), nn.ReLU(inplace=True), kernel, stride, **options)


def conv_norm_leaky(inputs: int, outputs: int, kernel: int = 3, stride: int = 1) -> nn.Sequential:
    """Convolution without bias, batch norm, leaky ReLU."""
    return conv_norm_2d(inputs, outputs, kernel, stride).append(nn.LeakyReLU(LEAK, inplace=True))


def deformable_3x3(inputs: int, outputs: int, stride: int = 1) -> DeformableConvolution:
    """Build a 3×3 deformable convolution with dilation 2, whose offsets are initialized to zero."""
    layer = DeformableConvolution(inputs, outputs, stride, dilation=2)
    for parameter in layer.offset_conv.parameters():
        nn.init.zeros_(parameter)
    return layer


class Bottleneck(nn.Module):
    """1×1, 3×3 (possibly deformable) and 1×1 convolutions and a shortcut, ReLU after each and after the sum."""

    norms: ClassVar = {"conv1": "bn1", "conv2": "bn2", "conv3": "bn3"}

    def __init__(self, inputs: int, width: int, outputs: int, stride: int = 1, *, deformable: bool) -> None:
        super().__init__()
        self.conv1, self.bn1 = conv_norm_2d(inputs, width, kernel=1)
        self.conv2: nn.Module
        if deformable:
            self.conv2 = deformable_3x3(width, width, stride)
        else:
            self.conv2 = nn.Conv2d(width, width, 3, stride, padding=1, bias=False)
        self.bn2 = nn.BatchNorm2d(width)
        self.conv3 = nn.Conv2d(width, outputs, 1, bias=False)
        self.bn3 = nn.BatchNorm2d(outputs)
        self.downsample: nn.Module = nn.Identity()
        if stride != 1 or inputs != outputs:
            self.downsample = conv_norm_2d(inputs, outputs, kernel=1, stride=stride)

    def forward(self, features: Tensor) -> Tensor:
        """Map N×inputs×H×W features to N×outputs×H/stride×W/stride."""
        shortcut = self.downsample(features)
        features = fused((self.conv1, self.bn1), features, then=RELU)
        features = fused((self.conv2, self.bn2), features, then=RELU)
        return fused((self.conv3, self.bn3), features, plus=shortcut, then=RELU)


# ---- hourglasses for AANet+'s feature extractor and refinement -------------------------------------------------------
def add_hourglasses(module: nn.Module, channels: Sequence[int], *, deformable: bool) -> None:
    """Add the layers of two hourglasses to a module as direct children, to match the pretrained weight names.

    Args:
        module: a feature extractor or refinement module.
        channels: the numbers of channels at full resolution and after each of the four downsampling steps.
        deformable: use deformable convolutions when downsampling to the two coarsest resolutions.
    """
    # For each downsampling step: its level, and the channel counts before and after it.
    halvings = list(enumerate(pairwise(channels), start=1))

    # First hourglass: conv1a … conv4a and deconv4a … deconv1a. Its encoder has no skip connections to merge.
    for level, (finer, coarser) in halvings:
        if deformable and level > 2:
            module.add_module(f"conv{level}a", deformable_3x3(finer, coarser, stride=2))
        else:
            module.add_module(f"conv{level}a", conv_norm_relu(finer, coarser, stride=2))
    for level, (finer, coarser) in reversed(halvings):
        module.add_module(f"deconv{level}a", SkipStep(coarser, finer, doubles=True))

    # Second hourglass: conv1b … conv4b and deconv4b … deconv1b.
    for level, (finer, coarser) in halvings:
        module.add_module(f"conv{level}b", SkipStep(finer, coarser, deformable=deformable and level > 2))
    for level, (finer, coarser) in reversed(halvings):
        module.add_module(f"deconv{level}b", SkipStep(coarser, finer, doubles=True))


def run_hourglasses(module: nn.Module, features: Tensor) -> Tensor:
    """Apply the layers of :func:`add_hourglasses` to N×C×H×W features (H, W multiples of 16), keeping the shape."""
    # The most recent features at each resolution: index i is downsampled by 2**i, for i = 0 … 4.
    latest = [features]

    for level in (1, 2, 3, 4):
        convolution = module.get_submodule(f"conv{level}a")
        latest.append(convolution(latest[level - 1]))
    for level in (4, 3, 2, 1):
        step = module.get_submodule(f"deconv{level}a")
        latest[level - 1] = step(latest[level], latest[level - 1])

    for level in (1, 2, 3, 4):
        step = module.get_submodule(f"conv{level}b")
        latest[level] = step(latest[level - 1], latest[level])
    for level in (4, 3, 2, 1):
        step = module.get_submodule(f"deconv{level}b")
        latest[level - 1] = step(latest[level], latest[level - 1])
    return latest[0]


class SkipStep(nn.Module):
    """Halve the resolution, or double it with a transposed convolution, then merge with a skip connection."""

    def __init__(self, inputs: int, outputs: int, *, doubles: bool = False, deformable: bool = False) -> None:
        super().__init__()
        self.conv1 = conv_norm_relu(inputs, outputs, stride=2, doubles=doubles)
        self.conv2: nn.Module
        if deformable:
            self.conv2 = deformable_3x3(2 * outputs, outputs)
        else:
            self.conv2 = conv_norm_relu(2 * outputs, outputs)

    def forward(self, features: Tensor, skip: Tensor) -> Tensor:
        """Resample N×inputs×H×W features and merge them with the N×outputs×h×w ``skip``. Returns N×outputs×h×w."""
        return self.conv2(torch.cat((self.conv1(features), skip), dim=1))
