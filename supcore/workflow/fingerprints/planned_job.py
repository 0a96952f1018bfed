"""Describe one job of a rule in plain values."""

from dataclasses import dataclass
from itertools import chain
from pathlib import Path
from typing import Any

from supcore.utils.cache.kind import Kind
from supcore.utils.cache.record import Files

STAMP = "stamp"  # the name of the input that makes Snakemake run a stale job
AWAITED = "awaited"  # the name of inputs that only delay a job, if the run computes them anyway


@dataclass(eq=False)
class PlannedJob:
    """A rule with the values of its wildcards.

    Attributes:
        script: the rule's script or notebook. The file does not exist if the workflow is remote.
        is_asked_for: whether the user has forced the job.
    """

    rule_name: str
    wildcards: dict[str, str]
    params: dict[str, Any]
    named_inputs: Files
    named_outputs: Files
    log: str | None
    benchmark: str | None
    script: Path | None
    is_asked_for: bool = False

    @property
    def inputs(self) -> list[str]:
        """The paths of the files that the job reads."""
        return list(chain(*(paths for name, paths in self.named_inputs.items() if name != AWAITED)))

    @property
    def outputs(self) -> list[str]:
        """The paths of the files that the job writes."""
        return list(chain(*self.named_outputs.values()))

    @property
    def kind(self) -> str:
        """The name of the result type that the rule declares, or "" if it declares none."""
        return next((value.name for value in self.params.values() if isinstance(value, Kind)), "")


def paths_by_name(files: Any) -> Files:
    """Group Snakemake's inputs or outputs by name, without the stamp. Unnamed paths get the name ``files``."""
    named = {}
    for name, value in files.items():
        named[name] = [str(value)] if isinstance(value, str) else list(map(str, value))
    unnamed = list(map(str, files))[: len(files) - sum(map(len, named.values()))]
    named.pop(STAMP, None)
    return {"files": unnamed} | named if unnamed else named
