"""The Python side of the Snakemake workflow, in the order of a run: ``config/``, ``planning/``, ``launch/``, ``jobs/``.

All but ``jobs/`` is used while Snakemake builds its graph, and so does not import PyTorch, which takes seconds.
``fingerprints/`` says which results are stale, and ``snakemake_internals`` has all that we assume of Snakemake.
"""
