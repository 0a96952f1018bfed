"""Feature extractors and three-level feature pyramids for AANet and AANet+."""

from collections.abc import Sequence

import torch.nn.functional as F
from torch import Tensor, nn

from supcore.networks.architectures.aanet_layers import (
    Bottleneck,
    add_hourglasses,
    conv_norm_leaky,
    conv_norm_relu,
    deformable_3x3,
    run_hourglasses,
)
from supcore.networks.layers.blocks import conv_norm_2d


class BottleneckFeatures(nn.Module):
    """AANet's features of one image, at 1/3, 1/6 and 1/12 of its resolution; the last stage may be deformable."""

    def __init__(self, base: int, block_counts: Sequence[int], deformable: bool) -> None:
        super().__init__()
        self.conv1 = conv_norm_2d(3, base, kernel=7, stride=3).append(nn.ReLU(inplace=True))
        first, second, third = block_counts
        self.layer1 = _stage(base, 4 * base, first, stride=1)
        self.layer2 = _stage(4 * base, 8 * base, second, stride=2)
        self.layer3 = _stage(8 * base, 16 * base, third, stride=2, deformable=deformable)
        # AANet's published initialization. It also covers the offset convolutions, which start at zero elsewhere in the
        # network, but not the weights of the deformable convolutions.
        for module in self.modules():
            if isinstance(module, nn.Conv2d):
                nn.init.kaiming_normal_(module.weight, mode="fan_out", nonlinearity="relu")
            if isinstance(module, Bottleneck) and isinstance(module.conv2, nn.Conv2d):
                # With a zero weight in its last norm, a block initially outputs only its shortcut.
                nn.init.zeros_(module.bn3.weight)

    def forward(self, image: Tensor) -> list[Tensor]:
        """Map N×3×H×W images to N×4·base×H/3×W/3, N×8·base×H/6×W/6 and N×16·base×H/12×W/12 features."""
        fine = self.layer1(self.conv1(image))
        middle = self.layer2(fine)
        coarse = self.layer3(middle)
        return [fine, middle, coarse]


def _stage(inputs: int, outputs: int, blocks: int, stride: int, *, deformable: bool = False) -> nn.Sequential:
    """Build a stage of residual blocks. The first block changes the channel count and the resolution."""
    width = outputs // 4
    stage = nn.Sequential(Bottleneck(inputs, width, outputs, stride, deformable=deformable))
    for _ in range(blocks - 1):
        stage.append(Bottleneck(outputs, width, outputs, deformable=deformable))
    return stage


class TopDownPyramid(nn.Module):
    """AANet's feature pyramid: coarse levels are upsampled and added to the finer levels."""

    def __init__(self, inputs: Sequence[int], channels: int) -> None:
        super().__init__()
        self.lateral_convs = nn.ModuleList(nn.Conv2d(count, channels, 1) for count in inputs)
        self.fpn_convs = nn.ModuleList(
            nn.Sequential(nn.Conv2d(channels, channels, 3, padding=1), nn.BatchNorm2d(channels), nn.ReLU(inplace=True))
            for _ in inputs
        )
        for module in self.modules():
            if isinstance(module, nn.Conv2d) and module.bias is not None:
                nn.init.xavier_uniform_(module.weight)
                nn.init.zeros_(module.bias)

    def forward(self, levels: list[Tensor]) -> list[Tensor]:
        """Merge the pyramid levels (finest first, each half the previous size) into maps with equal channel counts."""
        merged = [lateral(level) for lateral, level in zip(self.lateral_convs, levels, strict=True)]
        # Merge top-down, from the second-coarsest level to the finest.
        for index in reversed(range(len(merged) - 1)):
            enlarged = F.interpolate(merged[index + 1], scale_factor=2, mode="nearest")
            merged[index] = merged[index] + enlarged
        return [smooth(level) for smooth, level in zip(self.fpn_convs, merged, strict=True)]


class HourglassFeatures(nn.Module):
    """AANet+'s feature extractor: two hourglasses, as in GANet, at a third of the image resolution."""

    def __init__(self, channels: Sequence[int], deformable: bool) -> None:
        super().__init__()
        base = channels[0]
        self.conv_start = nn.Sequential(
            conv_norm_relu(3, base),
            conv_norm_relu(base, base, kernel=5, stride=3),
            deformable_3x3(base, base) if deformable else conv_norm_relu(base, base),
        )
        add_hourglasses(self, channels, deformable=deformable)

    def forward(self, image: Tensor) -> Tensor:
        """Map N×3×H×W images to N×channels[0]×H/3×W/3 features. H and W must be multiples of 48."""
        return run_hourglasses(self, self.conv_start(image))


class StridedPyramid(nn.Module):
    """AANet+'s feature pyramid: two coarser levels, each with half the previous size and twice the channels."""

    def __init__(self, channels: int) -> None:
        super().__init__()
        self.out1 = self._halve(channels)
        self.out2 = self._halve(2 * channels)

    def forward(self, features: Tensor) -> list[Tensor]:
        """Return the N×channels×H×W input and two coarser pyramid levels."""
        middle = self.out1(features)
        coarse = self.out2(middle)
        return [features, middle, coarse]

    @staticmethod
    def _halve(inputs: int) -> nn.Sequential:
        outputs = 2 * inputs
        return nn.Sequential(*conv_norm_leaky(inputs, outputs, stride=2), *conv_norm_leaky(outputs, outputs, kernel=1))
