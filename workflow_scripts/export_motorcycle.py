"""Export scikit-image's Motorcycle pair as a dataset."""

from supcore.data.extract_pairs import write_motorcycle
from supcore.workflow.jobs.images import write_images
from supcore.workflow.jobs.job import job

with job(snakemake):
    write_images(snakemake.output, write_motorcycle)
