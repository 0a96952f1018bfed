"""The work of the earlier defaults is kept: ``spectral``, and ``multistart`` with 144 steps and no continuation.

A job that selects these explicitly writes the same fingerprints and checkpoints as 0.13.0 did by default.
"""

import json

import cv2
import numpy as np
import pandas as pd
import pytest

from supcore.attack.sup.snapshots import load_snapshots
from supcore.perturbation import StereoPerturbation
from supcore.utils.runtime.resume import load_checkpoint, save_checkpoint
from tests.workflow.project import SUP, TABLE, Project


def with_sups(project, **keys):
    """Replace the optimizer and the steps of the project with these keys."""
    project.more = {}
    sups = {key: value for key, value in project.config()["sups"].items() if key not in ("step_rule", "steps")}
    project.more = {"sups": sups | {"batch": 1} | keys}
    return project


def archived(project):
    return [file.read_bytes() for file in project.path("results").glob("replaced_sups/**/sup.safetensors")]


@pytest.mark.workflow
@pytest.mark.promise
def test_a_sup_of_the_earlier_default_optimizer_is_archived_and_restored(tmp_path):
    project = Project(tmp_path)
    with_sups(project, step_rule="spectral", steps=1).make(SUP)
    finished = project.read(SUP)
    assert "step_rule spectral → multistart" in with_sups(project, steps=1).make(SUP)
    assert archived(project) == [finished]
    with_sups(project, step_rule="spectral", steps=1).make(SUP)
    assert project.read(SUP) == finished


@pytest.mark.workflow
@pytest.mark.promise
def test_a_sup_of_144_steps_stays_if_its_error_is_decided(tmp_path):
    project = Project(tmp_path)
    for file in project.path("pairs").glob("disparity/*.png"):
        cv2.imwrite(str(file), np.full((16, 32), 256 * 12, np.uint16))  # beyond the network's range
    with_sups(project, steps=144).make(TABLE)
    assert "train_sup" in with_sups(project).plan(TABLE).rules  # today, even a decided error is continued briefly
    metadata = (tmp_path / SUP).with_suffix(".json")
    content = json.loads(metadata.read_text())
    del content["settings"]["effort"]  # which earlier releases did not record
    metadata.write_text(json.dumps(content))
    assert set(with_sups(project).plan(TABLE).rules) <= {"study_table", "find_overlap"}
    assert "train_sup" in with_sups(project, steps=145).plan(TABLE).rules


@pytest.mark.workflow
@pytest.mark.promise
def test_a_weaker_sup_of_144_steps_is_archived_and_continued(tmp_path):
    project = Project(tmp_path)
    snapshots = [8, 200, 20_000]
    with_sups(project, steps=144, snapshots=snapshots).make(SUP)
    finished = project.read(SUP)
    said = with_sups(project, snapshots=snapshots).make(SUP)
    assert archived(project) == [finished]
    assert "its error has stopped growing" in said

    sup = tmp_path / SUP
    assert json.loads(sup.with_suffix(".json").read_text())["settings"]["convergence"] == "converged"
    last_step = pd.read_csv(sup.with_name("history.csv"))["step"].max()
    kept = load_snapshots(sup.with_name("snapshots.safetensors"))
    assert list(kept) == [8, 200, last_step]
    assert kept[last_step].left.equal(StereoPerturbation.load(sup).left)

    # Only a limit that would have ended the attack earlier changes its result.
    assert not list(project.path("results").glob("checkpoints/**/*.pt"))
    assert "Changed" not in with_sups(project, snapshots=snapshots, continued_steps=50_000).plan(SUP).text
    assert "Changed for train_sup" in with_sups(project, snapshots=snapshots, continued_steps=64).plan(SUP).text


@pytest.mark.parametrize(
    ("before", "now", "resumes"), [(144, None, True), (144, 144, True), (96, None, False), (None, 144, False)]
)
def test_a_checkpoint_of_144_steps_resumes_without_a_number_of_steps(tmp_path, before, now, resumes):
    def job(steps):
        attack = {"step_rule": "multistart", "steps": steps}
        return attack | {"rest": {"params": {"attack": attack, "versions": []}}}

    save_checkpoint(tmp_path / "job.pt", {"job": job(before)})
    assert (load_checkpoint(tmp_path / "job.pt", job(now)) is not None) == resumes
