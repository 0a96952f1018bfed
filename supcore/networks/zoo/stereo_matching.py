"""Networks of the package ``stereo-matching``, each run as its authors evaluate it."""

import warnings
from abc import abstractmethod
from dataclasses import asdict
from importlib import import_module
from typing import Any, ClassVar

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from supcore.errors import SupError, lack_of_memory, sanitized
from supcore.networks.base import IMAGENET_STD, StereoNetwork, StereoOutput
from supcore.networks.layers.losses import sequence_loss
from supcore.networks.options import (
    CREStereoOptions,
    FoundationStereoOptions,
    IGEVPlusPlusOptions,
    S2M2Options,
    UniMatchOptions,
)
from supcore.networks.registry import INSTALL
from supcore.networks.zoo import unimatch
from supcore.utils.validation.inputs import IMAGENET_MEAN

LARGE_ENOUGH = 128  # px; on smaller images, an exception from a network is reported as images that are too small

warnings.filterwarnings("ignore", module=r"stereo_matching\.")  # warnings about the package's use of PyTorch


class StereoMatchingNetwork(StereoNetwork):
    """Base class of the networks from ``stereo-matching``. By default, images are RGB in [0, 255].

    Attributes:
        folder: the network's folder in the package.
        net: the package's model wrapper. The authors' network is ``net.net``.
    """

    image_mean = (0.0, 0.0, 0.0)
    image_std = (1 / 255, 1 / 255, 1 / 255)  # dividing by this scales [0, 1] to [0, 255]
    padding_unit = 32
    padding_mode = "replicate"
    padding_side = "centered"
    folder: ClassVar[str]
    net: Any

    def __init__(self, options: Any) -> None:
        super().__init__()
        self.options = options
        name = type(self).__name__
        try:
            module = import_module(f"stereo_matching.models.{self.folder}.modeling_{self.folder}")
            config = getattr(module, f"{name}Config")()
            model = getattr(module, f"{name}Model")
            vars(config).update(asdict(options))
            self.net = self.build(model, config)
        except (ImportError, AttributeError) as error:
            raise SupError(f"network {name}: {sanitized(error)}; {INSTALL}") from error
        except Exception as error:
            if options == type(options)() or lack_of_memory(error):
                raise
            raise SupError(
                f"network {name}: cannot be built with these options ({type(error).__name__}: {sanitized(error)}); "
                "correct them"
            ) from error

    def build(self, model: Any, config: Any) -> Any:
        """Build the package's model with random weights."""
        return model(config)

    @abstractmethod
    def iterations(self, left: Tensor, right: Tensor, *, last_only: bool) -> list[Tensor]:
        """Return the N×1×H×W disparity maps of all iterations in order, or only the last map if ``last_only``."""

    def estimate(self, left: Tensor, right: Tensor, *, finest_only: bool, **options: Any) -> list[Tensor]:
        """Return the disparity map of the last iteration, followed by the maps of the earlier iterations in order.

        Maps of a lower resolution are left out.
        """
        height, width = left.shape[-2:]
        try:
            maps = self.iterations(left, right, last_only=finest_only)
        except (RuntimeError, ValueError) as error:
            if min(height, width) >= LARGE_ENOUGH or lack_of_memory(error):
                raise
            raise SupError(
                f"network {type(self).__name__}: images of {height}×{width} px after padding are too small "
                f"({sanitized(error)}); use larger ones"
            ) from error
        *others, finest = [disparity for disparity in maps if disparity.shape[-2:] == (height, width)]
        return [finest, *others]

    def loss(self, output: StereoOutput, target: Tensor) -> Tensor:
        """Compute RAFT-Stereo's sequence loss over all iterations."""
        return sequence_loss((*output.auxiliary, output.disparity), target, target > 0)


