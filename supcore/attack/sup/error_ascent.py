"""One step of gradient ascent for many starts at once. ``short_rounds`` and ``long_rounds`` define their steps."""

from abc import ABC, abstractmethod
from collections.abc import Sequence
from dataclasses import dataclass
from functools import partial
from itertools import groupby
from operator import itemgetter

import torch
import torch.nn.functional as F
from torch import Tensor

from supcore.attack.search_utils import fitted
from supcore.attack.sup.starts import EITHER, Start
from supcore.data.dataset import StereoPair
from supcore.networks import StereoNetwork, StereoOutput
from supcore.networks.guard.network import trained_part, unguarded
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


@dataclass(frozen=True)
class Move(ABC):
    """The next step of one start.

    Attributes:
        start: the start, whose tensors are on the networks' device. The step updates them.
        left: N×3×h×w crops in [0, 1].
        right: the same shape.
        references: N×K×h×w disparities of the K networks in pixels. A targeted attack approaches them.
        epsilon: the bound of the tiles in this step, in intensity units.
        momentum: the decay factor of the start's velocity.
        is_first: whether this is the first round of the start, to which its restrictions apply.
        is_targeted: whether the step lowers the loss, instead of raising it.
        seed: the seed of the networks' random numbers.
    """

    start: Start
    left: Tensor
    right: Tensor
    references: Tensor
    epsilon: float
    momentum: float
    is_first: bool
    is_targeted: bool
    seed: int

    @property
    def part(self) -> str | None:
        """The part of a guarded network that the step attacks; None is the whole network."""
        return self.start.part if self.is_first else None

    @property
    def needs_all_maps(self) -> bool:
        """Whether :meth:`loss` reads the auxiliary maps."""
        return False

    @abstractmethod
    def loss(self, network: StereoNetwork, output: StereoOutput, reference: Tensor) -> Tensor:
        """Return the scalar loss of a network's output for the crops, given its N×1×h×w reference in pixels."""

    @abstractmethod
    def direction(self, gradients: Sequence[Tensor]) -> Tensor:
        """Convert the 3×H×W gradients of both views to the 2×3×h×w direction of the start."""

    @abstractmethod
    def next_tiles(self, velocity: Tensor) -> Tensor:
        """Return the start's 2×3×h×w tiles after the step, given its new velocity of that shape."""

    def update(self, directions: Sequence[Tensor]) -> None:
        """Update the velocity and the tiles of the start with the :meth:`direction` of each network."""
        start = self.start
        direction = sum(directions[1:], directions[0]) / len(directions)
        if self.is_targeted:
            direction = -direction
        start.velocity = direction if start.velocity is None else self.momentum * start.velocity + direction
        start.tiles = self.next_tiles(start.velocity)


class ErrorAscent:
    """Takes the steps of many starts: one after the other on a CPU, and in one batch on a GPU.

    Args:
        networks: the networks to attack together.
        example: a pair of the images' size, from which the batch size is chosen.
    """

    def __init__(self, networks: Sequence[StereoNetwork], example: StereoPair) -> None:
        self._example = example
        self._passes = {
            None: [Passes.of(network) for network in networks],
            "main": [Passes.of(unguarded(network)) for network in networks],
            "fallback": [Passes.of(trained_part(network)) for network in networks],
        }
        self._batches: dict[tuple[object, ...], Batches] = {}

    def step(self, moves: Sequence[Move]) -> list[Tensor]:
        """Update each start, and return its scalar loss before the update."""
        losses = []
        for kind, alike in groupby(moves, key=lambda move: (move.part, move.left.shape)):
            if kind not in self._batches:
                pairs = min(passes.evaluation_batches([self._example]).size for passes in self._passes[None])
                self._batches[kind] = Batches(max(1, pairs // kind[1][0]))
            group = list(alike)
            for move, (loss, directions) in zip(group, self._batches[kind].map(self._directions, group), strict=True):
                move.update(directions)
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

        def losses_of(passes: Passes, number: int, left: Tensor, right: Tensor) -> Tensor:
            views = clamp_unit(left + changes[0]), clamp_unit(right + changes[1])
            output = passes.output(*views, generator, finest_only=not moves[0].needs_all_maps, exact=False)
            losses = []
            for place, move in enumerate(moves):
                own = output.with_maps(itemgetter(slice(place * count, (place + 1) * count)))
                losses.append(move.loss(passes.network, own, move.references[:, number, None]))
            return torch.stack(losses)

        losses = []
        directions: list[list[Tensor]] = [[] for _ in moves]
        for number, passes in enumerate(self._passes[moves[0].part]):
            with forked_random_state(left.device, moves[0].seed):
                of_moves, gradients = passes.gradients(partial(losses_of, passes, number), left, right, exact=False)
            # A network that returns NaN has no gradient on this crop, and its pixels are already wrong.
            losses.append(of_moves.nan_to_num(1))
            of_views = [view.nan_to_num(0, 0, 0).unflatten(0, (len(moves), count)).sum(dim=1) for view in gradients]
            for move, of_move, *views in zip(moves, directions, *of_views, strict=True):
                of_move.append(move.direction(views))
        return list(zip(torch.stack(losses).mean(dim=0), directions, strict=True))


def direction_of(gradient: Tensor) -> Tensor:
    """Convert the 2×3×h×w gradient of the tiles to a direction in which every band of rows has a similar weight.

    Without this normalization, the sky would dominate a tall tile, because it is the easiest region to attack.
    """
    gray = gradient.mean(dim=1, keepdim=True)
    gradient = with_unit_mean(torch.lerp(gradient, gray, _GRAY_SHARE))
    row_sizes = gradient.abs().mean(dim=(0, 1, 3))
    band_sizes = F.avg_pool1d(F.pad(row_sizes[None], (_BAND // 2, _BAND // 2), mode="replicate"), _BAND, stride=1)
    return gradient / (band_sizes.view(-1, 1) + _FLOOR)


def change_along(velocity: Tensor) -> Tensor:
    """Return the change of the tiles in a step of length 1, in which the average element moves by about 1."""
    return with_unit_mean(velocity).clamp(-_MOST_TIMES_MEAN, _MOST_TIMES_MEAN)


def with_unit_mean(values: Tensor) -> Tensor:
    """Scale a tensor to a mean absolute value of 1. Zeros stay zero."""
    return values / values.abs().mean().clamp(min=torch.finfo(values.dtype).tiny)
