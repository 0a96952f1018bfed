"""The augmented batch of each training step, which depends on the seed and the step alone."""

import numpy as np
import torch
from torch import Tensor
from torch.utils.data import Dataset

from supcore.data.augmentation import augment, shrink_and_pad
from supcore.data.dataset import StereoPair
from supcore.errors import SupError
from supcore.training.distributed import SINGLE_PROCESS, Shard
from supcore.training.options import TrainingOptions
from supcore.utils.runtime.seeding import numpy_generator

Batch = tuple[Tensor, Tensor, Tensor]
AugmentedPair = tuple[Tensor, Tensor, Tensor]  # like Batch, but without the batch dimension
LEAST_TRUTH = 1e-6  # px; replaces a valid disparity of 0, because the losses treat 0 as missing


def draw_batch(pairs: Dataset[StereoPair], options: TrainingOptions, step: int, shard: Shard = SINGLE_PROCESS) -> Batch:
    """Draw and augment the pairs of one step.

    Args:
        pairs: the pairs to draw from.
        options: the training options.
        step: the number of the step, from 0.
        shard: this process's part of the batch.

    Returns:
        Left and right views, N×3×h×w in [0, 1], and disparity, N×1×h×w in pixels, where 0 marks missing values.
    """
    if options.epochs is None:
        augmented = _random_pairs(pairs, options, step)[shard.part]
    else:
        augmented = _pairs_of_pass(pairs, options, step, shard)
    if len({left.shape for left, *_ in augmented}) > 1:
        raise SupError("training images differ in size; set crop_size, or image_size to resize them")

    lefts, rights, disparities = zip(*augmented, strict=True)
    left = torch.stack(lefts)
    right = torch.stack(rights)
    disparity = torch.stack(disparities)
    if options.zero_is_truth:
        disparity = disparity.clamp(min=LEAST_TRUTH)
    if options.max_target is not None:
        disparity = torch.where(disparity < options.max_target, disparity, 0)
    generator = numpy_generator(options.seed, "diversity", step)
    return shrink_and_pad(left, right, disparity, options.augmentation, generator)


def _random_pairs(pairs: Dataset[StereoPair], options: TrainingOptions, step: int) -> list[AugmentedPair]:
    """Sample and augment pairs with replacement. They share one random stream, so every process draws all of them."""
    generator = numpy_generator(options.seed, "batch", step)
    indices = generator.integers(len(pairs), size=options.batch)  # type: ignore[arg-type]
    return [augment(pairs[int(index)], options.augmentation, generator) for index in indices]


def _pairs_of_pass(
    pairs: Dataset[StereoPair], options: TrainingOptions, step: int, shard: Shard
) -> list[AugmentedPair]:
    """Return this process's augmented pairs for one step of an epoch. Each pair uses its own random stream."""
    indices = pass_indices(len(pairs), options, step)  # type: ignore[arg-type]
    augmented = []
    for place in range(len(indices))[shard.part]:
        generator = numpy_generator(options.seed, "pair", step, place)
        augmented.append(augment(pairs[int(indices[place])], options.augmentation, generator))
    return augmented


def pass_indices(pairs: int, options: TrainingOptions, step: int) -> np.ndarray:
    """Return the indices of one step's pairs. Each pair occurs once per shuffled epoch."""
    steps_per_epoch = options.unit(pairs)
    epoch, step_of_epoch = divmod(step, steps_per_epoch)
    order = numpy_generator(options.seed, "pass", epoch).permutation(pairs)
    first = step_of_epoch * options.batch
    return order[first : first + options.batch]
