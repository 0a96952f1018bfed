"""The long rounds of ``multistart``, which continue an attack until its error has stopped growing.

A long step moves the elements a little along the gradient of a smooth D1, which keeps gaining for thousands of steps
on a defended network. The rounds double in length, see ``schedule``, and in each, the step size falls to zero. The
strongest tiles so far compete with screened stripes and with new starts from zero. If their error is already decided,
only the stronger of these tiles and the stripes takes one round.
"""

import math
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from functools import partial
from itertools import product

import torch
from torch import Tensor

from supcore.attack.crops import RandomCrops, usable_crop_size
from supcore.attack.options import DECIDED_ERROR, FIRST_ROUND, SEARCHED_PAIRS, Convergence, default_breadth
from supcore.attack.screening import SearchContext
from supcore.attack.search_utils import evenly_spaced
from supcore.attack.sup import schedule
from supcore.attack.sup.ascent_state import LongPlan, Round
from supcore.attack.sup.error_ascent import MOMENTUM, Move, change_along, direction_of, smooth_errors, with_unit_mean
from supcore.attack.sup.reference_pairs import Pairs, ReferencePairs, usable_pairs
from supcore.attack.sup.rounds import Crops, Rounds, Search
from supcore.attack.sup.starts import Start, stripe_start, zero_starts
from supcore.attack.sup.step_rules import emphasize_waves, mean_over_tiles
from supcore.metrics import valid_pixels
from supcore.networks import StereoNetwork, StereoOutput
from supcore.networks.guard.network import GuardedNetwork, GuardedOutput
from supcore.networks.passes import Passes
from supcore.utils.runtime.device import forked_random_state
from supcore.utils.runtime.seeding import derived_seed, numpy_generator

LONGEST_STEP = 0.2  # the mean change of an element in the first step of a round, in units of epsilon
# Beyond this many steps, the step size falls with the square root of a round's length, because the noise of so many
# steps would erase the earlier rounds.
_LONG_ROUND = 256
_WEIGHT_OF_MARGIN = 0.5  # of a guard's negative margin next to the smooth D1; 0.2 and 1 work about as well


@dataclass(frozen=True)
class LongMove(Move):
    """A step that changes an element by ``length`` on average, in units of epsilon."""

    length: float

    def loss(self, network: StereoNetwork, output: StereoOutput, reference: Tensor) -> Tensor:
        """Return a smooth D1 as a fraction, on the side that the start seeks."""
        # The left border has no match in the right view, so no perturbation can be learned there.
        columns = torch.arange(reference.shape[3], device=reference.device)
        counts = valid_pixels(reference) & (reference <= columns)
        known = torch.where(counts, reference, 0)
        errors = output.smooth_error(partial(smooth_errors, reference=known, side=self.start.side))
        if self.start.evades_check and isinstance(output, GuardedOutput):
            errors = errors + _WEIGHT_OF_MARGIN * output.margin.clamp(max=0)
        return (errors * counts).sum() / counts.sum().clamp(min=1)

    def direction(self, gradients: Sequence[Tensor]) -> Tensor:
        """Return the gradient of the tiles, with a similar weight for every band of rows."""
        _, _, height, width = self.start.tiles.shape
        return direction_of(mean_over_tiles(gradients, (height, width)))

    def next_tiles(self, velocity: Tensor) -> Tensor:
        """Return the tiles after a small change along the velocity."""
        change = with_unit_mean(emphasize_waves(velocity)) if self.start.favors_waves else change_along(velocity)
        return (self.start.tiles + self.length * self.epsilon * change).clamp(-self.epsilon, self.epsilon)


