"""Benchmark one network on one dataset as ``supcore benchmark`` does, and write its leaderboard entry."""

from dataclasses import replace
from pathlib import Path

from supcore.benchmark import benchmark
from supcore.benchmark.open_data import in_folds, is_open_data
from supcore.benchmark.pairs import STREETS, are_street_scenes, selected
from supcore.benchmark.version import PROTOCOLS
from supcore.utils.files import write_json
from supcore.workflow.jobs.device import prepare_device
from supcore.workflow.jobs.job import job
from supcore.workflow.jobs.networks import load_network
from supcore.workflow.jobs.pairs import read_pairs

with job(snakemake) as running:
    files = snakemake.input
    params = snakemake.params
    wildcards = snakemake.wildcards

    network = load_network(params.network, files.weights, prepare_device(snakemake, running))
    if params.attacks["target_only"]:
        network.target_only = True  # type: ignore[misc]

    # Read the pairs to optimize perturbations on, and the pairs to measure errors on.
    image_size = tuple(params.settings["image_size"])
    attacked = read_pairs(files.training_manifest, image_size, snakemake.config)
    tested = read_pairs(files.manifest, image_size, snakemake.config)
    pairs = selected(wildcards.dataset, attacked, tested)
    if are_street_scenes(snakemake.config, wildcards.dataset):
        pairs = replace(pairs, identity=STREETS)
    elif is_open_data(snakemake.config, wildcards.dataset) and params.attacks["protocol"] != PROTOCOLS[2]:
        pairs = in_folds(tested.samples)

    # Run the benchmark with the protocol version that the configuration specifies.
    numbers = {name: number for number, name in PROTOCOLS.items()}
    row = benchmark(
        network,
        pairs,
        name=wildcards.network,
        weights=wildcards.weights,
        progress=running.log.info,
        checkpoint=params.checkpoint,
        log=running.log.info,
        protocol=numbers.get(params.attacks["protocol"], max(PROTOCOLS)),
        effort=params.attacks.get("effort", 1.0),
        proofs=Path(snakemake.output.row).with_name("proofs"),
    )

    if params.is_sequence:
        for point in (row, *row.get("curve", [])):
            point["worst_ci"] = None

    # Add the failed plausibility checks of this job and of the dataset to the result.
    running.repeat_warnings([Path(files.manifest).with_suffix(".json")])
    if running.settings.get("warnings"):
        row["doubts"] = list(running.settings["warnings"])
    write_json(snakemake.output.row, row)
    for warning in row["warnings"]:
        running.warn(f"{wildcards.network} on {wildcards.dataset}: {warning}")
