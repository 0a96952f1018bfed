"""Check that a published SUP has the requested tile size, and convert it to this workflow's format."""

from supcore.errors import SupError
from supcore.evaluation.sup_names import tile_size
from supcore.perturbation import StereoPerturbation
from supcore.workflow.jobs.job import job

with job(snakemake) as running:
    file = snakemake.input.checkpoint
    wildcards = snakemake.wildcards
    image_size = tuple(snakemake.params.image_size)

    # The file does not store its epsilon, so use the wildcard. The tile size must match the wildcard `size`.
    sup = StereoPerturbation.load(file, image_size=image_size, epsilon=float(wildcards.epsilon))
    expected_size = tile_size(wildcards.size, image_size)
    if sup.size != expected_size:
        raise SupError(f"{file}: contains tiles of {sup.size}, not {expected_size}; request that size")

    sup._header = {}  # the overlap check reads the seen pairs from the original file
    sup.save(snakemake.output.sup, {"source": wildcards.source, "weights": wildcards.weights})
    running.log.info("%s: step %s", file, sup.train_step)
