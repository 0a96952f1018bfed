"""Provide the training pairs for distillation, labeled with the teacher network's disparities.

The first training run that needs a label computes it and caches it for the others. The labels are not inputs of any
rule, so deleting them does not cause a network to be retrained.
"""

import hashlib
import json
from pathlib import Path
from typing import Any

import torch

from supcore.data.dataset import StereoDataset
from supcore.training.distillation import TaughtPairs
from supcore.utils.files import sha256
from supcore.utils.imports.opened_files import opened_files
from supcore.workflow.jobs.job import Job
from supcore.workflow.jobs.networks import load_network


def taught_pairs(snakemake: Any, running: Job, pairs: StereoDataset, device: torch.device) -> TaughtPairs:
    """Return the training pairs labeled by the teacher network. The labels are cached in ``<shared>/labels``."""
    params = snakemake.params
    teacher = params.training["teacher"]
    weights = snakemake.input.teacher
    network = load_network(teacher["built"], weights, device)
    origin = [teacher["built"], sha256(weights), params.settings, params.versions]
    origin += sorted(opened_files(teacher["built"]["architecture"]).values())
    digest = hashlib.sha256(json.dumps(origin, sort_keys=True).encode()).hexdigest()
    folder = Path(weights).parents[2] / "labels" / digest[:16]
    return TaughtPairs(network, pairs, folder, most_pairs=teacher["pairs"], log=running.log.info)
