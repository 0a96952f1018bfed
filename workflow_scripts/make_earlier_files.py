"""Generate the output files of earlier releases from the current ones."""

import shutil

from supcore.compat.results import write_one_source
from supcore.workflow.jobs.job import job

with job(snakemake):
    if snakemake.rule.endswith("select_source"):
        write_one_source(snakemake.wildcards.source, snakemake.input.perturbed, snakemake.output)
    else:
        shutil.copyfile(snakemake.input.records, snakemake.output[0])
