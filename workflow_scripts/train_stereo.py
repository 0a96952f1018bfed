"""Train a stereo network from scratch or from existing weights."""

import math
from pathlib import Path

from supcore.data.dataset import StereoDataset
from supcore.data.manifest import read_manifest
from supcore.errors import SupError
from supcore.training import validate
from supcore.workflow.jobs.device import prepare_device
from supcore.workflow.jobs.job import job
from supcore.workflow.jobs.training import starting_network, store, train


def main():
    with job(snakemake) as running:
        device = prepare_device(snakemake, running)
        network = starting_network(snakemake, device)
        history = train(snakemake, running, network)

        # Measure the errors on each dataset's held-out pairs.
        max_target = snakemake.params.training.get("max_target", math.inf)
        # Validate a distilled network at its training image size, since its disparity range may not cover other sizes.
        recipe = snakemake.params.training
        image_size = tuple(recipe["image_size"]) if "teacher" in recipe and "image_size" in recipe else None
        held_out = {}
        for path in snakemake.input.validation:
            dataset = Path(path).parent.name
            try:
                errors = validate(network, StereoDataset(read_manifest(path), image_size), max_target=max_target)
            except SupError as error:  # a failed validation must not discard the trained weights
                running.log.warning("held-out %s: %s", dataset, error)
                continue
            running.log.info(
                "held-out %s: EPE %.3f px, D1 %.2f %% on %d pairs",
                dataset,
                errors["epe"],
                errors["d1"],
                errors["n_images"],
            )
            held_out[dataset] = errors

        running.settings["held_out"] = held_out
        store(snakemake, network, history)


if __name__ == "__main__":  # multi-process training imports this file in each process
    main()
