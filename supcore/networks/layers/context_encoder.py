"""The residual encoders of RAFT-Stereo. IGEV-Stereo uses the same context encoder."""

from collections.abc import Sequence
from typing import ClassVar

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from supcore.networks.fast.fusion import RELU, fused
from supcore.networks.layers.blocks import FrozenBatchNorm2d


def make_norm(kind: str, channels: int) -> nn.Module:
    """Build a frozen batch norm if ``kind`` is "batch", otherwise an instance norm without parameters."""
    return FrozenBatchNorm2d(channels) if kind == "batch" else nn.InstanceNorm2d(channels)


class EncoderBlock(nn.Module):
    """Residual block: two 3×3 convolutions and a shortcut, ReLU after both convolutions and after the sum."""

    # Maps each convolution to its norm, for `fold_batch_norm`. Pairs inside a `Sequential` need no entry.
    norms: ClassVar = {"conv1": "norm1", "conv2": "norm2"}

    def __init__(self, inputs: int, outputs: int, norm: str, stride: int = 1) -> None:
        super().__init__()
        self.conv1 = nn.Conv2d(inputs, outputs, 3, stride, padding=1)
        self.conv2 = nn.Conv2d(outputs, outputs, 3, padding=1)
        self.norm1 = make_norm(norm, outputs)
        self.norm2 = make_norm(norm, outputs)
        self.downsample: nn.Module
        if stride != 1 or inputs != outputs:
            # Pretrained files store this norm under two names, `norm3` and `downsample.1`.
            self.norm3 = make_norm(norm, outputs)
            self.downsample = nn.Sequential(nn.Conv2d(inputs, outputs, 1, stride), self.norm3)
        else:
            self.downsample = nn.Identity()

    def forward(self, features: Tensor) -> Tensor:
        """Map N×inputs×H×W features to N×outputs×H/stride×W/stride."""
        shortcut = self.downsample(features)
        features = fused((self.conv1, self.norm1), features, then=RELU)
        features = fused((self.conv2, self.norm2), features, then=RELU)
        return F.relu(shortcut + features, inplace=True)


class Encoder(nn.Module):
    """A strided convolution and three layers of two residual blocks, which halve the resolution 2 or 3 times."""

    # Maps each convolution to its norm, for `fold_batch_norm`. Pairs inside a `Sequential` need no entry.
    norms: ClassVar = {"conv1": "norm1"}

    def __init__(self, base: int, halvings: int, norm: str) -> None:
        super().__init__()
        first_stride = 2 if halvings > 2 else 1
        self.conv1 = nn.Conv2d(3, base, 7, first_stride, padding=3)
        self.norm1 = make_norm(norm, base)
        self.layer1 = encoder_layer(base, base, norm, 1)
        self.layer2 = encoder_layer(base, 3 * base // 2, norm, 2)
        self.layer3 = encoder_layer(3 * base // 2, 2 * base, norm, 2)

    def trunk(self, images: Tensor) -> Tensor:
        """Map N×3×H×W images to N×2·base×H/2^halvings×W/2^halvings features."""
        features = fused((self.conv1, self.norm1), images, then=RELU)
        return self.layer3(self.layer2(self.layer1(features)))


class ContextEncoder(Encoder):
    """Encodes the left image into initial hidden states and context features, at three successively halved sizes.

    Both have 2 × ``base`` channels. ``scales`` are the suffixes of the three heads' names in the pretrained weights.
    """

    def __init__(self, base: int, halvings: int, norm: str, scales: Sequence[str]) -> None:
        super().__init__(base, halvings, norm)
        wide = 2 * base
        self.layer4 = encoder_layer(wide, wide, norm, 2)
        self.layer5 = encoder_layer(wide, wide, norm, 2)

        # Two heads at each resolution: the first for the hidden state, the second for the context.
        self.heads = [f"outputs{scale}" for scale in scales]
        finest, middle, coarsest = self.heads
        for name in (finest, middle):
            heads = nn.ModuleList()
            for _ in range(2):
                heads.append(nn.Sequential(EncoderBlock(wide, wide, norm), nn.Conv2d(wide, wide, 3, padding=1)))
            self.add_module(name, heads)
        self.add_module(coarsest, nn.ModuleList(nn.Conv2d(wide, wide, 3, padding=1) for _ in range(2)))
        initialize_encoder(self)

    def contexts(self, features: Tensor, count: int) -> tuple[list[Tensor], list[Tensor]]:
        """Compute hidden states and context from the trunk's output, at the ``count`` finest scales, finest first."""
        states = []
        contexts = []
        halve = (nn.Identity(), self.layer4, self.layer5)  # the trunk already has the finest resolution
        for name, layer in zip(self.heads[:count], halve[:count], strict=True):
            features = layer(features)
            to_state, to_context = self.get_submodule(name).children()
            states.append(torch.tanh(to_state(features)))
            contexts.append(F.relu(to_context(features)))
        return states, contexts


def encoder_layer(inputs: int, outputs: int, norm: str, stride: int) -> nn.Sequential:
    """Build two residual blocks. The first block changes the channel count and the resolution."""
    return nn.Sequential(EncoderBlock(inputs, outputs, norm, stride), EncoderBlock(outputs, outputs, norm))


def initialize_encoder(encoder: nn.Module) -> None:
    """Apply Kaiming initialization in fan-out mode, as in RAFT. Biases keep PyTorch's initialization."""
    for module in encoder.modules():
        if isinstance(module, nn.Conv2d):
            nn.init.kaiming_normal_(module.weight, mode="fan_out", nonlinearity="relu")
