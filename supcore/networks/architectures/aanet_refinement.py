"""Refinement modules of AANet and AANet+, which upsample a disparity map and correct it using the images."""

from abc import ABC, abstractmethod
from collections.abc import Sequence
from typing import ClassVar

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from supcore.networks.architectures.aanet_layers import (
    LEAK,
    add_hourglasses,
    conv_norm_leaky,
    deformable_3x3,
    run_hourglasses,
)
from supcore.networks.fast.fusion import Activation, fused
from supcore.networks.layers.blocks import conv_norm_2d


class Refinement(nn.Module, ABC):
    """Upsample a disparity map and correct it using the photometric error of the warped right image."""

    def __init__(self, channels: int, align_corners: bool) -> None:
        super().__init__()
        self.align_corners = align_corners
        self.conv1 = conv_norm_leaky(6, channels // 2)
        self.conv2 = conv_norm_leaky(1, channels // 2)
        self.final_conv = nn.Conv2d(channels, 1, 3, padding=1)

    @abstractmethod
    def decode(self, features: Tensor) -> Tensor:
        """Transform N×channels×H×W refinement features, preserving their shape."""

    def forward(self, disparity: Tensor, left: Tensor, right: Tensor) -> Tensor:
        """Upsample the disparity map to the resolution of the images and refine it.

        Args:
            disparity: N×1×h×w, in pixels of the h×w resolution.
            left: normalized left image, N×3×H×W.
            right: normalized right image, N×3×H×W.

        Returns:
            N×1×H×W, in pixels of that resolution, at least 0.
        """
        factor = left.shape[-1] / disparity.shape[-1]
        disparity = factor * F.interpolate(disparity, left.shape[-2:], mode="bilinear", align_corners=False)
        error = warp_right(right, disparity, align_corners=self.align_corners) - left
        features = self.conv1(torch.cat((error, left), dim=1))
        features = torch.cat((features, self.conv2(disparity)), dim=1)
        features = self.decode(features)
        change = self.final_conv(features)
        return F.relu(disparity + change)


class ResidualRefinement(Refinement):
    """AANet's refinement by six dilated residual blocks, as in StereoDRNet."""

    def __init__(self, channels: int, align_corners: bool) -> None:
        super().__init__(channels, align_corners)
        self.dilated_blocks = nn.Sequential(*(_ResidualBlock(channels, dilation) for dilation in (1, 2, 4, 8, 1, 1)))

    def decode(self, features: Tensor) -> Tensor:
        """Apply the dilated residual blocks to N×channels×H×W features, preserving their shape."""
        return self.dilated_blocks(features)


class HourglassRefinement(Refinement):
    """AANet+'s refinement with two deformable hourglasses. Height and width must be multiples of 16."""

    def __init__(self, channels: Sequence[int], align_corners: bool) -> None:
        super().__init__(channels[0], align_corners)
        self.conv_start = deformable_3x3(channels[0], channels[0])
        add_hourglasses(self, channels, deformable=True)

    def decode(self, features: Tensor) -> Tensor:
        """Apply the hourglasses to N×channels[0]×H×W features, preserving their shape."""
        return run_hourglasses(self, self.conv_start(features))


class _ResidualBlock(nn.Module):
    """Two dilated 3×3 convolutions and a shortcut, leaky ReLU after the first and after the sum."""

    norms: ClassVar = {"conv1": "bn1", "conv2": "bn2"}

    def __init__(self, channels: int, dilation: int) -> None:
        super().__init__()
        self.conv1, self.bn1 = conv_norm_2d(channels, channels, dilation=dilation)
        self.conv2, self.bn2 = conv_norm_2d(channels, channels, dilation=dilation)

    def forward(self, features: Tensor) -> Tensor:
        leaky_relu = Activation("leaky_relu", LEAK)
        inner = fused((self.conv1, self.bn1), features, then=leaky_relu)
        return fused((self.conv2, self.bn2), inner, plus=features, then=leaky_relu)


def warp_right(image: Tensor, disparity: Tensor, *, align_corners: bool) -> Tensor:
    """Warp the right image to the left view.

    Args:
        image: N×C×H×W.
        disparity: N×1×H×W, in pixels.
        align_corners: as in :func:`torch.nn.functional.grid_sample`. Only True is exact; False, PyTorch's default since
            1.3, shifts the samples by up to half a pixel.

    Returns:
        The warped image, N×C×H×W. Samples outside the image take the nearest border value.
    """
    height, width = image.shape[-2:]
    x = torch.arange(width, device=image.device, dtype=image.dtype) - disparity.squeeze(1)
    y = torch.arange(height, device=image.device, dtype=image.dtype).view(-1, 1).expand_as(x)
    grid = torch.stack((2 * x / (width - 1) - 1, 2 * y / (height - 1) - 1), dim=-1)
    return F.grid_sample(image, grid, mode="bilinear", padding_mode="border", align_corners=align_corners)
