"""The progress of one ``multistart`` optimization, and its form in a checkpoint."""

from dataclasses import dataclass, field, replace
from typing import Any, Self

from torch import Tensor

from supcore.attack.sup.optimization_state import Row
from supcore.attack.sup.starts import Start
from supcore.migrations.checkpoints import current_ascent

_NO_BEST = {"score": -1.0}  # how a checkpoint stores that nothing has been validated


@dataclass(frozen=True)
class Best:
    """The strongest validated tiles.

    Attributes:
        score: their result on the validation pairs, in percent.
        step: the number of steps of all starts when they were validated.
        tiles: 2×3×h×w on the CPU, within ±epsilon.
        start: the number of their start.
    """

    score: float
    step: int
    tiles: Tensor
    start: int


@dataclass
class Round:
    """A round in which each of the starts ``members`` takes ``length`` steps, and has finished ``steps`` of them."""

    members: list[int]
    length: int
    steps: int = 0


@dataclass(frozen=True)
class LongPlan:
    """The settings that the long rounds fix when they begin, and keep if they resume on another device.

    Attributes:
        is_decided: whether the error was already so high that one round suffices.
        batch: the number of crops per step.
        crop_size: their (h, w) in pixels; None uses whole pairs.
        breadth: see :class:`~supcore.attack.options.SupOptions`.
    """

    is_decided: bool
    batch: int
    crop_size: tuple[int, int] | None
    breadth: int


@dataclass
class AscentState:
    """Everything that an interrupted optimization needs to resume.

    Attributes:
        starts: all starts so far. Their numbers begin at 1.
        history: one row per validation.
        snapshots: the strongest 2×3×h×w tiles up to each requested step.
        best: None before the first validation.
        steps: the steps of all starts in the finished rounds.
        rounds: the number of finished short rounds.
        round: the unfinished round, if any.
        chosen_by: the column of the history that selects the result.
        long: None before the long rounds.
    """

    starts: list[Start] = field(default_factory=list)
    history: list[Row] = field(default_factory=list)
    snapshots: dict[int, Tensor] = field(default_factory=dict)
    best: Best | None = None
    steps: int = 0
    rounds: int = 0
    round: Round | None = None
    chosen_by: str = ""
    long: LongPlan | None = None

    @classmethod
    def from_stored(cls, stored: dict[str, Any], batch: int) -> Self:
        """Restore the result of :meth:`stored`, or begin if it is empty. ``batch`` is the option of that name."""
        if not stored:
            return cls()
        stored = current_ascent(stored, batch)
        return cls(
            starts=[Start(**values) for values in stored["starts"]],
            history=list(stored["history"]),
            snapshots=dict(stored["snapshots"]),
            best=Best(**stored["best"]) if "tiles" in stored["best"] else None,
            steps=stored["steps"],
            rounds=stored["rounds"],
            round=Round(**stored["round"]) if stored["round"] else None,
            chosen_by=stored["chosen_by"],
            long=LongPlan(**stored["long"]) if "long" in stored else None,
        )

    def stored(self) -> dict[str, Any]:
        """Return plain values and tensors for a checkpoint. Later steps do not change them."""
        stored = {
            "starts": [dict(vars(start)) for start in self.starts],
            "history": list(self.history),
            "snapshots": dict(self.snapshots),
            "best": dict(_NO_BEST if self.best is None else vars(self.best)),
            "steps": self.steps,
            "rounds": self.rounds,
            "round": None if self.round is None else dict(vars(self.round)),
            "chosen_by": self.chosen_by,
        }
        if self.long is not None:
            stored["long"] = dict(vars(self.long))
        return stored

    @property
    def strongest(self) -> Best:
        """:attr:`best`, after the first validation."""
        assert self.best is not None
        return self.best

    def start(self, number: int) -> Start:
        """Return the start with this number."""
        return self.starts[number - 1]

    def add(self, starts: list[Start]) -> list[int]:
        """Add starts, and return their numbers."""
        numbers = []
        for start in starts:
            numbers.append(len(self.starts) + 1)
            self.starts.append(replace(start, root=start.root or numbers[-1]))
        return numbers
