"""The feature extractor of PSMNet, which DeepPruner and GwcNet use with changes."""

import math
from collections.abc import Sequence

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from supcore.networks.fast.fusion import fused
from supcore.networks.layers.blocks import conv_norm_2d, deform_norm_2d
from supcore.networks.options import DeepPrunerOptions, PSMNetOptions
from supcore.utils.validation.inputs import InputError


class ResidualFeatures(nn.Module):
    """Three convolutions and four layers of residual blocks.

    Args:
        base: channels of the first layers.
        block_counts: residual blocks of ``layer1`` … ``layer4``.
        deformable_layers: the numbers of the layers with deformable blocks.
        strides: the strides of the four layers, after the stride 2 of the first convolution.
        flat: name parameters as in DeepPruner's checkpoints, where each ReLU is inside its convolution's
            ``Sequential``.
    """

    def __init__(
        self,
        base: int,
        block_counts: Sequence[int],
        deformable_layers: Sequence[int] = (),
        strides: Sequence[int] = (1, 2, 1, 1),
        *,
        flat: bool = False,
    ) -> None:
        super().__init__()
        self.firstconv = nn.Sequential(
            *_with_relu(conv_norm_2d(3, base, stride=2), flat),
            *_with_relu(conv_norm_2d(base, base), flat),
            *_with_relu(conv_norm_2d(base, base), flat),
        )
        # Channels of the first convolutions and of the four layers.
        self.widths = (base, base, 2 * base, 4 * base, 4 * base)
        for number in (1, 2, 3, 4):
            inputs = self.widths[number - 1]
            outputs = self.widths[number]
            stride = strides[number - 1]
            # The last layer uses dilation to widen the receptive field, unless the third layer is strided.
            dilation = 2 if number == 4 and strides[2] == 1 else 1
            deformable = number in deformable_layers
            layer = nn.Sequential(ResidualBlock(inputs, outputs, stride, dilation, deformable=deformable, flat=flat))
            for _ in range(block_counts[number - 1] - 1):
                layer.append(ResidualBlock(outputs, outputs, 1, dilation, deformable=deformable, flat=flat))
            self.add_module(f"layer{number}", layer)

    def layers(self, image: Tensor) -> list[Tensor]:
        """Return the outputs of the initial convolutions (N×base×H/2×W/2) and of the four residual layers."""
        outputs = [self.firstconv(image)]
        for number in (1, 2, 3, 4):
            layer = self.get_submodule(f"layer{number}")
            outputs.append(layer(outputs[-1]))
        return outputs


class ResidualBlock(nn.Module):
    """Two 3×3 convolutions and a shortcut, without activation after the sum; the second one may be deformable."""

    def __init__(
        self, inputs: int, outputs: int, stride: int, dilation: int, *, deformable: bool, flat: bool = False
    ) -> None:
        super().__init__()
        self.conv1 = conv_norm_2d(inputs, outputs, stride=stride, dilation=dilation)
        relu = nn.ReLU(inplace=True)
        # Deformable blocks use PSMNet's parameter names, even in DeepPruner's checkpoints.
        if flat and not deformable:
            self.conv1.append(relu)
        else:
            self.conv1 = nn.Sequential(self.conv1, relu)
        if deformable:
            self.conv2 = deform_norm_2d(outputs, outputs, dilation=dilation)
        else:
            self.conv2 = conv_norm_2d(outputs, outputs, dilation=dilation)
        self.downsample: nn.Module = nn.Identity()
        if stride != 1 or inputs != outputs:
            self.downsample = conv_norm_2d(inputs, outputs, kernel=1, stride=stride)

    def forward(self, features: Tensor) -> Tensor:
        """Map N×inputs×H×W features to N×outputs×H/stride×W/stride."""
        shortcut = self.downsample(features)
        return fused(self.conv2, self.conv1(features), plus=shortcut)


class PyramidFeatures(ResidualFeatures):
    """Residual features with spatial pyramid pooling, at a quarter of the resolution by default.

    Each branch of the pyramid averages the features over windows of one size, convolves them, and upsamples them again.

    The pooling sizes are in pixels of the features. With four sizes, there are ``branch1`` to ``branch4``. With fewer,
    the first branches are missing.
    """

    def __init__(
        self, options: PSMNetOptions | DeepPrunerOptions, strides: Sequence[int] = (1, 2, 1, 1), *, flat: bool = False
    ) -> None:
        base = options.base_channels
        super().__init__(base, options.block_counts, options.deformable_layers, strides, flat=flat)
        self.align_corners = options.align_corners
        self.pooling_sizes = options.pooling_sizes
        self.smallest = 2 * math.prod(strides) * max(self.pooling_sizes)

        branch_numbers = range(5 - len(self.pooling_sizes), 5)
        self.branches = [f"branch{number}" for number in branch_numbers]
        for name, size in zip(self.branches, self.pooling_sizes, strict=True):
            convolution = _with_relu(conv_norm_2d(4 * base, base, kernel=1), flat)
            self.add_module(name, nn.Sequential(nn.AvgPool2d(size, size), *convolution))

        # The last strided layer is the first at the final resolution. Its output is a skip connection to `lastconv`.
        self.skip = max(number for number, stride in enumerate(strides, start=1) if stride > 1)
        inputs = self.widths[self.skip] + 4 * base + len(self.branches) * base
        self.lastconv = nn.Sequential(
            *_with_relu(conv_norm_2d(inputs, 4 * base), flat),
            nn.Conv2d(4 * base, base, 1, bias=False),
        )

    def forward(self, image: Tensor) -> Tensor:
        """Map N×3×H×W images to features, N×base×H/4×W/4 with the default strides."""
        _, _, features = self.stages(image)
        return features

    def stages(self, image: Tensor) -> tuple[Tensor, Tensor, Tensor]:
        """Return the outputs of ``layer1`` (N×base×H/2×W/2), ``layer2`` (N×2·base×H/4×W/4) and the whole extractor."""
        if min(image.shape[-2:]) < self.smallest:
            raise InputError(
                f"pooling_sizes {self.pooling_sizes} need images of at least {self.smallest} px a side, "
                f"got {tuple(image.shape[-2:])} after padding"
            )
        outputs = self.layers(image)
        deep = outputs[-1]
        pyramid = []
        for name in reversed(self.branches):
            pooled = self.get_submodule(name)(deep)
            size = deep.shape[-2:]
            pyramid.append(F.interpolate(pooled, size, mode="bilinear", align_corners=self.align_corners))
        features = self.lastconv(torch.cat((outputs[self.skip], deep, *pyramid), dim=1))
        return outputs[1], outputs[2], features


def _with_relu(convolution: nn.Sequential, flat: bool) -> list[nn.Module]:
    """Append a ReLU to a convolution: inside its ``Sequential`` if ``flat``, otherwise as a separate module."""
    relu = nn.ReLU(inplace=True)
    if flat:
        return [convolution.append(relu)]
    return [convolution, relu]
