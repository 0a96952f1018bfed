"""Give a rule's script access to the result cache.

:class:`Making` represents the result that the running job is about to compute. It adapts the ``snakemake`` object of a
script to :class:`supcore.utils.cache.job.Work`, which reuses a current result or records the fingerprint of a new one.
"""

import os
from typing import Any

from supcore.utils.cache.job import Work
from supcore.workflow.fingerprints.kinds import kind, result_of
from supcore.workflow.fingerprints.planned_job import STAMP, paths_by_name


class Making(Work):
    """The result that a job is about to compute. The job must have outputs.

    The inputs are hashed on construction, so the next run detects an input that was edited while the job ran.

    Args:
        snakemake: the ``snakemake`` object of the job's script.

    Raises:
        SupError: an input has changed since the run was planned.
    """

    def __init__(self, snakemake: Any) -> None:
        wildcards = dict(snakemake.wildcards.items())
        inputs, outputs = map(paths_by_name, (snakemake.input, snakemake.output))
        result = result_of(snakemake.rule, wildcards, dict(snakemake.params.items()), inputs, outputs)
        stamp = snakemake.input.get(STAMP)
        if stamp:  # Snakemake refuses outputs that are older than an input
            os.utime(stamp, (1, 1))
        super().__init__(result, str(snakemake.log[0]), kind)
