"""Read a cluster's partitions from the list that the SLURM plugin chooses from, and query ``sinfo`` for GPUs."""

import subprocess
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from typing import Any

import yaml

from supcore.utils.files import write_text

# The partition names in the shipped example, profiles/slurm/partitions.yaml.
_EXAMPLE = {"cpu", "cpu_long", "gpu", "gpu_long"}
# The three keys with which the SLURM plugin accepts the cluster of a job or partition.
CLUSTER_KEYS = ("slurm_cluster", "cluster", "clusters")
# The file to which the partition list is written after a cluster name has been added to each partition.
_COMPLETED = Path(".snakemake/slurm_partitions.yaml")


@dataclass(frozen=True)
class Partitions:
    """The files that list the SLURM partitions for a run.

    Attributes:
        of_site: the file specified by ``--profile`` or by the SLURM plugin's environment variable.
        taken: the file that Snakemake selects. The file of the workflow's profile takes precedence, if there is one.
    """

    of_site: str | Path | None = None
    taken: str | Path | None = None

    @cached_property
    def file(self) -> str | Path | None:
        """The partition file in effect. The site's file takes precedence over the shipped example."""
        if self.of_site and (self.taken is None or set(_read(self.taken)) == _EXAMPLE):
            return self.of_site
        return self.taken

    @cached_property
    def limits(self) -> dict[str, dict[str, Any]]:
        """The limits of each partition in :attr:`file`."""
        return _read(self.file)

    @property
    def are_users_own(self) -> bool:
        """Whether the user has entered partitions in the workflow's profile."""
        return self.file not in (None, self.of_site) and set(self.limits) != _EXAMPLE

    def memory_limits(self, *, with_gpus: bool) -> list[int]:
        """Return the known limits on MB per CPU of the partitions with GPUs, or of the partitions without GPUs."""
        suitable = [limits for limits in self.limits.values() if bool(limits.get("max_gpu")) == with_gpus]
        largest = [limits.get("max_mem_mb_per_cpu") for limits in suitable or self.limits.values()]
        return [size for size in largest if isinstance(size, int) and size > 0]

    def longest_minutes(self, names: str) -> int | None:
        """Return the longest time limit of the comma-separated partitions in minutes, or None if any is unknown."""
        limits = [self.limits.get(name.strip(), {}).get("max_runtime") for name in names.split(",")]
        if None in limits:
            return None
        try:
            from snakemake_executor_plugin_slurm.utils import parse_time_to_minutes  # type: ignore[import-untyped]

            return max(int(parse_time_to_minutes(limit)) for limit in limits)
        except Exception:  # the plugin is missing, the limit is infinite, or the plugin reports the error later
            return None

    def file_for(self, cluster: str) -> str | Path | None:
        """Return a partition file that assigns the partitions to ``cluster``, since the plugin skips other clusters."""
        names_clusters = any(limits.keys() & CLUSTER_KEYS for limits in self.limits.values())
        if names_clusters or not self.limits or set(self.limits) == _EXAMPLE:
            return self.file
        completed = {name: limits | {"cluster": cluster} for name, limits in self.limits.items()}
        write_text(_COMPLETED, yaml.safe_dump({"partitions": completed}, sort_keys=False))
        return _COMPLETED


def lists_gpus(partition: str = "") -> bool | None:
    """Return whether SLURM lists GPUs in a partition (default: any); None if it is unknown or ``sinfo`` fails."""
    command = ["sinfo", "--noheader", "--format=%G", *([f"--partition={partition}"] if partition else [])]
    try:
        listed = subprocess.run(command, capture_output=True, text=True, check=True, timeout=20).stdout
    except OSError, subprocess.SubprocessError:
        return None
    return "gpu" in listed if listed.strip() else None


def _read(file: str | Path | None) -> dict[str, dict[str, Any]]:
    """Read a partition file. Unlike ``read_yaml``, this parses a time such as 24:00:00 as the SLURM plugin does."""
    try:
        partitions = yaml.safe_load(Path(file or "").read_bytes())["partitions"]
        return {name: dict(limits) for name, limits in partitions.items()}
    except OSError, ValueError, LookupError, TypeError, AttributeError, yaml.YAMLError:
        return {}  # there is no file, or the SLURM plugin reports the problem
