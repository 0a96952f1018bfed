"""Training crops whose right view is moved sideways, so that a network cannot guess disparities from one view."""

from dataclasses import replace

import numpy as np
import torch
from torch import Tensor

from supcore.data.augmentation import augment
from supcore.data.dataset import StereoPair
from supcore.training.options import TrainingOptions

MOVES = (-0.02, 0.05)  # the range of what is added to all disparities of a crop, as shares of its width
# On near scenes alone, a network forgets small disparities. So this share of the crops is moved until their background
# has a disparity of 0, at the cost of up to the second share of their labels.
FAR_SHARE = 1 / 3
MOST_LOST = 0.3
BORDER_SHARE = 0.35  # of a crop's height, by which it is drawn beyond the image and then pushed back


def moved_crop(
    pair: StereoPair, options: TrainingOptions, gray_share: float, generator: np.random.Generator
) -> tuple[Tensor, Tensor, Tensor]:
    """Both views, 3×h×w in [0, 1], and their 1×h×w disparities in pixels, which are 0 where the crop has no match."""
    image_height, image_width = pair.left.shape[1:]
    height, width = options.augmentation.crop_size or (image_height, image_width)

    # Evenly placed crops would seldom have the top and the bottom rows.
    spare = max(0, image_height - height)
    top = int(np.clip(generator.uniform(-BORDER_SHARE * height, spare + BORDER_SHARE * height), 0, spare))
    rows = slice(top, top + height)

    # Ground truth also covers pixels whose match is left of the image. A move would lead them into its padding.
    disparity = pair.disparity[:, rows]
    disparity = torch.where((torch.arange(image_width) - disparity).round() >= 0, disparity, 0)
    move = round(width * generator.uniform(*MOVES))
    if generator.random() < FAR_SHARE and disparity.any():
        move = -round(float(np.quantile(disparity[disparity > 0].numpy(), generator.uniform(0, MOST_LOST))))
    columns = (torch.arange(image_width) + move).clamp(0, image_width - 1)
    disparity = torch.where(disparity > 0, disparity + move, 0)
    band = replace(pair, left=pair.left[:, rows], right=pair.right[:, rows, columns], disparity=disparity)

    left, right, label = augment(band, options.augmentation, generator)
    if generator.random() < gray_share:
        left, right = (view.mean(dim=0).expand_as(view) for view in (left, right))
    is_usable = (label > 0) & (label <= torch.arange(width)) & (label < (options.max_target or torch.inf))
    return left, right, torch.where(is_usable, label, 0)
