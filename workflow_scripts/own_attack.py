"""Compute one SUP with a user's function."""

from supcore.attack.own_attack import run_own_attack
from supcore.evaluation.sup_names import tile_size
from supcore.perturbation import StereoPerturbation
from supcore.utils.runtime.device import seed_everything
from supcore.utils.runtime.seeding import derived_seed
from supcore.workflow.jobs.device import prepare_device
from supcore.workflow.jobs.job import job
from supcore.workflow.jobs.networks import load_network
from supcore.workflow.jobs.pairs import read_pairs

with job(snakemake) as running:
    files = snakemake.input
    params = snakemake.params
    wildcards = snakemake.wildcards

    # Load the network and the pairs.
    device = prepare_device(snakemake, running)
    network = load_network(params.networks[0], files.weights[0], device)
    image_size = tuple(params.settings["image_size"])
    training = read_pairs(files.training_manifest, image_size, snakemake.config, often=True)
    validation = read_pairs(files.validation_manifest, image_size, snakemake.config, often=True)

    # Seed the global generators too, so that the seeds differ even if the function ignores its argument.
    seed = int(wildcards.seed)
    seed_everything(derived_seed(params.settings["seed"], "own attack", seed))
    blank = StereoPerturbation(tile_size(wildcards.size, image_size), image_size, float(wildcards.epsilon))
    name = params.attack["function"]
    sup = run_own_attack(name, params.attack["options"], network, (training, validation), blank, seed)

    running.log.info("result: %s has returned tiles within epsilon", name)
    sup.save(snakemake.output.sup, {"source": wildcards.source, "weights": wildcards.weights})
