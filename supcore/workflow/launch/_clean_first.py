"""Let a SUP wait for the clean evaluation of the networks that it attacks, if the run includes that evaluation.

Priorities order only the jobs that are ready, and a cluster's queue ignores them, so this requires an input. The input
must not add jobs: a run that asks for one SUP needs no test pairs. Snakemake builds its graph from the targets
downward, and reaches the clean errors of a table before its SUPs. Only the evaluations reached by then are awaited.

A SUP does not wait for other networks, so that their failure does not stop it under ``--keep-going``.
"""

from typing import Any

from supcore.workflow.planning.plan import Plan
from supcore.workflow.snakemake_internals import Invocation


class CleanFirst:
    """The two input functions that order clean evaluations before SUPs. Neither affects a fingerprint."""

    def __init__(self, call: Invocation, plan: Plan) -> None:
        self._call = call
        self._plan = plan
        self._evaluations: set[tuple[str, str, str]] = set()  # dataset, network and weights

    def note_evaluation(self, wildcards: Any) -> list[str]:
        """For ``evaluate_clean``: note that the graph contains this job. It adds no file."""
        self._evaluations.add((wildcards.dataset, wildcards.network, wildcards.weights))
        return []

    def clean_errors(self, wildcards: Any) -> list[str]:
        """For the rules of SUPs: the clean errors of each attacked network, on the first dataset that has them."""
        chosen_jobs = self._call.options.chosen_jobs
        if chosen_jobs.get("until") or chosen_jobs.get("omit-from"):  # these may leave out the evaluations
            return []
        paths = []
        for attacked in self._plan.attacked(wildcards.source):
            network = attacked["network"]
            weights = attacked["weights"]
            datasets = [name for name in self._plan.evaluated if (name, network, weights) in self._evaluations]
            if datasets:
                paths.append(f"<results>/evaluations/{datasets[0]}/{network}/{weights}/clean.csv")
        return paths
