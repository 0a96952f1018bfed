"""Decide which of a cluster profile's default resources apply to each rule.

``docs/how-to/cluster.md`` describes the resulting behavior for users.
"""

from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, field
from functools import cached_property
from pathlib import Path
from typing import Any

from supcore.workflow.cluster.cpus import fit_cpus
from supcore.workflow.cluster.partitions import CLUSTER_KEYS, Partitions, lists_gpus

# The minutes and MB for a job's first attempt if its rule specifies none. The shipped profiles use the same values.
_OF_SMALL_JOBS = {"runtime": 10, "mem_mb": 2000, "disk_mb": 1000}
# Site defaults that are dropped, because each job is one task with the threads and GPUs of its rule. They would start
# the script several times, exclude the job from its partition, or make its job step request more than was allocated.
_OF_OTHER_JOBS = (
    "tasks", "tasks_per_gpu", "tasks_per_node", "mpi", "mpi_tasks",
    "node", "slurm_nodes", "gpus", "nvidia_gpu", "threads",
)  # fmt: skip


@dataclass(frozen=True)
class Site:
    """The settings of the cluster profile (``--profile``), without Snakemake's implicit defaults such as ``tmpdir``.

    Attributes:
        defaults: the profile's ``default-resources``, by name.
        by_rule: the profile's ``set-resources``, by rule and resource name.
        taken_defaults: the defaults that Snakemake selects. The workflow's profile takes precedence, if it has any.
        partitions: the partition files of the site and of the workflow.
    """

    defaults: Mapping[str, Any] = field(default_factory=dict)
    by_rule: Mapping[str, Mapping[str, Any]] = field(default_factory=dict)
    taken_defaults: Mapping[str, Any] = field(default_factory=dict)
    partitions: Partitions = field(default_factory=Partitions)

    @cached_property
    def holding_defaults(self) -> dict[str, Any]:
        """The site's default resources that the workflow's profile does not override."""
        taken = self.taken_defaults
        return {name: value for name, value in self.defaults.items() if taken.get(name, value).raw == value.raw}

    def complete(self, resources: Any, stated: Collection[str], *, needs_gpu: bool) -> None:
        """Add the site's defaults to the resources of a rule, in place.

        Args:
            resources: Snakemake's mapping of the rule's resources.
            stated: the resources that are set in the rule or with ``set-resources``. They are not changed.
            needs_gpu: whether the rule requests a GPU.
        """
        if "gpu" not in stated and self.holding_defaults.get("gpu", 0) != 0:  # some sites require a GPU for every job
            needs_gpu = True
        for name, value in self.holding_defaults.items():
            if name not in stated:
                resources[name] = self._fitted(name, value, resources, needs_gpu)
        for name, least in _OF_SMALL_JOBS.items():
            if name in self.defaults and name not in stated:
                resources[name] = _largest([self.defaults[name], resources[name]], least)
        if needs_gpu and "nodes" not in resources:  # otherwise SLURM may spread a job's GPUs over several nodes
            resources["nodes"] = 1
        fit_cpus(resources, stated, self.partitions.memory_limits(with_gpus=needs_gpu))

    def partition_file(self) -> str | Path | None:
        """Return the partition file from which the SLURM plugin should choose the partition of each job."""
        defaults = {**self.defaults, **self.taken_defaults}
        for key in CLUSTER_KEYS:
            if key in defaults:
                return self.partitions.file_for(_text(defaults[key]))
        return self.partitions.file

    def _fitted(self, name: str, value: Any, resources: Any, needs_gpu: bool) -> Any:
        """Adapt a site default to a rule. Return None if the default would prevent its jobs from running correctly."""
        if name in _OF_OTHER_JOBS:
            return None
        if name == "nodes":
            return 1
        if name == "gpu_model":  # the plugin treats a GPU model as a GPU request, even if the job needs no GPU
            return _if_job_has(value, "gpu", resources)
        if name == "gres" and "gpu" in _text(value):
            # The plugin rejects `gres` together with `gpu`. To use the site's `gres`, the user sets `gpu: 0`.
            return value if needs_gpu and resources.get("gpu") == 0 else None
        if name == "slurm_partition" and self._leaves_choice_to_list(needs_gpu):
            return None
        if name == "slurm_partition":
            return _if_job_fits(value, self.partitions.longest_minutes(_text(value)), resources)
        return value

    def _leaves_choice_to_list(self, needs_gpu: bool) -> bool:
        """Return whether to leave a job's partition unset, so that the SLURM plugin chooses from the partition file."""
        if self.partitions.are_users_own:
            return True
        return needs_gpu and self.partitions.file is not None and self._partition_lacks_gpus

    @cached_property
    def _partition_lacks_gpus(self) -> bool:
        return lists_gpus(_text(self.defaults["slurm_partition"])) is False


def _text(resource: Any) -> str:
    """Return a resource's value as written in the profile, without quotes."""
    return str(resource.raw).strip("'\"")


def _largest(offers: list[Any], least: int) -> Callable[..., Any]:
    """Return a resource function for the maximum of ``offers`` and of ``least`` times the attempt number."""

    def largest(wildcards: Any, **job: Any) -> int:
        values = [offer.evaluate(wildcards, **job).value for offer in offers]
        # Values that depend on missing input files cannot be evaluated yet, and are skipped.
        known = [value for value in values if isinstance(value, int)]
        return int(max([least * job["attempt"], *known]))

    return largest


def _if_job_has(resource: Any, other: str, resources: Any) -> Callable[..., Any]:
    """Return a resource function that gives ``resource`` if the job's resource ``other`` is nonzero, else None."""

    def value(wildcards: Any, **job: Any) -> Any:
        if not resources.get(other).evaluate(wildcards, **job).value:
            return None
        return resource.evaluate(wildcards, **job).value

    return value


def _if_job_fits(partition: Any, minutes: int | None, resources: Any) -> Any:
    """Restrict a partition to jobs within its time limit. The SLURM plugin chooses a partition for longer jobs."""
    if minutes is None:
        return partition

    def value(wildcards: Any, **job: Any) -> Any:
        runtime = resources["runtime"].evaluate(wildcards, **job).value if "runtime" in resources else None
        if isinstance(runtime, int) and runtime > minutes:
            return None
        return partition.evaluate(wildcards, **job).value

    return value