class LongRounds(Rounds):
    """Takes the long rounds, after at least one validation.

    Args:
        search: the optimization.
        most_steps: the limit on the steps of all starts, including those of the short rounds.
        adds_starts: whether stripes and starts from zero compete with the strongest tiles.
    """

    _pairs: ReferencePairs
    _plan: LongPlan

    def __init__(self, search: Search, most_steps: int, adds_starts: bool) -> None:
        super().__init__(search)
        self._most_steps = most_steps
        self._adds_starts = adds_starts and search.options.target is None
        self._is_guarded = any(isinstance(network, GuardedNetwork) for network in search.networks)

    def run(self, training: Pairs, all_pairs: Callable[[], Pairs], validation: Pairs) -> Convergence:
        """Take rounds until the error is decided or has stopped growing, or the next round exceeds the limit.

        Args:
            training: the pairs for an error that is already decided.
            all_pairs: returns the pairs for any other error.
            validation: the pairs on which the earlier rounds were validated.
        """
        search = self._search
        state = self._state
        is_decided = state.strongest.score > DECIDED_ERROR if state.long is None else state.long.is_decided
        training, usable = usable_pairs(training if is_decided else all_pairs(), validation)
        self._pairs = ReferencePairs(search.networks, training, search.sup.image_size, self._options.target)
        if state.long is not None or usable is not validation:
            search.validate_on(usable)
        if state.long is None:
            if usable is not validation:
                (row,) = search.validated([state.strongest.tiles])
                state.best = replace(state.strongest, score=row[state.chosen_by])
            state.long = self._begin(is_decided, usable)
            search.save()
        self._plan = state.long

        while True:
            planned = state.round or self._next_round(len(training))
            if not isinstance(planned, Round):
                return planned
            for passes in map(Passes.of, search.networks):
                passes.expect(planned.length)
            self._take(planned)
            self._close()

    def _begin(self, is_decided: bool, validation: Pairs) -> LongPlan:
        """Add the starts, and choose their crops."""
        search = self._search
        state = self._state
        options = self._options
        breadth = options.breadth or default_breadth(search.device.type)
        new = []
        if self._adds_starts and is_decided:
            self._validate(state.add([self._stripes()]), length=0)
        elif self._adds_starts:
            new.append(self._stripes())
            for stream, start in product(range(breadth), zero_starts(search.sup.size, self._is_guarded)):
                new.append(replace(start, stream=stream))

        best = state.strongest
        continued = Start(f"start {best.start} continued", best.tiles, root=state.start(best.start).root)
        starts = [replace(continued, favors_waves=True)]
        if not is_decided:
            starts += [replace(continued, origin=f"{continued.origin} without waves"), *new]
        state.add([replace(start, errors=[]) for start in starts])

        references = ReferencePairs(search.networks, validation, search.sup.image_size)
        crop_size = usable_crop_size(options.crop_size or references.default_crop_size(), search.networks)
        batch = options.batch if is_decided else options.batch * breadth**2
        return LongPlan(is_decided, batch, crop_size, breadth)

    def _stripes(self) -> Start:
        """Screen stripes on a few training pairs, and return the strongest."""
        search = self._search
        seed = self._options.seed
        scenes = [self._pairs.padded(index) for index in evenly_spaced(range(len(self._pairs)), SEARCHED_PAIRS)]
        with forked_random_state(search.device, derived_seed(seed, "stripes")):
            context = SearchContext(search.networks[0], scenes, self._epsilon)
            return stripe_start(context, search.sup.size, numpy_generator(seed, "stripes"))

    def _next_round(self, pair_count: int) -> Round | Convergence:
        """Return the next round, or the reason why there is none."""
        state = self._state
        errors = {number: start.errors for number, start in enumerate(state.starts, 1) if start.errors is not None}
        slow = {number for number in errors if state.start(number).evades_check}
        members, length = schedule.next_round(errors, pair_count, self._plan.batch, slow)
        room = self._most_steps - state.steps
        has_begun = any(errors.values())
        if state.strongest.score > DECIDED_ERROR and (has_begun or room < FIRST_ROUND):
            return "decided"
        if not members:
            return "converged"
        if room < length:
            return "growing"
        return Round(members[: room // length], length)

    def _moves(self, starts: Sequence[Start], length: int, step: int) -> list[Move]:
        """Return the next steps. The starts of a stream share their crops, so that they compare fairly."""
        step_length = LONGEST_STEP * math.sqrt(min(1, _LONG_ROUND / length)) * (1 - step / length)
        drawn: dict[int, Crops] = {}
        moves: list[Move] = []
        for start in starts:
            seed = derived_seed(self._options.seed, "continuation", length, step, start.stream)
            if seed not in drawn:
                drawn[seed] = self._crops(seed)
            move = LongMove(
                start,
                *drawn[seed],
                epsilon=self._epsilon,
                momentum=MOMENTUM,
                is_first=not start.errors,
                is_targeted=self._options.target is not None,
                seed=seed,
                length=step_length,
            )
            moves.append(move)
        return moves

    def _crops(self, seed: int) -> Crops:
        """Draw the crops of one step."""
        generator = torch.Generator().manual_seed(seed)
        items = [self._pairs.draw(generator) for _ in range(self._plan.batch)]
        left, right, references = map(torch.cat, zip(*items, strict=True))
        if self._plan.crop_size is None:
            return left, right, references
        crop = RandomCrops(left.shape, self._plan.crop_size, self._search.largest_tile(), generator)
        return crop(left), crop(right), crop(references)

    def _results(self, start: Start, length: int) -> list[Tensor]:
        if not length:  # stripes are validated as they are
            return [start.tiles]
        start.velocity = None
        # Rounding strengthens tiles, and allows one-bit storage. It can also expose them to a guard's check.
        rounded = torch.where(start.tiles > 0, self._epsilon, -self._epsilon)
        return [rounded, start.tiles] if self._is_guarded else [rounded]
