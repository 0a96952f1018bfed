"""The Python side of the Snakemake workflow.

A run passes through these packages in order:

1. ``config/`` validates and completes the configuration.
2. ``planning/`` derives the evaluations, tables and figures from the configuration's plan, ``supcore.plan``.
3. ``fingerprints/`` decides which results are stale, using the result cache in ``supcore.utils.cache``.
4. ``launch/`` checks the planned jobs, and says what they will replace.
5. ``jobs/`` contains the code that the scripts in ``workflow_scripts/`` share.

``kinds/`` adapts the cache to stereo results, and ``checks/`` detects unusable GPUs and SUPs that are selected on
reported pairs. ``snakemake_internals`` lists what is read from Snakemake's objects, ``console`` prints errors and
warnings, and ``stored_run`` copies the results of an experiment to ``reference_results/``.

Everything except ``jobs/`` is used while Snakemake builds its job graph. That code must not import PyTorch, because the
import takes seconds.
"""
