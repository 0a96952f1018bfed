"""Estimate the remaining time of a training that pauses for attacks, which can take most of its time."""

import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from statistics import fmean


class TimeLeft:
    """Measures the training steps and the pauses separately.

    Args:
        steps: the number of steps of the whole training.
        pauses: the steps, counted from 0, that a pause precedes.
        clock: a function that returns the current time in seconds.
    """

    def __init__(self, steps: int, pauses: Sequence[int], clock: Callable[[], float] = time.monotonic) -> None:
        self._steps = steps
        self._pauses = pauses
        self._clock = clock
        self._start: tuple[int, float] | None = None  # the first step of this run, and the time at which it began
        self._pause_seconds: list[float] = []

    def begin_step(self, step: int) -> None:
        """Note that a step, or the pause before it, begins."""
        self._start = self._start or (step, self._clock())

    @contextmanager
    def pause(self) -> Iterator[None]:
        """Measure the block as a pause."""
        begin = self._clock()
        yield
        self._pause_seconds.append(self._clock() - begin)

    def seconds(self, finished: int, closing_pauses: float = 0) -> float | None:
        """Return the time for the steps after ``finished``, their pauses and ``closing_pauses``; None if unknown."""
        pauses_left = closing_pauses + sum(pause >= finished for pause in self._pauses)
        if self._start is None or (pauses_left and not self._pause_seconds):
            return None
        first_step, begin = self._start
        per_step = (self._clock() - begin - sum(self._pause_seconds)) / (finished - first_step)
        # The first pause may also compile kernels.
        per_pause = fmean(self._pause_seconds[1:] or self._pause_seconds or [0])
        return (self._steps - finished) * per_step + pauses_left * per_pause
