"""The optimizer ``multistart``: optimize several initializations briefly, and continue the strongest ones.

A ``spectral`` optimization settles on one frequency within its first steps, and rarely leaves it. ``multistart``
therefore optimizes several initializations, called *starts*, in these rounds, and validates each start in each round:

1. ``screening``: each start begins at zero. Most starts are restricted to a band of horizontal frequencies.
2. ``contenders``: the strongest starts are continued.
3. ``variations``: the vertical frequencies of the strongest start are raised, lowered or mirrored.
4. ``finalists``: the strongest starts are continued, but only one of those that derive from the same screened start.
5. ``refinement``: the strongest start takes the remaining steps.

A new start follows ``spectral``. A continued start has no band, and mainly maximizes D1, see :class:`_D1Attack`.
:func:`~supcore.attack.options.multistart_rounds` divides the steps among the rounds.
"""

from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import partial
from typing import Any

import torch
from torch import Tensor

from supcore.attack.crops import RandomCrops, usable_crop_size
from supcore.attack.options import multistart_rounds
from supcore.attack.sup.frequencies import BandLimitedAttack, has_frequencies, shift_vertical_frequencies
from supcore.attack.sup.run import Candidate, Run, take_step, tiles_of
from supcore.attack.sup.step_rules import divide_by_l1_norm, emphasize_waves
from supcore.attack.sup.two_stages import smooth_d1
from supcore.attack.sup.universal import UniversalAttack
from supcore.networks import StereoNetwork
from supcore.networks.base import StereoOutput
from supcore.perturbation import StereoPerturbation
from supcore.utils.runtime.seeding import torch_generator

# The bands of the screening round, in horizontal periods per 64 px; None is unrestricted. A small budget uses only the
# first entries, and a large budget repeats the list.
_BANDS = (None, (1, 1), (4, 8), (2, 3), (0, 0), None, (9, 32))

_VARIATIONS: dict[str, Callable[[Tensor], Tensor]] = {
    "with higher frequencies": partial(shift_vertical_frequencies, periods=1),
    "with lower frequencies": partial(shift_vertical_frequencies, periods=-1),
    "mirrored": partial(torch.flip, dims=(2,)),
}
_WEIGHT_OF_VARIATION = 2.0  # a variation's momentum buffer is initialized as if this many steps had been taken

# Below this epsilon, the image content dominates the gradient, and the optimization converges slowly. Band-limited
# initializations are therefore screened at up to twice their epsilon, but validated at the true epsilon.
_SCREENING_EPSILON = 0.01

# The weight of the objective of `spectral` next to the smooth D1. Without this term, SUPs with a small epsilon converge
# slowly. A larger weight, such as 0.25, weakens the SUPs for RAFT small.
_WEIGHT_OF_SPECTRAL_LOSS = 0.1

_CACHED_BYTES = 2**28  # size limit of the cache of clean predictions, which all initializations share


@dataclass
class Start:
    """One initialization and its latest state, as stored in the checkpoint.

    Attributes:
        origin: a description of the initialization, for logs and file headers.
        root: the number of the screened start that this start derives from, or its own number.
        tiles: 2×3×h×w, within ±epsilon.
        velocity: 2×3×h×w, the momentum buffer after the latest step.
        band: the lowest and highest number of horizontal periods per 64 px in its first round; None is unrestricted.
    """

    origin: str
    root: int
    tiles: Tensor
    velocity: Tensor
    band: tuple[int, int] | None = None


class _D1Attack(UniversalAttack):
    """The optimizer ``spectral``, with :func:`~supcore.attack.sup.two_stages.smooth_d1` as its main objective.

    The objective of ``spectral`` alone keeps moving pixels that are already wrong, which can lower D1. The smooth D1
    alone has almost no gradient while the errors are small. Unlike the second stage of ``two_stage``, this attack keeps
    the momentum buffer, so that the noisy gradients of a few crops cannot undo the earlier steps.
    """

    def _loss(self, network: StereoNetwork, output: StereoOutput, target: Tensor) -> Tensor:
        return smooth_d1(output, target) + _WEIGHT_OF_SPECTRAL_LOSS * super()._loss(network, output, target)


