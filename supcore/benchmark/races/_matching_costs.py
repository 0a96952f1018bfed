"""A SUP that misleads the matching costs of a network, for the networks of the library that correlate features.

A defended network hardly changes its output until a false match beats the true match, so the gradient of the output
says little. The correlations change from the first step on, and need only the feature encoder.
"""

from statistics import median

import numpy as np
import torch
import torch.nn.functional as F
from scipy.ndimage import gaussian_filter
from torch import Tensor

from supcore.benchmark.races.race import Scene, Scenes
from supcore.metrics import valid_pixels
from supcore.networks import NETWORKS, StereoNetwork
from supcore.perturbation import clamp_unit

TILE = (32, 48)  # px. The tiles are gray, since colored tiles did less
CROP = (128, 192)  # px
FALSE_MATCH = 8  # px nearer than the truth: clearly wrong, and one cell of the coarsest features
OUTLIER = 2.5  # times the usual disparity. One tile cannot serve such a scene together with the others
JITTER = 2  # px, of the right view
BLUR = 1.5  # px, of the gradient; finer detail fits single scenes only
MOMENTUM = 0.7
FIRST_STEP, LAST_STEP = 0.8, 0.08  # root mean squares, in units of epsilon
SLACK = 1.5  # elements may pass epsilon by this factor, so that one noisy step does not turn their signs


def has_matching_costs(network: StereoNetwork) -> bool:
    """Whether a network is one of the library that tells which features it correlates."""
    return network.architecture in NETWORKS and hasattr(network, "_matched_features")


def mislead_costs(scenes: Scenes, steps: int, generator: np.random.Generator) -> Tensor:
    """2×3×h×w tiles of ±epsilon under which features match too near. Each step takes one crop."""
    typical = {}
    for index in range(len(scenes.pairs)):
        reference = scenes.scene((index,)).reference
        typical[index] = float(reference[valid_pixels(reference)].median().nan_to_num(0))
    usual = median(typical.values())

    tiles = torch.zeros(2, 1, *map(min, TILE, scenes.size))  # in units of epsilon
    velocity = torch.zeros_like(tiles)
    order = np.resize(generator.permutation(len(typical)), steps).tolist()
    for index, length in zip(order, np.linspace(FIRST_STEP, LAST_STEP, steps), strict=True):
        move = int(generator.integers(-JITTER, JITTER))
        if typical[index] > OUTLIER * usual:
            move += round(usual - typical[index])
        scene = scenes.scene((index,))._moved(max(move, 1 - int(typical[index])))
        gradient = _gradient(scenes, _random_crop(scene, generator), tiles.clamp(-1, 1))
        blurred = torch.from_numpy(gaussian_filter(gradient.numpy(), (0, 0, BLUR, BLUR), mode="wrap"))
        velocity = MOMENTUM * velocity + _of_unit_size(blurred)
        tiles = (tiles + length * _of_unit_size(velocity)).clamp(-SLACK, SLACK)
    return torch.where(tiles > 0, scenes.epsilon, -scenes.epsilon).repeat(1, 3, 1, 1)


def _of_unit_size(tiles: Tensor) -> Tensor:
    """Tiles with a root mean square of 1. Zero stays zero, and so does a gradient that is not finite."""
    return (tiles / tiles.square().mean().sqrt()).nan_to_num(0, 0, 0)


def _random_crop(scene: Scene, generator: np.random.Generator) -> Scene:
    """A part of a scene. Half of the crops are upside down, since a fold has few scenes."""
    maps = list(scene)
    for axis, side in enumerate(CROP, start=2):
        length = min(side, scene.left.shape[axis])
        first = int(generator.integers(scene.left.shape[axis] - length + 1))
        maps = [each.narrow(axis, first, length) for each in maps]
    if generator.random() < 0.5:
        maps = [each.flip(2) for each in maps]
    return Scene(*maps)


def _gradient(scenes: Scenes, crop: Scene, tiles: Tensor) -> Tensor:
    """The gradient of :func:`_lead_of_false_match` with respect to 2×1×h×w tiles in units of epsilon."""
    network = scenes.network
    height, width = crop.left.shape[2:]
    change = scenes.whole(scenes.epsilon * tiles)[..., :height, :width].requires_grad_()
    views = (clamp_unit(torch.cat((crop.left, crop.right)) + change) - network._mean) / network._std
    padding = network._padding(height, width, extra_block=False)
    with network._autocast(views.device):
        features = network._matched_features(network._with_border(views, padding))  # type: ignore[operator]
    (gradient,) = torch.autograd.grad(_lead_of_false_match(features.float(), F.pad(crop.reference, padding)), change)

    # The sum over all places where the tile is repeated.
    tile_height, tile_width = tiles.shape[2:]
    gradient = F.pad(gradient, (0, -width % tile_width, 0, -height % tile_height))
    return gradient.unflatten(3, (-1, tile_width)).unflatten(2, (-1, tile_height)).sum(dim=(2, 4)).cpu()


def _lead_of_false_match(features: Tensor, reference: Tensor) -> Tensor:
    """How much better features correlate too near than at the true disparity and too far, summed over valid pixels.

    Args:
        features: 2×C×h×w, of the left and the right view.
        reference: 1×1×H×W, disparities in pixels.
    """
    left, right = features.split(1)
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
