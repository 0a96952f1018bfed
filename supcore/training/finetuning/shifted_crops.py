"""Training crops whose right view is shifted horizontally, so that a network cannot guess disparities from one view."""

from dataclasses import replace
from typing import NamedTuple

import numpy as np
import torch
from torch import Tensor

from supcore.data.augmentation import augment
from supcore.data.dataset import StereoPair
from supcore.training.options import TrainingOptions

MOVES = (-0.02, 0.05)  # range of the offset added to all disparities of a crop, as fractions of its width
# A network trained only on near scenes forgets small disparities. Therefore, a fraction FAR_SHARE of the crops is
# shifted until the background has a disparity of 0, which discards up to a fraction MOST_LOST of their labels.
FAR_SHARE = 1 / 3
MOST_LOST = 0.3
BORDER_SHARE = 0.35  # crop positions are drawn up to this fraction of the crop height outside the image, then clamped


class MovedCrop(NamedTuple):
    """A crop with a shifted right view.

    Attributes:
        left: 3×h×w in [0, 1].
        right: the same shape.
        label: the 1×h×w disparity in pixels, which is 0 where it is unknown.
        rows: the h row indices of the crop in its image.
        moves: for each of the h rows, the whole number of pixels by which the shift has increased its disparities.
    """

    left: Tensor
    right: Tensor
    label: Tensor
    rows: Tensor
    moves: Tensor


def moved_crop(
    pair: StereoPair, options: TrainingOptions, generator: np.random.Generator, slope: float = 0.0
) -> MovedCrop:
    """Draw a crop, and shift its right view. The shift grows by ``slope`` pixels from each row to the next."""
    image_height, image_width = pair.left.shape[1:]
    height, width = options.augmentation.crop_size or (image_height, image_width)

    # Uniformly placed crops would rarely include the top and bottom rows.
    spare = max(0, image_height - height)
    top = int(np.clip(generator.uniform(-BORDER_SHARE * height, spare + BORDER_SHARE * height), 0, spare))
    rows = torch.arange(image_height)[top : top + height]

    disparity = pair.disparity[:, rows]
    move = round(width * generator.uniform(*MOVES))
    if generator.random() < FAR_SHARE and disparity.any():
        move = -round(float(np.quantile(disparity[disparity > 0].numpy(), generator.uniform(0, MOST_LOST))))
    moves = move + (slope * (rows - top - height / 2)).round().long()
    columns = (torch.arange(image_width) + moves[:, None]).clamp(0, image_width - 1)
    disparity = torch.where(disparity > 0, disparity + moves[:, None], 0)
    moved_right = pair.right[:, rows].gather(2, columns.expand(3, -1, -1))
    band = replace(pair, left=pair.left[:, rows], right=moved_right, disparity=disparity)

    left, right, label = augment(band, options.augmentation, generator)
    generator.random()  # without this draw, a seed would no longer reproduce the weights that it has given
    # Labels whose match lies left of the crop are kept. They teach the network to fill the left border.
    is_usable = (label > 0) & (label < (options.max_target or torch.inf))
    return MovedCrop(left, right, torch.where(is_usable, label, 0), rows, moves)
