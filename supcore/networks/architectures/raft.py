"""RAFT-Stereo (Lipson, Teed and Deng, 3DV 2021), its real-time version and iRaftStereo_RVC (Jiang et al., 2022)."""

from typing import Any

import torch
from torch import Tensor, nn

from supcore.errors import SupError
from supcore.networks.base import StereoOutput
from supcore.networks.layers.context_encoder import ContextEncoder, Encoder, EncoderBlock, initialize_encoder
from supcore.networks.layers.cost_lookup import CostPyramid, all_pairs_correlation, convex_upsampling
from supcore.networks.layers.iterative import ChangeHead, IterativeNetwork, MotionEncoder, UpdateBlock
from supcore.networks.layers.losses import sequence_loss
from supcore.networks.options import RAFTStereoOptions

SCALES = ("08", "16", "32")  # suffixes of the hidden states' layer names in the pretrained weights
LARGEST_TARGET = 700  # pixels; the loss ignores larger ground truth


class RAFTStereo(IterativeNetwork):
    """RAFT-Stereo: GRUs refine a disparity, starting at 0, by looking up row-wise all-pairs correlations.

    In the shapes below, h×w is the resolution of the iterations: H×W halved ``halvings`` times.
    """

    year = 2021

    def __init__(self, options: RAFTStereoOptions = RAFTStereoOptions()) -> None:
        super().__init__()
        self.options = options
        base = options.base_channels
        hidden = 2 * base
        self.cnet = ContextEncoder(base, options.halvings, options.context_norm, SCALES)
        self.update_block = RAFTUpdate(options)
        self.context_zqr_convs = nn.ModuleList(
            nn.Conv2d(hidden, 3 * hidden, 3, padding=1) for _ in range(options.gru_levels)
        )
        if options.shared_backbone:
            block = EncoderBlock(hidden, hidden, "instance")
            self.conv2 = nn.Sequential(block, nn.Conv2d(hidden, 2 * hidden, 3, padding=1))
            self.encoder_stages = ("cnet.layer1", "cnet.layer2", "cnet.layer3", "conv2")
        else:
            self.fnet = FeatureEncoder(base, options.halvings)
            self.encoder_stages = ("fnet.layer1", "fnet.layer2", "fnet.layer3", "fnet")

    def _matched_features(self, images: Tensor) -> Tensor:
        """Return the N×C×h×w features that are correlated, for the benchmark's attack on the matching costs."""
        return self.conv2(self.cnet.trunk(images)) if self.options.shared_backbone else self.fnet(images)

    def estimate(self, left: Tensor, right: Tensor, *, finest_only: bool, **options: Any) -> list[Tensor]:
        """Return the last iteration's disparity map, followed by the maps of the earlier iterations in order."""
        levels = self.options.correlation_levels
        smallest = 2 ** (self.options.halvings + levels - 1)
        if left.shape[-1] < smallest:
            raise SupError(
                f"correlation_levels {levels} need images of at least {smallest} px width, "
                f"got {left.shape[-1]} after padding"
            )

        # Compute the N×C×h×w matching features of both views, and the left view's input to the context heads.
        pair = torch.cat((left, right))
        if self.options.shared_backbone:
            trunk = self.cnet.trunk(pair)
            left_features, right_features = self.conv2(trunk).chunk(2)
            trunk = trunk[: len(left)]
        else:
            left_features, right_features = self.fnet(pair).chunk(2)
            trunk = self.cnet.trunk(left)

        # The context provides the initial GRU hidden states and a constant term for each GRU gate.
        states, gates = self.begin(trunk)

        # The correlation of all pairs of pixels in a row, N×h×w×1×w, at several resolutions.
        correlation = all_pairs_correlation(left_features, right_features) / left_features.shape[1] ** 0.5
        costs = CostPyramid(correlation, levels, self.options.correlation_radius)

        # The iterations begin with a disparity of 0.
        zero = torch.zeros_like(correlation[:, None, :, :, 0, 0])  # the result has shape N×1×h×w
        columns = torch.arange(zero.shape[-1], device=zero.device, dtype=zero.dtype)

        def update(states: list[Tensor], disparity: Tensor) -> tuple[list[Tensor], Tensor]:
            """Run one iteration, and return the new hidden states and the disparity update."""
            windows = [costs.window(columns - disparity, level) for level in range(levels)]
            flow = torch.cat((-disparity, zero), dim=1)
            motion = self.update_block.encoder(torch.cat(windows, dim=1), flow)
            if self.options.slow_fast:
                # Update the coarser GRUs more often than the finer GRUs.
                for finest in range(len(states) - 1, 0, -1):
                    states = self.update_block(states, gates, motion, finest=finest)
            states = self.update_block(states, gates, motion)
            horizontal_flow = self.update_block.flow_head(states[0])[:, :1]
            return states, -horizontal_flow

        def upsample(disparity: Tensor, state: Tensor) -> Tensor:
            """Upsample an N×1×h×w disparity map to N×1×H×W."""
            factor = 2**self.options.halvings
            # The factor 0.25 comes from the authors' code, which uses it to balance the gradients.
            logits = 0.25 * self.update_block.mask(state)
            logits = logits.unflatten(1, (9, factor, factor)).permute(0, 1, 4, 2, 5, 3)
            return convex_upsampling(factor * disparity, logits)

        # Each iteration updates the hidden states, adds the change to the disparity, and upsamples the result.
        return self.refine(zero, states, update, upsample, finest_only=finest_only)

    def loss(self, output: StereoOutput, target: Tensor) -> Tensor:
        """Return the sequence loss of all iterations, over pixels with 0 < target < 700."""
        mask = (target > 0) & (target < LARGEST_TARGET)
        maps = (*output.auxiliary, output.disparity)
        return sequence_loss(maps, target, mask)


class RAFTUpdate(UpdateBlock):
    """The update block with two heads, which predict the flow update and the upsampling weights."""

    def __init__(self, options: RAFTStereoOptions) -> None:
        base = options.base_channels
        hidden = 2 * base
        costs = options.correlation_levels * (2 * options.correlation_radius + 1)
        super().__init__(MotionEncoder(costs, base, 2, "f"), hidden, options.gru_levels, SCALES)
        self.flow_head = ChangeHead(hidden, 2)
        weights = 9 * 4**options.halvings
        self.mask = nn.Sequential(
            nn.Conv2d(hidden, 2 * hidden, 3, padding=1), nn.ReLU(), nn.Conv2d(2 * hidden, weights, 1)
        )


class FeatureEncoder(Encoder):
    """Encoder with instance norm that computes the matching features."""

    def __init__(self, base: int, halvings: int) -> None:
        super().__init__(base, halvings, "instance")
        self.conv2 = nn.Conv2d(2 * base, 4 * base, 1)
        initialize_encoder(self)

    def forward(self, images: Tensor) -> Tensor:
        """Map N×3×H×W images to N×4·base×H/2^halvings×W/2^halvings features."""
        return self.conv2(self.trunk(images))
