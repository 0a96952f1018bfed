"""Continue an attack until its error on validation pairs has stopped growing.

Short attacks suffice for undefended networks, but the error of a defended network grows for thousands of steps. An
ascent also settles early on making the scene appear either nearer or farther, and then stays with the weaker choice as
readily as with the stronger one. Three *starts* therefore compete: the given tiles, and zero tiles for each direction.

The steps are taken in rounds of doubling length. In each round, the step size falls to zero, and the tiles are then
validated. Two starts take the third round, and the weaker of them is dropped as soon as it falls clearly behind.

A guarded network has three more starts, whose first round attacks only its main network or only its fallback. The check
hides each network at many pixels, so an ascent on the guard alone may miss the weaknesses of either. As with any
network, only two starts take the third round.
"""

import math
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, NamedTuple, cast

import torch
from torch import Tensor

from supcore.attack.options import DECIDED_ERROR, MOST_FURTHER_STEPS, Convergence
from supcore.attack.sup.error_ascent import EITHER, FARTHER, LONGEST_STEP, NEARER, ErrorAscent
from supcore.attack.sup.reference_pairs import Pairs, ReferencePairs, usable_pairs
from supcore.networks import StereoNetwork
from supcore.networks.guard.network import GuardedNetwork, trained_part, unguarded
from supcore.networks.passes import Passes, frozen
from supcore.perturbation import StereoPerturbation
from supcore.utils.runtime.seeding import derived_seed

_OF_ANY_NETWORK = {"nearer": NEARER, "farther": FARTHER, "continued": EITHER}
_OF_GUARD = {"main network": NEARER, "fallback, nearer": NEARER, "fallback, farther": FARTHER}
STARTS = _OF_ANY_NETWORK | _OF_GUARD
FIRST_ROUND = 64  # steps
_SHARED_ROUNDS = 2  # the rounds that all starts take; the first round alone ranks them almost at random
# The second-best start takes further rounds while it has this fraction of the leader's error, since it may end higher.
_CLOSE = 0.97
_MOST_ROUNDS_OF_SECOND = 5
# The error has converged if the latest steps have raised it by less than the sum of the two gains. More pairs take
# longer to learn from, so the number of these steps grows with the pairs, within `PATIENCE` and `MOST_PATIENCE`.
PATIENCE = 384
MOST_PATIENCE = 2048
PATIENCE_PER_PAIR = 6
LEAST_GAIN = 0.05  # percentage points
LEAST_RELATIVE_GAIN = 0.01
CHECKPOINT_EVERY = 64  # steps
# Beyond this many steps, the step size falls with the square root of a round's length, because the noise of so many
# steps would erase the earlier rounds.
_LONG_ROUND = 256

_PERIODS = range(32, 129)  # the widths in px to which tiles of the image's width are reduced


@dataclass(frozen=True)
class Continued:
    """The result of :class:`Continuation`.

    Attributes:
        tiles: 2×3×h×w on the CPU, the strongest validated tiles. These may be the given tiles.
        start: the key in ``STARTS`` that the tiles derive from; None for the given tiles.
        step: the number of the step after which they were validated; 0 for the given tiles.
        error: their D1 on the validation pairs, in percent.
        steps: the number of steps of all starts.
        convergence: why the attack has ended.
    """

    tiles: Tensor
    start: str | None
    step: int
    error: float
    steps: int
    convergence: Convergence


class Step(NamedTuple):
    """A finished step, as :meth:`Continuation.run` reports it.

    Attributes:
        number: the number of the step over all starts, from 1.
        start: the key in ``STARTS`` of the start that took the step.
        loss: the mean smooth D1 of the round up to its latest checkpoint, in [0, 1].
        validated: the tiles that were validated after this step, or None within a round.
        is_checkpoint: whether the caller should now save the ``state``.
    """

    number: int
    start: str
    loss: float
    validated: StereoPerturbation | None
    is_checkpoint: bool


