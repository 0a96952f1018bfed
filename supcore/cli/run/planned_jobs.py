"""Summarize a dry run (``supcore run -n``): count the jobs per rule and per reason for running."""

import logging
from collections import Counter
from pathlib import Path

from tabulate import tabulate  # type: ignore[import-untyped]

from supcore.workflow.snakemake_internals import logged_job, says_nothing_to_do

_MOST_CHANGES = 6  # maximum number of changes listed in one table row


class JobTable:
    """A filter for Snakemake's logger that collects the planned jobs instead of printing them."""

    def __init__(self) -> None:
        self._counts: Counter[tuple[str, str]] = Counter()
        self._changes: dict[tuple[str, str], list[str]] = {}
        self._on_gpu = 0

    def filter(self, record: logging.LogRecord) -> bool:
        """Collect the job records, and return True only for warnings and for the workflow's status messages."""
        job = logged_job(record)
        if job is not None:
            _, _, resources = job
            self._on_gpu += bool(resources.get("gpu"))
            return False
        if hasattr(record, "reasons_of_jobs"):
            for planned, (words, changes) in record.reasons_of_jobs.items():
                if planned.outputs or planned.log:
                    self._counts[planned.rule_name, words] += 1
                    self._changes.setdefault((planned.rule_name, words), []).extend(changes)
            return False
        is_own = record.pathname.endswith(".smk") or Path(record.pathname).parent.name == "launch"
        return is_own or record.levelno > logging.INFO or says_nothing_to_do(record)

    def text(self) -> str:
        """Format the jobs as a table followed by the total count. Return an empty string if there are no jobs."""
        if not self._counts:
            return ""
        rows = []
        for (rule, words), count in self._counts.items():
            changes = list(dict.fromkeys(self._changes[rule, words]))
            shown = ", ".join(changes[:_MOST_CHANGES])
            if len(changes) > _MOST_CHANGES:
                shown += ", …"
            rows.append({"jobs": count, "rule": rule, "why": f"{words}: {shown}" if shown else words})

        total = f"{self._counts.total()} jobs"
        if self._on_gpu:
            total += f", {self._on_gpu} of them on a GPU"
        return f"{tabulate(rows, headers='keys')}\n\n{total}"
