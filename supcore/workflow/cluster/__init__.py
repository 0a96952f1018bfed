"""Merge the Snakemake profile of a *site* (a cluster, passed with ``--profile``) with the workflow's profile.

Snakemake lets each section of the workflow's profile replace the site's section entirely. This package restores the
site's settings, which then apply unless a job needs more.

- ``resources`` adds the site's default resources back to each rule.
- ``cpus`` raises CPU counts and memory per CPU to what each job needs.
- ``partitions`` reads the list of SLURM partitions.

Resource values are Snakemake ``Resource`` objects, which ``snakemake_internals`` passes in.
"""
