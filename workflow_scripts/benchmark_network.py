"""Benchmark one network on one dataset as ``supcore benchmark`` does, and write its leaderboard entry."""

from dataclasses import replace
from pathlib import Path

from supcore.attack.options import STILL_GROWING
from supcore.benchmark import benchmark
from supcore.benchmark.aggregation import remove_intervals
from supcore.benchmark.open_data import in_folds, is_open_data
from supcore.benchmark.pairs import STREETS, are_street_scenes, selected
from supcore.benchmark.version import LAST_RELEASES, VERSION, retired_protocol
from supcore.errors import SupError
from supcore.utils.files import write_json
from supcore.utils.files.private_paths import without_private_paths
from supcore.workflow.jobs.device import prepare_device
from supcore.workflow.jobs.job import job
from supcore.workflow.jobs.networks import load_network
from supcore.workflow.jobs.pairs import read_pairs

with job(snakemake) as running:
    files = snakemake.input
    params = snakemake.params
    wildcards = snakemake.wildcards

    # Finished rows of an earlier protocol are reused without reaching this point.
    retired = retired_protocol(params.attacks["protocol"])
    if retired is not None:
        raise SupError(
            f"config key benchmark: protocol {retired} is no longer run; use supcore {LAST_RELEASES[retired]} to run "
            f"or finish it, or set the key to {VERSION}"
        )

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
    elif is_open_data(snakemake.config, wildcards.dataset):
        pairs = in_folds(tested.samples)

    # Run the benchmark.
    row = benchmark(
        network,
        pairs,
        name=wildcards.network,
        weights=wildcards.weights,
        progress=running.log.info,
        checkpoint=params.checkpoint,
        log=running.log.info,
        effort=params.attacks.get("effort", 1.0),
        breadth=params.attacks.get("breadth"),
        proofs=Path(snakemake.output.row).with_name("proofs"),
    )

    if params.is_sequence:
        remove_intervals(row)

    # Add the failed plausibility checks of this job and of the dataset to the result.
    running.repeat_warnings([Path(files.manifest).with_suffix(".json")])
    if running.settings.get("warnings"):
        row["doubts"] = list(running.settings["warnings"])
    write_json(snakemake.output.row, without_private_paths(row))
    for warning in row["warnings"]:
        running.warn(f"{wildcards.network} on {wildcards.dataset}: {warning}")
    if row["convergence"] == "growing":
        running.warn(f"{wildcards.network} on {wildcards.dataset}: {STILL_GROWING}")
