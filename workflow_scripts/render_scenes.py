"""Render one split of a synthetic dataset and write its manifest."""

from supcore.data.synthetic import write_scenes
from supcore.utils.runtime.seeding import derived_seed
from supcore.workflow.jobs.images import write_images
from supcore.workflow.jobs.job import job

with job(snakemake) as running:
    params = snakemake.params
    split = params.split
    height, width = split["image_size"]

    def render(folder):
        """Write the scenes into a folder; returns the rows of the manifest."""
        return write_scenes(
            folder,
            kind=params.kind,
            count=split["count"],
            image_size=(height, width),
            seed=derived_seed(params.seed, snakemake.wildcards.dataset, snakemake.wildcards.split),
            max_disparity=split["max_disparity"],
        )

    count = write_images(snakemake.output, render)
    running.log.info("%d pairs of %dx%d", count, height, width)
