"""The settings of a site's Snakemake profile, which hold wherever the workflow's profile and its rules set none.

Snakemake lets a workflow's profile replace each of the site's sections as a whole. The values here are its objects of
the class ``Resource``, which ``snakemake_internals`` hands over.
"""

import subprocess
from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, field
from functools import cached_property
from math import ceil
from pathlib import Path
from typing import Any

from supcore.files.yaml_files import read_yaml

# The names in profiles/slurm/partitions.yaml as we ship it.
_EXAMPLE_PARTITIONS = {"cpu", "cpu_long", "gpu", "gpu_long"}
# Each job is one task. With these resources, SLURM would start its script several times.
_OF_SEVERAL_TASKS = ("tasks", "tasks_per_gpu")


@dataclass(frozen=True)
class Site:
    """What ``--profile`` sets.

    Attributes:
        defaults: its ``default-resources`` by name.
        by_rule: its ``set-resources``, by rule and name.
        partition_file: its list of partitions, which may also come from the plugin's environment variable.
        our_partition_file: the list that Snakemake takes, which is that of the workflow's profile if it has one.
    """

    defaults: Mapping[str, Any] = field(default_factory=dict)
    by_rule: Mapping[str, Mapping[str, Any]] = field(default_factory=dict)
    partition_file: str | Path | None = None
    our_partition_file: str | Path | None = None

    def complete(self, rule: str, resources: Any, set_by_name: Collection[str], *, needs_gpu: bool) -> None:
        """Add the site's resources to those of a rule, in place.

        Args:
            rule: its name.
            resources: Snakemake's mapping of its resources.
            set_by_name: the resources that the workflow's profile or the command line sets for this rule.
            needs_gpu: whether its jobs ask for a GPU.
        """
        for name, value in self.by_rule.get(rule, {}).items():
            if name not in set_by_name:
                resources[name] = value
        lacking = self.defaults.keys() - set(resources) - self._unfit(needs_gpu)
        for name, value in self.defaults.items():
            if name in lacking:
                resources[name] = value

        # The plugin takes these two in place of a rule's threads and memory, even if they are less.
        if "cpus_per_task" in lacking:
            resources["cpus_per_task"] = _enough_cpus(self.defaults["cpus_per_task"])
        if "mem_mb_per_cpu" in lacking:
            resources["mem_mb_per_cpu"] = _enough_memory(self.defaults["mem_mb_per_cpu"], resources)

    @cached_property
    def has_example_partitions(self) -> bool:
        """Whether the list that Snakemake takes still has our example, and so says nothing about this cluster."""
        try:
            return set(read_yaml(self.our_partition_file or "")["partitions"]) == _EXAMPLE_PARTITIONS
        except (OSError, ValueError, LookupError, TypeError):  # there is no list, or the plugin names its fault
            return False

    def _unfit(self, needs_gpu: bool) -> set[str]:
        """The default resources that would keep a job from running as it should."""
        unfit = set(_OF_SEVERAL_TASKS)
        if not needs_gpu and "gpu" not in self.defaults:
            unfit.add("gpu_model")  # with a model, the plugin would request a GPU for a CPU job
        if needs_gpu and "gpu" in self._text("gres"):
            unfit.add("gres")  # the plugin rejects a job that has both `gres` and `gpu`

        # The plugin consults a list of partitions only for jobs that name none.
        if self.our_partition_file in (None, self.partition_file) or "slurm_partition" not in self.defaults:
            return unfit
        if not self.has_example_partitions or (needs_gpu and self._partition_lacks_gpus):
            unfit.add("slurm_partition")
        return unfit

    @cached_property
    def _partition_lacks_gpus(self) -> bool:
        return lists_gpus(self._text("slurm_partition")) is False

    def _text(self, name: str) -> str:
        """A default resource as the profile has it; empty if it has none."""
        return str(self.defaults[name].raw).strip("'\"") if name in self.defaults else ""


def lists_gpus(partition: str = "") -> bool | None:
    """Whether SLURM lists GPUs in a partition, or in any; None if it does not know the partition or cannot be asked."""
    command = ["sinfo", "--noheader", "--format=%G", *([f"--partition={partition}"] if partition else [])]
    try:
        listed = subprocess.run(command, capture_output=True, text=True, check=True, timeout=20).stdout
    except (OSError, subprocess.SubprocessError):
        return None
    return "gpu" in listed if listed.strip() else None


def _enough_cpus(of_site: Any) -> Callable[..., Any]:
    """The site's CPUs of a job, or its threads if these are more. A negative number tells the plugin to name none."""

    def cpus(wildcards: Any, **job: Any) -> Any:
        count = of_site.evaluate(wildcards, **job).value
        return max(count, job["threads"]) if isinstance(count, int) and count >= 0 else count

    return cpus


def _enough_memory(of_site: Any, resources: Any) -> Callable[..., Any]:
    """The site's MB for each CPU, or more if a job with these resources needs more. Some sites accept no other form."""

    def per_cpu(wildcards: Any, **job: Any) -> Any:
        offered = of_site.evaluate(wildcards, **job).value
        needed = resources.get("mem_mb").evaluate(wildcards, **job).value
        cpus = resources.get("cpus_per_task").evaluate(wildcards, **job).value or job["threads"]
        if not all(isinstance(number, int) for number in (offered, needed, cpus)):  # before the inputs exist
            return offered
        return max(offered, ceil(needed / max(cpus, 1)))

    return per_cpu
