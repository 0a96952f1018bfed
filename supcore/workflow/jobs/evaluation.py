"""Load the inputs of an evaluation job: the target network, its stereo pairs and the perturbations."""

import logging
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

import torch

from supcore.data.dataset import StereoDataset
from supcore.evaluation.columns import NOISE
from supcore.evaluation.conditions import noise
from supcore.evaluation.predictions import Target, predict_clean
from supcore.evaluation.study_job import StudyJob, Sup
from supcore.networks import StereoNetwork
from supcore.perturbation import StereoPerturbation
from supcore.utils.cache.compute_once import keep
from supcore.utils.files import read_json, sha256, write_json
from supcore.utils.runtime.device import forked_random_state
from supcore.utils.runtime.progress import pair_progress
from supcore.workflow.jobs.device import processor
from supcore.workflow.jobs.networks import load_network
from supcore.workflow.jobs.pairs import load_pairs

_LOG = logging.getLogger("supcore")


def load_target(snakemake: Any, device: torch.device) -> Target:
    """Load the attacked network and the pairs of the reported split, and locate the file of clean predictions."""
    files = snakemake.input
    network = load_network(snakemake.params.network, files.weights, device)
    target = _target(snakemake, snakemake.wildcards.network, network, load_pairs(snakemake))
    if files.get("clean_errors"):
        return _with_predictions(target, files.clean_errors)
    return replace(target, clean_predictions=files.get("predictions") or snakemake.output.predictions)


def _target(snakemake: Any, name: str, network: StereoNetwork, pairs: StereoDataset) -> Target:
    progress = pair_progress(len(pairs), _LOG.info)
    dataset = snakemake.wildcards.dataset
    return Target(network, pairs, dataset=dataset, name=name, progress=progress, **target_options(snakemake))


def _with_predictions(target: Target, clean_errors: str) -> Target:
    """Attach the clean predictions stored next to ``clean_errors`` to the target, recomputing them if missing."""
    file = Path(clean_errors).with_name("clean_predictions.npy")
    target = replace(target, clean_predictions=str(file))

    def predict() -> None:
        _LOG.info("%s: is missing; recomputing the clean predictions", file)
        with forked_random_state(target.network.device):
            predict_clean(target)
        # Another CPU may round differently. Save the new hash so that the file is not considered damaged.
        with suppress(OSError, ValueError, LookupError):
            (first,) = read_json(file.with_name("clean.json"))["fingerprint"]["outputs"]["predictions"]
            note = {"replaces": {sha256(file): first or sha256(file)}, "processor": processor()}
            write_json(file.with_suffix(".json"), note)

    keep(file, file.exists, predict, work="predicting the same clean pairs")
    return target


def target_options(snakemake: Any) -> dict[str, Any]:
    """Return the batch size, the number of data loader workers and the metrics of an evaluation.

    The first two are read from the configuration: the rule's params omit the workers, and state a batch in any case.
    """
    settings = snakemake.params.settings
    return {
        "batch": snakemake.config["evaluation"].get("batch"),
        "workers": snakemake.config["workers"],
        "metrics": settings["metrics"],
    }


def study_job(snakemake: Any, device: torch.device) -> StudyJob:
    """Build the :class:`StudyJob` for a job of the rule ``evaluate_study``."""
    files = snakemake.input
    params = snakemake.params
    pairs = load_pairs(snakemake)

    def load_attacked() -> StereoNetwork:
        return load_network(params.network, files.weights, device)

    def load_targets() -> Iterator[Target]:
        """Load the networks one at a time, because they may not all fit in memory."""
        for number, name in enumerate(params.targets):
            network = load_network(params.target_specs[number], files.targets[number], device)
            clean = files.get("clean_errors") or files.predictions
            yield _with_predictions(_target(snakemake, name, network, pairs), clean[number])

    sups = []
    for (source, size, epsilon, seed, batch), file in zip(params.sups, files.sups, strict=True):
        sups.append(Sup(source, size, epsilon, seed, batch, file))

    return StudyJob(
        network=snakemake.wildcards.network,
        attacked=load_attacked,
        sups=sups,
        targets=load_targets,
        image_size=tuple(params.settings["image_size"]),
        epsilons=params.epsilons,
        seed=params.settings["seed"],
        device=device,
    )


def saved_perturbation(snakemake: Any) -> StereoPerturbation:
    """Return the perturbation for a rule that saves network outputs: a SUP, noise, or zeros for clean images."""
    wildcards = snakemake.wildcards
    settings = snakemake.params.settings
    image_size = tuple(settings["image_size"])
    if not hasattr(wildcards, "source"):
        return StereoPerturbation(image_size, image_size, 1.0)
    if wildcards.source == NOISE:
        return noise(settings["seed"], image_size, wildcards.size, wildcards.epsilon, int(wildcards.seed))
    return StereoPerturbation.load(snakemake.input.sup)
