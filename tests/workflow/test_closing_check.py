"""A recipe with ``alternating`` publishes only weights whose clean error passes the check of ``supcore defend``."""

import pytest
import torch
from safetensors.torch import save_file

from supcore.utils.files.tensors import read_tensors
from tests.workflow.project import Project

pytestmark = pytest.mark.workflow

# The first step changes its only weight by a 25th of the learning rate. The ground truth is 2 px.
FLAT = """
import torch
from supcore.networks import StereoNetwork

class Flat(StereoNetwork):
    def __init__(self):
        super().__init__()
        self.disparity = torch.nn.Parameter(torch.zeros(1))

    def loss(self, output, target):
        return (output.disparity - target).abs().mean()

    def estimate(self, left, right, **_):
        return [self.disparity + 0.01 * (left - right)[:, :1]]
"""


def test_harmed_weights_are_blended_or_else_rejected(tmp_path):
    project = Project(tmp_path)
    split = {"dataset": "mine", "split": "train"}
    recipe = {"datasets": [split], "validation": split, "crop_size": [16, 32], "steps": 2, "batch": 4}
    recipe |= {"start": {"network": "own", "weights": "mine"}, "alternating": {"attacks": 0}}
    weights = {"mine": {"bundled": "flat.safetensors"}}
    weights |= {"harmed": {"finetune": "harm", "seed": 0}, "ruined": {"finetune": "ruin", "seed": 0}}
    project.more["networks"] = {"own": {"architecture": "flat.py:Flat", "weights": weights}}
    project.more["finetuning"] = {"harm": recipe | {"learning_rate": 200}, "ruin": recipe | {"learning_rate": 10_000}}
    (tmp_path / "flat.py").write_text(FLAT)
    save_file({"disparity": torch.tensor([2.5])}, tmp_path / "flat.safetensors")
    folder = tmp_path / "results/weights/own"

    finished = project.run("results/weights/own/harmed.safetensors", "results/weights/own/ruined.safetensors", "-k")
    _, header = read_tensors(folder / "harmed.safetensors")
    assert header["original_share"] > header["failed_share"] >= 0
    assert "own: uses an original_share of" in finished.stdout

    assert finished.returncode == 1
    assert "no blend with the original weights stays within the limit" in finished.stdout
    assert (folder / "ruined.rejected.safetensors").exists()
    assert not (folder / "ruined.safetensors").exists()
