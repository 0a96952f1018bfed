"""Save the images, perturbations and disparities of every pair of a dataset, clean or under one perturbation."""

import shutil
from pathlib import Path

from supcore.evaluation.outputs import write_outputs
from supcore.workflow.jobs.device import prepare_device
from supcore.workflow.jobs.evaluation import saved_perturbation
from supcore.workflow.jobs.job import job
from supcore.workflow.jobs.networks import load_network
from supcore.workflow.jobs.pairs import load_pairs

with job(snakemake) as running:
    device = prepare_device(snakemake, running)
    network = load_network(snakemake.params.network, snakemake.input.weights, device)
    pairs = load_pairs(snakemake)
    perturbation = saved_perturbation(snakemake).to(device)

    # Clear the folder, so that it contains no files from a previous run.
    folder = Path(snakemake.output.folder)
    shutil.rmtree(folder, ignore_errors=True)
    write_outputs(network, pairs, perturbation, folder)
    running.log.info("%d pairs in %s", len(pairs), folder)
