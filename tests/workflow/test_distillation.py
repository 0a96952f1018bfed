"""A miniature student learns from a teacher through Snakemake, on pairs without ground truth."""

import json
import os
import signal
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
import torch
import yaml
from safetensors.torch import load_file

from supcore.data.synthetic import write_scenes
from tests.configurations import REPOSITORY
from tests.conftest import wait_until
from tests.workflow.conftest import SMOKE, TRAINING

pytestmark = [pytest.mark.workflow, pytest.mark.slow]

TEACHER = {"network": "psmnet", "weights": "demo"}
RECIPE = {
    "teacher": TEACHER,
    "features": TEACHER,
    "feature_rate": 0,
    "datasets": [{"dataset": "unlabeled", "split": "all"}],
    "validation": TRAINING["validation"],
    "crop_size": [32, 64],  # smaller than the pooling
    "batch": 2,
    "optimizer": "soap",
    "steps": 80,
    "learning_rate": 0.01,
    "checkpoint_every": 5,
}


def kill_after_first_checkpoint(checkpoint):
    wait_until(checkpoint.exists)
    _, process, *_ = checkpoint.with_suffix(".pt.lock").read_text().split()
    os.kill(int(process), signal.SIGKILL)


def test_a_student_learns_and_ends_the_same_after_an_interruption(workspace):
    rows = write_scenes(workspace.folder / "scenes", "driving", count=6, image_size=(64, 128), seed=5)
    folders = {view: str(Path(rows[0][view]).parent.relative_to(workspace.folder)) for view in ("left", "right")}
    recipes = {"start": "idle", "whole": "taught", "killed": "taught"}
    weights = yaml.safe_load(SMOKE.read_text())["networks"]["psmnet"]["weights"]
    config = workspace.changed_config(
        datasets__unlabeled={"layout": "pairs", "root": ".", "layout_options": folders, "splits": {"all": ":"}},
        networks__psmnet__weights=weights | {name: {"train": recipe, "seed": 0} for name, recipe in recipes.items()},
        # The start takes as many steps, or the statistics of its batch norms alone would make the difference.
        training={"taught": RECIPE, "idle": RECIPE | {"learning_rate": 1e-12}},
    )
    start, whole, killed = (f"results/weights/psmnet/{name}.safetensors" for name in recipes)

    workspace.make(start, whole, config=config)
    errors = {}
    for file in (start, whole):
        provenance = json.loads(workspace.read(file.replace("safetensors", "json")))
        errors[file] = provenance["settings"]["held_out"]["synthetic_driving"]
    assert errors[whole]["d1"] < errors[start]["d1"] / 2
    name = "feature_extraction.lastconv.2.weight"
    teacher = load_file(REPOSITORY / weights["demo"]["bundled"])
    assert torch.equal(load_file(workspace.folder / whole)[name], teacher[name].float())

    labels = {file: file.stat().st_mtime_ns for file in workspace.folder.glob("results/labels/*/*")}
    assert len(labels) == 6
    with ThreadPoolExecutor() as pool:
        pool.submit(kill_after_first_checkpoint, workspace.folder / "results/checkpoints/train_stereo/psmnet/killed.pt")
        assert workspace.snakemake(killed, config=config).returncode != 0
    output = workspace.make(killed, config=config)
    assert "step 80 of" in output
    assert "step 5 of" not in output, "it began anew"
    assert workspace.read(killed) == workspace.read(whole)
    assert labels == {file: file.stat().st_mtime_ns for file in workspace.folder.glob("results/labels/*/*")}
