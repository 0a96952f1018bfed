"""Make every result on disk the result of its configuration, by the package ``supcore._store``.

Each rule declares one of the ``kinds``. The ``planner`` hands Snakemake's jobs to the store, and has Snakemake run just
those that the store asks for. ``making`` is the side of a running job.
"""
