"""Report the progress of a long job: a bar in a terminal, and lines with the rate and the time left."""

import time
from collections.abc import Callable

from tqdm import tqdm


class StepProgress:
    """Call it after steps: it moves a bar if stderr is a terminal, and sometimes logs a line with rate and time left.

    Args:
        total: number of steps.
        description: of the bar.
        log: takes a line.
        interval: steps between two calls.
        seconds: between two lines without a note.
        clock: time in seconds.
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
    ) -> None:
        self._total = total
        self._log = log
        self._interval = interval
        self._seconds = seconds
        self._clock = clock
        self._bar = tqdm(total=total, desc=description, unit="step", disable=None)
        self._begin = clock()
        self._last_line = self._begin
        self._earlier_steps: int | None = None  # of an interrupted run; unknown before the first call

    def __call__(self, step: int, note: str = "") -> None:
        """Report that ``step`` steps are done; a note is logged at once."""
        if self._earlier_steps is None:
            # The last call comes early if the interval does not divide the total.
            recent_steps = (step - 1) % self._interval + 1 if step == self._total else self._interval
            self._earlier_steps = max(step - recent_steps, 0)
            if self._earlier_steps > 0:
                self._log(f"resuming from step {self._earlier_steps}")
        self._bar.update(step - self._bar.n)

        now = self._clock()
        is_due = now - self._last_line >= self._seconds
        if note or is_due or step == self._total:
            self._last_line = now
            line = self._line(step, self._earlier_steps, now - self._begin)
            self._log(f"{line}: {note}" if note else line)
        if step == self._total:
            self._bar.close()

    def _line(self, step: int, earlier_steps: int, elapsed: float) -> str:
        """The line after ``elapsed`` seconds. Steps of an interrupted run do not count for the rate."""
        rate = (step - earlier_steps) / elapsed
        speed = f"{rate:.2f} steps/s" if rate >= 1 else f"{1 / rate:.1f} s/step"
        if step == self._total:
            return f"step {step} of {self._total} ({speed})"
        time_left = tqdm.format_interval((self._total - step) / rate)
        return f"step {step} of {self._total} ({speed}, {time_left} left)"


def pair_progress(
    total: int, log: Callable[[str], object], *, seconds: float = 60, clock: Callable[[], float] = time.monotonic
) -> Callable[[int], None]:
    """A function of the number of finished pairs, which logs this number now and then. A short job logs nothing.

    There is no bar and no time left, because an evaluation may go through its pairs several times.

    Args:
        total: number of pairs.
        log: takes a line.
        seconds: between two lines, at least.
        clock: time in seconds.
    """
    last_line = clock()

    def report(finished: int) -> None:
        nonlocal last_line
        now = clock()
        if now - last_line >= seconds:
            last_line = now
            log(f"pair {finished} of {total}")

    return report
