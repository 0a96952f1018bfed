"""Report the progress of a long job: a bar in a terminal, and lines with the rate and the time left."""

import time
from collections.abc import Callable

from tqdm import tqdm

_BAR_WITHOUT_ESTIMATE = "{l_bar}{bar}| {n_fmt}/{total_fmt} [{elapsed}{postfix}]"


class Pace:
    """Limit the frequency of log lines, and measure the rate of progress.

    Args:
        seconds: the minimum time between two lines.
        clock: a function that returns the current time in seconds.
    """

    def __init__(self, seconds: float, clock: Callable[[], float]) -> None:
        self._seconds = seconds
        self._clock = clock
        self.begin()

    def begin(self) -> None:
        """Restart the timer."""
        self._begin = self._clock()
        self._last_line = self._begin

    def takes_line(self, is_urgent: bool = False) -> bool:
        """Return whether a line should be logged now. If so, restart the waiting time for the next line."""
        now = self._clock()
        if not is_urgent and now - self._last_line < self._seconds:
            return False
        self._last_line = now
        return True

    def rate(self, work: float) -> float:
        """Return ``work`` divided by the seconds between the start and the most recent log line."""
        return work / (self._last_line - self._begin)


class StepProgress:
    """Callable that updates a progress bar (if stderr is a terminal) and periodically logs the rate and time left.

    Args:
        total: number of steps. A job that goes on beyond it is reported without a time left.
        description: the label of the progress bar.
        log: a function that logs one line.
        interval: the number of steps between two calls.
        seconds: the minimum time between two log lines, unless a line has a note.
        clock: a function that returns the current time in seconds.
        unit: the name of a step in messages.
        is_fresh: whether the job is known to start at step 0. Otherwise, a first call that reports more than
            ``interval`` steps means that the job has resumed.
        time_left: for steps of unequal length, maps the number of finished steps to the seconds left, or to None while
            they are unknown. The lines then show this estimate, and the bar shows none.
    """

    def __init__(
        self,
        total: int,
        description: str,
        log: Callable[[str], object],
        *,
        interval: int = 1,
        seconds: float = 60,
        clock: Callable[[], float] = time.monotonic,
        unit: str = "step",
        is_fresh: bool = False,
        time_left: Callable[[int], float | None] | None = None,
    ) -> None:
        self._time_left = time_left
        self._is_fresh = is_fresh
        self._total = total
        self._unit = unit
        self._log = log
        self._interval = interval
        bar_format = _BAR_WITHOUT_ESTIMATE if time_left else None
        self._bar = tqdm(total=total, desc=description, unit=unit, disable=None, bar_format=bar_format)
        self._pace = Pace(seconds, clock)
        self._clock = clock
        self._earlier_steps = 0  # steps completed before an interruption; set by the first call
        self._first_report: tuple[int, float] | None = None  # (step, time) of the first call

    def begin(self) -> None:
        """Restart the timer, so that the setup time before the first step does not distort the rate."""
        self._pace.begin()
        self._bar.reset()

    def __call__(self, step: int, note: str = "", *, stage: str = "") -> None:
        """Report that ``step`` steps are done. A ``note`` is logged at once; ``stage`` is shown next to the step."""
        if self._first_report is None:
            self._first_report = (step, self._clock())
            # The last call covers fewer steps if the interval does not divide the total.
            recent_steps = (step - 1) % self._interval + 1 if step == self._total else self._interval
            self._earlier_steps = 0 if self._is_fresh else max(step - recent_steps, 0)
            if self._earlier_steps > 0:
                self._log(f"resuming from step {self._earlier_steps}")
            # Reset the bar, so that its rate is also measured from this call on.
            self._bar.reset()
            self._bar.initial = self._bar.n = self._bar.last_print_n = step
            self._bar.refresh()
        self._bar.set_postfix_str(stage, refresh=False)
        self._bar.update(step - self._bar.n)

        if self._pace.takes_line(is_urgent=bool(note) or step == self._total):
            line = self._line(step, self._rate(step, *self._first_report))
            if stage:
                line = f"{line} in {stage}"
            self._log(f"{line}: {note}" if note else line)
        if step == self._total:
            self._bar.close()

    def _rate(self, step: int, first_step: int, first_time: float) -> float | None:
        """Steps per second since the first report; None if only one step is done, and more will follow.

        The first step is not typical: it also compiles kernels, and includes the trial calls of a user's module.
        """
        seconds = self._clock() - first_time
        if step > first_step and seconds > 0:
            return (step - first_step) / seconds
        if step - self._earlier_steps == 1 and step < self._total:
            return None
        return self._pace.rate(step - self._earlier_steps)

    def _line(self, step: int, rate: float | None) -> str:
        """Format the log line for a step, including the rate (steps per second) if it is known."""
        if step > self._total:
            return f"{self._unit} {step}"
        if rate is None:
            return f"{self._unit} {step} of {self._total}"
        speed = f"{rate:.2f} {self._unit}s/s" if rate >= 1 else f"{1 / rate:.1f} s/{self._unit}"
        seconds = self._time_left(step) if self._time_left else (self._total - step) / rate
        if step == self._total or seconds is None:
            return f"{self._unit} {step} of {self._total} ({speed})"
        return f"{self._unit} {step} of {self._total} ({speed}, {tqdm.format_interval(seconds)} left)"


def pair_progress(
    total: int, log: Callable[[str], object], *, seconds: float = 60, clock: Callable[[], float] = time.monotonic
) -> Callable[[int], None]:
    """Return a callback that periodically logs the number of finished pairs. Short jobs log nothing.

    No bar or remaining time is shown, because an evaluation may iterate over its pairs several times.

    Args:
        total: number of pairs.
        log: a function that logs one line.
        seconds: the minimum time between two lines.
        clock: a function that returns the current time in seconds.
    """
    pace = Pace(seconds, clock)

    def report(finished: int) -> None:
        if pace.takes_line():
            log(f"pair {finished} of {total}")

    return report
