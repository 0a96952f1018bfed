"""Code shared by NVTiny and ResNet-18 2D, which NVIDIA published with its drone project Redtail."""

from collections.abc import Mapping

from torch import Tensor, nn

from supcore.networks.base import StereoNetwork, StereoOutput
from supcore.networks.fast.fusion import ELU, fused
from supcore.networks.layers.losses import masked_smooth_l1

# Maps the name suffixes in the pretrained weight files to PyTorch's suffixes.
_SUFFIXES = {"_k": ".weight", "_b": ".bias"}
# The pretrained files start with a layer (shift + scale · image)^power. With these values, it is the identity.
_IDENTITY = {"scale_shift": 0.0, "scale_scale": 1.0, "scale_power": 1.0}


class RedtailNetwork(StereoNetwork):
    """Base class of NVTiny and ResNet-18 2D: images in [0, 1], convolutions with a bias and ELU, and no norms.

    Image height and width are padded to 8n + 1. Each of the three stride-2 layers then maps 2m - 1 pixels to m, and
    transposed convolutions restore the size exactly.
    """

    year = 2018
    image_mean = (0.0, 0.0, 0.0)
    image_std = (1.0, 1.0, 1.0)
    padding_unit = 8
    padding_remainder = 1
    padding_mode = "replicate"
    padding_side = "bottom right"

    def loss(self, output: StereoOutput, target: Tensor) -> Tensor:
        """Return the smooth L1 loss over pixels with target > 0. The authors did not publish their training code."""
        return masked_smooth_l1(output.disparity, target, target > 0)

    def convert_released_weights(self, stored: Mapping[str, Tensor]) -> dict[str, Tensor]:
        """Convert the flat arrays in a ``trt_weights.bin`` file to this network's parameter names and shapes."""
        expected = self.state_dict()
        weights = {}
        for record, values in stored.items():
            if _is_redundant(record, stored):
                continue
            name = record[:-2] + _SUFFIXES.get(record[-2:], record[-2:])
            is_record_of_layer = name != record and name in expected and values.numel() == expected[name].numel()
            weights[name] = _shaped(values, expected[name].shape) if is_record_of_layer else values
        return weights


def _is_redundant(record: str, stored: Mapping[str, Tensor]) -> bool:
    """Return whether a weight file entry belongs to the identity input layer, or duplicates a left-view entry."""
    view, _, layer = record.partition("_")
    if layer in _IDENTITY:
        return stored[record].tolist() == [_IDENTITY[layer]]
    left_record = stored.get(f"left_{layer}")
    return view == "right" and left_record is not None and stored[record].equal(left_record)


def _shaped(values: Tensor, shape: tuple[int, ...]) -> Tensor:
    """Reshape a flat array into a kernel or bias. The file stores 3-D kernels with disparity as the second axis."""
    if len(shape) < 5:
        return values.reshape(shape)
    first, second, disparities, height, width = shape
    return values.reshape(first, disparities, second, height, width).transpose(1, 2)


def convolution(inputs: int, outputs: int, kernel: int = 3, stride: int = 1) -> nn.Conv2d:
    """A 2-D convolution with a bias, padded to keep the size."""
    return nn.Conv2d(inputs, outputs, kernel, stride, padding=kernel // 2)


def with_elu(features: Tensor, *layers: nn.Module) -> Tensor:
    """Apply the layers in order, each followed by an ELU."""
    for layer in layers:
        features = fused(layer, features, then=ELU)
    return features
