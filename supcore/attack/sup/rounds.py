"""What the short and the long rounds of ``multistart`` share: taking a round, validating it, and checkpoints."""

from abc import ABC, abstractmethod
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial

import torch
from torch import Tensor

from supcore.attack.options import SupOptions
from supcore.attack.search_utils import fitted
from supcore.attack.sup.ascent_state import AscentState, Best, Round
from supcore.attack.sup.error_ascent import ErrorAscent, Move
from supcore.attack.sup.optimization_state import Row, history_row
from supcore.attack.sup.reference_pairs import Pairs, ReferencePairs
from supcore.attack.sup.starts import Start
from supcore.attack.sup.validation import SupValidator
from supcore.evaluation.conditions import Batch, Views
from supcore.networks import StereoNetwork
from supcore.perturbation import StereoPerturbation
from supcore.utils.runtime.device import forked_random_state, upload
from supcore.utils.runtime.seeding import derived_seed

CHECKPOINT_EVERY = 64  # steps; a step of all starts in one batch counts once

Crops = tuple[Tensor, Tensor, Tensor]  # both views, N×3×h×w in [0, 1], and the K networks' references, N×K×h×w in px


@dataclass
class Search:
    """The parts of one optimization that all of its rounds use.

    Attributes:
        networks: the networks to attack together.
        sup: provides epsilon, the image size, and the size of new tiles.
        options: the options.
        state: the progress, which the rounds update.
        ascent: takes the steps.
        save: writes a checkpoint of the state.
        progress: called for every step with its number over all starts, and the latest row of the history.
        validator: measures tiles on the current validation pairs, see :meth:`validate_on`.
    """

    networks: Sequence[StereoNetwork]
    sup: StereoPerturbation
    options: SupOptions
    state: AscentState
    ascent: ErrorAscent
    save: Callable[[], object]
    progress: Callable[[int, Row], object] | None
    validator: SupValidator | None = None

    @property
    def device(self) -> torch.device:
        """The device of the networks."""
        return self.networks[0].device

    def validate_on(self, pairs: Pairs) -> None:
        """Select the pairs for the following validations."""
        references = ReferencePairs(self.networks, pairs, self.sup.image_size)
        padded = [references.padded(index) for index in range(len(pairs))]
        with forked_random_state(self.device, derived_seed(self.options.seed, "validation")):
            self.validator = SupValidator(self.networks, padded, self.options.target, self.options.batch)
        self.state.chosen_by = self.validator.score_column

    def validated(self, tiles: Sequence[Tensor]) -> list[Row]:
        """Return the validation results of each of the 2×3×h×w tiles."""
        if not tiles:
            return []
        assert self.validator is not None
        with forked_random_state(self.device, derived_seed(self.options.seed, "validation")):
            return self.validator.of_all([partial(_perturbed, upload(each, self.device)) for each in tiles])

    def largest_tile(self) -> tuple[int, int]:
        """Return the smallest (h, w) of a crop that contains the tiles of every start."""
        sizes = [self.sup.size, *(start.tiles.shape[2:] for start in self.state.starts)]
        return max(height for height, _ in sizes), max(width for _, width in sizes)


class Rounds(ABC):
    """One phase of an optimization. A subclass plans its rounds, and defines their steps."""

    def __init__(self, search: Search) -> None:
        self._search = search
        self._state = search.state
        self._options = search.options
        self._epsilon = search.sup.epsilon

    @abstractmethod
    def _moves(self, starts: Sequence[Start], length: int, step: int) -> list[Move]:
        """Return the step with this index of each start, in a round of this length."""

    @abstractmethod
    def _results(self, start: Start, length: int) -> list[Tensor]:
        """End a start's round of this length, and return the variants of its 2×3×h×w tiles that are validated."""

    def _take(self, plan: Round) -> None:
        """Take the remaining steps of a round, and validate its starts. :meth:`_close` must follow."""
        search = self._search
        self._state.round = plan
        starts = [self._state.start(number) for number in plan.members]
        interval = min(self._options.checkpoint_every, CHECKPOINT_EVERY)
        if search.device.type == "cpu":
            interval = max(1, interval // len(starts))

        while plan.steps < plan.length:
            steps = range(plan.steps, min(plan.steps + interval, plan.length))
            losses = []
            for start in starts:
                start.tiles = upload(start.tiles, search.device)
                start.velocity = None if start.velocity is None else upload(start.velocity, search.device)
            for step in steps:
                losses.append(torch.stack(search.ascent.step(self._moves(starts, plan.length, step))))
                # The last step of a round is reported after its validation.
                last = min(len(starts) * (step + 1), len(starts) * plan.length - 1)
                for finished in range(len(starts) * step + 1, last + 1):
                    self._report(self._state.steps + finished)
            search.ascent.check()
            _download(starts, torch.stack(losses, dim=1))
            plan.steps = steps.stop
            if plan.steps < plan.length:
                search.save()
        self._validate(plan.members, plan.length)

    def _close(self) -> None:
        """Save and report the round that has been taken."""
        self._state.round = None
        self._search.save()
        self._report(self._state.steps)

    def _validate(self, numbers: Sequence[int], length: int) -> None:
        """Validate starts after a round of this length, and record them as if they had taken it one after the other."""
        state = self._state
        starts = [state.start(number) for number in numbers]
        variants = [self._results(start, length) for start in starts]
        results = iter(self._search.validated([tiles for of_start in variants for tiles in of_start]))

        for number, start, of_start in zip(numbers, starts, variants, strict=True):
            validated = [(tiles, next(results)) for tiles in of_start]
            tiles, result = max(validated, key=lambda each: each[1][state.chosen_by])
            self._keep_snapshots(state.steps + length - 1)
            state.steps += length
            start.score = result[state.chosen_by]
            if start.errors is not None:
                start.errors = [*start.errors, start.score]
            row = history_row(state.steps, start.loss / max(length, 1), 0.0, tiles) | result
            state.history.append(row | {"round": state.rounds + 1 if length else 0, "start": number})
            start.loss = 0.0
            if state.best is None or start.score > state.best.score:
                state.best = Best(start.score, state.steps, tiles, number)
            self._keep_snapshots(state.steps)

    def _keep_snapshots(self, step: int) -> None:
        """Keep the strongest tiles so far for every requested step up to this one."""
        for requested in self._options.snapshot_steps:
            if requested <= step and self._state.best is not None:
                self._state.snapshots.setdefault(requested, self._state.best.tiles)

    def _report(self, step: int) -> None:
        if self._search.progress is not None:
            history = self._state.history
            self._search.progress(step, history[-1] if history else {})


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
