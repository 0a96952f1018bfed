"""Save a network's seeded initial weights. For a method without parameters, the file contains no tensors."""

from supcore.networks import save_weights
from supcore.networks.spec.loader import load
from supcore.networks.spec.resolution import configured_spec
from supcore.networks.spec.weights import VERIFICATION, VERIFIED
from supcore.utils.runtime.device import seed_everything
from supcore.utils.runtime.seeding import derived_seed
from supcore.workflow.jobs.device import probing_device
from supcore.workflow.jobs.job import job

with job(snakemake) as running:
    params = snakemake.params
    device = probing_device(snakemake)
    wildcards = snakemake.wildcards
    seed_everything(derived_seed(params.seed, wildcards.network, wildcards.weights))
    network = load(configured_spec(params.network, snakemake.config, wildcards.network, wildcards.weights), device)
    running.settings[VERIFIED] = VERIFICATION  # a user's code may load weights itself
    save_weights(network, snakemake.output.weights)
    count = sum(parameter.numel() for parameter in network.parameters())
    running.log.info("%s: %d parameters", params.network["architecture"], count)
