"""Download one published SUP in its original format."""

from pathlib import Path

from supcore.data.download import obtain_checkpoint
from supcore.utils.files.tensors import read_either
from supcore.workflow.jobs.detours import downloading
from supcore.workflow.jobs.job import job

with job(snakemake):
    destination = Path(snakemake.output[0])
    downloads = Path(snakemake.params.places["downloads"])
    released = snakemake.params.places["released"]
    with downloading({"sups": {"sources": {snakemake.wildcards.source: None}}}, released):
        obtain_checkpoint(released, destination, downloads=downloads, read=read_either)
