"""Make every result on disk the result of its configuration.

The record beside a result has its fingerprint (``_record``). ``_judge`` compares all records with today's jobs, and
``planner`` has Snakemake run just the jobs that follow from this. ``making`` is the side of a running job.
"""
