"""The optimizer ``multistart``: many starts climb together, and the weaker ones are dropped in rounds.

Every start is validated after each of its rounds. The *short* rounds divide a budget of steps, see
:func:`~supcore.attack.options.multistart_rounds`:

1. ``screening``: starts from zero, most of them within a band of frequencies, and from the strongest given tiles.
2. ``contenders``: the strongest starts.
3. ``variations``: the strongest start with raised, lowered or mirrored vertical frequencies.
4. ``finalists``: the strongest starts, but only one of those that derive from the same start.
5. ``refinement``: the strongest start takes the remaining steps.

Without a number of steps, *long* rounds of doubling length follow, see ``schedule``, because the error of a defended
network grows for thousands of steps. In each, the step size falls to zero. The strongest tiles so far compete with
screened stripes and with new starts from zero. If their error is already decided, only the stronger of these tiles and
the stripes takes one round.
"""

import math
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from itertools import product
from typing import Any, Literal, cast

import numpy as np
import torch
from torch import Tensor

from supcore.attack.crops import RandomCrops, usable_crop_size
from supcore.attack.options import (
    DECIDED_ERROR,
    FIRST_ROUND,
    SEARCHED_PAIRS,
    Convergence,
    SupOptions,
    multistart_rounds,
)
from supcore.attack.screening import SearchContext
from supcore.attack.search_utils import evenly_spaced, fitted
from supcore.attack.sup import schedule
from supcore.attack.sup.error_ascent import ErrorAscent, Move
from supcore.attack.sup.optimization_state import Row, history_row
from supcore.attack.sup.reference_pairs import Pairs, ReferencePairs, usable_pairs
from supcore.attack.sup.run import ordered_batches
from supcore.attack.sup.starts import (
    VARIATIONS,
    Start,
    band_starts,
    given_start,
    stripe_start,
    variation_of,
    zero_starts,
)
from supcore.attack.sup.validation import SupValidator
from supcore.data.dataset import StereoPair
from supcore.data.device_pairs import DevicePairs
from supcore.errors import NoGradientError, SupError
from supcore.evaluation.conditions import Batch, Views
from supcore.networks import StereoNetwork
from supcore.networks.guard.network import GuardedNetwork
from supcore.networks.output_checks import network_name
from supcore.networks.passes import WITHOUT_GRADIENT, Passes, frozen
from supcore.perturbation import StereoPerturbation
from supcore.utils.runtime.device import forked_random_state, upload
from supcore.utils.runtime.seeding import derived_seed, numpy_generator, torch_generator

# Below this epsilon, the image content dominates the gradient, and the optimization converges slowly. Starts within a
# band are therefore screened at up to twice their epsilon, but validated at the true epsilon.
_SCREENING_EPSILON = 0.01
LONGEST_STEP = 0.2  # the mean change of an element in the first step of a long round, in units of epsilon
# Beyond this many steps, the step size falls with the square root of a round's length, because the noise of so many
# steps would erase the earlier rounds.
_LONG_ROUND = 256
CHECKPOINT_EVERY = 64  # steps; a step of all starts in one batch counts once
# On a GPU, the long rounds have this many times the crops per step, and this many copies of each start from zero.
GPU_BATCH = 4
GPU_COPIES = 2
_CACHED_BYTES = 2**28  # for the crops of the short rounds and their clean predictions, which all starts share

Scope = Literal["all", "long rounds", "candidate"]
Crops = tuple[Tensor, Tensor, Tensor]  # both views, N×3×h×w in [0, 1], and the K networks' references, N×K×h×w in px


