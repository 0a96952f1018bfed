"""Raise a site's default CPU count and memory per CPU to what each job needs.

The SLURM plugin uses ``cpus_per_task``, ``cpus_per_gpu`` and ``mem_mb_per_cpu`` instead of a rule's threads and memory,
even if they are smaller. Some clusters accept requests only in this form, so the keys are kept and their values are
increased.
"""

import os
import re
from collections.abc import Callable, Collection, Mapping, Sequence
from math import ceil
from typing import Any

_COUNTS = ("cpus_per_task", "cpus_per_gpu")
_FITTED = (*_COUNTS, "mem_mb_per_cpu")


def fit_cpus(resources: Any, stated: Collection[str], memory_limits: Sequence[int]) -> None:
    """Increase a rule's default CPU count and memory per CPU to what each of its jobs needs, in place.

    Args:
        resources: Snakemake's mapping of the rule's resources.
        stated: the resources that are set explicitly for this rule. They are not changed.
        memory_limits: the maximum memory per CPU, in MB, of each partition that the jobs may run in.
    """
    adjustable = [name for name in _FITTED if name not in stated]
    if not any(name in resources for name in adjustable):
        return
    before = {name: resources.get(name) for name in (*_FITTED, "mem_mb", "gpu", "gres")}

    def fitted(name: str) -> Callable[..., Any]:
        def value(wildcards: Any, **job: Any) -> Any:
            given = {key: resource.evaluate(wildcards, **job).value for key, resource in before.items()}
            return _enough(given, job["threads"], adjustable, memory_limits).get(name, given[name])

        return value

    for name in adjustable:
        resources[name] = fitted(name)


def cpus_with_memory() -> dict[str, int]:
    """Return the CPU counts of the current SLURM job as resources, or {} unless its memory is allocated per CPU."""
    if "SLURM_MEM_PER_CPU" not in os.environ:
        return {}
    counts = {name: os.environ.get(f"SLURM_{name.upper()}", "") for name in _COUNTS}
    return {name: int(count) for name, count in counts.items() if count.isdecimal()}


def _enough(
    given: Mapping[str, Any], threads: int, adjustable: Collection[str], memory_limits: Sequence[int]
) -> dict[str, int]:
    """Return the CPU count and the MB per CPU that one job needs, omitting values that depend on missing inputs."""
    gpus = _gpu_count(given)
    counts_per_gpu = gpus and given["cpus_per_gpu"] and not given["cpus_per_task"]
    name, shares = ("cpus_per_gpu", gpus) if counts_per_gpu else ("cpus_per_task", 1)
    count = given[name] or threads
    if not isinstance(count, int):
        return {}
    can_add_cpus = name in adjustable and count > 0  # a negative count makes the SLURM plugin omit the CPU request
    if can_add_cpus:
        count = max(count, ceil(threads / shares))

    offered = _megabytes(given["mem_mb_per_cpu"])
    needed = given["mem_mb"]
    if not offered or not isinstance(needed, int):
        return {name: count}
    per_cpu = max(offered, ceil(needed / max(count * shares, 1)))

    # A job above the memory limit would fit no partition and be sent to the default one, which may lack GPUs.
    if can_add_cpus and memory_limits and "mem_mb_per_cpu" in adjustable:
        per_cpu = min(per_cpu, min((limit for limit in memory_limits if limit >= offered), default=max(memory_limits)))
        count = max(count, ceil(needed / (per_cpu * shares)))
    return {name: count, "mem_mb_per_cpu": per_cpu}


def _gpu_count(given: Mapping[str, Any]) -> int:
    """Return the number of GPUs that a job requests with ``gpu``, or with a ``gres`` such as ``gpu:a100:4``."""
    if isinstance(given["gpu"], int) and given["gpu"] > 0:
        return given["gpu"]
    if "gpu" not in str(given["gres"]):
        return 0
    count = given["gres"].rpartition(":")[2]
    return int(count) if count.isdecimal() else 1


def _megabytes(size: Any) -> int | None:
    """Convert a SLURM memory size, such as 1800, ``1800M`` or ``2G``, to MB. Return None for other values."""
    parts = re.fullmatch(r"(\d+)([MG]?)B?", str(size).upper())
    if parts is None:
        return None
    return int(parts[1]) * (1024 if parts[2] == "G" else 1)
