"""The small model of RAFT (Teed and Deng, *Recurrent All-Pairs Field Transforms for Optical Flow*, ECCV 2020).

The network estimates the optical flow from the left image to the right image; the disparity is the negated horizontal
flow. The layers come from torchvision. The authors' checkpoint uses other layer names, which are mapped on loading.
"""

from typing import Any

import torch
import torch.nn.functional as F
from torch import Tensor
from torchvision.models.optical_flow import raft_small
from torchvision.models.optical_flow.raft import CorrBlock

from supcore.networks.base import StereoNetwork, StereoOutput
from supcore.networks.fast.channels_last import memory_format
from supcore.networks.grid_sample_limit import sampling_in_parts
from supcore.networks.options import RAFTSmallOptions
from supcore.utils.runtime.device import at_least_float32, full_precision

STRIDE = 8
HIDDEN_CHANNELS = 96
LOSS_DECAY = 0.8


def _names_in_torchvision() -> dict[str, str | None]:
    """Map the layer names in the authors' checkpoint to torchvision's names."""
    names: dict[str, str | None] = {
        "update_block.encoder.convc1.": "update_block.motion_encoder.convcorr1.0.",
        "update_block.encoder.convf1.": "update_block.motion_encoder.convflow1.0.",
        "update_block.encoder.convf2.": "update_block.motion_encoder.convflow2.0.",
        "update_block.encoder.conv.": "update_block.motion_encoder.conv.0.",
        "update_block.gru.": "update_block.recurrent_block.convgru1.",
    }
    for released, encoder in (("fnet", "feature_encoder"), ("cnet", "context_encoder")):
        names[f"{released}.conv1."] = f"{encoder}.convnormrelu.0."
        names[f"{released}.conv2."] = f"{encoder}.conv."
        for unit in ("layer1.0", "layer1.1", "layer2.0", "layer2.1", "layer3.0", "layer3.1"):
            names[f"{released}.{unit}.downsample."] = f"{encoder}.{unit}.downsample."
            for number in (1, 2, 3):
                names[f"{released}.{unit}.conv{number}."] = f"{encoder}.{unit}.convnormrelu{number}.0."
    return names


class RAFTSmall(StereoNetwork):
    """Small RAFT: a GRU refines the optical flow by looking up correlations between all pairs of 2-D positions."""

    family = "iterative"
    year = 2020
    image_mean = image_std = (0.5, 0.5, 0.5)
    padding_unit = STRIDE
    padding_mode = "replicate"
    padding_side = "centered"
    smallest_image_side = 128  # the coarsest correlation level, at 1/64 resolution, must be at least 2×2
    renamed_weights = _names_in_torchvision()
    encoder_stages = ("feature_encoder.layer1", "feature_encoder.layer2", "feature_encoder.layer3", "feature_encoder")

    def __init__(self, options: RAFTSmallOptions = RAFTSmallOptions()) -> None:
        super().__init__()
        self.options = options
        layers = raft_small()
        self.feature_encoder = layers.feature_encoder
        self.context_encoder = layers.context_encoder
        self.update_block = layers.update_block

    def _matched_features(self, images: Tensor) -> Tensor:
        """Return the N×C×h×w features that are correlated, for the benchmark's attack on the matching costs."""
        return self.feature_encoder(images)

    def estimate(self, left: Tensor, right: Tensor, *, finest_only: bool, **options: Any) -> list[Tensor]:
        """Return the last iteration's disparity map, followed by the maps of the earlier iterations in order."""
        # The pyramid of correlations, at an eighth of the resolution.
        left_features = at_least_float32(self.feature_encoder(left))
        right_features = at_least_float32(self.feature_encoder(right))
        correlations = _Correlations(num_levels=4, radius=3)
        with full_precision(left):
            correlations.build_pyramid(left_features, right_features)

        # The first hidden state and the context, from the left image.
        encoded = self.context_encoder(left)
        state = torch.tanh(encoded[:, :HIDDEN_CHANNELS])
        context = F.relu(encoded[:, HIDDEN_CHANNELS:])

        # Refine the flow. In the published model, gradients pass between iterations only through the hidden state.
        positions = _positions(left_features)
        order = memory_format(encoded)  # a single memory format avoids copies in concatenations and convolutions
        flow = torch.zeros_like(positions, memory_format=order)
        flows = []
        for _ in range(self.options.iterations):
            if self.options.detach_flow:
                flow = flow.detach()
            with full_precision(left), sampling_in_parts(left.device):
                costs = correlations.index_pyramid(positions + flow).contiguous(memory_format=order)
            state, change = self.update_block(state, context, costs, flow)
            flow = flow + change
            flows.append(flow)

        *earlier, last = flows
        supervised = [last] if finest_only else [last, *earlier]
        size = left.shape[-2:]
        return [F.interpolate(-STRIDE * flow[:, :1], size, mode="bilinear", align_corners=True) for flow in supervised]

    def loss(self, output: StereoOutput, target: Tensor) -> Tensor:
        """Sum the mean absolute errors of iterations t = 1 … T with weights 0.8^(T - t). Targets <= 0 contribute 0.

        The authors' loss also includes the vertical flow, which a disparity map does not have.
        """
        losses = []
        for age, disparity in enumerate(reversed([*output.auxiliary, output.disparity])):
            error = torch.where(target > 0, disparity - target, 0)
            losses.append(LOSS_DECAY**age * error.abs().mean())
        return torch.stack(losses).sum()


class _Correlations(CorrBlock):
    """Faster equivalent of torchvision's correlation pyramid that scales and pools the features, not the volume."""

    def build_pyramid(self, fmap1: Tensor, fmap2: Tensor) -> None:
        """Correlate each position of the N×C×h×w left features with all right positions, at each pyramid level."""
        left = fmap1.flatten(2).transpose(1, 2) / fmap1.shape[1] ** 0.5
        self.corr_pyramid = []
        for level in range(self.num_levels):
            fmap2 = F.avg_pool2d(fmap2, 2) if level else fmap2
            self.corr_pyramid.append((left @ fmap2.flatten(2)).view(-1, 1, *fmap2.shape[2:]))


def _positions(features: Tensor) -> Tensor:
    """Return the N×2×h×w grid of (column, row) coordinates for N×C×h×w features."""
    batch, _, height, width = features.shape
    columns = torch.arange(width, device=features.device).expand(height, width)
    rows = torch.arange(height, device=features.device).view(-1, 1).expand(height, width)
    return torch.stack((columns, rows)).to(features).expand(batch, -1, -1, -1)
