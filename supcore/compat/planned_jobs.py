"""Print the jobs of a dry run by their rules, and why they run, for ``supcore run -n``."""

import logging
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any

from tabulate import tabulate  # type: ignore[import-untyped]

from supcore.compat import snakemake_records as reasons
from supcore.workflow import snakemake_internals as internals

# The reasons that Snakemake gives for a job, and the words of this table. If a job has several reasons, the first one
# here counts.
REASONS = {
    reasons.FORCED: "asked for, or interrupted",
    reasons.OTHER_PARAMS: "settings or images have changed",
    reasons.OTHER_INPUTS: "is made of other files than before",
    reasons.NEWER_INPUTS: "files have changed",
    reasons.MISSING_OUTPUTS: "not made yet",
    reasons.INPUTS_OF_OTHER_JOBS: "is made of results that change",
}
MOST_DETAILS = 3
# A longer value is a hash or a list, which tells a reader nothing.
LONGEST_VALUE = 30


@dataclass
class PlannedJobs:
    """The jobs that Snakemake logs in a dry run.

    Attributes:
        counts: number of jobs by rule and reason.
        details: what exactly has changed, by rule and reason.
        on_gpu: number of jobs that use a GPU.
    """

    counts: dict[tuple[str, str], int] = field(default_factory=dict)
    details: dict[tuple[str, str], list[str]] = field(default_factory=dict)
    on_gpu: int = 0

    def filter(self, record: logging.LogRecord) -> bool:
        """Note the job of a log record. As a filter of a logger, this returns whether to print the record.

        Warnings, and what the workflow itself says, are printed.
        """
        job = internals.logged_job(record)
        if job is not None:
            rule, reason, resources = job
            if rule != "all":
                self.add(rule, reason, resources)
            return False
        is_own = record.pathname.endswith(".smk")
        return is_own or record.levelno > logging.INFO or internals.says_nothing_to_do(record)

    def add(self, rule: str, reason: str, resources: Mapping[str, Any]) -> None:
        """Add a job with Snakemake's reason for it."""
        words, details = explain_reason(reason)
        row = (rule, words)
        self.counts[row] = self.counts.get(row, 0) + 1
        known = self.details.setdefault(row, [])
        known += [detail for detail in details if detail not in known]
        if resources.get("gpu"):
            self.on_gpu += 1

    def table(self) -> str:
        """The jobs as a table with their sum below it."""
        rows = []
        for (rule, words), count in self.counts.items():
            details = self.details[rule, words]
            shown = ", ".join(details[:MOST_DETAILS])
            if len(details) > MOST_DETAILS:
                shown += ", …"
            reason = f"{words}: {shown}" if shown else words
            rows.append({"jobs": count, "rule": rule, "why": reason})

        total = f"{sum(self.counts.values())} jobs"
        if self.on_gpu:
            total += f", {self.on_gpu} of them on a GPU"
        return f"{tabulate(rows, headers='keys')}\n\n{total}"


def explain_reason(reason: str) -> tuple[str, list[str]]:
    """Snakemake's reason for a job in a few words, and what exactly has changed.

    Examples:
        >>> explain_reason("Missing output files: a.csv; Input files updated by another job: b.csv")
        ('not made yet', [])
        >>> explain_reason("Params have changed since last execution: before: {'steps': 2},3 now: {'steps': 4},3")
        ('settings or images have changed', ['steps 2 → 4'])
    """
    for beginning, words in REASONS.items():
        if beginning not in reason:
            continue
        if beginning == reasons.OTHER_PARAMS:
            return words, _changed_settings(reason)
        if beginning == reasons.NEWER_INPUTS:
            return words, reasons.newer_inputs(reason)
        return words, []
    return reason, []


def _changed_settings(reason: str) -> list[str]:
    """The settings that differ, in a reason that names the params before and after a change."""
    values_before, values_now = reasons.changed_params(reason)
    changes: list[str] = []
    for old in values_before:
        for new in values_now:
            if _is_same_param(old, new):
                changes += _differences("", old, new)
    return changes


def _is_same_param(old: Any, new: Any) -> bool:
    """Whether two values probably belong to the same param. Snakemake prints them without names."""
    if isinstance(old, dict) and isinstance(new, dict):
        return not old.keys().isdisjoint(new)
    return isinstance(old, list) and isinstance(new, list) and len(old) == len(new)


def _differences(name: str, old: Any, new: Any) -> Iterator[str]:
    """Each setting that differs, with its values if these are short."""
    if old == new:
        return
    if isinstance(old, dict) and isinstance(new, dict):
        for key in {**old, **new}:
            yield from _differences(key, old.get(key), new.get(key))
    elif isinstance(old, list) and isinstance(new, list) and len(old) == len(new) and not name:
        for old_item, new_item in zip(old, new, strict=True):
            yield from _differences(name, old_item, new_item)
    elif len(f"{old}{new}") <= LONGEST_VALUE:
        yield f"{name} {old} → {new}".strip()
    elif name:
        yield name