class Multistart:
    """Runs the rounds of ``multistart``.

    The initializations (starts) are numbered from 1, in the order of their creation. To resume, :meth:`optimize` runs
    from its beginning, but reads the scores of finished steps from the history instead of repeating the steps. Every
    decision must therefore depend only on these scores, and not on the tiles.
    """

    def __init__(self, run: Run) -> None:
        self._run = run
        self._rounds = multistart_rounds(run.step_count)
        self._starts = [Start(**values) for values in run.state.multistart.get("starts", [])]
        self._scores: dict[int, float] = {}  # the latest validation score of each initialization, by its number
        self._step = 0  # the number of steps so far, including steps that were skipped on resuming
        self._round = 0
        self._round_length = 0  # the steps per initialization in the current round
        self._first_batch = 0  # the zero-based index of the current round's first batch
        self._crop_size = usable_crop_size(run.options.crop_size, run.networks)
        self._clean: dict[int, list[Tensor]] = {}  # each network's clean prediction, by the number of the batch

    def optimize(self) -> dict[str, Candidate]:
        """Take the remaining steps, and return the candidate with the highest validation score, keyed by its name."""
        self._screen(self._begin_round("screening"))
        self._continue_leaders(self._begin_round("contenders"))
        self._vary(self._begin_round("variations"))
        self._continue_leaders(self._begin_round("finalists"))
        self._continue_leaders(self._begin_round("refinement"))

        best = self._run.state.best
        number = int(self._row(best["step"])["start"])
        return {f"start {number} ({self._starts[number - 1].origin})": Candidate(**best)}

    # ---- the rounds --------------------------------------------------------------------------------------------------

    def _begin_round(self, name: str) -> int:
        """Begin a round, and return its number of initializations, which is 0 if the budget omits the round."""
        count, length = self._rounds.get(name, (0, 0))
        self._round += count > 0
        self._first_batch += self._round_length
        self._round_length = length
        return count

    def _screen(self, count: int) -> None:
        run = self._run
        zero = torch.zeros(2, 3, *run.perturbation.size)
        bands = [band for band in _BANDS if band is None or has_frequencies(band, run.perturbation.size[1])]
        for index in range(count):
            band = bands[index % len(bands)]
            start = Start(_band_text(band), index + 1, zero, zero, band)
            if index == 0 and run.first_start == "given":
                start = Start("given tiles", 1, tiles_of(run.perturbation), run.state.attack.velocity)
            # Vary the batch order, because initializations with the same band would otherwise give identical results.
            repetitions = sum(bands[earlier % len(bands)] == band for earlier in range(index))
            self._advance(self._add(start), is_new=True, skipped_batches=3 * repetitions)

    def _continue_leaders(self, count: int) -> None:
        for number in self._leaders(count):
            self._advance(number, is_new=False)

    def _vary(self, count: int) -> None:
        leaders = self._leaders(count)
        for index in range(count):
            rank, variation = divmod(index, len(_VARIATIONS))
            name, change = list(_VARIATIONS.items())[variation]
            parent = self._starts[leaders[rank] - 1]
            tiles = self._run.perturbation.epsilon * emphasize_waves(change(parent.tiles)).sign()
            velocity = _WEIGHT_OF_VARIATION * divide_by_l1_norm(tiles)
            start = replace(parent, origin=f"start {leaders[rank]} {name}", tiles=tiles, velocity=velocity)
            self._advance(self._add(start), is_new=True)

    def _leaders(self, count: int) -> list[int]:
        """Return the numbers of the strongest initializations, at most one per ``root``. Ties favor the earlier one."""
        by_root: dict[int, int] = {}
        for number in sorted(self._scores, key=lambda number: -self._scores[number]):
            by_root.setdefault(self._starts[number - 1].root, number)
        return list(by_root.values())[:count]

    def _add(self, start: Start) -> int:
        """Add an initialization, unless the checkpoint already contains it, and return its number."""
        number = len(self._scores) + 1
        self._scores[number] = -1.0
        if number > len(self._starts):
            self._starts.append(start)
        return number

    # ---- the steps of one initialization -----------------------------------------------------------------------------

    def _advance(self, number: int, is_new: bool, skipped_batches: int = 0) -> None:
        """Take the remaining steps of one initialization in the current round, and update its score.

        Args:
            number: the number of the initialization.
            is_new: whether this is its first round, whose steps follow ``spectral`` within its band.
            skipped_batches: this many of the round's first batches are moved to its end.
        """
        run = self._run
        length = self._round_length
        finished = run.step - self._step
        self._step += length
        if finished < length:
            start = self._starts[number - 1]
            attack = self._attack(start, is_new)
            order = [(skipped_batches + index) % length for index in range(length)]
            batches = [(self._first_batch + index) % len(run.batches) + 1 for index in order]
            for batch, left, right in run.views(batches[finished:]):
                loss = take_step(attack, run.options.seed, batch, *self._inputs(attack, batch, left, right))
                finished += 1
                start.tiles = tiles_of(attack.perturbation)
                if attack.perturbation.epsilon != run.perturbation.epsilon:
                    start.tiles = run.perturbation.epsilon * start.tiles.sign()
                start.velocity = attack.velocity
                run.perturbation.left, run.perturbation.right = start.tiles
                run.state.multistart = {"starts": [vars(each) for each in self._starts]}
                validates = finished % run.options.checkpoint_every == 0 or finished == length
                run.end_step(loss, validates=validates, labels={"round": self._round, "start": number})
        self._scores[number] = self._row(self._step)[run.state.score_column]

    def _attack(self, start: Start, is_new: bool) -> UniversalAttack:
        """Create the attack that continues an initialization in the current round."""
        run = self._run
        options = run.options
        epsilon = run.perturbation.epsilon
        tiles = start.tiles.to(run.device)
        if self._round == 1 and start.band is not None:
            epsilon = max(epsilon, min(2 * epsilon, _SCREENING_EPSILON))
            tiles = epsilon * tiles.sign()

        sup = StereoPerturbation(run.perturbation.size, run.perturbation.image_size, epsilon)
        attack: UniversalAttack
        if is_new:
            attack = BandLimitedAttack(run.networks, sup, start.band, options.momentum, options.target)
        else:
            attack = _D1Attack(run.networks, sup, step_rule="spectral", momentum=options.momentum, goal=options.target)
        # The constructors would round given tiles to ±epsilon, so the state is restored afterwards.
        sup.left, sup.right = tiles
        attack.velocity = start.velocity
        return attack

    def _inputs(
        self, attack: UniversalAttack, batch: int, left: Tensor, right: Tensor
    ) -> tuple[Tensor, Tensor, list[Tensor]]:
        """Crop a batch, and return its views and each network's clean prediction, which all initializations share."""
        run = self._run
        attack.generator = torch_generator(run.options.seed, "shared batch", batch)
        clean = run.stored_clean(batch)
        if self._crop_size is not None:
            crop = RandomCrops(left.shape, self._crop_size, run.perturbation.size, attack.generator)
            left = crop(left)
            right = crop(right)
            clean = None  # the prediction for a crop differs from the crop of a prediction
        clean = clean or self._clean.get(batch)
        if clean is None:
            clean = attack._predict(left, right)
            if (len(self._clean) + 1) * sum(prediction.nbytes for prediction in clean) <= _CACHED_BYTES:
                self._clean[batch] = clean
        return left, right, clean

    def _row(self, step: int) -> dict[str, Any]:
        return next(row for row in self._run.state.history if row["step"] == step)


def _band_text(band: tuple[int, int] | None) -> str:
    if band is None:
        return "all frequencies"
    lowest, highest = band
    periods = str(lowest) if lowest == highest else f"{lowest} to {highest}"
    return f"horizontal frequency {periods}"
