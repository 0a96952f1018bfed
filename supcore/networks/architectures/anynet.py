"""AnyNet (Wang et al., *Anytime Stereo Image Depth Estimation on Mobile Devices*, ICRA 2019).

Layer names follow the authors' code, so that their checkpoints load.
"""

from typing import Any

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from supcore.networks.base import StereoOutput
from supcore.networks.fast.compiled_convolution import kernels_apply
from supcore.networks.layers.cascade import CascadeNetwork, preactivated_3d, resized
from supcore.networks.layers.losses import masked_smooth_l1
from supcore.networks.options import AnyNetOptions
from supcore.ops.convolution_kernels import convolution_backend
from supcore.ops.maps import propagated
from supcore.utils.runtime.device import at_least_float32, full_precision

PROPAGATED_CHANNELS = 8
LOSS_WEIGHTS = (0.25, 0.5, 1.0, 1.0)  # loss weight of each stage, coarsest first


class AnyNet(CascadeNetwork):
    """AnyNet: U-Net features, three coarse-to-fine stages with L1 cost volumes, and spatial propagation."""

    year = 2019
    optional_weights = ("refine_spn.",)  # unused if the option `propagation` is off
    encoder_stages = ("block0", "blocks.0", "blocks.1", "upblocks.0", "upblocks.1")

    def __init__(self, options: AnyNetOptions = AnyNetOptions()) -> None:
        super().__init__()
        self.options = options
        self.feature_extraction = UNetFeatures()
        self.volume_postprocess = nn.ModuleList(cost_filter(channels) for channels in (16, 4, 4))
        if options.propagation:
            self.refine_spn = SpatialPropagation()

    def estimate(self, left: Tensor, right: Tensor, *, finest_only: bool, **options: Any) -> list[Tensor]:
        """Return the disparity map of the last stage, followed by the maps of the other stages, coarsest first."""
        size = left.shape[-2:]
        maps = self.cascade(*self._features(left, right), size)

        # The fourth stage sharpens the map along the edges of the left image, at a quarter of the resolution.
        if self.options.propagation:
            quarter = (size[0] // 4, size[1] // 4)
            sharpened = self.refine_spn(resized(left, quarter), resized(maps[-1], quarter))
            maps.append(self._enlarged(sharpened, size))

        *coarser, finest = maps
        return [finest] if finest_only else [finest, *coarser]

    def logits(self, stage: int, volume: Tensor) -> Tensor:
        """Return the disparity logits of a stage: its filtered cost volume, negated."""
        return -self.volume_postprocess[stage](volume).squeeze(1)

    def loss(self, output: StereoOutput, target: Tensor) -> Tensor:
        """Sum the smooth L1 losses of the stages over pixels with target > 0, with weights 0.25, 0.5, 1 and 1."""
        mask = target > 0
        stages = [*output.auxiliary, output.disparity]
        losses = []
        # The fourth stage is optional, so there may be more loss weights than stages.
        for weight, disparity in zip(LOSS_WEIGHTS, stages, strict=False):
            losses.append(weight * masked_smooth_l1(disparity, target, mask))
        return torch.stack(losses).sum()


def cost_filter(channels: int) -> nn.Sequential:
    """Build six 3-D convolutions that filter a single-channel cost volume."""
    inner = [preactivated_3d(channels, channels) for _ in range(4)]
    return nn.Sequential(preactivated_3d(1, channels), *inner, preactivated_3d(channels, 1))


# ---- features --------------------------------------------------------------------------------------------------------
class UNetFeatures(nn.Module):
    """A U-Net whose decoder ends at a quarter of the resolution."""

    def __init__(self) -> None:
        super().__init__()
        to_half = nn.Sequential(nn.Conv2d(3, 1, 3, padding=1), preactivated(1, 1, stride=2))
        self.block0 = nn.Sequential(to_half, down_block(1, 2))
        self.blocks = nn.ModuleList((down_block(2, 4), down_block(4, 8)))
        self.upblocks = nn.ModuleList((UpBlock(4 + 8, 4), UpBlock(2 + 4, 2)))

    def forward(self, image: Tensor) -> list[Tensor]:
        """Map N×3×H×W images to features with 8, 4 and 2 channels, at 1/16, 1/8 and 1/4 resolution."""
        quarter = self.block0(image)
        eighth = self.blocks[0](quarter)
        sixteenth = self.blocks[1](eighth)
        eighth = self.upblocks[0](eighth, sixteenth)
        quarter = self.upblocks[1](quarter, eighth)
        return [sixteenth, eighth, quarter]


class UpBlock(nn.Module):
    """U-Net decoder block that merges encoder features with upsampled features from the next coarser level."""

    def __init__(self, inputs: int, outputs: int) -> None:
        super().__init__()
        self.conv = nn.Sequential(preactivated(inputs, outputs), preactivated(outputs, outputs))

    def forward(self, fine: Tensor, coarse: Tensor) -> Tensor:
        """Merge N×C×h×w fine features and N×2C×h/2×w/2 coarse features into N×C×h×w."""
        enlarged = F.interpolate(coarse, fine.shape[-2:], mode="bilinear", align_corners=True)
        return self.conv(torch.cat((fine, enlarged), dim=1))


def down_block(inputs: int, outputs: int) -> nn.Sequential:
    """Max pooling to half the size, then two convolutions."""
    return nn.Sequential(nn.MaxPool2d(2), preactivated(inputs, outputs), preactivated(outputs, outputs))


def preactivated(inputs: int, outputs: int, stride: int = 1) -> nn.Sequential:
    """Batch norm, ReLU, then a 3×3 convolution without bias."""
    convolution = nn.Conv2d(inputs, outputs, 3, stride, padding=1, bias=False)
    return nn.Sequential(nn.BatchNorm2d(inputs), nn.ReLU(inplace=True), convolution)


# ---- spatial propagation ---------------------------------------------------------------------------------------------
class SpatialPropagation(nn.ModuleList):
    """The spatial propagation network of Liu et al. (NeurIPS 2017), from left to right only.

    The three submodules compute the gates from the image, encode the disparity, and decode the propagated features.
    """

    def __init__(self) -> None:
        def convolution(inputs: int, outputs: int) -> nn.Conv2d:
            return nn.Conv2d(inputs, outputs, 3, padding=1, bias=False)

        guidance = nn.Sequential(
            convolution(3, 16),
            nn.ReLU(inplace=True),
            convolution(16, 16),
            nn.ReLU(inplace=True),
            convolution(16, 16),
            nn.ReLU(inplace=True),
            convolution(16, 3 * PROPAGATED_CHANNELS),
        )
        super().__init__((guidance, convolution(1, PROPAGATED_CHANNELS), convolution(PROPAGATED_CHANNELS, 1)))

    def forward(self, image: Tensor, disparity: Tensor) -> Tensor:
        """Refine N×1×h×w disparities, guided by N×3×h×w images. The disparity unit is unchanged."""
        layers: list[Any] = list(self)
        guidance, encoder, decoder = layers
        gates = at_least_float32(guidance(image))
        # Propagate in full precision, because bfloat16 would round the disparities to whole pixels.
        with full_precision(disparity):
            features = _in_full_precision(encoder, disparity)
            if getattr(encoder, "is_accelerated", False) and kernels_apply(features):
                features = propagated(features, gates, _propagate_normalized, convolution_backend())
            else:
                features = _propagate_normalized(features, gates)
            return _in_full_precision(decoder, features)


def _in_full_precision(layer: Any, maps: Tensor) -> Tensor:
    """Apply a bias-free 3×3 convolution in the precision of ``maps``, even after ``network.half()``."""
    if layer.weight.dtype == maps.dtype:
        return layer(maps)
    return F.conv2d(maps, at_least_float32(layer.weight), padding=1)


def _propagate_normalized(features: Tensor, gates: Tensor) -> Tensor:
    """Call :func:`propagate` with N×3C×h×w gates, normalized so that each triple's absolute values sum to 1."""
    gates = gates.unflatten(1, (3, -1))
    return propagate(features, gates / (gates.abs().sum(dim=1, keepdim=True) + 1e-8))


def propagate(features: Tensor, gates: Tensor) -> Tensor:
    """Propagate features from left to right: blend each value with its three neighbors in the previous output column.

    P(y, x) = (1 - Σ g_i) X(y, x) + Σ g_i P(y + i, x - 1), for i = -1, 0, 1. Gates that point outside the image are set
    to zero.

    Args:
        features: X, N×C×h×w.
        gates: N×3×C×h×w, the weights g of the upper left, left and lower left neighbors.

    Returns:
        P, N×C×h×w.
    """
    is_inside = gates.new_ones(3, 1, *gates.shape[-2:])
    is_inside[..., 0] = 0
    is_inside[0, :, 0] = 0
    is_inside[2, :, -1] = 0
    gates = gates * is_inside
    own_share = (1 - gates.sum(dim=1)) * features

    # Move the width axis to the front, so that each column is contiguous in memory.
    own_columns = own_share.movedim(-1, 0).contiguous()  # the result has shape w×N×C×h
    gate_columns = gates.permute(4, 0, 2, 1, 3).contiguous()  # the result has shape w×N×C×3×h
    columns = [torch.zeros_like(own_columns[0])]
    for own, gate in zip(own_columns, gate_columns, strict=True):
        neighbors = F.pad(columns[-1], (1, 1)).unfold(-1, own.shape[-1], 1)
        columns.append(own + (gate * neighbors).sum(dim=-2))
    return torch.stack(columns[1:]).movedim(0, -1)
