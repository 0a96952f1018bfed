"""The network for tests of attacks and trainings, where the architecture does not matter.

It has two convolutions where the smallest PSMNet has fifty, and all that these have to care for: batch norm, options, a
second map that only the loss takes, and a loss of its own.
"""

from dataclasses import dataclass

import torch
import torch.nn.functional as F
from torch import nn

from supcore.networks import StereoNetwork, conv_norm_2d, expected_disparity, masked_smooth_l1
from supcore.networks.passes import Passes

MAX_DISPARITY = 16


@dataclass(frozen=True)
class ToyOptions:
    channels: int = 4
    align_corners: bool = False


class Toy(StereoNetwork):
    """Compares features at half the resolution. Its random weights are those of the seed."""

    padding_unit = 2

    def __init__(self, options=ToyOptions(), seed=0):
        super().__init__()
        self.options = options
        channels, disparities = options.channels, MAX_DISPARITY // 2
        with torch.random.fork_rng(devices=[]):
            torch.manual_seed(seed)
            self.features = nn.Sequential(conv_norm_2d(3, channels, stride=2), nn.Tanh())
            self.aggregation = nn.Sequential(conv_norm_2d(disparities, disparities), nn.ReLU())
            for norm in (self.features[0][1], self.aggregation[0][1]):
                norm.running_var.uniform_(0.5, 1.5)
                norm.running_mean.normal_(0, 0.1)

    def estimate(self, left, right, *, finest_only, **options):
        features = self.features(left)
        padded = F.pad(self.features(right), (MAX_DISPARITY // 2 - 1, 0))
        shifted = padded.unfold(3, features.shape[3], 1).flip(3)  # N×C×H×D×W
        scores = -20 * (features.unsqueeze(3) - shifted).square().mean(1).transpose(1, 2)
        stages = [scores + self.aggregation(scores)] + ([] if finest_only else [scores])
        enlarge = {"scale_factor": 2.0, "mode": "bilinear", "align_corners": self.options.align_corners}
        return [2 * F.interpolate(expected_disparity(stage), **enlarge) for stage in stages]

    def loss(self, output, target):
        valid = target > 0
        (first,) = output.auxiliary
        return masked_smooth_l1(output.disparity, target, valid) + 0.5 * masked_smooth_l1(first, target, valid)


def gradients_of_mean(network, left, right):
    """The gradients of the mean disparity for both views, as an attack computes them."""
    passes = Passes.of(network)
    return passes.gradients(lambda *views: passes.output(*views).disparity.mean(), left, right)[1]


def build_toy(seed=0, **options):
    """In evaluation mode, as the library's networks are built."""
    return Toy(ToyOptions(**options), seed).eval()
