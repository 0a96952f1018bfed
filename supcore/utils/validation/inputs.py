"""Input checks for images and disparity maps."""

from typing import Any

import torch
from torch import Tensor

from supcore.errors import SupError
from supcore.utils.runtime.device import is_exporting

# The per-channel mean of ImageNet, which most networks use to normalize their images.
IMAGENET_MEAN = (0.485, 0.456, 0.406)

# Any pixel may lie this far outside [0, 1], for example after interpolation.
TOLERANCE = 0.1
# Some pixels may lie farther outside [0, 1], for example after adding noise, but at most this far.
_FARTHEST = 2.0
# The largest allowed fraction of pixels beyond TOLERANCE. Images in [0, 255] and normalized images exceed it.
_MOST_OUTSIDE = 0.25


class InputError(SupError, ValueError):
    """An invalid argument."""


class PairCheck:
    """Checks that stereo pairs are floating-point N×3×H×W in [0, 1], with both views of one size.

    On a GPU, only the first call checks the range, because reading values forces a synchronization.
    """

    def __init__(self) -> None:
        self._has_checked_values = False

    def __call__(self, left: Tensor, right: Tensor) -> None:
        """Check one pair or one batch of pairs."""
        for name, image in (("left", left), ("right", right)):
            check_tensor(name, image)
            if image.dim() != 4 or image.shape[1] != 3 or 0 in image.shape:
                raise InputError(
                    f"left and right must both be N×3×H×W, RGB, got {name} of {tuple(image.shape)}; "
                    f"a single 3×H×W image becomes one with image[None]"
                )
        if left.shape != right.shape:
            raise InputError(
                f"left and right must both be N×3×H×W of one size, got {tuple(left.shape)} and {tuple(right.shape)}; "
                "pass both views of the same pairs"
            )
        if self._has_checked_values and left.device.type != "cpu":
            return
        if left.is_meta or torch.compiler.is_compiling() or is_exporting():  # there are no values to check
            return
        ranges = torch.stack([torch.stack(image.detach().aminmax()) for image in (left, right)]).tolist()
        for name, image, (lowest, highest) in zip(("left", "right"), (left, right), ranges, strict=True):
            if not _may_be_in_unit_range(image.detach(), lowest, highest):
                raise InputError(
                    f"values of {name} must be in [0, 1], found {lowest:.4g} to {highest:.4g}; for 8-bit values pass "
                    "image / 255, and leave normalization to the network; if you have wrapped a network in another "
                    "one, give the outer one image_mean = (0, 0, 0) and image_std = (1, 1, 1)"
                )
        self._has_checked_values = True


def _may_be_in_unit_range(image: Tensor, lowest: float, highest: float) -> bool:
    """Return whether an image plausibly has the range [0, 1], allowing for noise. An image with NaN does not.

    Args:
        image: an image of any shape.
        lowest: the image's smallest value; NaN if the image contains NaN.
        highest: the image's largest value.
    """
    if lowest >= -TOLERANCE and highest <= 1 + TOLERANCE:
        return True
    if not (lowest >= -_FARTHEST and highest <= 1 + _FARTHEST):
        return False
    is_outside = (image < -TOLERANCE) | (image > 1 + TOLERANCE)
    return float(is_outside.float().mean()) <= _MOST_OUTSIDE


def check_tensor(name: str, image: Any) -> None:
    """Check that ``image`` is a floating-point tensor.

    Raises:
        InputError: the value has another type. The message explains how to convert it.
    """
    if not isinstance(image, Tensor):
        shape = getattr(image, "shape", getattr(image, "size", None))
        kind = f"{type(image).__module__.partition('.')[0]} {type(image).__name__}"
        of_shape = f" of {tuple(shape)}" if isinstance(shape, tuple) else ""
        raise InputError(
            f"{name} is a {kind}{of_shape}, not a tensor; read image files with supcore.data.read_pair, or convert an "
            "image of 8 bits with torchvision.transforms.functional.to_tensor(image)[None]"
        )
    if not image.is_floating_point():
        raise InputError(f"{name} is of {image.dtype}, not floating point; for 8-bit values pass image.float() / 255")


def check_maps(**maps: Tensor | None) -> None:
    """Check that disparity maps are floating-point N×1×H×W tensors of one size. ``mask`` must be boolean instead.

    Raises:
        InputError: a map has the wrong type or shape.
    """
    given = {name: values for name, values in maps.items() if values is not None}
    for name, values in given.items():
        kind = getattr(values, "dtype", type(values).__name__)
        if name == "mask":
            if not isinstance(values, Tensor) or values.dtype != torch.bool:
                raise InputError(f"mask must be a boolean tensor, got {kind}")
        elif not isinstance(values, Tensor):
            raise InputError(
                f"{name} is a {type(values).__name__}, not a tensor; convert an H×W array with "
                "torch.from_numpy(map)[None, None]"
            )
        elif not values.is_floating_point():
            raise InputError(f"{name} is of {kind}, not disparity in pixels; divide KITTI's 16-bit values by 256")
    shapes = {name: tuple(values.shape) for name, values in given.items()}
    first = next(iter(shapes.values()))
    if len(first) != 4 or first[1] != 1 or any(shape != first for shape in shapes.values()):
        listed = ", ".join(f"{name} {shape}" for name, shape in shapes.items())
        raise InputError(
            f"disparity maps must be N×1×H×W of one size, got {listed}; an H×W map becomes map[None, None]"
        )
