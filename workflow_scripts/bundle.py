"""Put the results of a run, their provenance and its SUPs into one archive."""

from pathlib import Path

from supcore.reporting.sharing import write_bundle
from supcore.workflow.jobs.job import job

with job(snakemake) as running:
    archive = snakemake.output[0]
    count = write_bundle(archive, snakemake.input.results, Path(archive).parent, snakemake.params.configuration)
    running.log.info("%d files", count)
