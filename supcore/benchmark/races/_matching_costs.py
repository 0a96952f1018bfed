"""A SUP that misleads the matching costs of a network, for the networks of the library that correlate features.

A defended network hardly changes its output until a false match beats the true match, so the gradient of the output
says little. The correlations change from the first step on, and need only the feature encoder. A second stage
then follows the output.
"""

from collections import deque
from collections.abc import Callable, Iterator
from copy import copy
from dataclasses import replace
from itertools import cycle
from statistics import fmean, median
from typing import NamedTuple

import numpy as np
import torch
import torch.nn.functional as F
from scipy.ndimage import gaussian_filter
from torch import Tensor

from supcore.benchmark.races.race import Scene, Scenes, scaled
from supcore.metrics import valid_pixels
from supcore.networks import StereoNetwork
from supcore.networks._spec.architecture import Architecture
from supcore.perturbation import clamp_unit

TILE = (32, 48)  # px. The tiles are gray, since colored tiles did less
FALSE_MATCH = 8  # px nearer than the truth: clearly wrong, and one cell of the coarsest features
OUTLIER = 2.5  # times the usual disparity. One tile cannot serve such a scene together with the others
JITTER = 2  # px, of the right view
BLUR = 1.5  # px, of the gradient; finer detail fits single scenes only
SOFTNESS = 2.0  # px, of the threshold in the second stage
ITERATIONS = 4  # of an iterative network in the second stage; later iterations cost much, and change little
RECENT_STEPS = 10
SLACK = 1.5  # elements may pass epsilon by this factor, so that one noisy step does not turn their signs


class Stage(NamedTuple):
    """The settings of one stage. Its steps shrink to a tenth of the first, a root mean square in units of epsilon."""

    loss: Callable[[StereoNetwork, Tensor, Tensor], Tensor]
    crop_size: tuple[int, int]
    steps: int
    first_step: float
    momentum: float


def has_matching_costs(network: StereoNetwork) -> bool:
    """Whether a network is one of the library that tells which features it correlates."""
    return Architecture.of(network).is_built_in and hasattr(network, "_matched_features")


def mislead_costs(scenes: Scenes, factor: float, generator: np.random.Generator) -> list[Tensor]:
    """The 2×3×h×w tiles of ±epsilon after each stage. Each step takes one crop, and ``factor`` scales their number."""
    stages = (
        Stage(_lead_of_false_match, crop_size=(128, 192), steps=96, first_step=0.8, momentum=0.7),
        Stage(_pixels_too_near, crop_size=(128, 256), steps=64, first_step=0.3, momentum=0.85),
    )
    aligned = _at_usual_disparity(scenes, generator)
    tiles = torch.zeros(2, 1, *map(min, TILE, scenes.size))  # in units of epsilon
    results = []
    for stage in stages:
        velocity = torch.zeros_like(tiles)
        sizes: deque[float] = deque(maxlen=RECENT_STEPS)
        for length in stage.first_step * np.linspace(1, 0.1, scaled(stage.steps, factor)):
            crop = _random_crop(next(aligned), stage.crop_size, generator)
            gradient = _gradient(stage, scenes, crop, tiles)
            blurred = torch.from_numpy(gaussian_filter(gradient.numpy(), (0, 0, BLUR, BLUR), mode="wrap"))
            # A crop with a small gradient has little to say, but none may count more than two usual crops.
            sizes.append(float(blurred.norm().nan_to_num(0, 0)))
            weight = min(2.0, sizes[-1] / (fmean(sizes) or 1.0))
            velocity = stage.momentum * velocity + weight * _of_unit_size(blurred)
            tiles = (tiles + length * _of_unit_size(velocity)).clamp(-SLACK, SLACK)
        results.append(torch.where(tiles > 0, scenes.epsilon, -scenes.epsilon).repeat(1, 3, 1, 1))
    return results


def _at_usual_disparity(scenes: Scenes, generator: np.random.Generator) -> Iterator[Scene]:
    """The pairs without end, each with its right view moved a little, or back to the usual disparity."""
    typical = []
    for index in range(len(scenes.pairs)):
        reference = scenes.scene((index,)).reference.cpu()
        typical.append(float(reference[valid_pixels(reference)].median().nan_to_num(0)))
    usual = median(typical)
    for index in cycle(generator.permutation(len(typical)).tolist()):
        move = int(generator.integers(-JITTER, JITTER))
        if typical[index] > OUTLIER * usual:
            move += round(usual - typical[index])
        yield scenes.scene((index,))._moved(max(move, 1 - int(typical[index])))


