"""Delay a SUP until the networks that it attacks have been evaluated on clean images, if the run evaluates them.

Priorities cannot enforce this order: they apply only to jobs that are ready, and cluster queues ignore them. The clean
metrics are therefore declared as an input of the SUP.

That input must not add jobs, because a run that requests a single SUP needs no test pairs. Snakemake builds its graph
from the targets downward, and visits a table's clean evaluations before its SUPs. A SUP waits only for the evaluations
that have been visited by then.

A SUP does not wait for other networks, so their failure does not block it under ``--keep-going``.
"""

from typing import Any

from supcore.plan.plan import Plan
from supcore.workflow.snakemake_internals import Invocation


class CleanFirst:
    """The two input functions that order clean evaluations before SUPs. Neither affects a fingerprint."""

    def __init__(self, call: Invocation, plan: Plan) -> None:
        self._call = call
        self._plan = plan
        # Each clean evaluation is identified by its dataset, network and weights.
        self._evaluations: set[tuple[str, str, str]] = set()

    def note_evaluation(self, wildcards: Any) -> list[str]:
        """Register that the job graph contains this ``evaluate_clean`` job. This input function adds no file."""
        self._evaluations.add((wildcards.dataset, wildcards.network, wildcards.weights))
        return []

    def clean_errors(self, wildcards: Any) -> list[str]:
        """Return the clean metrics files that a SUP job waits for: one per attacked network, from its first dataset."""
        chosen_jobs = self._call.options.chosen_jobs
        if chosen_jobs.get("until") or chosen_jobs.get("omit-from"):  # these options may exclude the evaluations
            return []
        paths = []
        for attacked in self._plan.attacked(wildcards.source):
            network = attacked["network"]
            weights = attacked["weights"]
            datasets = [name for name in self._plan.evaluated if (name, network, weights) in self._evaluations]
            if datasets:
                paths.append(f"<results>/evaluations/{datasets[0]}/{network}/{weights}/clean.csv")
        return paths
