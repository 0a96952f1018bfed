"""Training crops for distillation, augmented to contain nearer objects and steeper roads than the few scenes do."""

from dataclasses import replace

import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor

from supcore.data.augmentation import augment
from supcore.data.dataset import StereoPair
from supcore.training.options import TrainingOptions

STRETCHED_SHARE = 0.5  # fraction of the crops that are stretched horizontally
LARGEST_STRETCH = 1.6  # maximum factor applied to the width, and thus to all disparities
LARGEST_MOVE = 0.16  # maximum offset added to all disparities of a crop, as a fraction of its width
# Fraction of the crops that keep labels whose match lies left of the crop. These crops simulate the left image border,
# where a network must extrapolate surfaces. Keeping such labels in every crop would teach the network to guess.
BORDER_SHARE = 0.2


def student_crop(
    pair: StereoPair, options: TrainingOptions, generator: np.random.Generator
) -> tuple[Tensor, Tensor, Tensor]:
    """Return a random crop: both views, 3×h×w in [0, 1], and the 1×h×w disparity in pixels (0 means no label)."""
    height, width = options.augmentation.crop_size or pair.left.shape[1:]
    if height > pair.left.shape[1] or width > pair.left.shape[2]:
        # The image is too small for the crop, so `augment` raises an error that reports the original image size.
        return augment(pair, options.augmentation, generator)
    top = int(generator.integers(max(0, pair.left.shape[1] - height) + 1))
    rows = slice(top, top + height)
    band = replace(pair, left=pair.left[:, rows], right=pair.right[:, rows], disparity=pair.disparity[:, rows])
    if generator.random() < STRETCHED_SHARE:
        band = _stretched(band, generator.uniform(1, LARGEST_STRETCH))

    # Shift the right window relative to the left, so that the network cannot memorize typical road or car disparities.
    spare = max(0, band.left.shape[2] - width)
    first = int(generator.integers(spare + 1))
    label = band.disparity[..., first : first + width]
    smallest = int(label[label > 0].min()) if (label > 0).any() else 0
    move = int(generator.integers(-min(first, smallest), min(spare - first, round(LARGEST_MOVE * width)) + 1))
    window = replace(
        band,
        left=band.left[..., first : first + width],
        right=band.right[..., first + move : first + move + width],
        disparity=torch.where(label > 0, label + move, 0),
    )

    left, right, label = augment(window, options.augmentation, generator)
    is_usable = label < (options.max_target or torch.inf)
    if generator.random() >= BORDER_SHARE:
        is_usable &= label <= torch.arange(width)
    return left, right, torch.where(is_usable, label, 0)


def _stretched(pair: StereoPair, factor: float) -> StereoPair:
    """Stretch a pair horizontally by ``factor``, and scale its disparities accordingly."""
    height, width = pair.left.shape[1:]
    size = (height, round(factor * width))
    views = torch.stack((pair.left, pair.right)).float()
    left, right = F.interpolate(views, size, mode="bicubic").round().clamp(0, 255).to(torch.uint8)
    disparity = F.interpolate(pair.disparity[None], size, mode="nearest-exact")[0] * (size[1] / width)
    return replace(pair, left=left, right=right, disparity=disparity)
