"""PSMNet (Chang and Chen, *Pyramid Stereo Matching Network*, CVPR 2018) and its variants with deformable convolutions.

:meth:`PSMNet.estimate` follows the steps of the paper in order. Layer names follow the authors' code (``dres0``,
``classif1`` …), so that their checkpoints load.
"""

from functools import partial
from typing import Any

from torch import Tensor, nn

from supcore.networks.base import StereoNetwork, StereoOutput
from supcore.networks.fast.alterations import is_altered
from supcore.networks.fast.both_views import of_both_views
from supcore.networks.fast.concatenation_convolution import convolve_concatenation_volume
from supcore.networks.fast.fusion import RELU, fused
from supcore.networks.fast.soft_argmin import soft_argmin
from supcore.networks.layers.blocks import (
    classifier_3d,
    conv_norm_3d,
    first_convolutions,
    initialize_convolution,
    transposed_norm_3d,
)
from supcore.networks.layers.losses import masked_smooth_l1
from supcore.networks.layers.residual_features import PyramidFeatures
from supcore.networks.options import PSMNetOptions


class PSMNet(StereoNetwork):
    """Pyramid features, a concatenation cost volume, three stacked hourglasses, soft-argmin.

    In the shapes below, N is the batch size, H×W the image size, C the number of feature channels (``base_channels``,
    32 in the paper), and D the number of disparities (``max_disparity``, 192).
    """

    family = "volume"
    year = 2018
    padding_unit = 16
    _searches_in_bfloat16 = True
    encoder_stages = ("firstconv", "layer1", "layer2", "layer3", "layer4", "lastconv")

    def __init__(self, options: PSMNetOptions = PSMNetOptions()) -> None:
        super().__init__()
        self.options = options
        channels = options.base_channels

        # The feature extractor, which has deformable convolutions in the deformable variants.
        self.feature_extraction = PyramidFeatures(options)

        # 3-D convolutions on the cost volume, and the three hourglasses.
        self.dres0, self.dres1 = first_convolutions(2 * channels, channels)
        self.dres2 = Hourglass(channels)
        self.dres3 = Hourglass(channels)
        self.dres4 = Hourglass(channels)

        # Output heads that compute disparity logits from the volume after each hourglass.
        self.classif1 = classifier_3d(channels)
        self.classif2 = classifier_3d(channels)
        self.classif3 = classifier_3d(channels)

        self.apply(initialize_convolution)

    def estimate(self, left: Tensor, right: Tensor, *, finest_only: bool, **options: Any) -> list[Tensor]:
        """Return the disparity maps of the last hourglass (the prediction), the first and the second."""
        # Extract features from both views with shared weights and spatial pyramid pooling: N×C×H/4×W/4.
        left_features, right_features = of_both_views(self.feature_extraction, left, right)

        # The cost volume, N×2C×D/4×H/4×W/4, concatenates left features with right features shifted by each disparity.
        # It would take 126 MB for a 256×640 pair, so its first convolution is computed without materializing it.
        disparities = self.options.max_disparity // 4
        first_layer: Any = self.dres0[0]
        convolution, norm = first_layer
        cost0 = norm(convolve_concatenation_volume(left_features, right_features, disparities, convolution))

        # The remaining 3-D convolutions, and three stacked hourglasses. Each volume is N×C×D/4×H/4×W/4 (63 MB for a
        # 256×640 pair), so ``fused`` adds the shortcuts within the convolutions to save time and memory.
        cost0 = self.dres0[1:](cost0)
        cost0 = fused(self.dres1, cost0, plus=cost0)
        out1, pre1, post1 = _plus(cost0, self.dres2, cost0)
        out2, _, post2 = _plus(cost0, self.dres3, out1, pre1, post1)
        # As in the authors' code, the third hourglass takes its skip connection from the first (pre1), not the second.
        out3, _, _ = _plus(cost0, self.dres4, out2, pre1, post2)

        # Each hourglass adds a correction to the logits of the previous hourglass.
        logits1 = self.classif1(out1)
        logits2 = self.classif2(out2) + logits1
        logits3 = self.classif3(out3) + logits2

        # Disparity regression: upsample the logits to N×D×H×W, and compute the expected disparity under their softmax.
        size = (self.options.max_disparity, *left.shape[-2:])
        regress = partial(
            soft_argmin, size=size, align_corners=self.options.align_corners, accelerated=self.is_accelerated
        )
        disparity3 = regress(logits3)
        if finest_only:
            return [disparity3]
        disparity1 = regress(logits1)
        disparity2 = regress(logits2)
        return [disparity3, disparity1, disparity2]

    def loss(self, output: StereoOutput, target: Tensor) -> Tensor:
        """Sum the smooth L1 losses of the three hourglasses on target > 0, with weights 0.5, 0.7 and 1."""
        mask = target > 0
        disparity1, disparity2 = output.auxiliary
        loss1 = masked_smooth_l1(disparity1, target, mask)
        loss2 = masked_smooth_l1(disparity2, target, mask)
        loss3 = masked_smooth_l1(output.disparity, target, mask)
        return 0.5 * loss1 + 0.7 * loss2 + loss3


def _plus(shortcut: Tensor, hourglass: nn.Module, *volumes: Tensor) -> tuple[Tensor, ...]:
    """Run an hourglass and add ``shortcut`` to its first output. Hooks see that output before the addition."""
    if not is_altered(hourglass):
        return tuple(hourglass(*volumes, shortcut=shortcut))
    refined, pre, post = hourglass(*volumes)
    return refined + shortcut, pre, post


class Hourglass(nn.Module):
    """3-D encoder-decoder that halves the cost volume's size twice, with skip connections to later hourglasses."""

    def __init__(self, channels: int) -> None:
        super().__init__()
        wide = 2 * channels
        self.conv1 = nn.Sequential(conv_norm_3d(channels, wide, stride=2), nn.ReLU(inplace=True))
        self.conv2 = conv_norm_3d(wide, wide)
        self.conv3 = nn.Sequential(conv_norm_3d(wide, wide, stride=2), nn.ReLU(inplace=True))
        self.conv4 = nn.Sequential(conv_norm_3d(wide, wide), nn.ReLU(inplace=True))
        self.conv5 = transposed_norm_3d(wide, wide)
        self.conv6 = transposed_norm_3d(wide, channels)

    def forward(
        self,
        volume: Tensor,
        skip_pre: Tensor | None = None,
        skip_post: Tensor | None = None,
        shortcut: Tensor | None = None,
    ) -> tuple[Tensor, Tensor, Tensor]:
        """Refine a cost volume.

        Args:
            volume: N×C×d×h×w, where d, h and w are a quarter of the network's D, H and W, and multiples of 4.
            skip_pre: the ``pre`` output of an earlier hourglass; by default this hourglass's own ``pre``.
            skip_post: the ``post`` output of an earlier hourglass; by default nothing is added.
            shortcut: optional tensor that is added to the refined volume.

        Returns:
            The refined volume, and two volumes of half its size with 2C channels: ``pre`` from before the coarsest
            layers, and ``post`` from after them.
        """
        # Downsample to 1/2 of the volume's size.
        pre = fused(self.conv2, self.conv1(volume), plus=skip_post, then=RELU)

        # Downsample to 1/4, then upsample back to 1/2.
        coarsest = self.conv4(self.conv3(pre))
        post = fused(self.conv5, coarsest, plus=pre if skip_pre is None else skip_pre, then=RELU)

        return fused(self.conv6, post, plus=shortcut), pre, post
