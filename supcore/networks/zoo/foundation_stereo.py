"""FoundationStereo, built from the layers of the package ``stereo-matching``.

Two layers of the package differ from the authors' code, and are replaced here.

When the package builds the network, it downloads DINOv2's code and EdgeNeXt's weights. This module downloads nothing:
``dinov2.py`` implements DINOv2, and FoundationStereo's weights include EdgeNeXt's.
"""

from typing import Any

import timm
import torch
import torch.nn.functional as F
from stereo_matching.models.foundation_stereo import modeling_foundation_stereo as package
from torch import Tensor, nn

from supcore.networks.zoo.dinov2 import DINOv2
from supcore.networks.zoo.function_copies import with_names


class ResidualBlock(nn.Module):
    """The package's residual block, with the ReLU after the second convolution that the package leaves out."""

    def __init__(self, block: Any) -> None:
        super().__init__()
        self.conv1 = block.conv1
        self.norm1 = block.norm1
        self.conv2 = block.conv2
        self.norm2 = block.norm2
        if block.downsample is not None:
            # `norm3` is also the last layer of `downsample`. The pretrained weights store it under both names.
            self.norm3 = block.norm3
        self.downsample = block.downsample

    def forward(self, features: Tensor) -> Tensor:
        """Map N×inputs×H×W features to N×outputs×H/stride×W/stride."""
        change = F.relu(self.norm1(self.conv1(features)))
        change = F.relu(self.norm2(self.conv2(change)))
        shortcut = features if self.downsample is None else self.downsample(features)
        return F.relu(shortcut + change)


class DisparityAttention(nn.Module):
    """The package's attention among the disparities of a pixel, with its dimensions in the right order.

    The authors trained with FlashAttention, which expects the disparity axis before the head axis. The package passes
    tensors in this order to PyTorch's attention, which expects the head axis first. In the package, the heads of one
    disparity therefore attend to each other, instead of the disparities.
    """

    def __init__(self, attention: Any) -> None:
        super().__init__()
        self.heads = attention.num_heads
        self.q_proj = attention.q_proj
        self.k_proj = attention.k_proj
        self.v_proj = attention.v_proj
        self.out_proj = attention.out_proj

    def forward(self, query: Tensor, key: Tensor, value: Tensor, *_: Any, **__: Any) -> Tensor:
        """Apply attention across the D disparities of B×D×C features, and return the same shape.

        The package also passes a mask and a window, which are not used.
        """
        queries = self._by_head(self.q_proj(query))
        keys = self._by_head(self.k_proj(key))
        values = self._by_head(self.v_proj(value))
        attended = F.scaled_dot_product_attention(queries, keys, values)
        return self.out_proj(attended.transpose(1, 2).flatten(2))

    def _by_head(self, features: Tensor) -> Tensor:
        """Reshape B×D×C features to B×heads×D×C/heads."""
        return features.unflatten(2, (self.heads, -1)).transpose(1, 2)


class DepthAnything(nn.Module):
    """Depth Anything, which consists of DINOv2 and a DPT head, with random weights."""

    def __init__(self, config: dict[str, Any]) -> None:
        super().__init__()
        self.pretrained = DINOv2(f"dinov2_{config['encoder']}14")
        channels = self.pretrained.embed_dim
        self.depth_head = package._FS_DPTHead(1, channels, config["features"], out_channels=config["out_channels"])


class DepthFeatures(package._FS_DepthAnythingFeature):
    """The feature extractor of Depth Anything, whose weights are frozen in training."""

    # A copy of the package's constructor that builds `DepthAnything` instead of the package's class.
    __init__ = with_names(package._FS_DepthAnythingFeature.__init__, _FS_DepthAnything=DepthAnything)

    def forward(self, images: Tensor) -> dict[str, Any]:
        """Compute the features of N×3×H×W images.

        The package calls this method under ``no_grad``. Gradients are re-enabled if the images require them, as in
        attacks.
        """
        with torch.set_grad_enabled(images.requires_grad):
            return super().forward(images)


class Features(package._FS_Feature):
    """Extracts features at 1/4, 1/8, 1/16 and 1/32 resolution. The 1/4 level includes Depth Anything's features."""

    def __init__(self, options: Any) -> None:
        nn.Module.__init__(self)
        backbone = timm.create_model("edgenext_small")
        self.stem = backbone.stem
        self.stages = backbone.stages
        self.dino = package._fs_freeze_model(DepthFeatures(options.vit_size))

        # From coarse to fine, each layer upsamples the features and concatenates equally many backbone channels.
        self.deconv32_16 = package._FS_Conv2x_IN(304, 160, deconv=True)
        self.deconv16_8 = package._FS_Conv2x_IN(2 * 160, 96, deconv=True)
        self.deconv8_4 = package._FS_Conv2x_IN(2 * 96, 48, deconv=True)

        channels = 2 * 48 + DepthFeatures.model_configs[options.vit_size]["features"] // 2
        self.conv4 = nn.Sequential(
            package._FS_BasicConv(channels, channels, kernel_size=3, padding=1, norm="instance"),
            package._FS_ResidualBlock(channels, channels, norm_fn="instance"),
            package._FS_ResidualBlock(channels, channels, norm_fn="instance"),
        )
        self.patch_size = 14
        self.d_out = [channels, 2 * 96, 2 * 160, 304]


class Network(package._FS_Net):
    """The complete FoundationStereo, which maps images in [0, 255] to disparities."""

    # A copy of the package's constructor that builds `Features` instead of the package's class.
    __init__ = with_names(package._FS_Net.__init__, _FS_Feature=Features)


# Replacements for the two layer classes of the package that differ from the authors' code.
CORRECTED = {package._FS_ResidualBlock: ResidualBlock, package._FS_FlashMultiheadAttention: DisparityAttention}


def build(config: Any) -> Network:
    """Build FoundationStereo with random weights, and replace the layers that are listed in :data:`CORRECTED`."""
    network = Network(package._config_to_fs_args(config))
    # Iterate over copies, because the loop replaces modules.
    for parent in list(network.modules()):
        for name, layer in list(parent.named_children()):
            if type(layer) in CORRECTED:
                corrected_class = CORRECTED[type(layer)]
                setattr(parent, name, corrected_class(layer))
    return network
