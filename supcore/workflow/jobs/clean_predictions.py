"""Cache a network's clean predictions of the training pairs, which all SUPs of that network share.

The first job that needs the predictions computes them. The cache does not affect any result, so it is not an input of
any rule, and deleting it does not cause a finished SUP to be recomputed.
"""

import logging
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np
import torch

from supcore.data.dataset import StereoDataset, pairs_digest
from supcore.data.file_hashes import known_contents
from supcore.evaluation.predictions import Target, open_predictions, predict_clean
from supcore.utils.cache.compute_once import keep
from supcore.utils.files import read_json, sha256, write_json
from supcore.utils.imports.opened_files import opened_files
from supcore.workflow.jobs.networks import load_network

logger = logging.getLogger(__name__)

# How long a GPU job waits for another job that is predicting the same pairs. A large dataset takes longer than the ten
# minutes of `job.MINUTES_WITH_GPU`.
MINUTES_WITH_GPU = 60


def stored_predictions(snakemake: Any, pairs: StereoDataset, device: torch.device) -> list[np.ndarray]:
    """Return the cached clean predictions (float32, N×1×H×W) of each attacked network; [] if caching is disabled.

    Args:
        snakemake: the ``snakemake`` object of the rule ``train_sup``. Its param ``clean`` lists one cache file per
            network.
        pairs: the pairs that the SUP is optimized on.
        device: the device of the job.
    """
    params = snakemake.params
    manifest = snakemake.input.training_manifest
    minutes = MINUTES_WITH_GPU if torch.device(device).type == "cuda" else None
    predictions = []
    # If the source does not store clean predictions, `clean` is empty, and so is the result.
    for network, weights, file in zip(params.networks, snakemake.input.weights, params.clean, strict=False):
        # Predict in float32, as evaluations do, even if the SUP is optimized in a faster precision.
        if network["precision"] == "auto":
            network = network | {"precision": "float32"}
        origin = {
            "network": network,
            "weights": sha256(weights),
            "pairs": pairs_digest(pairs.samples, known_contents(manifest)),
            "image_size": list(pairs.image_size or ()),
            # The version of the attack does not change clean predictions.
            "versions": [version for version in params.versions if not version.startswith("attack ")],
        }
        opened = opened_files(network["architecture"])
        if opened:
            origin["opened_files"] = sorted(opened.values())
        is_made = partial(_is_made, file, origin)
        predict = partial(_predict, file, origin, weights, pairs, snakemake.config, device)
        keep(file, is_made, predict, work="predicting the same clean pairs", minutes=minutes)
        predictions.append(open_predictions(file, pairs))
    return predictions


def _predict(
    file: str, origin: dict[str, Any], weights: str, pairs: StereoDataset, config: dict[str, Any], device: torch.device
) -> None:
    logger.info("%s: predicting %d clean pairs, once for all SUPs", file, len(pairs))
    network = load_network(origin["network"], weights, device)
    predict_clean(Target(network, pairs, file, batch=config["evaluation"].get("batch"), workers=config["workers"]))
    write_json(_origin_file(file), origin)


def _origin_file(predictions: str) -> Path:
    return Path(predictions).with_suffix(".json")


def _is_made(predictions: str, origin: dict[str, Any]) -> bool:
    """Return whether the cache file exists and was computed from the inputs that ``origin`` describes.

    Args:
        predictions: the path of the cache file.
        origin: the required network, weights, pairs, image size and stage versions.
    """
    try:
        stored = read_json(_origin_file(predictions))
    except OSError, ValueError:
        return False
    return stored == origin and Path(predictions).is_file()
