"""Measure the speed of a network that is not in ``resources/cpu_times.csv``, for the run-time estimate."""

import json
import subprocess
import sys
import time
from collections.abc import Callable, Mapping
from typing import Any

from supcore.networks.spec.resolution import planned_spec
from supcore.networks.spec.weights import Weights, WeightsKind, configured_weights
from supcore.utils.validation.plausibility import noting_doubts
from supcore.workflow.planning.duration import STEP_SIZE

_PATIENCE_SECONDS = 180


def timed(description: Mapping[str, Any]) -> dict[str, float] | None:
    """Measure the single-core seconds per ``prediction`` and ``step`` on one pair of ``STEP_SIZE``; None on failure.

    A subprocess keeps PyTorch and user code out of Snakemake's process. Failures are reported later, by the jobs.

    Args:
        description: the network's ``architecture``, ``options`` and ``precision``, and the entry of its ``weights``.
    """
    command = [sys.executable, "-m", __name__]
    text = json.dumps(description, default=str)
    try:
        done = subprocess.run(
            command, input=text, capture_output=True, text=True, timeout=_PATIENCE_SECONDS, check=True
        )
        return dict(json.loads(done.stdout.splitlines()[-1]))
    except subprocess.SubprocessError, ValueError, IndexError:
        return None


def _seconds(action: Callable[[], object]) -> float:
    """Return the CPU time of the second call of ``action``.

    The first call is a warm-up: it prepares kernels, and tests a user's module at this image size.
    """
    action()
    started = time.process_time()
    action()
    return time.process_time() - started


def _measure(description: dict[str, Any]) -> dict[str, float]:
    """Measure the times that :func:`timed` returns, in the current process."""
    import torch

    from supcore.attack.sup.universal import UniversalAttack
    from supcore.networks.acceleration import accelerate
    from supcore.networks.spec.loader import load
    from supcore.perturbation import StereoPerturbation

    torch.set_num_threads(1)
    # The time does not depend on the weights, but auto-detecting the conventions of a user's module requires them.
    weights = configured_weights(description["weights"])
    if weights.source is not WeightsKind.FILE:
        weights = Weights(WeightsKind.INITIAL)
    network = accelerate(load(planned_spec(description, weights), "cpu"))
    left, right = torch.rand(2, 1, 3, *STEP_SIZE)
    prediction = _seconds(lambda: network.predict(left, right))

    # Time the step on half the image width, like the crops of most SUPs, to halve the memory use.
    height, width = STEP_SIZE[0], STEP_SIZE[1] // 2
    attack = UniversalAttack(network, StereoPerturbation((64, 64), (height, width), 0.02))
    return {"prediction": prediction, "step": 2 * _seconds(lambda: attack.step(left[..., :width], right[..., :width]))}


if __name__ == "__main__":
    with noting_doubts(despite_doubts=True):  # the jobs report failed plausibility checks
        times = _measure(json.load(sys.stdin))
    print(f"\n{json.dumps(times)}")  # start a new line, because the user's code may also print
