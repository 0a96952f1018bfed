"""The settings of a site's Snakemake profile, which hold as long as jobs get what they need.

Snakemake lets a workflow's profile replace each of the site's sections as a whole. ``resources`` gives the rules what
they lose that way, ``cpus`` finds enough CPUs and memory for each, and ``partitions`` reads the list of partitions.
The values are Snakemake's objects of the class ``Resource``, which ``snakemake_internals`` hands over.
"""
