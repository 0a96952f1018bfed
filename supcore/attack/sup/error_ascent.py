"""One step of gradient ascent for many starts at once. ``multistart`` schedules these steps.

A *short* step is that of the optimizer ``spectral``: it sets every element to ±epsilon, and settles on a frequency
within a few steps. A *long* step moves the elements a little along the gradient of a smooth D1, which keeps gaining for
thousands of steps.
"""

import math
from collections.abc import Sequence
from functools import partial
from itertools import groupby
from operator import itemgetter
from typing import NamedTuple

import torch
import torch.nn.functional as F
from torch import Tensor

from supcore.attack.attacked_networks import own_loss
from supcore.attack.options import SupOptions, step_settings
from supcore.attack.search_utils import fitted
from supcore.attack.sup.starts import EITHER, Start, within_band
from supcore.attack.sup.step_rules import SpectralRule, emphasize_waves, mean_over_tiles
from supcore.attack.sup.universal import nearness
from supcore.data.dataset import StereoPair
from supcore.metrics import valid_pixels
from supcore.networks import StereoNetwork, StereoOutput
from supcore.networks.guard.network import GuardedOutput, trained_part, unguarded
from supcore.networks.passes import Passes
from supcore.networks.passes.batch_size import Batches
from supcore.perturbation import clamp_unit
from supcore.utils.runtime.device import forked_random_state

MOMENTUM = 0.9
_MOST_TIMES_MEAN = 2.0  # no element moves more than this many times as far as the average element
_GRAY_SHARE = 0.7  # most networks respond mainly to brightness, so the gradient is averaged over the colors this much
_BAND = 15  # the number of rows whose gradients are normalized together
_FLOOR = 0.05  # limits the amplification of rows that have almost no gradient, such as rows without ground truth
_SATURATED = 12.0  # beyond this margin in px, the sigmoid would only produce denormal gradients, which are slow
# The weight of the objective of `spectral` next to the smooth D1 in a short step. Without this term, SUPs with a small
# epsilon converge slowly. A larger weight, such as 0.25, weakens the SUPs for RAFT small.
_WEIGHT_OF_SPECTRAL_LOSS = 0.1
_WEIGHT_OF_MARGIN = 0.5  # of a guard's negative margin next to the smooth D1; 0.2 and 1 work about as well


def smooth_errors(disparity: Tensor, reference: Tensor, side: int = EITHER) -> Tensor:
    """Return a differentiable version of :func:`~supcore.metrics.wrong_pixels`, N×1×H×W in (0, 1).

    Args:
        disparity: N×1×H×W, pixels.
        reference: N×1×H×W, pixels.
        side: ``NEARER`` counts only disparities that are too large, and ``FARTHER`` only those that are too small.

    Examples:
        >>> disparity, reference = torch.tensor([[30.0, 10.0, 105.0], [20.0, 20.0, 100.0]])
        >>> smooth_errors(disparity, reference, side=1).round(decimals=2).tolist()
        [1.0, 0.0, 0.5]
    """
    difference = disparity - reference
    error = difference.abs() if side == EITHER else side * difference
    margin = error - (0.05 * reference).clamp(min=3)
    return torch.sigmoid(margin.clamp(-_SATURATED, _SATURATED))


class Move(NamedTuple):
    """The next step of one start.

    Attributes:
        start: the start, whose tensors are on the networks' device. The step updates them.
        left: N×3×h×w crops in [0, 1].
        right: the same shape.
        references: N×K×h×w disparities of the K networks in pixels. A targeted attack approaches them.
        epsilon: the bound of the tiles in this step, in intensity units.
        is_first: whether this is the first round of the start, to which its restrictions apply.
        length: the mean change of an element in a long step, in units of epsilon. None takes a short step.
        seed: the seed of the networks' random numbers.
    """

    start: Start
    left: Tensor
    right: Tensor
    references: Tensor
    epsilon: float
    is_first: bool
    length: float | None
    seed: int


