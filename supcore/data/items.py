"""Convert one dataset item, which consists of tensors, NumPy arrays or PIL images, to a ``StereoPair``."""

from collections.abc import Mapping
from itertools import islice
from typing import Any

import numpy as np
import torch
from PIL import Image
from torch import Tensor

from supcore.data.dataset import StereoPair
from supcore.errors import sanitized
from supcore.utils.validation.inputs import InputError, PairCheck
from supcore.utils.validation.plausibility import FailedCheck, report_failed_checks

READ_ADVICE = "pass a function as read that maps an item to (left, right) or (left, right, disparity)"

_UNKNOWN_CLASS = 255
_MOST_DESCRIBED = 12  # the number of parts of an item that an error message lists
_EIGHT_BIT_MODES = ("RGB", "RGBA", "RGBX", "L", "LA", "P", "PA", "CMYK", "YCbCr")


def pair_of(item: Any) -> StereoPair:
    """Convert ``(left, right)`` or ``(left, right, disparity)``. The result shares no memory with the item.

    Raises:
        InputError: the item has another form. The message states only the problem.
    """
    if not isinstance(item, tuple | list) or len(item) not in (2, 3):
        raise InputError("is not a tuple (left, right) or (left, right, disparity)")
    left = _image("left", item[0])
    right = _image("right", item[1])
    if left.shape != right.shape:
        raise InputError("left and right differ in size")
    _, height, width = left.shape
    truth = _disparity(item[2] if len(item) == 3 else None, height, width)
    return StereoPair(left, right, truth, torch.full_like(truth, _UNKNOWN_CLASS, dtype=torch.uint8))


def _image(name: str, given: Any) -> Tensor:
    """Convert an 8-bit image, or a floating-point image in [0, 1], to 3×H×W uint8 RGB on the CPU."""
    if isinstance(given, Image.Image):
        if given.mode not in _EIGHT_BIT_MODES:
            raise InputError(f"{name} is not an 8-bit image")
        given = np.asarray(given.convert("RGB"))
    image = _tensor(name, given)
    if image.dim() == 4 and len(image) != 1:
        raise InputError(f"contains a batch of {len(image)} pairs, but each pair must be a separate item")
    if image.dim() == 4:
        image = image[0]
    if image.dim() == 2:
        image = image[None]
    if image.dim() != 3 or not image.numel():
        raise InputError(f"{name} is not an image of 3×H×W or H×W×3")
    has_channels_last = image.shape[2] in (1, 3) and (image.shape[0] not in (1, 3) or not isinstance(given, Tensor))
    if has_channels_last:
        image = image.permute(2, 0, 1)
    if len(image) not in (1, 3):
        raise InputError(f"{name} is not an image of 3×H×W or H×W×3")

    if image.is_floating_point():
        image = image.float()
        views = image.expand(1, 3, -1, -1)
        try:
            PairCheck()(views, views)
        except InputError:
            lowest, highest = map(float, image.aminmax())
            raise InputError(
                f"floating-point values of {name} must be in [0, 1], found {lowest:.4g} to {highest:.4g}, so divide "
                "them by 255 or undo their normalization"
            ) from None
        image = (255 * image.clamp(0, 1)).round().to(torch.uint8)
    if image.dtype != torch.uint8:
        raise InputError(f"{name} must be uint8, or floating point in [0, 1]")
    return image.expand(3, -1, -1).clone(memory_format=torch.contiguous_format)


def _disparity(given: Any, height: int, width: int) -> Tensor:
    """Convert ground truth to 1×H×W float32 in pixels, with 0 where it is unknown. None means no ground truth."""
    if given is None:
        return torch.zeros(1, height, width, device="cpu")
    if isinstance(given, np.ma.MaskedArray):
        given = given.filled(0)
    stored = _tensor("the disparity", np.asarray(given) if isinstance(given, Image.Image) else given)
    has_sides = stored.shape[-2:] == (height, width) or stored.shape == (height, width, 1)
    if not has_sides or stored.numel() != height * width:
        raise InputError(f"the disparity must be a map of {height}x{width} pixels, or be omitted")
    truth = stored.float().reshape(1, height, width).nan_to_num(0, 0, 0)
    # A single negative value, such as -1, marks missing ground truth.
    if not (truth > 0).any() and len(truth[truth < 0].unique()) > 1:
        text = "pairs: no disparity of a map is positive, so it is not used; change the sign, as for an optical flow"
        report_failed_checks(FailedCheck(text, is_strong=True, topic="negative disparities"))

    # As in files, a single value beyond the width marks missing ground truth.
    beyond = truth[truth >= width]
    is_marker = beyond.numel() > 1 and beyond.min() == beyond.max() and ((truth > 0) & (truth < width)).any()
    if is_marker:
        truth = torch.where(truth < width, truth, 0)
    return truth.clamp(min=0)


def _tensor(name: str, given: Any) -> Tensor:
    """Return a tensor or a numeric array as a tensor on the CPU."""
    if isinstance(given, Tensor):
        return given.detach().cpu()
    if not isinstance(given, np.ndarray) or given.dtype.kind not in "biuf":
        raise InputError(f"{name} is not a tensor, a NumPy array or a PIL image")
    # Copy the array, because PyTorch rejects negative strides, foreign byte orders and some unsigned types.
    dtype: Any = np.float32 if given.dtype.kind == "f" else np.int64
    return torch.from_numpy(np.array(given, np.uint8 if given.dtype == np.uint8 else dtype, order="C"))


def described(item: Any, depth: int = 2) -> str:
    """Describe an item in one line, with its keys, shapes and types.

    Examples:
        >>> described({"left": torch.zeros(3, 2, 4), "names": ["a.png", None]})
        "{'left': Tensor 3×2×4 float32, 'names': [str, None]}"
    """
    if isinstance(item, Tensor | np.ndarray):
        return f"{type(item).__name__} {'×'.join(map(str, item.shape))} {str(item.dtype).removeprefix('torch.')}"
    if isinstance(item, Image.Image):
        return f"PIL image {item.height}×{item.width} {item.mode}"
    if isinstance(item, Mapping) and depth:
        keys = islice(item, _MOST_DESCRIBED)
        parts = [f"{sanitized(repr(key), 40)}: {described(item[key], depth - 1)}" for key in keys]
        brackets = "{}"
    elif isinstance(item, tuple | list) and depth:
        parts = [described(part, depth - 1) for part in item[:_MOST_DESCRIBED]]
        brackets = "()" if isinstance(item, tuple) else "[]"
    else:
        return "None" if item is None else type(item).__name__
    if len(item) > _MOST_DESCRIBED:
        parts.append("…")
    return f"{brackets[0]}{', '.join(parts)}{brackets[1]}"
