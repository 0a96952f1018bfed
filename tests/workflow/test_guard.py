"""A configured network with a guard, and a fallback that a recipe adapts to that network."""

import shutil

import pandas as pd
import pytest

from supcore.networks.guard import FALLBACK_WEIGHTS
from tests.workflow.conftest import REPOSITORY
from tests.workflow.project import Project

pytestmark = pytest.mark.workflow


def test_a_guarded_network_is_attacked_named_and_recomputed_with_another_fallback(tmp_path):
    project = Project(tmp_path)
    own = project.config()["networks"]["own"]
    fallback = {"weights": {"included": {"bundled": FALLBACK_WEIGHTS}, "adapted": {"finetune": "adapt"}}}
    split = {"dataset": "mine", "split": "train"}
    tested = {"dataset": "mine", "split": "test"}
    recipe = {"datasets": [tested], "validation": split, "crop_size": [16, 32], "steps": 2, "batch": 1}
    recipe |= {"start": {"network": "fallback", "weights": "included"}, "learning_rate": 0.01}
    recipe |= {"teacher": {"network": "own", "weights": "mine"}, "alternating": {"attacks": 0}}
    project.more = {"networks": {"own": own, "fallback": fallback}, "finetuning": {"adapt": recipe}}
    project.more["sups"] = project.config()["sups"] | {"sources": {"own": {}}}
    project.more["evaluation"] = {"datasets": {"mine": {"split": "test", "weights": ["mine"], "networks": ["own"]}}}
    project.make("results/weights/fallback/adapted.safetensors")
    assert b"non-commercial" in project.read("results/weights/fallback/adapted.safetensors")
    shutil.copy(REPOSITORY / FALLBACK_WEIGHTS, tmp_path / "fallback.safetensors")

    project.more = {"networks": {"own": own | {"guard": "fallback.safetensors"}}}
    project.make("results/tables/transfer.md")
    assert "own, guarded" in project.read("results/tables/transfer.md").decode()
    assert "own" in pd.read_csv(tmp_path / "results/tables/transfer.csv")["source"].tolist()

    shutil.copy(tmp_path / "results/weights/fallback/adapted.safetensors", tmp_path / "fallback.safetensors")
    assert "train_sup" in project.make("--dry-run", "results/tables/transfer.md")
    project.make("results/tables/overlap.csv")
    overlap = pd.read_csv(tmp_path / "results/tables/overlap.csv").set_index("role")
    assert overlap["share"]["training a guard's fallback (own)"] == 1

    (tmp_path / "fallback.safetensors").unlink()
    assert "networks.own.guard: fallback.safetensors: not found" in project.run("--dry-run").stdout