class ErrorAscent:
    """Takes the steps of many starts: one after the other on a CPU, and in one batch on a GPU.

    Args:
        networks: the networks to attack together.
        options: provides the momentum of the short steps, and the target.
        examples: pairs of the images' size, from which the batch size is chosen.
    """

    def __init__(self, networks: Sequence[StereoNetwork], options: SupOptions, examples: Sequence[StereoPair]) -> None:
        _, self._momentum = step_settings(None, "spectral", options.momentum)
        self._is_targeted = options.target is not None
        self._examples = examples
        self._passes = {
            None: [Passes.of(network) for network in networks],
            "main": [Passes.of(unguarded(network)) for network in networks],
            "fallback": [Passes.of(trained_part(network)) for network in networks],
        }
        self._batches: dict[tuple[object, ...], Batches] = {}

    def step(self, moves: Sequence[Move]) -> list[Tensor]:
        """Update each start, and return its scalar loss before the update."""
        losses = []
        for kind, alike in groupby(moves, key=lambda move: (_part_of(move), move.left.shape)):
            if kind not in self._batches:
                pairs = min(passes.evaluation_batches(self._examples).size for passes in self._passes[None])
                self._batches[kind] = Batches(max(1, pairs // kind[1][0]))
            group = list(alike)
            for move, (loss, directions) in zip(group, self._batches[kind].map(self._directions, group), strict=True):
                self._update(move, directions)
                losses.append(loss)
        return losses

    def check(self) -> None:
        """End a round of all passes, see :meth:`~supcore.networks.passes.Passes.check`."""
        for of_part in self._passes.values():
            for passes in of_part:
                passes.check()

    def _directions(self, moves: Sequence[Move]) -> list[tuple[Tensor, list[Tensor]]]:
        """Return the mean loss of each move, and its 2×3×h×w direction for each network, from one pass per network."""
        left = torch.cat([move.left for move in moves])
        right = torch.cat([move.right for move in moves])
        count = len(moves[0].left)
        changes = torch.stack([fitted(move.start.tiles, left.shape[2:]) for move in moves], dim=1)
        changes = changes.repeat_interleave(count, dim=1)
        generator = torch.Generator().manual_seed(moves[0].seed)
        needs_all_maps = self._is_targeted and moves[0].length is None

        def losses_of(passes: Passes, number: int, left: Tensor, right: Tensor) -> Tensor:
            views = clamp_unit(left + changes[0]), clamp_unit(right + changes[1])
            output = passes.output(*views, generator, finest_only=not needs_all_maps)
            losses = []
            for place, move in enumerate(moves):
                own = output.with_maps(itemgetter(slice(place * count, (place + 1) * count)))
                losses.append(self._loss(passes.network, move, own, move.references[:, number, None]))
            return torch.stack(losses)

        losses = []
        directions: list[list[Tensor]] = [[] for _ in moves]
        for number, passes in enumerate(self._passes[_part_of(moves[0])]):
            with forked_random_state(left.device, moves[0].seed):
                of_moves, gradients = passes.gradients(partial(losses_of, passes, number), left, right, exact=False)
            # A network that returns NaN has no gradient on this crop, and its pixels are already wrong.
            losses.append(of_moves.nan_to_num(1))
            of_views = [view.nan_to_num(0, 0, 0).unflatten(0, (len(moves), count)).sum(dim=1) for view in gradients]
            for move, of_move, *views in zip(moves, directions, *of_views, strict=True):
                of_move.append(_direction(move, views))
        return list(zip(torch.stack(losses).mean(dim=0), directions, strict=True))

    def _loss(self, network: StereoNetwork, move: Move, output: StereoOutput, reference: Tensor) -> Tensor:
        """Return the loss that an untargeted attack raises, and a targeted attack lowers."""
        if move.length is not None:
            # The left border has no match in the right view, so no perturbation can be learned there.
            columns = torch.arange(reference.shape[3], device=reference.device)
            counts = valid_pixels(reference) & (reference <= columns)
            known = torch.where(counts, reference, 0)
            errors = output.smooth_error(partial(smooth_errors, reference=known, side=move.start.side))
            if move.start.evades_check and isinstance(output, GuardedOutput):
                errors = errors + _WEIGHT_OF_MARGIN * output.margin.clamp(max=0)
            return (errors * counts).sum() / counts.sum().clamp(min=1)

        # The smooth D1 has almost no gradient while the errors are small. The other objective keeps moving pixels that
        # are already wrong, which can lower D1.
        spectral = own_loss(network, output, reference) if self._is_targeted else nearness(output, reference)
        if move.is_first:
            return spectral
        return share_beyond_3_px(output, reference) + _WEIGHT_OF_SPECTRAL_LOSS * spectral

    def _update(self, move: Move, directions: Sequence[Tensor]) -> None:
        start = move.start
        direction = sum(directions[1:], directions[0]) / len(directions)
        if self._is_targeted:
            direction = -direction
        momentum = self._momentum if move.length is None else MOMENTUM
        start.velocity = direction if start.velocity is None else momentum * start.velocity + direction
        if move.length is None:
            start.tiles = _spectral(move).next_tiles(start.tiles, start.velocity)
            return
        if start.favors_waves:
            change = _with_unit_mean(emphasize_waves(start.velocity))
        else:
            change = change_along(start.velocity)
        start.tiles = (start.tiles + move.length * move.epsilon * change).clamp(-move.epsilon, move.epsilon)


def _part_of(move: Move) -> str | None:
    return move.start.part if move.is_first else None


def _spectral(move: Move) -> SpectralRule:
    _, _, height, width = move.start.tiles.shape
    return SpectralRule(math.inf, move.epsilon, (height, width))


def _direction(move: Move, gradients: Sequence[Tensor]) -> Tensor:
    """Convert the 3×H×W gradients of both views to the 2×3×h×w direction of a start."""
    rule = _spectral(move)
    if move.length is not None:
        return direction_of(mean_over_tiles(gradients, rule.tile_size))
    direction = rule.direction(gradients)
    return within_band(direction, move.start.band) if move.is_first and move.start.band else direction


def share_beyond_3_px(output: StereoOutput, reference: Tensor) -> Tensor:
    """Return a smooth fraction of the pixels that are over 3 px from a positive N×1×H×W reference, in either direction.

    Examples:
        >>> output = StereoOutput(torch.tensor([13.0, 90.0, 5.0]))
        >>> round(float(share_beyond_3_px(output, torch.tensor([10.0, 10.0, 0.0]))), 3)
        0.75
    """
    valid = valid_pixels(reference)

    def is_wrong(disparity: Tensor) -> Tensor:
        return torch.sigmoid(torch.where(valid, disparity - reference, 0).abs() - 3)

    return (output.smooth_error(is_wrong) * valid).sum() / valid.sum().clamp(min=1)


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
