"""Options and measurements that the benchmarks share."""

import argparse
import multiprocessing
import resource
import sys
import time
from collections.abc import Callable, Sequence
from concurrent.futures import ProcessPoolExecutor
from typing import Any

CLOCKS = {"wall": time.perf_counter, "cpu": time.process_time}
Clock = Callable[[], float]


def parser(doc: str, repeats: int) -> argparse.ArgumentParser:
    """Options that every benchmark has; ``--clock cpu`` counts processor time, which other jobs disturb less."""
    made = argparse.ArgumentParser(description=doc.splitlines()[0])
    made.add_argument("--clock", choices=CLOCKS, default="wall")
    made.add_argument("--repeats", type=int, default=repeats, help="the fastest counts")
    return made


def fastest(actions: Sequence[Callable[[], object]], repeats: int, clock: Clock) -> list[float]:
    """Fewest seconds of every action, taken in turn; the first round warms up and does not count."""
    best = [float("inf")] * len(actions)
    for repeat in range(repeats + 1):
        for i, action in enumerate(actions):
            started = clock()
            action()
            if repeat:
                best[i] = min(best[i], clock() - started)
    return best


def alone(clock: str, prepare: Callable[..., Callable[[], object]], *arguments: Any) -> tuple[float, float]:
    """Seconds, and megabytes beyond those before, of the action that ``prepare`` returns, in a process of its own."""
    with ProcessPoolExecutor(1, multiprocessing.get_context("spawn")) as process:
        return process.submit(_measured, clock, prepare, arguments).result()


def _measured(clock: str, prepare: Callable[..., Callable[[], object]], arguments: tuple[Any]) -> tuple[float, float]:
    action = prepare(*arguments)
    before, started = peak_memory(), CLOCKS[clock]()
    action()
    return CLOCKS[clock]() - started, peak_memory() - before


def peak_memory() -> float:
    """Most megabytes that this process ever had."""
    unit = 1 if sys.platform == "darwin" else 1024  # bytes
    return unit * resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1e6
