"""The optimizer ``multistart``: many starts climb together, and the weaker ones are dropped in rounds.

Every start is validated after each of its rounds. The ``short_rounds`` divide a budget of steps. Without a number of
steps, the ``long_rounds`` follow until the error has stopped growing. Both update one ``ascent_state``.
"""

import math
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Literal

import numpy as np
from torch import Tensor

from supcore.attack.options import Convergence, SupOptions, multistart_rounds
from supcore.attack.sup.ascent_state import AscentState
from supcore.attack.sup.error_ascent import ErrorAscent
from supcore.attack.sup.long_rounds import LongRounds
from supcore.attack.sup.optimization_state import Row
from supcore.attack.sup.reference_pairs import Pairs
from supcore.attack.sup.rounds import Search
from supcore.attack.sup.short_rounds import ShortRounds
from supcore.errors import NoGradientError, SupError
from supcore.networks import StereoNetwork
from supcore.networks.output_checks import network_name
from supcore.networks.passes import WITHOUT_GRADIENT, frozen
from supcore.perturbation import StereoPerturbation

Scope = Literal["all", "long rounds", "candidate"]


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
        breadth: the option of that name with which the long rounds began; None without them.
    """

    tiles: Tensor
    start: str
    root: str
    step: int
    score: float
    chosen_by: str
    convergence: Convergence | None
    effort: dict[str, int]
    breadth: int | None

    def header(self) -> dict[str, Any]:
        """Return the entries that describe the result in the file of its SUP."""
        scores = {self.start: round(self.score, 3)}
        header: dict[str, Any] = {"start": self.start, "candidates": scores, "chosen_by": self.chosen_by}
        if self.convergence is not None:
            header["convergence"] = self.convergence
            header["breadth"] = self.breadth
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
        state: an empty dictionary, or the content that this dictionary had at a checkpoint. It is filled before each
            checkpoint and at the end, see :meth:`~supcore.attack.sup.ascent_state.AscentState.stored`.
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
        self._sup = sup
        self._training = training
        self._validation = validation
        self._options = options
        self._stored = state
        self._candidates = candidates
        self._all_pairs = all_pairs or (lambda: training)
        self._clean = clean
        self._scope = scope

    def run(
        self, save: Callable[[], object] = lambda: None, progress: Callable[[int, Row], object] | None = None
    ) -> Outcome:
        """Take the remaining steps.

        Args:
            save: called whenever the ``state`` is complete, so that it can be written to a checkpoint.
            progress: called for every step with its number over all starts, and the latest row of the history.
        """
        options = self._options
        training = self._training
        state = AscentState.from_stored(self._stored, options.batch)

        def checkpoint() -> None:
            self._stored.update(state.stored())
            save()

        ascent = ErrorAscent(self._networks, training[0])
        search = Search(self._networks, self._sup, options, state, ascent, checkpoint, progress)
        budget = multistart_rounds(options.length(len(training))) if self._scope == "all" else {}
        convergence = None
        with frozen(*self._networks):
            if state.long is None:
                search.validate_on(self._validation)
                ShortRounds(search, budget, training, self._clean).run(self._candidates)
            if budget and not any(start.tiles.any() for start in state.starts):
                names = " and ".join(map(network_name, self._networks))
                raise NoGradientError(
                    f"{names}: the gradient is zero everywhere, so the SUP remains zero; {WITHOUT_GRADIENT}"
                )
            if options.converges:
                most_steps = sum(map(math.prod, budget.values())) + options.continued_steps
                long_rounds = LongRounds(search, most_steps, adds_starts=self._scope != "candidate")
                convergence = long_rounds.run(training, self._all_pairs, self._validation)
        self._stored.update(state.stored())
        return _outcome(state, convergence, options.batch)


def _outcome(state: AscentState, convergence: Convergence | None, batch: int) -> Outcome:
    """Describe a finished optimization, whose short rounds had ``batch`` pairs per step."""
    best = state.strongest
    winner = state.start(best.start)
    long = state.long
    return Outcome(
        tiles=best.tiles,
        start=f"start {best.start} ({winner.origin})",
        root=state.start(winner.root).origin,
        step=best.step,
        score=best.score,
        chosen_by=state.chosen_by,
        convergence=convergence,
        effort={"steps": state.steps, "starts": len(state.starts), "batch": batch if long is None else long.batch},
        breadth=None if long is None else long.breadth,
    )
