"""The Python side of the Snakemake workflow.

A run passes through these packages in order:

1. ``config/`` validates and completes the configuration.
2. ``planning/`` derives the *plan*: the weights, SUPs, evaluations and tables that the configuration requests.
3. ``fingerprints/`` decides which results are stale, using the result cache in ``supcore.utils.cache``.
4. ``launch/`` checks and downloads the required files before the first job, and reports progress.
5. ``jobs/`` contains the code that the scripts in ``workflow_scripts/`` share.

``kinds/`` adapts the cache to stereo results, ``checks/`` detects SUPs that are selected on reported pairs, and
``cluster/`` merges a cluster's profile with the workflow's. ``snakemake_internals`` isolates every dependency on
undocumented Snakemake behavior, and ``stored_run`` copies the results of an experiment to ``reference_results/``.

Everything except ``jobs/`` is used while Snakemake builds its job graph. That code must not import PyTorch, because the
import takes seconds.
"""