class Continuation:
    """Continues a perturbation. Its result depends only on the arguments, even if it is interrupted and resumed.

    Args:
        networks: the networks to attack together. Their errors are averaged.
        given: the strongest perturbation so far. It is not changed.
        training: the pairs to optimize on, see :func:`usable_pairs`. Ground truth is optional.
        validation: the pairs that select the result and end the attack.
        state: an empty dictionary, or the content that this dictionary had at a checkpoint. It is updated in place.
        seed: the seed of the pairs and the crops.
        tile_size: (h, w) of the starts from zero; by default, the size of the given tiles.
        batch: the number of crops per step.
        crop_size: (h, w) in pixels; by default, it depends on the disparities of the validation pairs.
        most_steps: the limit on the steps of all starts. A round that would exceed it is not begun.
    """

    def __init__(
        self,
        networks: Sequence[StereoNetwork],
        given: StereoPerturbation,
        training: Pairs,
        validation: Pairs,
        state: dict[str, Any],
        *,
        seed: int,
        tile_size: tuple[int, int] | None = None,
        batch: int = 1,
        crop_size: tuple[int, int] | None = None,
        most_steps: int = MOST_FURTHER_STEPS,
    ) -> None:
        self._networks = networks
        self._passes = [Passes.of(network) for network in networks]  # keeps their CUDA graphs between the rounds
        self._is_guarded = any(isinstance(network, GuardedNetwork) for network in networks)
        self._given = given
        training, validation = usable_pairs(training, validation)
        self._training = ReferencePairs(networks, training, given.image_size)
        self._validation = ReferencePairs(networks, validation, given.image_size)
        self._state = state
        self._seed = seed
        self._tile_size = tile_size or given.size
        self._batch = batch
        self._crop_size = crop_size
        self._most_steps = most_steps

    def run(self, report: Callable[[Step], object] = lambda step: None) -> Continued:
        """Take the remaining steps, and call ``report`` after each of them."""
        state = self._state
        if not state:
            self._begin()
        crop_size = self._crop_size or self._validation.default_crop_size()
        while (convergence := self._reason_to_end()) is None:
            start, length = cast(tuple[str, int], self._next_round())
            ascent = ErrorAscent(self._attacked_by(start, length), self._training, self._batch, crop_size)
            with frozen(*ascent.networks):
                self._take_round(ascent, start, length, report)
        return Continued(**state["best"], steps=state["steps"], convergence=convergence)

    def _begin(self) -> None:
        tiles = torch.stack((self._given.left, self._given.right)).cpu()
        error = self._error(self._sup(tiles))
        zero = torch.zeros(2, 3, *self._tile_size)
        continued = _one_period(tiles) if tiles.shape[3] > max(self._tile_size[1], *_PERIODS) else tiles
        starts = STARTS if self._is_guarded else _OF_ANY_NETWORK
        self._state.update(
            best={"tiles": tiles, "start": None, "step": 0, "error": error},
            tiles=dict.fromkeys(starts, zero) | {"continued": continued},
            errors={start: [] for start in starts},  # after each round of the start
            steps=0,
            round=None,  # the progress of an unfinished round
        )

    # ---- the schedule, which follows from the errors of the finished rounds ------------------------------------------

    def _next_round(self) -> tuple[str, int] | None:
        """Return the start that takes the next round and the round's number of steps, or None after convergence."""
        errors = self._state["errors"]
        competing = [start for start in STARTS if start in errors]
        finished = 0
        while competing:
            for start in competing:
                if len(errors[start]) == finished:
                    return start, FIRST_ROUND * 2**finished
            finished += 1
            if finished >= _SHARED_ROUNDS:
                competing = self._remaining({start: errors[start][:finished] for start in competing})
        return None

    def _remaining(self, errors: Mapping[str, Sequence[float]]) -> list[str]:
        """Return the starts that take another round, given their D1 in percent after each of the same rounds."""
        leader, *others = sorted(errors, key=lambda start: -errors[start][-1])
        finished = len(errors[leader])
        remaining = [leader]
        for second in others[:1]:
            is_close = errors[second][-1] >= _CLOSE * errors[leader][-1]
            if finished == _SHARED_ROUNDS or (is_close and finished < _MOST_ROUNDS_OF_SECOND):
                remaining.append(second)
        patience = min(max(PATIENCE, PATIENCE_PER_PAIR * len(self._training) // self._batch), MOST_PATIENCE)
        return [start for start in remaining if not _has_stopped_growing(errors[start], patience)]

    def _attacked_by(self, start: str, length: int) -> Sequence[StereoNetwork]:
        """Return the networks whose gradients a start follows in a round of this length."""
        if start not in _OF_GUARD or length > FIRST_ROUND:
            return self._networks
        part = unguarded if start == "main network" else trained_part
        return [part(network) for network in self._networks]

    def _reason_to_end(self) -> Convergence | None:
        if self._state["best"]["error"] > DECIDED_ERROR:
            return "decided"
        next_round = self._next_round()
        if next_round is None:
            return "converged"
        _, length = next_round
        finished_steps = self._state["round"]["steps"] if self._state["round"] else 0
        if self._state["steps"] - finished_steps + length > self._most_steps:
            return "growing"
        return None

    # ---- the steps ---------------------------------------------------------------------------------------------------

    def _take_round(self, ascent: ErrorAscent, start: str, length: int, report: Callable[[Step], object]) -> None:
        state = self._state
        sup = self._sup(state["tiles"][start])
        progress = state["round"] or {"steps": 0, "loss": 0.0, "velocity": torch.zeros(2, 3, *sup.size)}
        progress["velocity"] = progress["velocity"].to(sup.left.device)
        state["round"] = progress
        first_step_length = LONGEST_STEP * math.sqrt(min(1, _LONG_ROUND / length))
        passes = [Passes.of(network) for network in ascent.networks]
        losses = []
        mean_loss = progress["loss"] / max(1, progress["steps"])
        while progress["steps"] < length:
            # All starts see the same crops, so that their comparison is less noisy.
            seed = derived_seed(self._seed, "continuation", length, progress["steps"])
            step_length = first_step_length * (1 - progress["steps"] / length)
            losses.append(ascent.step(sup, progress["velocity"], STARTS[start], step_length, seed))
            progress["steps"] += 1
            state["steps"] += 1
            state["tiles"][start] = torch.stack((sup.left, sup.right))

            # Values are read only at checkpoints, so that the other steps do not wait for a GPU.
            is_checkpoint = progress["steps"] % CHECKPOINT_EVERY == 0
            if is_checkpoint or progress["steps"] == length:
                for each in passes:
                    each.check()
                for loss in torch.stack(losses).tolist():
                    progress["loss"] += loss
                losses = []
                mean_loss = progress["loss"] / progress["steps"]
            validated = self._end_round(start) if progress["steps"] == length else None
            report(Step(state["steps"], start, mean_loss, validated, is_checkpoint))

    def _end_round(self, start: str) -> StereoPerturbation:
        """Validate the tiles of a start, rounded to ±epsilon, which strengthens them and allows one-bit storage."""
        state = self._state
        candidates = [torch.where(state["tiles"][start] > 0, self._given.epsilon, -self._given.epsilon).cpu()]
        if self._is_guarded:  # rounding can also expose the tiles to the check
            candidates.append(state["tiles"][start].cpu())
        error, tiles = max(((self._error(self._sup(each)), each) for each in candidates), key=lambda found: found[0])
        state["errors"][start].append(error)
        state["round"] = None
        if error > state["best"]["error"]:
            state["best"] = {"tiles": tiles, "start": start, "step": state["steps"], "error": error}
        return self._sup(tiles)

    def _error(self, sup: StereoPerturbation) -> float:
        return self._validation.error(sup)

    def _sup(self, tiles: Tensor) -> StereoPerturbation:
        left, right = tiles.to(self._networks[0].device)
        return StereoPerturbation.from_tiles(left, right, self._given.image_size, self._given.epsilon)


def _has_stopped_growing(errors: Sequence[float], patience: int) -> bool:
    """Return whether a start's latest ``patience`` steps or more gained almost nothing, given D1 (%) after each round.

    Examples:
        >>> _has_stopped_growing([10, 12, 13, 14], 384), _has_stopped_growing([10, 12, 13, 13.1], 384)
        (False, True)
        >>> _has_stopped_growing([10, 12, 13, 13.1], 600)
        False
    """
    steps = 0
    for number in range(len(errors) - 1, 0, -1):
        steps += FIRST_ROUND * 2**number
        if steps >= patience:
            before = max(errors[:number])
            return max(errors[number:]) < (1 + LEAST_RELATIVE_GAIN) * before + LEAST_GAIN
    return False


def _one_period(tiles: Tensor) -> Tensor:
    """Crop wide 2×3×h×w tiles, such as stripes, to the width at which they repeat best. Repetitions average noise."""
    mismatches = {width: float((tiles[..., width:] - tiles[..., :-width]).abs().mean()) for width in _PERIODS}
    return tiles[..., : min(mismatches, key=mismatches.__getitem__)]
