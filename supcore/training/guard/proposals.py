"""The disparities that the arbiter learns to judge: those of real networks, and made ones.

Small networks are often wrong, so they alone would teach the arbiter to distrust every network. A made proposal stands
for a very good network, which tolerates every fault of the camera, and which errs only in some regions.
"""

import logging
import math
from collections.abc import Sequence
from functools import partial

import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor

from supcore.errors import NoGradientError, NotFiniteError
from supcore.networks import StereoNetwork
from supcore.networks.output_checks import network_name
from supcore.networks.passes import Passes
from supcore.training.cameras import Camera, smooth_field
from supcore.training.guard.scenes import MOST_MISALIGNMENT
from supcore.utils.runtime.device import upload

logger = logging.getLogger(__name__)

MARKERS = (-16.0, -1.0, 0.0)  # values with which programs mark pixels without a match


def filled(label: Tensor, is_known: Tensor) -> Tensor:
    """Fill the gaps of N×1×h×w labels with the means of the nearest known pixels."""
    known = torch.cat([label * is_known, is_known.to(label.dtype)], dim=1)
    result = known[:, :1].mean(dim=(2, 3), keepdim=True) / (known[:, 1:].mean(dim=(2, 3), keepdim=True) + 1e-6)
    for cell in (32, 8, 2):
        sums = F.avg_pool2d(known, cell, ceil_mode=True)
        total, weight = F.interpolate(sums, label.shape[2:], mode="bilinear").chunk(2, dim=1)
        result = (total + 1e-3 * result) / (weight + 1e-3)
    return torch.where(is_known, label, result)


def made_proposal(label: Tensor, error: float | None, generator: np.random.Generator) -> Tensor:
    """Return a plausible prediction for 1×h×w labels without gaps, in pixels.

    Args:
        label: the result of :func:`filled`.
        error: the pixels that an attack adds to the disparities of large regions; None for a clean crop.
        generator: draws the regions and the noise.
    """
    size = (label.shape[1], label.shape[2])

    def field(cell: float) -> Tensor:
        return smooth_field(size, cell, label.device)[0]

    blurred = F.avg_pool2d(label, 5, 1, 2, count_include_pad=False)
    good = torch.lerp(label, blurred, generator.random()) + 0.7 * generator.random() * field(16)
    level = generator.uniform(0.6, 4.5) if error is None else generator.uniform(-1.5, 1)
    regions = field(96) + generator.uniform(0.1, 0.6) * field(generator.uniform(8, 32)) - level
    if error is None and generator.random() < 0.1:
        return torch.where(regions > -1, float(generator.choice(MARKERS)), good)
    if error is None:
        error = drawn_error(generator)
    return good + error * (generator.uniform(3, 20) * regions).sigmoid()


def drawn_error(generator: np.random.Generator) -> float:
    """Draw a wrong offset in pixels. Most are just large enough to count, because these are the hardest to see."""
    largest = 400 if generator.random() < 0.25 else 60
    return float(generator.choice((-1, 1, 1))) * (3.5 + largest * generator.random() ** 5)


def drawn_agreement(camera: Camera, generator: np.random.Generator) -> float:
    """Draw within how many pixels a clean crop's proposal follows the fallback; infinity leaves it unchanged.

    Two networks can agree where the views show nothing. Without such crops, the arbiter takes agreement for evidence.
    """
    is_faulty = bool(camera.blindness) or abs(camera.offset) > MOST_MISALIGNMENT
    chance = 0.4 if is_faulty else 0.05
    return generator.random() ** 2 if generator.random() < chance else math.inf


class RealProposals:
    """The main networks of a training, each of which judges its own crops of a batch.

    Args:
        networks: frozen networks. Those without gradients are attacked only through the fallback and the arbiter.
    """

    def __init__(self, networks: Sequence[StereoNetwork]) -> None:
        self.passes = [Passes.of(network) for network in networks]
        self._has_gradient = [not network.target_only for network in networks]

    def predict(self, views: Tensor, made: Tensor, turns: Sequence[int]) -> Tensor:
        """Return the N×1×h×w ``made`` proposals, with predictions for the crops that are the turn of a network.

        Args:
            views: N×2×3×h×w in [0, 1].
            made: the proposals of the other crops.
            turns: for each crop, the index of its network, or a larger number.
        """
        proposals = made.clone()
        for number, passes in enumerate(self.passes):
            if number in turns:
                places = _places(turns, number, views.device)
                proposals[places] = passes.predict(*_sides(views[places]), exact=False)
        return proposals

    def backward(self, views: Tensor, of_proposals: Tensor, turns: Sequence[int]) -> Tensor:
        """Turn the N×1×h×w gradient of the result of :meth:`predict` into the gradient of its views."""
        of_views = torch.zeros_like(views)
        for number, passes in enumerate(self.passes):
            if number not in turns or not self._has_gradient[number]:
                continue
            places = _places(turns, number, views.device)
            product = partial(_product, passes, of_proposals[places])
            try:
                _, gradients = passes.gradients(product, *_sides(views[places]), exact=False)
            except NotFiniteError:
                continue
            except NoGradientError:
                logger.info("%s: has no usable gradient, so only its guard is attacked", network_name(passes.network))
                self._has_gradient[number] = False
                continue
            of_views[places] = torch.stack(gradients, dim=1)
        return of_views


def _product(passes: Passes, factors: Tensor, left: Tensor, right: Tensor) -> Tensor:
    return (passes.output(left, right, finest_only=True, exact=False).disparity * factors).sum()


def _places(turns: Sequence[int], number: int, device: torch.device) -> Tensor:
    return upload(torch.tensor([place for place, turn in enumerate(turns) if turn == number]), device)


def _sides(views: Tensor) -> tuple[Tensor, Tensor]:
    return views[:, 0].contiguous(), views[:, 1].contiguous()
