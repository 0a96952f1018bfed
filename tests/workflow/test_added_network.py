"""A user's network is added to a miniature of a stored experiment."""

import shutil

import numpy as np
import pandas as pd
import pytest
import yaml

from supcore.data import write_disparity, write_image
from supcore.utils.files import sha256
from tests.unit.data.download.conftest import server  # noqa: F401
from tests.workflow.conftest import forked_snakemake, supcore
from tests.workflow.project import Project

pytestmark = [pytest.mark.workflow, pytest.mark.promise]

FITTING = ["000006_10", "000012_10"]
MODULE = """
import torch
import torch.nn.functional as F

class Plain(torch.nn.Module):
    def __init__(self):
        super().__init__()
        self.encoder = torch.nn.Conv2d(3, 2, 3, padding=1, bias=False)

    def forward(self, left, right):
        left, right = self.encoder(left), F.pad(self.encoder(right), (5, 0))
        costs = torch.cat([(left - right[..., 5 - d :][..., : left.shape[3]]).abs().mean(1, True) for d in range(6)], 1)
        return (F.softmax(-30 * F.avg_pool2d(costs, 3, 1, 1), 1) * torch.arange(6.0).view(1, -1, 1, 1)).sum(1)

def build():
    return Plain(), {"values": "0..1"}
"""


def run(folder, *arguments):
    return forked_snakemake(folder, ["run", "--cores", "1", *arguments], main=supcore)


def write_kitti(root, frames):
    for seed, frame in enumerate(frames):
        scene = np.random.default_rng(seed).integers(0, 256, (16, 34, 3), np.uint8)
        write_image(root / f"training/image_2/{frame}.png", scene[:, :32])
        write_image(root / f"training/image_3/{frame}.png", scene[:, 2:])
        write_disparity(root / f"training/disp_occ_0/{frame}.png", np.full((16, 32), 2, np.float32))


def store_miniature(folder, address):
    """An experiment `distilled` with a teacher that is downloaded, and a student that is shipped."""
    weights = Project(folder).path("weights") / "mine.safetensors"
    matcher = "code/matcher.py:Matcher"
    pairs = {"dataset": "kitti2015", "split": "choosing"}
    splits = {"choosing": ["000001_10"], "test": ["000004_10", "000005_10"]}
    studied = {"datasets": ["kitti2015"], "networks": ["psmnet"], "sources": ["horizontal_stripes"]}
    sources = {"psmnet": {}, "student": {}, "horizontal_stripes": {"pattern": {"period": 8}}}
    grid = {"sizes": ["tile16"], "epsilons": [0.02], "seeds": [0], "steps": 1, "weights": ["distilled", "released"]}
    grid["step_rule"] = "spectral"
    config = {
        "mode": "corrected",
        "image_size": [16, 32],
        "despite_doubts": True,
        "weights_registry": "config/registry.yaml",
        "datasets": {"kitti2015": {"layout": "kitti2015", "root": "kitti", "splits": splits}},
        "networks": {
            "psmnet": {"architecture": matcher, "weights": {"released": {"registry": "teacher"}}},
            "student": {"architecture": matcher, "weights": {"distilled": {"untrained": True}}},
        },
        "sups": {"training": pairs, "validation": pairs, "sources": sources, **grid},
        "evaluation": {"datasets": {"kitti2015": {"split": "test", "weights": grid["weights"]}}},
        "studies": {"geometry": studied, "features": studied | {"stages": {"psmnet": ["filters"]}}},
    }
    makes = ["tables/transfer.csv", "tables/geometry.csv", "tables/features.csv", "index.html"]
    file = {"url": f"{address}/teacher", "sha256": sha256(weights), "license": "ours"}
    files = {
        "experiments": {"distilled": {"files": ["miniature.yaml"], "makes": makes}},
        "miniature": config,
        "registry": {"files": {"teacher": file}, "weights": {matcher: {"teacher": {"file": "teacher"}}}},
    }
    (folder / "config").mkdir()
    for name, content in files.items():
        (folder / f"config/{name}.yaml").write_text(yaml.safe_dump(content))
    write_kitti(folder / "kitti", [*splits["choosing"], *splits["test"], *FITTING])
    (folder / "downloads").mkdir()
    shutil.copy(weights, folder / "downloads/teacher")
    done = run(folder, "store_results", "--config", "experiment=distilled")
    assert done.returncode == 0, done.stdout[-3000:]


def test_a_module_gets_its_column_and_row_and_the_teachers_cell_once_the_teacher_can_be_had(tmp_path, server):  # noqa: F811
    ours, theirs = tmp_path / "ours", tmp_path / "theirs"
    store_miniature(ours, server.address)
    for name in ("config", "code", "reference_results"):
        shutil.copytree(ours / name, theirs / name)
    (theirs / "mine.py").write_text(MODULE)
    examined = {"networks": ["psmnet", "mine"]}
    weights = ["distilled", "released", "mine"]
    source = {"training": {"dataset": "kitti2015", "split": "fitting"}}
    added = {
        "experiment": "distilled",
        "networks": {"mine": {"architecture": "mine.py:build", "weights": {"mine": {"untrained": True}}}},
        "datasets": {"kitti2015": {"root": str(ours / "kitti"), "splits": {"fitting": FITTING}}},
        "sups": {"weights": weights, "sources": {"mine": source}},
        "evaluation": {"datasets": {"kitti2015": {"weights": weights}}},
        "studies": {"geometry": examined, "features": examined | {"stages": {"mine": ["encoder"]}}},
    }
    (theirs / "added.yaml").write_text(yaml.safe_dump(added))
    made = theirs / "results/experiments/distilled"

    def cells():
        return set(pd.read_csv(made / "tables/transfer.csv")[["source", "target"]].itertuples(index=False, name=None))

    done = run(theirs, "--configfile", "added.yaml")
    assert (done.returncode != 0, "psmnet under new SUPs" in done.stdout) == (True, True), done.stdout[-3000:]
    assert "Expect " in done.stdout
    stored = (ours / "reference_results/distilled/transfer.csv").read_text().splitlines()
    assert set(stored) < set((made / "tables/transfer.csv").read_text().splitlines())
    column = {(source, "mine") for source in ("psmnet", "student", "horizontal_stripes", "noise", "mine")}
    assert column | {("mine", "student")} <= cells()
    assert ("mine", "psmnet") not in cells()
    assert "mine" in pd.read_csv(made / "tables/geometry.csv")["target"].tolist()
    assert set(pd.read_csv(made / "tables/features.csv").query("target == 'mine'")["stage"]) == {"encoder"}
    assert 'href="tables/transfer.tex"' in (made / "index.html").read_text()

    server.serve("/teacher", (ours / "downloads/teacher").read_bytes())
    done = run(theirs, "results/tables/transfer.csv", "--configfile", "added.yaml")
    assert (done.returncode, "train_sup" in done.stdout) == (0, False), done.stdout[-3000:]
    assert ("mine", "psmnet") in cells()
