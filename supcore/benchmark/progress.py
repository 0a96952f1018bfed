"""Estimate the duration of a benchmark, and report its progress as a bar in a terminal or as lines in a log."""

import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any, NamedTuple

from tqdm import tqdm

from supcore.attack.options import DECIDED_ERROR
from supcore.networks import StereoNetwork
from supcore.networks.passes import Passes
from supcore.utils.runtime.progress import Pace

SECONDS_BETWEEN_LINES = 30


class PassCost(NamedTuple):
    """Numbers of single-pair predictions and gradient passes, or alternatively the seconds that one of each takes."""

    predictions: float = 0
    gradients: float = 0

    def seconds(self, of_one: PassCost) -> float:
        """Return the duration of this work, given the seconds per prediction and per gradient pass in ``of_one``."""
        return self.predictions * of_one.predictions + self.gradients * of_one.gradients


class Progress:
    """Counts the work of a benchmark, and reports it once :meth:`begin` is called.

    Args:
        log: called with each log line. None disables reporting.
        clock: returns the current time in seconds.

    Attributes:
        done: the work completed so far, including the work of an interrupted run that was resumed.
        added: the work that turned out to be necessary during the run, by the name of its stage.
    """

    def __init__(self, log: Callable[[str], object] | None = None, clock: Callable[[], float] = time.monotonic) -> None:
        self.done = PassCost()
        self.added: dict[str, PassCost] = {}
        self._planned = PassCost()
        self._of_one = PassCost()
        self._log = log
        self._clock = clock
        self._bar: Any = None

    def begin(self, total: PassCost, of_one: PassCost, possible: PassCost | None = None) -> None:
        """Log the expected remaining time.

        Args:
            total: the work that every network requires.
            of_one: the seconds per pass.
            possible: the most work that a low error can add.
        """
        if self._log is None:
            return
        self._of_one = of_one
        self._planned = total
        self._earlier = self.done.seconds(of_one)
        self._pace = Pace(SECONDS_BETWEEN_LINES, self._clock)

        expected = f"expected to take about {duration(self._total - self._earlier)}"
        if possible is not None and not self.added:
            longer = duration(self.seconds(possible))
            expected += f", and up to {longer} more if the error stays below {DECIDED_ERROR:g} %"
        self._log(f"resuming at {self._percent()} %; the rest is {expected}" if self._earlier else expected)
        bar_format = "{percentage:3.0f} %|{bar}| {elapsed}, {remaining} left"
        self._bar = tqdm(total=100, initial=self._percent(), bar_format=bar_format, leave=False, disable=None)

    def seconds(self, work: PassCost) -> float:
        """Return the expected duration of some work, or 0 if reporting is disabled."""
        return work.seconds(self._of_one)

    def say(self, line: str) -> None:
        """Log a line, unless reporting is disabled."""
        if self._log is not None:
            self._log(line)

    def advance(self, predictions: float = 0, gradients: float = 0, finished: str = "") -> None:
        """Add completed passes. If ``finished`` names an attack that has just finished, log a line immediately."""
        self.done = PassCost(self.done.predictions + predictions, self.done.gradients + gradients)
        if self._log is None or self._bar is None:
            return
        if not self._bar.disable:
            self._bar.update(self._percent() - self._bar.n)
            return

        done = self.done.seconds(self._of_one)
        if done <= self._earlier or not self._pace.takes_line(is_urgent=bool(finished)):
            return
        seconds_left = (self._total - done) / self._pace.rate(done - self._earlier)
        line = f"{self._percent()} %, about {duration(seconds_left)} left"
        self._log(f"{line}; finished: {finished}" if finished else line)

    def close(self) -> None:
        """Remove the bar."""
        if self._bar is not None:
            self._bar.close()

    @property
    def _total(self) -> float:
        """The expected seconds of all work."""
        return sum(map(self.seconds, (self._planned, *self.added.values())))

    def _percent(self) -> int:
        """Return the percentage of completed work, capped at 99 because searches may slightly exceed their budget."""
        return min(99, int(100 * self.done.seconds(self._of_one) / self._total))


@contextmanager
def counting_passes(network: StereoNetwork, progress: Progress) -> Iterator[None]:
    """Count the passes through a network within the context, except for trial calls, and close ``progress`` on exit."""

    def count(pairs: int, with_gradients: bool) -> None:
        progress.advance(*(PassCost(gradients=pairs) if with_gradients else PassCost(predictions=pairs)))

    passes = Passes.of(network)
    passes.on_pass = count
    try:
        yield
    finally:
        passes.on_pass = None
        progress.close()


def duration(seconds: float) -> str:
    """Format a duration approximately, in seconds, minutes or hours.

    Examples:
        >>> [duration(seconds) for seconds in (-1, 42, 200, 9000)]
        ['1 s', '42 s', '3 min', '2.5 h']
    """
    if seconds < 100:
        return f"{max(1, round(seconds))} s"
    if seconds < 100 * 60:
        return f"{round(seconds / 60)} min"
    return f"{seconds / 3600:.1f} h"
