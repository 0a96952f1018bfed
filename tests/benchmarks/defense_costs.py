"""Measure the side effects of the weights of an experiment `defense_kitti`, and the result of the closing check.

Run it after the experiment, in the same folder. It writes reference_results/EXPERIMENT/costs.csv, with D1 in percent:

- ``kitti``: on the clean test frames.
- ``benchmark``: under the benchmark's worst perturbation, on all test frames; the benchmark itself tests only 16.
- ``tilted``: the same frames, with a shift of the right view that grows from 0 px at the top to 30 px at the bottom.
- ``driving_stereo``: the last 13 of our 25 pairs, in rows 130 to 385 and columns 120 to 759, without resizing.
- ``driving_stereo_resized``: the same pairs, resized as a whole.
- ``check``: the attacked error that the closing check of `supcore defend` finds, with the test frames as its held-out
  pairs. Like the command, it optimizes its attacks on the training pairs, without ground truth.

``training_minutes`` is the CPU time of the training job. ``check_minutes`` is that of the whole check, with all blends
and on ten pairs, and is measured for the seed 0.
"""

import argparse
import time
from dataclasses import replace
from pathlib import Path

import pandas as pd
import torch
import torch.nn.functional as F

from docs.extensions.stored_runs import RUNS, STORED, plan_of
from supcore import load_pretrained
from supcore.data import StereoDataset
from supcore.data.dataset import StereoPair
from supcore.data.given_pairs import given_pairs
from supcore.data.indexing import index_pairs
from supcore.data.manifest import StereoSample, read_manifest
from supcore.perturbation import StereoPerturbation
from supcore.training import validate
from supcore.training.attacks import attack_target
from supcore.training.before_after import DefenseCheck
from supcore.training.check_budget import check_efforts
from supcore.utils.files import read_json
from supcore.utils.files.yaml_files import read_yaml

SIZE = (256, 640)
MOST_TILT = 30


def tilted(pair):
    height, width = SIZE
    rows, columns = torch.meshgrid(torch.arange(height), torch.arange(width), indexing="ij")
    shift = MOST_TILT * rows / (height - 1)
    grid = 2 * torch.stack([(columns + shift) / (width - 1), rows / (height - 1)], dim=-1) - 1
    right = F.grid_sample(pair.right[None].float(), grid[None], "bicubic", "border", align_corners=True)[0]
    has_match = (pair.disparity > 0) & (pair.disparity + shift <= columns)
    truth = torch.where(has_match, pair.disparity + shift, 0)
    return replace(pair, right=right.round().clamp(0, 255).to(torch.uint8), disparity=truth)


def evaluation_sets(test_frames, driving_root):
    frames = read_yaml("config/overlays/frames/driving_stereo.yaml")["datasets"]["driving_stereo"]["splits"]["test"]
    rows = index_pairs("driving_stereo", driving_root, frames[12:], subset="train").rows
    driving = [StereoSample(**row) for row in rows]
    windows = []
    for pair in StereoDataset(driving):
        windows.append(StereoPair(*(part[:, 130:386, 120:760] for part in vars(pair).values())))
    return {
        "kitti": test_frames,
        "tilted": [tilted(pair) for pair in test_frames],
        "driving_stereo": windows,
        "driving_stereo_resized": list(StereoDataset(driving, SIZE)),
    }


def clean_errors(network, sets):
    fast = attack_target(network)
    return {name: validate(fast, pairs)["d1"] for name, pairs in sets.items()}


def closing_check(original, tuned, training, checked, steps):
    """Prepare the check as `supcore.defend` does, and give the network its trained weights."""
    efforts = check_efforts(original, SIZE, 10, steps)
    check = DefenseCheck(original, training, given_pairs(checked), SIZE, efforts, seed=0)
    original.load_state_dict(tuned.state_dict())
    return check


def measure(experiment, driving_root):
    plan = plan_of(*RUNS[experiment])
    results = Path("results/experiments", experiment)
    test_frames = list(StereoDataset(read_manifest(results / "manifests/kitti2015/test.csv"), SIZE))
    sets = evaluation_sets(test_frames, driving_root)
    rows = {}
    for name in plan.networks:
        architecture, recipe = plan.architecture(name), plan.recipe(name, "tuned")
        start = results / "weights/{network}/{weights}.safetensors".format_map(recipe["start"])
        if architecture not in rows:
            rows[architecture] = clean_errors(load_pretrained(architecture, start), sets)
        tuned = load_pretrained(architecture, results / f"weights/{name}/tuned.safetensors")
        row = rows[name] = clean_errors(tuned, sets)

        folder = results / f"leaderboard/kitti2015/{name}/tuned"
        (proof,) = read_json(folder / "row.json")["proofs"]
        sup = StereoPerturbation.load(folder / "proofs" / proof["file"], image_size=SIZE)
        row["benchmark"] = validate(attack_target(tuned), test_frames, perturbation=sup)["d1"]

        samples = []
        for split in recipe["datasets"]:
            samples += read_manifest(results / "manifests/{dataset}/{split}.csv".format_map(split))
        training = StereoDataset([replace(sample, disparity="") for sample in samples], SIZE)
        original = load_pretrained(architecture, start)
        check = closing_check(original, tuned, training, test_frames, recipe["steps"])
        row["check"] = check.converged_errors(print)[0].attacked

        times = pd.read_csv(f"benchmarks/experiments/{experiment}/finetune_stereo/{name}/tuned.tsv", sep="\t")
        row["training_minutes"] = times["cpu_time"].item() / 60
        if "alternating" in recipe and recipe["shared_seed"] == 0:
            begin = time.process_time()
            original = load_pretrained(architecture, start)
            check = closing_check(original, tuned, training, test_frames[:10], recipe["steps"])
            check.after_training(0.0, True, log=print)
            row["check_minutes"] = (time.process_time() - begin) / 60
        print(name, row, flush=True)
    return pd.DataFrame.from_dict(rows, orient="index").rename_axis("target")


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("experiment", nargs="?", default="defense_kitti")
    parser.add_argument("--driving-stereo", default="data/real_frames/driving_stereo", help="folder of the dataset")
    arguments = parser.parse_args()
    torch.set_num_threads(1)
    table = measure(arguments.experiment, arguments.driving_stereo)
    (STORED / arguments.experiment).mkdir(parents=True, exist_ok=True)
    table.to_csv(STORED / arguments.experiment / "costs.csv", float_format="%.3f")
