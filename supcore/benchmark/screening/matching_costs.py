"""Starts for the ascent from the matching costs of built-in networks that correlate features.

The output of a defended network hardly changes until a false match outscores the true match, so the output's gradient
is uninformative. The correlations respond from the first step, and require only the feature encoder. A second stage
then uses the gradient of the output.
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

from supcore.attack.screening import SearchContext, SearchPair, scale_by_effort
from supcore.errors import NotFiniteError
from supcore.metrics import valid_pixels
from supcore.networks import StereoNetwork
from supcore.networks.passes import Passes
from supcore.networks.spec.architecture import Architecture
from supcore.perturbation import clamp_unit

TILE = (32, 48)  # the tile size in px; the tiles are gray, because colored tiles are less effective
# The false match is this many pixels beyond the true disparity, which is one cell of the coarsest feature map.
FALSE_MATCH = 8
OUTLIER = 2.5  # scenes above this multiple of the median disparity are shifted, so that one tile suits all scenes
JITTER = 2  # the largest random shift of the right view, in px
BLUR = 1.5  # the sigma of the gradient blur, in px; finer detail would overfit to single scenes
SOFTNESS = 2.0  # the width of the sigmoid threshold in the second stage, in px
ITERATIONS = 4  # the iteration limit in the second stage; later iterations are expensive and change little
RECENT_STEPS = 10
SLACK = 1.5  # elements may exceed epsilon by this factor, so that one noisy step does not flip their signs


class Stage(NamedTuple):
    """The settings of one stage. The step size decays to a tenth of ``first_step``, an RMS in units of epsilon."""

    loss: Callable[[StereoNetwork, Tensor, Tensor], Tensor]
    crop_size: tuple[int, int]
    steps: int
    first_step: float
    momentum: float


def has_matching_costs(network: StereoNetwork) -> bool:
    """Return whether a network is built in and exposes the features that it correlates."""
    return Architecture.of(network).is_built_in and hasattr(network, "_matched_features")


def mislead_costs(context: SearchContext, factor: float, generator: np.random.Generator) -> list[Tensor]:
    """Run both stages, and return the 2×3×h×w tiles of ±epsilon after each. ``factor`` scales the number of steps."""
    stages = (
        Stage(_lead_of_false_match, crop_size=(128, 192), steps=96, first_step=0.8, momentum=0.7),
        Stage(_pixels_too_near, crop_size=(128, 256), steps=64, first_step=0.3, momentum=0.85),
    )
    aligned = _at_usual_disparity(context, generator)
    tiles = torch.zeros(2, 1, *map(min, TILE, context.size, strict=True))  # the tile values are in units of epsilon
    results = []
    for stage in stages:
        velocity = torch.zeros_like(tiles)
        sizes: deque[float] = deque(maxlen=RECENT_STEPS)
        for length in stage.first_step * np.linspace(1, 0.1, scale_by_effort(stage.steps, factor)):
            crop = _random_crop(next(aligned), stage.crop_size, generator)
            gradient = _gradient(stage, context, crop, tiles)
            blurred = torch.from_numpy(gaussian_filter(gradient.numpy(), (0, 0, BLUR, BLUR), mode="wrap"))
            # Weight each crop by its gradient norm relative to recent crops, capped at 2 so that no crop dominates.
            sizes.append(float(blurred.norm().nan_to_num(0, 0)))
            weight = min(2.0, sizes[-1] / (fmean(sizes) or 1.0))
            velocity = stage.momentum * velocity + weight * _of_unit_size(blurred)
            tiles = (tiles + length * _of_unit_size(velocity)).clamp(-SLACK, SLACK)
        results.append(torch.where(tiles > 0, context.epsilon, -context.epsilon).repeat(1, 3, 1, 1))
    return results


def _at_usual_disparity(context: SearchContext, generator: np.random.Generator) -> Iterator[SearchPair]:
    """Yield the pairs endlessly, with a jittered right view. Outlier scenes are shifted to the median disparity."""
    typical = []
    for index in range(len(context.pairs)):
        reference = context.scene((index,)).reference.cpu()
        typical.append(float(reference[valid_pixels(reference)].median().nan_to_num(0)))
    usual = median(typical)
    for index in cycle(generator.permutation(len(typical)).tolist()):
        move = int(generator.integers(-JITTER, JITTER))
        if typical[index] > OUTLIER * usual:
            move += round(usual - typical[index])
        yield _moved(context.scene((index,)), max(move, 1 - int(typical[index])))


def _moved(scene: SearchPair, pixels: int) -> SearchPair:
    """Shift the right view to the left, which increases every disparity by this many pixels."""
    width = scene.right.shape[3]
    columns = (torch.arange(width, device=scene.right.device) + pixels).clamp(0, width - 1)
    reference = torch.where(valid_pixels(scene.reference), scene.reference + pixels, 0)
    return SearchPair(scene.left, scene.right[..., columns], reference)


def _of_unit_size(tiles: Tensor) -> Tensor:
    """Scale tiles to a root mean square of 1. Zero or non-finite input yields zeros."""
    return (tiles / tiles.square().mean().sqrt()).nan_to_num(0, 0, 0)


def _random_crop(scene: SearchPair, size: tuple[int, int], generator: np.random.Generator) -> SearchPair:
    """Crop a scene randomly, and flip half of the crops vertically as augmentation, because a fold has few scenes."""
    maps = list(scene)
    for axis, side in enumerate(size, start=2):
        length = min(side, scene.left.shape[axis])
        last = scene.left.shape[axis] - length
        # Sample beyond the valid offsets and clip, so that the crops cover the image borders more often.
        first = int(np.clip(generator.integers(-length // 4, last + length // 4 + 1), 0, last))
        maps = [each.narrow(axis, first, length) for each in maps]
    if generator.random() < 0.5:
        maps = [each.flip(2) for each in maps]
    return SearchPair(*maps)


def _gradient(stage: Stage, context: SearchContext, crop: SearchPair, tiles: Tensor) -> Tensor:
    """Compute the gradient of a stage's loss with respect to 2×1×h×w tiles in units of epsilon."""
    height, width = crop.left.shape[2:]
    change = context.whole(context.epsilon * tiles)[..., :height, :width]

    def loss_of(change: Tensor) -> Tensor:
        return stage.loss(context.network, clamp_unit(torch.cat((crop.left, crop.right)) + change), crop.reference)

    try:
        with Passes.of(context.network) as passes:
            _, (gradient,) = passes.gradients(loss_of, change, exact=False)
    except NotFiniteError:  # this crop then contributes nothing
        return torch.zeros_like(tiles)

    # Sum the gradient over all repetitions of the tile.
    tile_height, tile_width = tiles.shape[2:]
    gradient = F.pad(gradient, (0, -width % tile_width, 0, -height % tile_height))
    return gradient.unflatten(3, (-1, tile_width)).unflatten(2, (-1, tile_height)).sum(dim=(2, 4)).cpu()


