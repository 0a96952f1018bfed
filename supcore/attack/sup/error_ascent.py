"""Gradient ascent on a smooth D1. ``convergence`` schedules its steps."""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import partial

import torch
import torch.nn.functional as F
from torch import Tensor

from supcore.attack.crops import RandomCrops, usable_crop_size
from supcore.attack.sup.reference_pairs import ReferencePairs
from supcore.attack.sup.step_rules import mean_over_tiles
from supcore.metrics import valid_pixels
from supcore.networks import StereoNetwork
from supcore.networks.passes import Passes
from supcore.perturbation import StereoPerturbation
from supcore.utils.runtime.device import forked_random_state

# The sign of the errors that an ascent seeks.
NEARER = 1
FARTHER = -1
EITHER = 0
LONGEST_STEP = 0.2  # the mean change of an element in the first step of a short ascent, in units of epsilon
MOMENTUM = 0.9
_MOST_TIMES_MEAN = 2.0  # no element moves more than this many times as far as the average element
_GRAY_SHARE = 0.7  # most networks respond mainly to brightness, so the gradient is averaged over the colors this much
_BAND = 15  # the number of rows whose gradients are normalized together
_FLOOR = 0.05  # limits the amplification of rows that have almost no gradient, such as rows without ground truth
_SATURATED = 12.0  # beyond this margin in px, the sigmoid would only produce denormal gradients, which are slow


def smooth_errors(disparity: Tensor, reference: Tensor, side: int = EITHER) -> Tensor:
    """Return a differentiable version of :func:`~supcore.metrics.wrong_pixels`, N×1×H×W in (0, 1).

    Args:
        disparity: N×1×H×W, pixels.
        reference: N×1×H×W, pixels.
        side: ``NEARER`` counts only disparities that are too large, and ``FARTHER`` only those that are too small.

    Examples:
        >>> disparity, reference = torch.tensor([[30.0, 10.0, 105.0], [20.0, 20.0, 100.0]])
        >>> smooth_errors(disparity, reference, NEARER).round(decimals=2).tolist()
        [1.0, 0.0, 0.5]
    """
    difference = disparity - reference
    error = difference.abs() if side == EITHER else side * difference
    margin = error - (0.05 * reference).clamp(min=3)
    return torch.sigmoid(margin.clamp(-_SATURATED, _SATURATED))


@dataclass
class ErrorAscent:
    """Takes steps that increase the :func:`smooth_errors` of the networks on random crops.

    Attributes:
        networks: the networks to attack together.
        pairs: the pairs to draw from.
        batch: the number of crops per step.
        crop_size: (h, w) in pixels, see :class:`~supcore.attack.crops.RandomCrops`.
    """

    networks: Sequence[StereoNetwork]
    pairs: ReferencePairs
    batch: int
    crop_size: tuple[int, int]

    def step(self, sup: StereoPerturbation, velocity: Tensor, side: int, length: float, seed: int) -> Tensor:
        """Update the tiles and their velocity in place, and return the smooth D1 before the update, in [0, 1].

        Args:
            sup: the perturbation, on the device of the networks.
            velocity: 2×3×h×w, the momentum buffer.
            side: see :func:`smooth_errors`.
            length: the mean change of an element, in units of epsilon.
            seed: the seed of the pairs, the crops and the networks' random numbers.
        """
        generator = torch.Generator().manual_seed(seed)
        left, right, references = self._crops(sup.size, generator)

        losses = []
        velocity *= MOMENTUM
        with forked_random_state(left.device, seed):
            for network, reference in zip(self.networks, references.split(1, dim=1), strict=True):
                passes = Passes.of(network)
                loss_of = partial(_smooth_d1, passes, reference, side, generator)
                loss, of_views = passes.gradients(loss_of, *sup(left, right), exact=False)
                gradients = [gradient.sum(dim=0) for gradient in of_views]
                # A network that returns NaN has no gradient on this crop, and its pixels are already wrong.
                velocity += direction_of(mean_over_tiles(gradients, sup.size).nan_to_num(0, 0, 0))
                losses.append(loss.nan_to_num(1))

        sup.left, sup.right = torch.stack((sup.left, sup.right)) + length * sup.epsilon * change_along(velocity)
        sup.project()
        return torch.stack(losses).mean()

    def _crops(self, tile_size: tuple[int, int], generator: torch.Generator) -> list[Tensor]:
        """Draw a batch: both views, N×3×h×w in [0, 1], and the references of the K networks, N×K×h×w in pixels."""
        items = [self.pairs.draw(generator) for _ in range(self.batch)]
        parts = [torch.cat(maps) for maps in zip(*items, strict=True)]
        crop_size = usable_crop_size(self.crop_size, self.networks)
        if crop_size is None:
            return parts
        crop = RandomCrops(parts[0].shape, crop_size, tile_size, generator)
        return [crop(maps) for maps in parts]


def _smooth_d1(
    passes: Passes, reference: Tensor, side: int, generator: torch.Generator, left: Tensor, right: Tensor
) -> Tensor:
    """Return the mean of :func:`smooth_errors` for N×3×h×w perturbed views and their N×1×h×w reference."""
    output = passes.output(left, right, generator, finest_only=True)
    # The left border has no match in the right view, so no perturbation can be learned there.
    counts = valid_pixels(reference) & (reference <= torch.arange(left.shape[3], device=left.device))
    known = torch.where(counts, reference, 0)
    errors = output.smooth_error(partial(smooth_errors, reference=known, side=side))
    return (errors * counts).sum() / counts.sum().clamp(min=1)


def direction_of(gradient: Tensor) -> Tensor:
    """Convert the 2×3×h×w gradient of the tiles to a direction in which every band of rows has a similar weight.

    Without this normalization, the sky would dominate a tall tile, because it is the easiest region to attack.
    """
    gray = gradient.mean(dim=1, keepdim=True)
    gradient = _with_unit_mean(torch.lerp(gradient, gray, _GRAY_SHARE))
    row_sizes = gradient.abs().mean(dim=(0, 1, 3))
    band_sizes = F.avg_pool1d(F.pad(row_sizes[None], (_BAND // 2, _BAND // 2), mode="replicate"), _BAND, stride=1)
    return gradient / (band_sizes.view(-1, 1) + _FLOOR)


def change_along(velocity: Tensor) -> Tensor:
    """Return the change of the tiles in a step of length 1, in which the average element moves by about 1."""
    return _with_unit_mean(velocity).clamp(-_MOST_TIMES_MEAN, _MOST_TIMES_MEAN)


def _with_unit_mean(values: Tensor) -> Tensor:
    """Scale a tensor to a mean absolute value of 1. Zeros stay zero."""
    return values / values.abs().mean().clamp(min=torch.finfo(values.dtype).tiny)
