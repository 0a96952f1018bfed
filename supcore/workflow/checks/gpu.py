"""Check that this machine can run the planned GPU jobs, without importing PyTorch into the planning process."""

import json
import re
import subprocess
import sys
from collections.abc import Sequence
from functools import cache
from importlib.util import find_spec
from pathlib import Path

from supcore.utils import runtime
from supcore.workflow.fingerprints.planned_job import PlannedJob

# The rules that build a user's network on a GPU. If the workflow is imported as a module, their names have a prefix.
_CONVERTS_ON_GPU = re.compile(r"gpu_\w+_weights$")
_TIMEOUT = 120  # seconds; importing PyTorch from a network file system can be slow


def gpu_problem(jobs: Sequence[PlannedJob], limit: int | None = None) -> str | None:
    """Return the error that the jobs of a run with ``device: cuda`` would raise on this machine.

    Args:
        jobs: the planned jobs.
        limit: the number of GPUs that the jobs may use at once; None if they may use all.

    Returns:
        One line with the remedy. None if no job needs a GPU, if the GPUs are usable, or if the check cannot be run.
    """
    needed = max(map(_needed_gpus, jobs), default=0)
    if needed == 0:
        return None
    report = usable_gpus(None if limit is None else max(limit, needed))
    if report is None:
        return None

    count, problem = report
    if problem:
        return f"config key device: is 'cuda', but {problem}"
    if count == 0:
        return "config key device: is 'cuda', but PyTorch finds no GPU; use 'cpu'"
    if count < needed:
        return (
            f"config key processes: is {needed}, but PyTorch finds {count} GPU(s); lower it, or make more GPUs visible"
        )
    return None


@cache
def usable_gpus(limit: int | None) -> tuple[int, str | None] | None:
    """Return the number of GPUs that PyTorch finds, and why it cannot use the first ``limit``; None if unknown."""
    if find_spec("torch") is None:
        return None
    # A subprocess frees PyTorch's memory when it exits, and avoids initializing CUDA in a process that forks.
    script = Path(runtime.__file__).with_name("device.py")
    command = [sys.executable, str(script)]
    if limit is not None:
        command.append(str(limit))
    try:
        done = subprocess.run(command, capture_output=True, text=True, check=True, timeout=_TIMEOUT)
        count, problem = json.loads(done.stdout.splitlines()[-1])
    except OSError, subprocess.SubprocessError, ValueError, IndexError:
        return None
    return count, problem


def cluster_has_gpus() -> bool:
    """Return whether SLURM lists a GPU in any partition."""
    command = ["sinfo", "--noheader", "--format=%G"]
    try:
        return "gpu" in subprocess.run(command, capture_output=True, text=True, check=True, timeout=20).stdout
    except OSError, subprocess.SubprocessError:
        return False


def _needed_gpus(job: PlannedJob) -> int:
    """Return the number of GPUs that a job of one of our rules uses with ``device: cuda``."""
    params = job.params
    if "device" in params.get("settings", ()):
        return int(params.get("training", {}).get("processes", 1))
    return 1 if _CONVERTS_ON_GPU.search(job.rule_name) else 0