def _lead_of_false_match(network: StereoNetwork, views: Tensor, reference: Tensor) -> Tensor:
    """Sum, over valid pixels, the correlation at a too large disparity minus the mean at the true and a smaller one.

    Args:
        network: a network for which :func:`has_matching_costs` is true.
        views: 2×3×H×W in [0, 1], the left and the right view.
        reference: 1×1×H×W, disparities in pixels.
    """
    padding = network._padding(views.shape[2], views.shape[3], extra_block=False)
    views = network._with_border((views - network._mean) / network._std, padding)
    reference = F.pad(reference, padding)
    with network._autocast(views.device):
        left, right = network._matched_features(views).float().split(1)  # type: ignore[operator]

    # Compute the true disparity of each cell of the feature map.
    cells = left.shape[2:]
    stride = round(reference.shape[3] / cells[1])
    valid = valid_pixels(reference)
    weight = F.adaptive_avg_pool2d(valid.float(), tuple(cells))
    disparity = F.adaptive_avg_pool2d(torch.where(valid, reference, 0), tuple(cells)) / weight.clamp(min=1e-6)
    columns = torch.arange(cells[1], device=left.device)

    # Build 1×h×w×w weights between the left and right cells of each row, using linear interpolation.
    contrast = torch.zeros((), device=left.device)
    for offset, factor in ((FALSE_MATCH, 1.0), (0, -0.5), (-FALSE_MATCH, -0.5)):
        place = (columns - (disparity[:, 0] + offset) / stride).clamp(0, cells[1] - 1)
        contrast = contrast + factor * (1 - (place[..., None] - columns).abs()).clamp(min=0)
    return (torch.einsum("nchl,nchr->nhlr", weight * left, right) * contrast).sum()


def _pixels_too_near(network: StereoNetwork, views: Tensor, reference: Tensor) -> Tensor:
    """Return a smooth count of the disparities that are over 3 px too large. A one-sided loss aligns the gradients."""
    passes = Passes.of(_with_few_iterations(network))
    disparity = passes.output(*views.split(1), finest_only=True, exact=False).disparity
    excess = (disparity - reference)[valid_pixels(reference)]
    return torch.sigmoid((excess - 3) / SOFTNESS).sum()


def _with_few_iterations(network: StereoNetwork) -> StereoNetwork:
    """Return a shallow copy of an iterative network that runs only ``ITERATIONS`` iterations, or the network itself."""
    if getattr(network.options, "iterations", 0) <= ITERATIONS:
        return network
    shorter = copy(network)
    shorter.options = replace(network.options, iterations=ITERATIONS)
    return shorter
