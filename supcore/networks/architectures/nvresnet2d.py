"""ResNet-18 2D, the fastest network that NVIDIA published with Smolyanskiy et al. (CVPR Workshops 2018).

Layer names follow the entries in the authors' weight file.
"""

from typing import Any

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from supcore.networks.fast.channels_last import concatenated
from supcore.networks.fast.correlation_volume import correlation_volume
from supcore.networks.fast.fusion import ELU, fused
from supcore.networks.fast.row_bands import expected_disparity_of_scores, works_in_bands
from supcore.networks.layers.redtail import RedtailNetwork, convolution, with_elu
from supcore.networks.options import NVResNet2DOptions
from supcore.utils.runtime.device import at_least_float32, full_precision

BLOCKS = range(1, 9)
CHANNELS = 32


class NVResNet2D(RedtailNetwork):
    """Residual features, the soft-argmax of their correlation, and a 2-D encoder and decoder that refine it."""

    family = "correlation"
    encoder_stages = ("left_conv1", "left_resblock4_conv1", "left_resblock8_conv1", "left_encoder2D_out")

    def __init__(self, options: NVResNet2DOptions = NVResNet2DOptions()) -> None:
        super().__init__()
        self.options = options

        # The feature extractor, shared by both views.
        self.left_conv1 = convolution(3, CHANNELS, kernel=5, stride=2)
        for block in BLOCKS:
            self.add_module(f"left_resblock{block}_conv1", convolution(CHANNELS, CHANNELS))
            self.add_module(f"left_resblock{block}_conv2", convolution(CHANNELS, CHANNELS))
        self.left_encoder2D_out = convolution(CHANNELS, CHANNELS)

        # The 2-D encoder, which downsamples the initial disparity and the left features.
        self.conv2D_1 = convolution(CHANNELS + 1, 32)
        self.conv2D_2 = convolution(32, 32)
        self.conv2D_3ds = convolution(32, 64, stride=2)
        self.conv2D_4 = convolution(64, 64)
        self.conv2D_5 = convolution(64, 64)
        self.conv2D_6ds = convolution(64, 128, stride=2)
        self.conv2D_7 = convolution(128, 128)
        self.conv2D_8 = convolution(128, 128)

        # The 2-D decoder, which upsamples the encoded features to a disparity map.
        self.deconv2D_1 = nn.ConvTranspose2d(128, 64, 3, stride=2, padding=1)
        self.deconv2D_2 = nn.ConvTranspose2d(64, 32, 3, stride=2, padding=1)
        self.deconv2D_3 = nn.ConvTranspose2d(32, 1, 3, stride=2, padding=1)

    def describe(self, features: Tensor) -> Tensor:
        """Compute the matching features from the first layer's N×32×h×w output, using eight residual blocks."""
        for block in BLOCKS:
            first = self.get_submodule(f"left_resblock{block}_conv1")
            second = self.get_submodule(f"left_resblock{block}_conv2")
            features = fused(second, with_elu(features, first), plus=features, then=ELU)
        return self.left_encoder2D_out(features)

    def _matched_features(self, images: Tensor) -> Tensor:
        """Return the N×C×h×w features that are correlated, for the benchmark's attack on the matching costs."""
        return self.describe(with_elu(images, self.left_conv1))

    def estimate(self, left: Tensor, right: Tensor, *, finest_only: bool, **options: Any) -> list[Tensor]:
        """Return a list that contains the network's only disparity map."""
        # Features at half the resolution.
        left_first = with_elu(left, self.left_conv1)
        right_first = with_elu(right, self.left_conv1)
        left_features = at_least_float32(self.describe(left_first))
        right_features = at_least_float32(self.describe(right_first))

        # Initial disparity, in half-resolution pixels. The factor `CHANNELS` turns the channel mean into a sum.
        with full_precision(left):
            correlation = correlation_volume(left_features, right_features, self.options.max_disparity // 2)
        matched = expected_disparity_of_scores(correlation, CHANNELS, in_bands=works_in_bands(self))

        # Encode the initial disparity together with the first-layer left features, at 1/2, 1/4 and 1/8 resolution.
        half = with_elu(concatenated(left_first, matched), self.conv2D_1, self.conv2D_2)
        quarter = with_elu(half, self.conv2D_3ds, self.conv2D_4, self.conv2D_5)
        eighth = with_elu(quarter, self.conv2D_6ds, self.conv2D_7, self.conv2D_8)

        # Decode with skip connections. The final sigmoid yields a value in (0, 1) for each pixel.
        quarter = fused(self.deconv2D_1, eighth, plus=quarter, then=ELU)
        half = fused(self.deconv2D_2, quarter, plus=half, then=ELU)
        # Run the last layer in full precision: one bfloat16 rounding step would change a disparity by up to 3 %.
        with full_precision(left):
            if self.deconv2D_3.weight.element_size() >= 4:
                logit = self.deconv2D_3(at_least_float32(half))
            else:  # the weights are in half precision after network.half()
                weight, bias = map(at_least_float32, self.deconv2D_3.parameters())
                logit = F.conv_transpose2d(at_least_float32(half), weight, bias, stride=2, padding=1)
        return [self.options.disparity_factor * torch.sigmoid(logit)]
