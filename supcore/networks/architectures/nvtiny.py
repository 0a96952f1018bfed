"""NVTiny (Smolyanskiy et al., *On the Importance of Stereo for Accurate Depth Estimation*, CVPR Workshops 2018).

Layer names follow the entries in the authors' weight file.
"""

from typing import Any

import torch
import torch.nn.functional as F
from torch import Tensor

from supcore.networks.fast.convolution_3d import Convolution3d, TransposedConvolution3d
from supcore.networks.fast.fusion import ELU, fused
from supcore.networks.fast.row_bands import expected_disparity_of_scores, works_in_bands
from supcore.networks.layers.cost_volume import shifted
from supcore.networks.layers.redtail import RedtailNetwork, convolution, with_elu
from supcore.networks.options import NVTinyOptions


class NVTiny(RedtailNetwork):
    """Five convolutions, a concatenation cost volume at half the resolution, a 3-D encoder and decoder, soft-argmin."""

    family = "volume"
    encoder_stages = ("left_conv1", "left_conv2", "left_conv3", "left_conv4", "left_conv5")

    def __init__(self, options: NVTinyOptions = NVTinyOptions()) -> None:
        super().__init__()
        self.options = options

        # The feature extractor, shared by both views.
        self.left_conv1 = convolution(3, 32, kernel=5, stride=2)
        self.left_conv2 = convolution(32, 32)
        self.left_conv3 = convolution(32, 32)
        self.left_conv4 = convolution(32, 32)
        self.left_conv5 = convolution(32, 8)

        # The 3-D encoder, which downsamples the cost volume.
        self.conv3D_1 = Convolution3d(16, 16, 3, padding=1)
        self.conv3D_2 = Convolution3d(16, 16, 3, padding=1)
        self.conv3D_3ds = Halving(16, 32)
        self.conv3D_4 = Convolution3d(32, 32, 3, padding=1)
        self.conv3D_5 = Convolution3d(32, 32, 3, padding=1)
        self.conv3D_6ds = Halving(32, 64)
        self.conv3D_7 = Convolution3d(64, 64, 3, padding=1)
        self.conv3D_8 = Convolution3d(64, 64, 3, padding=1)

        # The 3-D decoder, which upsamples the cost volume again.
        self.deconv3D_1 = Doubling(64, 32)
        self.deconv3D_2 = Doubling(32, 16)
        self.deconv3D_3 = Doubling(16, 1)

    def describe(self, image: Tensor) -> Tensor:
        """Map N×3×H×W images to N×8×h×w features, with h = (H + 1) / 2 and w = (W + 1) / 2."""
        features = with_elu(image, self.left_conv1, self.left_conv2, self.left_conv3, self.left_conv4)
        return self.left_conv5(features)

    def estimate(self, left: Tensor, right: Tensor, *, finest_only: bool, **options: Any) -> list[Tensor]:
        """Return a list that contains the network's only disparity map."""
        # The cost volume, N×16×D/2×h×w. Unlike in PSMNet, left features are kept where the match is outside the right
        # image. The views are zero-padded to 16 channels and added, which is faster than concatenating the channels.
        left_features = F.pad(self.describe(left).movedim(1, 3), (0, 8))
        right_features = F.pad(self.describe(right).movedim(1, 3), (8, 0)).movedim(3, 1)
        slices = [view.movedim(1, 3) for view in shifted(right_features, self.options.max_disparity // 2)]
        volume = torch.stack(slices, dim=1).add_(left_features.unsqueeze(1))
        volume = volume.movedim(4, 1)  # keeps the channels-last memory format, which is faster

        # Encode the volume at 1/2, 1/4 and 1/8 resolution.
        half = with_elu(volume, self.conv3D_1, self.conv3D_2)
        quarter = with_elu(half, self.conv3D_3ds, self.conv3D_4, self.conv3D_5)
        eighth = with_elu(quarter, self.conv3D_6ds, self.conv3D_7, self.conv3D_8)

        # Decode with skip connections, to one cost per pixel and disparity.
        quarter = fused(self.deconv3D_1, eighth, plus=quarter, then=ELU)
        half = fused(self.deconv3D_2, quarter, plus=half, then=ELU)
        costs = self.deconv3D_3(half).squeeze(1)
        return [expected_disparity_of_scores(costs, -1, in_bands=works_in_bands(self))]


class Halving(Convolution3d):
    """A 3-D convolution with stride 2 that pads only the end of the disparity axis, as TensorFlow does."""

    def __init__(self, inputs: int, outputs: int) -> None:
        super().__init__(inputs, outputs, 3, stride=2, padding=(0, 1, 1))

    def by_pytorch(self, volume: Tensor) -> Tensor:
        """Convolve an N×C×2d×(2h - 1)×(2w - 1) volume with PyTorch's operator. Returns N×outputs×d×h×w."""
        return super().by_pytorch(F.pad(volume, (0, 0, 0, 0, 0, 1)))

    def output_size(self, sides: tuple[int, ...]) -> tuple[int, ...]:
        """Return the output size (D, H, W) for the input size ``sides``."""
        disparities, height, width = sides
        return super().output_size((disparities + 1, height, width))


class Doubling(TransposedConvolution3d):
    """The transpose of :class:`Halving`."""

    def __init__(self, inputs: int, outputs: int) -> None:
        super().__init__(inputs, outputs, 3, stride=2, padding=(0, 1, 1))

    def by_pytorch(self, volume: Tensor) -> Tensor:
        """Upsample an N×C×d×h×w volume with PyTorch's operator. Returns N×outputs×2d×(2h - 1)×(2w - 1)."""
        return super().by_pytorch(volume)[:, :, :-1]

    def output_size(self, sides: tuple[int, ...]) -> tuple[int, ...]:
        """Return the output size (D, H, W) for the input size ``sides``."""
        disparities, height, width = super().output_size(sides)
        return disparities - 1, height, width
