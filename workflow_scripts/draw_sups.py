"""Draw the tiles of every SUP, their repetition over an image, and their spectra."""

from supcore.perturbation import StereoPerturbation
from supcore.reporting.plots.pictures import sup_preview
from supcore.reporting.plots.style import save_figure
from supcore.workflow.jobs.job import job

with job(snakemake) as running:
    for path, picture in zip(snakemake.input.sups, snakemake.output, strict=True):
        sup = StereoPerturbation.load(path)
        figure = sup_preview(sup.left.numpy(), sup.right.numpy(), sup.epsilon, image_size=sup.image_size)
        save_figure(figure, [picture])
        running.log.info("%s", picture)
