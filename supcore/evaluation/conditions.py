"""Evaluation conditions: clean images, or images with a universal perturbation (SUP), noise or a corruption.

A :class:`Condition` describes one modification of the images. Its ``perturb`` function maps a :class:`Batch` to the
left and right views that are passed to the network.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

import torch
from torch import Tensor

from supcore.corruptions.rig_faults import is_rig
from supcore.evaluation.sup_names import tile_size
from supcore.perturbation import StereoPerturbation
from supcore.utils.runtime.seeding import torch_generator

if TYPE_CHECKING:  # avoids a circular import: attacks import this module to validate their SUPs
    from supcore.attack.options import Goal

# The left and the right images of a batch, each N×3×H×W in [0, 1].
Views = tuple[Tensor, Tensor]


@dataclass(frozen=True)
class Batch:
    """A batch of stereo pairs from a dataset, on the network's device.

    Attributes:
        images: the indices of the pairs in the dataset.
        left: N×3×H×W in [0, 1].
        right: the same shape.
        truth: N×1×H×W ground truth in pixels; 0 where unknown.
        classes: N×1×H×W uint8 train ids; 255 where unknown.
        stretch_of: maps the index of a pair to its vertical resizing factor divided by its horizontal one.
    """

    images: Sequence[int]
    left: Tensor
    right: Tensor
    truth: Tensor
    classes: Tensor
    stretch_of: Callable[[int], float] = field(default=lambda index: 1.0, repr=False, compare=False)


Perturb = Callable[[Batch], Views]


@dataclass(frozen=True)
class Condition:
    """A perturbation of the images, with the values that identify it in result tables.

    Attributes:
        source: the name of the network or networks that the SUP was optimized on, ``noise``, or ``none`` (clean).
        size: ``tile64`` … or ``full``; empty for clean images.
        epsilon: the bound as text; ``0`` for clean images.
        seed: the seed of the SUP or the noise; empty for clean images.
        perturb: changes the images; None for clean images.
        labels: additional columns for the result table.
        goal: the target disparity, if the SUP is targeted.
        against_itself: whether clean images are also compared with the reference ``clean``, which yields errors of 0.
    """

    source: str
    size: str = ""
    epsilon: str = "0"
    seed: str = ""
    perturb: Perturb | None = None
    labels: Mapping[str, str] = field(default_factory=dict)
    goal: Goal | None = None
    against_itself: bool = False


def unperturbed(batch: Batch) -> Views:
    """Return the views of a batch unchanged."""
    return batch.left, batch.right


def universal(perturbation: StereoPerturbation) -> Perturb:
    """Return a function that adds the same perturbation to every pair of a batch."""
    return lambda batch: perturbation(batch.left, batch.right)


def noise(seed: int, image_size: tuple[int, int], size: str, epsilon: str, sup_seed: int) -> StereoPerturbation:
    """Create random ±epsilon noise with a SUP's size and epsilon. The noise is the same for every network.

    Args:
        seed: the seed of the configuration.
        image_size: (H, W) of the pairs.
        size: the size of the SUP: ``tile64`` … or ``full``.
        epsilon: the bound of the SUP, as text.
        sup_seed: the seed of the SUP.
    """
    generator = torch_generator(seed, "noise", size, epsilon, sup_seed)
    return StereoPerturbation.random_signs(tile_size(size, image_size), image_size, float(epsilon), generator)


def corrupted(
    perturb: Perturb, name: str, severity: int | None = None, *, seed: int = 0, shared_draws: bool = False
) -> Perturb:
    """Return a function that perturbs a batch and then applies an image corruption.

    The random numbers depend only on the seed, the corruption and the pair, so all networks receive the same images.

    Args:
        perturb: the perturbation, which is added before the corruption.
        name: the name of the corruption, see :func:`supcore.corruptions.corrupt`.
        severity: the severity, from 1; None for the default of the corruption.
        seed: the seed of the random numbers.
        shared_draws: use the same random numbers for both views; the paper draws them independently.
    """
    from supcore.corruptions import corrupt_pair  # imported lazily, because SciPy takes half a second to load

    def perturb_and_corrupt(batch: Batch) -> Views:
        left_images = []
        right_images = []
        for left, right, index in zip(*perturb(batch), batch.images, strict=True):
            generator = torch_generator(seed, "corruption", name, index)
            stretch = batch.stretch_of(index) if is_rig(name) else 1.0
            views = corrupt_pair(
                left, right, name, severity, generator=generator, shared_draws=shared_draws, stretch=stretch
            )
            left_images.append(views[0])
            right_images.append(views[1])
        return torch.stack(left_images), torch.stack(right_images)

    return perturb_and_corrupt
