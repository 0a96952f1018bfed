"""Train or fine-tune a stereo network with the *recipe* (the training settings) in a rule's params."""

from collections.abc import Mapping
from typing import Any

import pandas as pd
import torch

from supcore.data.dataset import StereoDataset
from supcore.data.file_hashes import Known, known_contents
from supcore.data.manifest import read_manifest
from supcore.networks import StereoNetwork, save_weights
from supcore.networks.layers.deformed import deform
from supcore.training import TrainingOptions, train_stereo
from supcore.training.distillation import Distillation, copy_features
from supcore.training.finetuning import Finetuning
from supcore.training.trainable import freeze_all_but
from supcore.training.trainer import Row
from supcore.utils.files import atomic_path
from supcore.utils.runtime.device import seed_everything
from supcore.utils.runtime.progress import StepProgress
from supcore.utils.runtime.seeding import derived_seed
from supcore.workflow.jobs.job import Job, job_identity
from supcore.workflow.jobs.networks import new_network, trainable_network
from supcore.workflow.jobs.teacher import taught_pairs


def job_seed(snakemake: Any) -> int:
    """Return the seed for all random number generators of this training run."""
    recipe = snakemake.params.training
    if "shared_seed" in recipe and "teacher" in recipe:
        # A distillation stage that continues with the same seed must not repeat the batches of the previous stage.
        start = recipe.get("start", {}).get("weights", "")
        return derived_seed(snakemake.params.settings["seed"], "student", recipe["shared_seed"], start)
    if "shared_seed" in recipe:
        return derived_seed(snakemake.params.settings["seed"], "shared seed", recipe["shared_seed"])
    return derived_seed(snakemake.params.settings["seed"], snakemake.wildcards.network, snakemake.wildcards.weights)


def starting_network(snakemake: Any, device: torch.device) -> StereoNetwork:
    """Build the network to train, with the recipe's starting weights or with freshly initialized weights."""
    seed_everything(job_seed(snakemake))
    if snakemake.input.start:
        network = trainable_network(snakemake.params.network, snakemake.input.start, device)
    else:
        network = new_network(snakemake.params.network, device)
        if "teacher" in snakemake.params.training:
            Distillation().initialize(network)
    if "features" in snakemake.params.training:
        source = trainable_network(snakemake.params.training["features"]["built"], snakemake.input.features, device)
        copy_features(source, network)
    if "deformable" in snakemake.params.training:
        deform(network, **snakemake.params.training["deformable"])
    if "trainable" in snakemake.params.training:
        freeze_all_but(network, snakemake.params.training["trainable"])
    return network


def train(snakemake: Any, running: Job, network: StereoNetwork, extension: Finetuning | None = None) -> list[Row]:
    """Train the network with its recipe, and return the training history."""
    params = snakemake.params
    recipe = params.training | {"checkpoint_every": params.checkpoint_every}

    # Collect the pairs of all datasets. Known file hashes are reused, because hashing is slow.
    samples = []
    hashes: Known = {}
    for manifest in snakemake.input.training:
        samples += read_manifest(manifest)
        hashes.update(known_contents(manifest))
    image_size = tuple(recipe["image_size"]) if "image_size" in recipe else None
    pairs = StereoDataset(samples, image_size, keep_in_memory=snakemake.config["keep_in_memory"], known=hashes)

    method: Finetuning | Distillation | None = extension
    if "teacher" in recipe:
        pairs = taught_pairs(snakemake, running, pairs, network.device)
    if "teacher" in recipe and extension is None:
        method = Distillation(recipe.get("feature_rate"), recipe.get("offset_rate", 1.0))

    options = TrainingOptions.of_recipe(recipe, seed=job_seed(snakemake), workers=snakemake.config["workers"])
    progress = StepProgress(
        options.length(len(pairs)),
        f"train {snakemake.wildcards.network}",
        running.log.info,
        interval=options.checkpoint_every,
    )

    def report(step: int, row: Row) -> None:
        """Log the loss, and the validation metrics if this step has any."""
        note = f"loss {row['loss']:.4f}"
        for name, value in row.items():
            if name.startswith(("d1", "epe")):
                note += f", {name} {value:.3f}"
        progress(step, note)

    return train_stereo(
        network,
        pairs,
        options,
        checkpoint=params.checkpoint,
        identity=job_identity(snakemake),
        progress=report,
        extension=method,
        on_start=progress.begin,
    )


def store(snakemake: Any, network: StereoNetwork, history: list[Row], header: Mapping[str, Any] | None = None) -> None:
    """Save the weights, with additional ``header`` entries, and the training history."""
    save_weights(network, snakemake.output.weights, header)
    with atomic_path(snakemake.output.history) as temporary:
        pd.DataFrame(history).to_csv(temporary, index=False, float_format="%.8g")
