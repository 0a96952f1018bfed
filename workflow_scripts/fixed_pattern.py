"""Store fixed plain stripes as a SUP."""

from supcore.attack.stripe.plain_stripes import draw_pattern
from supcore.evaluation.sup_names import tile_size
from supcore.perturbation import StereoPerturbation
from supcore.workflow.jobs.job import job

with job(snakemake):
    wildcards = snakemake.wildcards
    pattern = snakemake.params.pattern
    image_size = tuple(snakemake.params.image_size)
    epsilon = float(wildcards.epsilon)

    left, right = draw_pattern(pattern, tile_size(wildcards.size, image_size), epsilon)
    sup = StereoPerturbation.from_tiles(left, right, image_size, epsilon)
    sup.save(snakemake.output.sup, {"source": wildcards.source, "pattern": pattern})