def _of_unit_size(tiles: Tensor) -> Tensor:
    """Tiles with a root mean square of 1. Zero stays zero, and so does a gradient that is not finite."""
    return (tiles / tiles.square().mean().sqrt()).nan_to_num(0, 0, 0)


def _random_crop(scene: Scene, size: tuple[int, int], generator: np.random.Generator) -> Scene:
    """A part of a scene. Half of the crops are upside down, since a fold has few scenes."""
    maps = list(scene)
    for axis, side in enumerate(size, start=2):
        length = min(side, scene.left.shape[axis])
        last = scene.left.shape[axis] - length
        first = int(np.clip(generator.integers(-length // 4, last + length // 4 + 1), 0, last))  # so borders count, too
        maps = [each.narrow(axis, first, length) for each in maps]
    if generator.random() < 0.5:
        maps = [each.flip(2) for each in maps]
    return Scene(*maps)


def _gradient(stage: Stage, scenes: Scenes, crop: Scene, tiles: Tensor) -> Tensor:
    """The gradient of a stage's loss with respect to 2×1×h×w tiles in units of epsilon."""
    height, width = crop.left.shape[2:]
    change = scenes.whole(scenes.epsilon * tiles)[..., :height, :width].requires_grad_()
    views = clamp_unit(torch.cat((crop.left, crop.right)) + change)
    (gradient,) = torch.autograd.grad(stage.loss(scenes.network, views, crop.reference), change)

    # The sum over all places where the tile is repeated.
    tile_height, tile_width = tiles.shape[2:]
    gradient = F.pad(gradient, (0, -width % tile_width, 0, -height % tile_height))
    return gradient.unflatten(3, (-1, tile_width)).unflatten(2, (-1, tile_height)).sum(dim=(2, 4)).cpu()


def _lead_of_false_match(network: StereoNetwork, views: Tensor, reference: Tensor) -> Tensor:
    """How much better features correlate too near than at the true disparity and too far, summed over valid pixels.

    Args:
        network: has matching costs.
        views: 2×3×H×W in [0, 1], the left and the right view.
        reference: 1×1×H×W, disparities in pixels.
    """
    padding = network._padding(views.shape[2], views.shape[3], extra_block=False)
    views = network._with_border((views - network._mean) / network._std, padding)
    reference = F.pad(reference, padding)
    with network._autocast(views.device):
        left, right = network._matched_features(views).float().split(1)  # type: ignore[operator]

    # The true disparity of each cell of the features.
    cells = left.shape[2:]
    stride = round(reference.shape[3] / cells[1])
    valid = valid_pixels(reference)
    weight = F.adaptive_avg_pool2d(valid.float(), tuple(cells))
    disparity = F.adaptive_avg_pool2d(torch.where(valid, reference, 0), tuple(cells)) / weight.clamp(min=1e-6)
    columns = torch.arange(cells[1], device=left.device)

    # The weight of each right cell for each left cell of its row, 1×h×w×w, interpolates linearly.
    contrast = torch.zeros((), device=left.device)
    for offset, factor in ((FALSE_MATCH, 1.0), (0, -0.5), (-FALSE_MATCH, -0.5)):
        place = (columns - (disparity[:, 0] + offset) / stride).clamp(0, cells[1] - 1)
        contrast = contrast + factor * (1 - (place[..., None] - columns).abs()).clamp(min=0)
    return (torch.einsum("nchl,nchr->nhlr", weight * left, right) * contrast).sum()


def _pixels_too_near(network: StereoNetwork, views: Tensor, reference: Tensor) -> Tensor:
    """A smooth count of the pixels that are over 3 px too near. With one direction, the gradients of scenes agree."""
    excess = (_with_few_iterations(network)(*views.split(1)).disparity - reference)[valid_pixels(reference)]
    return torch.sigmoid((excess - 3) / SOFTNESS).sum()


def _with_few_iterations(network: StereoNetwork) -> StereoNetwork:
    """A network that shares all layers with this one, but stops early if it iterates."""
    if getattr(network.options, "iterations", 0) <= ITERATIONS:
        return network
    shorter = copy(network)
    vars(shorter).pop("estimate", None)  # the benchmark's counter of passes, which calls the original
    shorter.options = replace(network.options, iterations=ITERATIONS)
    return shorter
