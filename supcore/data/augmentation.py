"""Augment training pairs while keeping the left view, the right view and the disparity consistent."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from types import EllipsisType

import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor

from supcore.data.dataset import StereoPair, to_unit_range
from supcore.errors import SupError
from supcore.utils.validation.inputs import IMAGENET_MEAN


@dataclass(frozen=True)
class AugmentationOptions:
    """Strength of the training augmentation.

    Attributes:
        crop_size: (H, W) of the random crop; None keeps whole images.
        vertical_flip: probability of flipping both views upside down, which keeps the disparity.
        inverted_flip: treat ``vertical_flip`` as the probability of not flipping, as the paper's code does.
        color: brightness and contrast factors are drawn from 1 ± ``color``, and per-channel gains from half that range.
            Both views use the same factors.
        view_color: like ``color``, but drawn separately for each view; small, as between two real cameras.
        noise: largest standard deviation of Gaussian noise, drawn per view. It is 0 by default, because networks
            trained with noise are more robust to perturbations of that size than the published ones.
        input_diversity: probability of shrinking a whole batch, see :func:`shrink_and_pad`.
        skip_last_offset: crops never end at the last row or column, as in the paper's fine-tuning code.
    """

    crop_size: tuple[int, int] | None
    vertical_flip: float = 0.5
    inverted_flip: bool = False
    color: float = 0.3
    view_color: float = 0.03
    noise: float = 0.0
    input_diversity: float = 0.0
    skip_last_offset: bool = False

    @property
    def flip_probability(self) -> float:
        """The probability of a vertical flip."""
        return 1 - self.vertical_flip if self.inverted_flip else self.vertical_flip

    @property
    def photometric(self) -> bool:
        """Whether any color or noise augmentation is enabled. The published training recipes use none."""
        return any((self.color, self.view_color, self.noise))


def augment(
    pair: StereoPair, options: AugmentationOptions, random: np.random.Generator
) -> tuple[Tensor, Tensor, Tensor]:
    """Apply a random crop, a vertical flip and a photometric change to one pair.

    Args:
        pair: one pair, 3×H×W uint8 views and 1×H×W disparity.
        options: strength of the augmentation.
        random: the only source of randomness.

    Returns:
        left and right 3×h×w float32 in [0, 1], and disparity 1×h×w.
    """
    window = _random_window(pair.left.shape[-2:], options, random)
    left = to_unit_range(pair.left[window])
    right = to_unit_range(pair.right[window])
    disparity = pair.disparity[window]
    if options.photometric:
        left, right = _change_photometry([left, right], options, random)
    if random.random() < options.flip_probability:
        return left.flip(-2), right.flip(-2), disparity.flip(-2)
    return left, right, disparity


def shrink_and_pad(
    left: Tensor, right: Tensor, disparity: Tensor, options: AugmentationOptions, random: np.random.Generator
) -> tuple[Tensor, Tensor, Tensor]:
    """Randomly shrink and pad a training batch with :func:`diversify`, using one transform for the whole batch.

    The padding has the ImageNet mean color, which is zero after a network's normalization.

    Args:
        left: N×3×h×w in [0, 1].
        right: N×3×h×w in [0, 1].
        disparity: N×1×h×w, pixels.
        options: only ``input_diversity`` is used.
        random: the only source of randomness.

    Returns:
        The left views, the right views and the disparities, with unchanged shapes.
    """
    if random.random() >= options.input_diversity:
        return left, right, disparity

    def draw(low: int, high: int) -> int:
        return int(random.integers(low, high + 1))

    mean = torch.tensor(IMAGENET_MEAN).view(3, 1, 1)
    (left, right), disparity = diversify((left, right), disparity, draw, padding=mean, nearest="nearest")
    return left, right, disparity


def diversify(
    images: Sequence[Tensor],
    disparity: Tensor,
    draw: Callable[[int, int], int],
    *,
    padding: Tensor | float = 0.0,
    nearest: str = "nearest-exact",
) -> tuple[list[Tensor], Tensor]:
    """Apply input diversity (DI², Xie et al., CVPR 2019): shrink images, and pad them at a random offset.

    The new height and width are drawn independently, between 90 % (rounded down) and 100 % of the original. All images
    get the same size and offset, so that pairs stay rectified. The disparity (N×1×H×W, pixels) is multiplied by the
    width ratio, and padded with 0, which means no ground truth.

    Args:
        images: N×3×H×W each; the transform is differentiable with respect to them.
        disparity: the disparity of the left views.
        draw: returns a random integer between two inclusive bounds.
        padding: color around the images.
        nearest: PyTorch's interpolation mode for the disparity.
    """
    # Reordering these random draws would change the results for a given seed.
    height, width = disparity.shape[-2:]
    h = draw(9 * height // 10, height)
    w = draw(9 * width // 10, width)
    y = draw(0, height - h)
    x = draw(0, width - w)

    padded = []
    for image in images:
        canvas = torch.zeros_like(image) + padding
        canvas[..., y : y + h, x : x + w] = F.interpolate(image, (h, w), mode="bilinear", align_corners=False)
        padded.append(canvas)
    shrunk_disparity = F.interpolate(disparity, (h, w), mode=nearest) * (w / width)
    # `F.pad` expects the margins in the order left, right, top, bottom.
    margins = (x, width - w - x, y, height - h - y)
    return padded, F.pad(shrunk_disparity, margins)


def _random_window(
    size: torch.Size, options: AugmentationOptions, random: np.random.Generator
) -> tuple[EllipsisType, slice, slice]:
    """Draw a random crop for an image of the given size, and return it as an index tuple."""
    height, width = size
    h, w = options.crop_size or size
    if h > height or w > width:
        raise SupError(f"training crop {h}x{w} is larger than the images, {height}x{width}; choose a smaller crop_size")
    # A crop as large as the image still needs one valid offset, even if the last offset is skipped.
    skipped = int(options.skip_last_offset)
    y = int(random.integers(max(1, height - h + 1 - skipped)))
    x = int(random.integers(max(1, width - w + 1 - skipped)))
    return ..., slice(y, y + h), slice(x, x + w)


def _change_photometry(
    views: Sequence[Tensor], options: AugmentationOptions, random: np.random.Generator
) -> list[Tensor]:
    """Apply a shared color change to both views, then a small color change and noise to each view."""
    gain, contrast = _color_change(options.color, random)
    changed = []
    for view in views:
        view_gain, view_contrast = _color_change(options.view_color, random)
        image = _apply_color(view, gain, contrast)
        image = _apply_color(image, view_gain, view_contrast)
        sigma = random.uniform(0, options.noise)
        noise = random.normal(0, sigma, image.shape).astype(np.float32)
        changed.append((image + torch.from_numpy(noise)).clamp(0, 1))
    return changed


def _color_change(strength: float, random: np.random.Generator) -> tuple[Tensor, float]:
    """Draw random per-channel gains, 3×1×1, and a contrast factor."""
    brightness, contrast = random.uniform(1 - strength, 1 + strength, 2)
    channels = random.uniform(1 - strength / 2, 1 + strength / 2, 3)
    gain = torch.tensor(brightness * channels, dtype=torch.float32).view(3, 1, 1)
    return gain, float(contrast)


def _apply_color(image: Tensor, gain: Tensor, contrast: float) -> Tensor:
    """Scale the contrast around the image mean, then multiply the channels by ``gain``."""
    mean = image.mean()
    return ((image - mean) * contrast + mean) * gain
