"""PSMNet (Chang and Chen, *Pyramid Stereo Matching Network*, CVPR 2018) and its variants with deformable convolutions.

The steps of :meth:`PSMNet.estimate` are those of the paper, in its order. Layers have the names of the authors' code
(``dres0``, ``classif1`` …), because their checkpoints have them.
"""

from functools import partial
from typing import Any

from torch import Tensor, nn

from supcore.networks.base import StereoNetwork, StereoOutput
from supcore.networks.fast.alterations import is_altered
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

    In the shapes below, N pairs of H×W have C features (``base_channels``, 32 in the paper) and D disparities
    (``max_disparity``, 192).
    """

    family = "volume"
    year = 2018
    padding_unit = 16
    encoder_stages = ("firstconv", "layer1", "layer2", "layer3", "layer4", "lastconv")

    def __init__(self, options: PSMNetOptions = PSMNetOptions()) -> None:
        super().__init__()
        self.options = options
        channels = options.base_channels

        # Features, with deformable convolutions in the variants.
        self.feature_extraction = PyramidFeatures(options)

        # 3-D convolutions on the cost volume, and the three hourglasses.
        self.dres0, self.dres1 = first_convolutions(2 * channels, channels)
        self.dres2 = Hourglass(channels)
        self.dres3 = Hourglass(channels)
        self.dres4 = Hourglass(channels)

        # From the volume after each hourglass to logits.
        self.classif1 = classifier_3d(channels)
        self.classif2 = classifier_3d(channels)
        self.classif3 = classifier_3d(channels)

        self.apply(initialize_convolution)

    def estimate(self, left: Tensor, right: Tensor, *, finest_only: bool, **options: Any) -> list[Tensor]:
        """The disparity map of the last hourglass, which is the prediction, and those of the first and the second."""
        # Features of both views by the same layers, with spatial pyramid pooling: N×C×H/4×W/4.
        left_features = self.feature_extraction(left)
        right_features = self.feature_extraction(right)

        # The cost volume, N×2C×D/4×H/4×W/4: left features and, beside them, right features shifted by each disparity.
        # Its first convolution is computed without building it, since the volume would take 126 MB for a pair of
        # 256×640.
        disparities = self.options.max_disparity // 4
        first_layer: Any = self.dres0[0]
        convolution, norm = first_layer
        cost0 = norm(convolve_concatenation_volume(left_features, right_features, disparities, convolution))

        # The other 3-D convolutions, and three stacked hourglasses. All volumes are N×C×D/4×H/4×W/4, 63 MB for such a
        # pair, so ``fused`` saves time and memory: it adds a shortcut while it convolves.
        cost0 = self.dres0[1:](cost0)
        cost0 = fused(self.dres1, cost0, plus=cost0)
        out1, pre1, post1 = _plus(cost0, self.dres2, cost0)
        out2, _, post2 = _plus(cost0, self.dres3, out1, pre1, post1)
        # As in the authors' code, the third hourglass also takes pre1, not pre2.
        out3, _, _ = _plus(cost0, self.dres4, out2, pre1, post2)

        # Each hourglass corrects the logits of the one before.
        logits1 = self.classif1(out1)
        logits2 = self.classif2(out2) + logits1
        logits3 = self.classif3(out3) + logits2

        # Disparity regression: enlarge the logits to N×D×H×W, and take the mean disparity under their softmax.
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
        """0.5 S(first) + 0.7 S(second) + S(last) on target > 0, S = smooth-L1."""
        mask = target > 0
        disparity1, disparity2 = output.auxiliary
        loss1 = masked_smooth_l1(disparity1, target, mask)
        loss2 = masked_smooth_l1(disparity2, target, mask)
        loss3 = masked_smooth_l1(output.disparity, target, mask)
        return 0.5 * loss1 + 0.7 * loss2 + loss3


def _plus(shortcut: Tensor, hourglass: nn.Module, *volumes: Tensor) -> tuple[Tensor, ...]:
    """The results of an hourglass, the first with the shortcut. Hooks see it without, as in the authors' code."""
    if not is_altered(hourglass):
        return tuple(hourglass(*volumes, shortcut=shortcut))
    refined, pre, post = hourglass(*volumes)
    return refined + shortcut, pre, post


class Hourglass(nn.Module):
    """Encoder-decoder on the cost volume, which halves all sides twice and has skips to the next hourglasses."""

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
        """Refine a volume.

        Args:
            volume: N×C×d×h×w, where d, h and w are a quarter of the network's D, H and W, and multiples of 4.
            skip_pre: the volume ``pre`` of another hourglass; by default this one's.
            skip_post: the volume ``post`` of another hourglass; by default nothing is added.
            shortcut: is added to the refined volume; by default nothing is.

        Returns:
            The refined volume, and two of half its size with 2C channels: ``pre`` from before the coarsest layers, and
            ``post`` from after them.
        """
        # Down to a half.
        pre = fused(self.conv2, self.conv1(volume), plus=skip_post, then=RELU)

        # Down to a quarter, and up to a half again.
        coarsest = self.conv4(self.conv3(pre))
        post = fused(self.conv5, coarsest, plus=pre if skip_pre is None else skip_pre, then=RELU)

        return fused(self.conv6, post, plus=shortcut), pre, post
