"""Errors of the experiment ``distilled``'s networks under a reconstruction of a SUP of the paper's authors, as CSV.

    python -m tests.benchmarks.authors_sup FIGURES > reference_results/distilled/authors_sup.csv

FIGURES is the folder ``figures`` of alexklwong/stereoscopic-universal-perturbations at 9135dcd1. Its license forbids
commercial use, so the tiles are never written. The figures show them at a third to a half of their size, and name
neither their network nor their epsilon.
"""

import argparse
from pathlib import Path

import numpy as np
import pandas as pd
import torch
from PIL import Image

from supcore import StereoPerturbation, accelerate, load_pretrained
from supcore.data.dataset import StereoDataset
from supcore.data.indexing import index_pairs
from supcore.data.manifest import StereoSample
from supcore.evaluation.conditions import Condition, universal
from supcore.evaluation.intervals import mean_interval
from supcore.evaluation.per_image_errors import evaluate
from supcore.evaluation.predictions import Target
from supcore.workflow.config.configuration import read_plan
from supcore.workflow.jobs.malloc_settings import keep_freed_memory

EPSILON = 0.02
TILE = 64
DATASET = "kitti2015"
# For each view: the figure, its frame, the box with the tiles in px, and how many tiles lie down and across in it.
LEFT = ("perturbations.png", 0, (64, 173, 303.2, 265), (4, 10))
RIGHT = ("method.gif", 6, (20, 222, 52, 254), (1, 1))


def read_tile(folder, name, frame, box, counts):
    """3×64×64: plus epsilon where the mean of the enlarged tiles is brighter than its channel's mean, else minus."""
    down, across = counts
    with Image.open(folder / name) as figure:
        figure.seek(frame)
        enlarged = figure.convert("RGB").resize((across * TILE, down * TILE), Image.Resampling.LANCZOS, box)
    tile = torch.tensor(np.asarray(enlarged)).float().view(down, TILE, across, TILE, 3).mean((0, 2))
    return EPSILON * (tile - tile.mean((0, 1))).sign().permute(2, 0, 1)


def errors(plan, name, pairs, sup):
    """One network's row of the table."""
    weights = plan.evaluation_weights(DATASET, name)
    options = plan.network_options(name, weights)
    network = load_pretrained(
        plan.architecture(name), plan.released_name(name, weights), cache=plan.config["downloads"], **options
    )
    records = evaluate(Target(accelerate(network), pairs), [Condition("sup", perturb=universal(sup))])
    d1 = records["d1"].to_numpy(float)
    low, high = mean_interval(d1.mean(keepdims=True), d1.std(keepdims=True), len(d1), highest=100).ravel()
    row = {"dataset": DATASET, "target": name, "source": "reconstruction", "epsilon": EPSILON, "n_images": len(d1)}
    return row | {"d1_mean": d1.mean(), "d1_ci_low": low, "d1_ci_high": high}


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("figures", type=Path)
    folder = parser.parse_args().figures
    keep_freed_memory(of_any_size=True)

    plan = read_plan({"experiment": "distilled"})
    entry = plan.dataset_entry(DATASET)
    size = tuple(plan.image_size(DATASET))
    listed = index_pairs(entry["layout"], Path(entry["root"]), entry["splits"]["test"], **plan.layout_options(DATASET))
    pairs = StereoDataset([StereoSample(**row) for row in listed.rows], size)

    sup = StereoPerturbation.from_tiles(read_tile(folder, *LEFT), read_tile(folder, *RIGHT), size, EPSILON)
    table = pd.DataFrame([errors(plan, name, pairs, sup) for name in plan.sources])
    print(table.to_csv(index=False, float_format="%.4f"), end="")


if __name__ == "__main__":
    main()