@dataclass(frozen=True)
class Outcome:
    """The result of :class:`Multistart`.

    Attributes:
        tiles: 2×3×h×w on the CPU, the strongest validated tiles. These may be a candidate, unchanged.
        start: the number and the origin of their start.
        root: the origin of the first start or candidate that they derive from.
        step: the number of steps of all starts when they were validated; 0 for a candidate.
        score: their result on the validation pairs, in percent.
        chosen_by: the column of the history that contains this result.
        convergence: why the long rounds have ended; None without them.
        effort: the ``steps`` of all starts, the number of ``starts``, and the largest ``batch`` of a step.
    """

    tiles: Tensor
    start: str
    root: str
    step: int
    score: float
    chosen_by: str
    convergence: Convergence | None
    effort: dict[str, int]

    def header(self) -> dict[str, Any]:
        """Return the entries that describe the result in the file of its SUP."""
        header = {"start": self.start, "candidates": {self.start: round(self.score, 3)}, "chosen_by": self.chosen_by}
        if self.convergence is not None:
            header["convergence"] = self.convergence
        return header | {"effort": self.effort}


class Multistart:
    """One optimization. Its result depends only on the arguments, even if it is interrupted or its limit is raised.

    Args:
        networks: the networks to attack together. Their errors are averaged.
        sup: provides epsilon, the image size, and the size of new tiles. Nonzero tiles become a start of the screening.
            It is not changed.
        training: the pairs of the short rounds, which have the image size. Ground truth is optional.
        validation: the pairs that select the result and end the attack.
        options: the options. ``continued_steps`` limits the long rounds of all starts.
        state: an empty dictionary, or the content that this dictionary had at a checkpoint. It is updated in place, and
            contains the ``history`` and the ``snapshots``.
        candidates: returns 2×3×h×w CPU tiles of any size by their origin, such as stripes or stored SUPs. All are
            validated, and the strongest are continued. A resumed optimization does not call it again.
        all_pairs: returns the pairs of the long rounds, unless the error is decided; by default, ``training``. They are
            cropped or padded to the image size.
        clean: each network's clean predictions of the training pairs, float32 N×1×H×W. None computes them.
        scope: ``long rounds`` omits the short rounds, and therefore needs a candidate. ``candidate`` also omits the new
            starts of the long rounds.

    Raises:
        SupError: pairs are missing, or the target is not positive at any pixel.
    """

    def __init__(
        self,
        networks: Sequence[StereoNetwork],
        sup: StereoPerturbation,
        training: Pairs,
        validation: Pairs,
        options: SupOptions,
        state: dict[str, Any],
        *,
        candidates: Callable[[], Mapping[str, Tensor]] = dict,
        all_pairs: Callable[[], Pairs] | None = None,
        clean: Sequence[np.ndarray] | None = None,
        scope: Scope = "all",
    ) -> None:
        if not len(training):
            raise SupError("no training pairs for the SUP; choose another split in sups.training")
        if not len(validation):
            raise SupError(
                "multistart needs validation pairs to select the result; choose another split in sups.validation"
            )
        self._networks = networks
        self._device = networks[0].device
        self._sup = sup
        self._training = training
        self._validation = validation
        self._options = options
        self._state = state
        self._candidates = candidates
        self._all_pairs = all_pairs or (lambda: training)
        self._clean = clean
        self._is_guarded = any(isinstance(network, GuardedNetwork) for network in networks)
        self._scope = scope
        self._rounds = multistart_rounds(options.length(len(training))) if scope == "all" else {}
        self._batches = ordered_batches(len(training), options)
        self._device_pairs = DevicePairs(cast(Sequence[StereoPair], training), self._device, options.workers)
        self._shared: dict[int, Crops] = {}
        self._ascent = ErrorAscent(networks, options, [training[0], training[len(training) - 1]])
        if not state:
            state.update(starts=[], history=[], snapshots={}, best={"score": -1.0}, steps=0, rounds=0, round=None)
        self._starts = [Start(**values) for values in state["starts"]]

    def run(
        self, save: Callable[[], object] = lambda: None, progress: Callable[[int, Row], object] | None = None
    ) -> Outcome:
        """Take the remaining steps.

        Args:
            save: called whenever the ``state`` is complete, so that it can be written to a checkpoint.
            progress: called for every step with its number over all starts, and the latest row of the history.
        """
        self._save = save
        self._progress = progress
        state = self._state
        convergence = None
        with frozen(*self._networks):
            if "long" not in state:
                self._validate_on(self._validation)
                if not self._starts:
                    self._end_round(self._add([Start(*each) for each in self._candidates().items()]), length=0)
                while state["rounds"] < len(self._rounds):
                    self._take_round(state["round"] or self._short_round())
            if self._rounds and not any(start.tiles.any() for start in self._starts):
                names = " and ".join(map(network_name, self._networks))
                raise NoGradientError(
                    f"{names}: the gradient is zero everywhere, so the SUP remains zero; {WITHOUT_GRADIENT}"
                )
            if self._options.converges:
                convergence = self._take_long_rounds()

        best = state["best"]
        batch = state.get("long", {}).get("batch", self._options.batch)
        effort = {"steps": state["steps"], "starts": len(self._starts), "batch": batch}
        winner = self._starts[best["start"] - 1]
        name, root = f"start {best['start']} ({winner.origin})", self._starts[winner.root - 1].origin
        return Outcome(best["tiles"], name, root, best["step"], best["score"], state["chosen_by"], convergence, effort)

    # ---- the short rounds --------------------------------------------------------------------------------------------

    def _short_round(self) -> dict[str, Any]:
        """Create any new starts of the next short round, and return its plan."""
        name, (count, length) = list(self._rounds.items())[self._state["rounds"]]
        if name == "screening":
            members = self._add(self._screened_starts(count))
        elif name == "variations":
            leaders = self._leaders(count)
            variations = []
            for index in range(count):
                rank, kind = divmod(index, len(VARIATIONS))
                variations.append(variation_of(self._starts[leaders[rank] - 1], leaders[rank], kind, self._sup.epsilon))
            members = self._add(variations)
        else:
            members = self._leaders(count)
        return {"members": members, "length": length, "steps": 0}

    def _screened_starts(self, count: int) -> list[Start]:
        """Return starts from the strongest candidates, from the given tiles and from zero."""
        epsilon = self._sup.epsilon
        starts = band_starts(count, self._sup.size)
        given = torch.stack((self._sup.left, self._sup.right)).cpu()
        if given.any():
            starts[0] = given_start("given tiles", given, epsilon)

        for place, number in enumerate(self._leaders(count // 2), start=1):
            candidate = self._starts[number - 1]
            starts[-place] = given_start(candidate.origin, candidate.tiles, epsilon, root=number)
        return starts

    def _leaders(self, count: int) -> list[int]:
        """Return the numbers of the strongest starts, at most one per ``root``. Ties favor the earlier one."""
        by_root: dict[int, int] = {}
        for number, start in sorted(enumerate(self._starts, start=1), key=lambda item: -item[1].score):
            by_root.setdefault(start.root, number)
        return list(by_root.values())[:count]

    def _short_move(self, start: Start, length: int, step: int) -> Move:
        """Return a step of a short round, in which all starts share a few batches."""
        finished = self._state["rounds"]
        is_first = start.score < 0
        first_batch = sum(steps for _, steps in list(self._rounds.values())[:finished])
        place = (step + 3 * start.stream) % length if is_first else step
        number = (first_batch + place) % len(self._batches) + 1

        epsilon = self._sup.epsilon
        if finished == 0 and start.band is not None:
            epsilon = max(epsilon, min(2 * epsilon, _SCREENING_EPSILON))
            start.tiles = epsilon * start.tiles.sign()
        seed = derived_seed(self._options.seed, "target noise", number)
        return Move(start, *self._shared_crops(number), epsilon, is_first, None, seed)

    def _shared_crops(self, number: int) -> Crops:
        """Return the batch with this number. Its references derive from the clean predictions of the crops."""
        if number in self._shared:
            return self._shared[number]
        indices = self._batches[number - 1]
        left, right = next(self._device_pairs.batches([indices])).views(self._device)
        generator = torch_generator(self._options.seed, "shared batch", number)
        crop_size = usable_crop_size(self._options.crop_size, self._networks)
        if crop_size is not None:
            left, right = map(RandomCrops(left.shape, crop_size, self._largest_tile(), generator), (left, right))

        maps = []
        for place, network in enumerate(self._networks):
            if self._clean is not None and crop_size is None:  # the prediction for a crop is no crop of a prediction
                maps.append(upload(torch.from_numpy(self._clean[place][indices]), self._device))
                continue
            with forked_random_state(self._device, derived_seed(self._options.seed, "shared batch", number)):
                maps.append(Passes.of(network).predict(left, right, generator, exact=False))
            Passes.of(network).require_finite(maps[-1], is_clean=True)
        references = torch.cat(maps, dim=1)
        crops = (
            left,
            right,
            references if self._options.target is None else self._options.target.disparity(references),
        )
        if (len(self._shared) + 1) * sum(part.nbytes for part in crops) <= _CACHED_BYTES:
            self._shared[number] = crops
        return crops

    def _largest_tile(self) -> tuple[int, int]:
        """Return the smallest (h, w) of a crop that contains the tiles of every start."""
        sizes = [self._sup.size, *(start.tiles.shape[2:] for start in self._starts)]
        return max(height for height, _ in sizes), max(width for _, width in sizes)

    # ---- the long rounds ---------------------------------------------------------------------------------------------

    def _take_long_rounds(self) -> Convergence:
        """Take long rounds until the error is decided or has stopped growing, or the next round exceeds the limit."""
        state = self._state
        options = self._options
        is_new = "long" not in state
        is_decided = state["best"]["score"] > DECIDED_ERROR if is_new else state["long"]["is_decided"]
        training, validation = usable_pairs(self._training if is_decided else self._all_pairs(), self._validation)
        self._pairs = ReferencePairs(self._networks, training, self._sup.image_size, options.target)
        if not is_new or validation is not self._validation:
            self._validate_on(validation)
        if is_new:
            self._begin_long_rounds(is_decided, validation)

        while True:
            errors = {number: start.errors for number, start in enumerate(self._starts, 1) if start.errors is not None}
            slow = {number for number in errors if self._starts[number - 1].evades_check}
            members, length = schedule.next_round(errors, len(training), state["long"]["batch"], slow)
            if state["round"] is None:
                room = options.continued_steps + sum(map(math.prod, self._rounds.values())) - state["steps"]
                has_begun = any(start.errors for start in self._starts)
                if state["best"]["score"] > DECIDED_ERROR and (has_begun or room < FIRST_ROUND):
                    return "decided"
                if not members:
                    return "converged"
                if room < length:
                    return "growing"
                members = members[: room // length]
            for passes in map(Passes.of, self._networks):
                passes.expect(length)
            self._take_round(state["round"] or {"members": members, "length": length, "steps": 0})

    def _begin_long_rounds(self, is_decided: bool, validation: Pairs) -> None:
        """Add the starts of the long rounds, and choose their crops."""
        state = self._state
        options = self._options
        if validation is not self._validation:
            (row,) = self._validated([state["best"]["tiles"]])
            state["best"]["score"] = row[state["chosen_by"]]

        is_gpu = self._device.type != "cpu"
        new = []
        if options.target is None and self._scope != "candidate":
            scenes = [self._pairs.padded(index) for index in evenly_spaced(range(len(self._pairs)), SEARCHED_PAIRS)]
            with forked_random_state(self._device, derived_seed(options.seed, "stripes")):
                context = SearchContext(self._networks[0], scenes, self._sup.epsilon)
                stripes = stripe_start(context, self._sup.size, numpy_generator(options.seed, "stripes"))
            if is_decided:
                self._end_round(self._add([stripes]), length=0)
            else:
                from_zero = zero_starts(self._sup.size, self._is_guarded)
                streams = range(GPU_COPIES if is_gpu else 1)
                new = [stripes, *(replace(start, stream=stream) for stream, start in product(streams, from_zero))]

        best = state["best"]
        continued = Start(f"start {best['start']} continued", best["tiles"], root=self._starts[best["start"] - 1].root)
        starts = [replace(continued, favors_waves=True)]
        if not is_decided:
            starts += [replace(continued, origin=f"{continued.origin} without waves"), *new]
        self._add([replace(start, errors=[]) for start in starts])

        references = ReferencePairs(self._networks, validation, self._sup.image_size)
        state["long"] = {
            "is_decided": is_decided,
            "batch": options.batch * (GPU_BATCH if is_gpu and not is_decided else 1),
            "crop_size": usable_crop_size(options.crop_size or references.default_crop_size(), self._networks),
        }
        self._checkpoint()

    def _long_move(self, start: Start, length: int, step: int, drawn: dict[int, Crops]) -> Move:
        """Return a step of a long round. ``drawn`` keeps its crops, which starts share so that they compare fairly."""
        seed = derived_seed(self._options.seed, "continuation", length, step, start.stream)
        if seed not in drawn:
            generator = torch.Generator().manual_seed(seed)
            items = [self._pairs.draw(generator) for _ in range(self._state["long"]["batch"])]
            left, right, references = map(torch.cat, zip(*items, strict=True))
            drawn[seed] = (left, right, references)
            if self._state["long"]["crop_size"] is not None:
                crop = RandomCrops(left.shape, self._state["long"]["crop_size"], self._largest_tile(), generator)
                drawn[seed] = (crop(left), crop(right), crop(references))
        step_length = LONGEST_STEP * math.sqrt(min(1, _LONG_ROUND / length)) * (1 - step / length)
        return Move(start, *drawn[seed], self._sup.epsilon, not start.errors, step_length, seed)

    # ---- any round ---------------------------------------------------------------------------------------------------

    def _take_round(self, plan: dict[str, Any]) -> None:
        """Take the remaining ``steps`` of a round's ``members``, up to its ``length``, and validate them."""
        state = self._state
        state["round"] = plan
        length = plan["length"]
        starts = [self._starts[number - 1] for number in plan["members"]]
        interval = min(self._options.checkpoint_every, CHECKPOINT_EVERY)
        if self._device.type == "cpu":
            interval = max(1, interval // len(starts))
        while plan["steps"] < length:
            steps = range(plan["steps"], min(plan["steps"] + interval, length))
            losses = []
            for start in starts:
                start.tiles = upload(start.tiles, self._device)
                start.velocity = None if start.velocity is None else upload(start.velocity, self._device)
            for step in steps:
                move = partial(self._long_move, drawn={}) if "long" in state else self._short_move
                losses.append(torch.stack(self._ascent.step([move(start, length, step) for start in starts])))
                self._report(len(starts) * step, len(starts) * (step + 1) - (step + 1 == length))
            self._ascent.check()
            _download(starts, torch.stack(losses, dim=1))
            plan["steps"] = steps.stop
            if steps.stop < length:
                self._checkpoint()

        self._end_round(plan["members"], length)
        state["rounds"] += "long" not in state
        state["round"] = None
        self._checkpoint()
        self._report(-1, 0)

    def _end_round(self, numbers: Sequence[int], length: int) -> None:
        """Validate starts after a round of this length, and record them as if they had taken it one after the other."""
        state = self._state
        epsilon = self._sup.epsilon
        starts = [self._starts[number - 1] for number in numbers]
        variants = []
        for start in starts:
            if "long" not in state:
                start.tiles = epsilon * start.tiles.sign() if length else start.tiles
                variants.append([start.tiles])
                continue
            # Rounding strengthens tiles, and allows one-bit storage. It can also expose them to a guard's check.
            rounded = torch.where(start.tiles > 0, epsilon, -epsilon)
            variants.append([rounded, start.tiles] if self._is_guarded else [rounded])
            start.velocity = None
        results = iter(self._validated([tiles for of_start in variants for tiles in of_start]))

        for number, start, of_start in zip(numbers, starts, variants, strict=True):
            validated = [(tiles, next(results)) for tiles in of_start]
            tiles, result = max(validated, key=lambda each: each[1][state["chosen_by"]])
            self._keep_snapshots(state["steps"] + length - 1)
            state["steps"] += length
            start.score = result[state["chosen_by"]]
            if start.errors is not None:
                start.errors.append(start.score)
            row = history_row(state["steps"], start.loss / max(length, 1), 0.0, tiles) | result
            state["history"].append(row | {"round": state["rounds"] + 1 if length else 0, "start": number})
            start.loss = 0.0
            if start.score > state["best"]["score"]:
                state["best"] = {"score": start.score, "step": state["steps"], "tiles": tiles, "start": number}
            self._keep_snapshots(state["steps"])

    def _keep_snapshots(self, step: int) -> None:
        """Keep the strongest tiles so far for every requested step up to this one."""
        for requested in self._options.snapshot_steps:
            if requested <= step and "tiles" in self._state["best"]:
                self._state["snapshots"].setdefault(requested, self._state["best"]["tiles"])

    def _validate_on(self, pairs: Pairs) -> None:
        references = ReferencePairs(self._networks, pairs, self._sup.image_size)
        padded = [references.padded(index) for index in range(len(pairs))]
        with forked_random_state(self._device, derived_seed(self._options.seed, "validation")):
            self._validator = SupValidator(self._networks, padded, self._options.target, self._options.batch)
        self._state["chosen_by"] = self._validator.score_column

    def _validated(self, tiles: Sequence[Tensor]) -> list[Row]:
        if not tiles:
            return []
        with forked_random_state(self._device, derived_seed(self._options.seed, "validation")):
            return self._validator.of_all([partial(_perturbed, upload(each, self._device)) for each in tiles])

    def _add(self, starts: Sequence[Start]) -> list[int]:
        """Add starts, and return their numbers, which begin at 1."""
        numbers = []
        for start in starts:
            numbers.append(len(self._starts) + 1)
            self._starts.append(replace(start, root=start.root or numbers[-1]))
        return numbers

    def _checkpoint(self) -> None:
        self._state["starts"] = [dict(vars(start)) for start in self._starts]
        self._save()

    def _report(self, first: int, last: int) -> None:
        """Report the steps after ``first`` up to ``last``, counted from the latest validation."""
        if self._progress is None:
            return
        history = self._state["history"]
        for step in range(first + 1, last + 1):
            self._progress(self._state["steps"] + step, history[-1] if history else {})


def _perturbed(tiles: Tensor, batch: Batch) -> Views:
    left, right = fitted(tiles, batch.left.shape[2:])
    return (batch.left + left).clamp(0, 1), (batch.right + right).clamp(0, 1)


def _download(starts: Sequence[Start], losses: Tensor) -> None:
    """Copy the tensors of the starts to the CPU at once, and add their losses, which have one row per start."""
    tensors = [losses]
    for start in starts:
        assert start.velocity is not None
        tensors += [start.tiles, start.velocity]
    flat = torch.cat([tensor.flatten().to(starts[0].tiles.dtype) for tensor in tensors]).cpu()
    parts = flat.split([tensor.numel() for tensor in tensors])
    on_cpu = iter(part.view(tensor.shape).clone() for part, tensor in zip(parts, tensors, strict=True))
    for start, own in zip(starts, next(on_cpu).tolist(), strict=True):
        start.tiles, start.velocity = next(on_cpu), next(on_cpu)
        for loss in own:
            start.loss += loss