class CREStereo(StereoMatchingNetwork):
    """CREStereo (Li et al., CVPR 2022).

    Prediction has two stages: the first matches at half resolution, and the second starts from that result. Training
    uses a single stage at full resolution. The network expects BGR images.
    """

    family = "iterative"
    year = 2022
    license = "Apache-2.0"
    folder = "crestereo"
    options: CREStereoOptions

    def build(self, model: Any, config: Any) -> Any:
        """Build the model with a correlation layer that has gradients for the right image."""
        from supcore.networks.zoo import crestereo

        built = super().build(model, config)
        built.net = crestereo.Network(max_disp=config.max_disp)
        return built

    def iterations(self, left: Tensor, right: Tensor, *, last_only: bool) -> list[Tensor]:
        """Run the network, and return the disparity maps of its full-resolution stage."""
        count = self.options.num_iters
        left = left.flip(1)  # from RGB to BGR
        right = right.flip(1)

        # The first stage needs no gradients, because each iteration detaches the result of the previous iteration.
        start = None
        if not self.training:
            half = [size // 2 for size in left.shape[-2:]]
            with torch.no_grad():
                left_half = F.interpolate(left, half, mode="bilinear", align_corners=True)
                right_half = F.interpolate(right, half, mode="bilinear", align_corners=True)
                start = self.net.net(left_half, right_half, iters=count)[-1]

        flows = self.net.net(left, right, iters=count, flow_init=start)
        return [flow[:, :1] for flow in flows]


class IGEVPlusPlus(StereoMatchingNetwork):
    """IGEV++ (Xu et al., TPAMI 2025)."""

    family = "iterative"
    year = 2025
    license = "MIT"
    folder = "igev_plusplus"
    options: IGEVPlusPlusOptions

    def iterations(self, left: Tensor, right: Tensor, *, last_only: bool) -> list[Tensor]:
        """Return the disparity maps of the three cost volumes, followed by the maps of the refinement iterations."""
        result = self.net.net(left, right, iters=self.options.num_iters, test_mode=last_only)
        if last_only:
            return [result]
        from_volumes, refined = result[:2]
        return [*from_volumes, *refined]


class FoundationStereo(StereoMatchingNetwork):
    """FoundationStereo (Wen et al., CVPR 2025)."""

    family = "iterative"
    year = 2025
    license = "NVIDIA, non-commercial"
    folder = "foundation_stereo"
    options: FoundationStereoOptions

    def build(self, model: Any, config: Any) -> Any:
        """Build the authors' architecture, without downloads and with gradients through its frozen transformer."""
        from supcore.networks.zoo import foundation_stereo

        return nn.ModuleDict({"net": foundation_stereo.build(config)})

    def iterations(self, left: Tensor, right: Tensor, *, last_only: bool) -> list[Tensor]:
        """Return the disparity maps of the refinement iterations."""
        result = self.net.net(left, right, iters=self.options.num_iters, test_mode=last_only)
        if last_only:
            return [result]
        _, refined = result
        return refined


class S2M2(StereoMatchingNetwork):
    """S2M2 (Min et al., ICCV 2025)."""

    family = "matching"
    year = 2025
    license = "CC BY-NC 4.0"
    folder = "s2m2"
    options: S2M2Options
    # Layers of an earlier architecture, which the pretrained files still contain and the authors' code ignores.
    renamed_weights: ClassVar = {
        "disp_init.layer_norm1.": None,
        "upsample_mask_4x.": None,
        "feature_flow_attn.": None,
    }

    def _with_border(self, image: Tensor, padding: tuple[int, int, int, int]) -> Tensor:
        """Pad an image by filling the border with a blurred copy of the image."""
        if not any(padding):
            return image
        height, width = image.shape[-2:]
        left, _, top, _ = padding

        # Blur by averaging the zero-padded image over cells of about 32×32 px and upsampling the result.
        surrounded = F.pad(image, padding)
        cells = (max(height // self.padding_unit, 1), max(width // self.padding_unit, 1))
        means = F.adaptive_avg_pool2d(surrounded, cells)
        result = F.interpolate(means, surrounded.shape[-2:], mode="bilinear")

        result[..., top : top + height, left : left + width] = image
        return result

    def iterations(self, left: Tensor, right: Tensor, *, last_only: bool) -> list[Tensor]:
        """Return the single disparity map, and discard the network's occlusion and confidence maps."""
        disparity = self.net.net(left, right)[0]
        return [disparity]


class UniMatch(StereoMatchingNetwork):
    """UniMatch for stereo, also called GMStereo (Xu et al., TPAMI 2023)."""

    family = "matching"
    year = 2023
    license = "MIT"
    image_mean = IMAGENET_MEAN
    image_std = IMAGENET_STD
    folder = "unimatch"
    options: UniMatchOptions

    def iterations(self, left: Tensor, right: Tensor, *, last_only: bool) -> list[Tensor]:
        """Return the disparity maps of all scales and of the refinement iterations."""
        return unimatch.disparity_maps(self.net.net, self.options, left, right, last_only=last_only)
