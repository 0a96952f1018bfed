"""The transfer table of released networks, in a small version: real weights on real frames, through the workflow."""

import csv

import pytest
import yaml

from tests.released import FILES, released_folders
from tests.workflow.conftest import REPOSITORY

pytestmark = [pytest.mark.workflow, pytest.mark.real]

CONFIGS = [REPOSITORY / "config" / name for name in ("released.yaml", "overlays/released/kitti2015.yaml")]
SGM = "semi_global_matching"
# Two frames at NVTiny's own size, which no tile divides, under the SUP of RTStereoNet and under stripes.
SMALL = {
    "image_size": [161, 513],
    "datasets": {"kitti2015": {"splits": {"test": ["000150_10", "000151_10"]}}},
    "networks": {"psmnet": None, "mccnn": None},
    "names": {"ensemble": None},
    "sups": {
        "sources": {
            **dict.fromkeys(["each_network", "nvtiny", "mccnn", "psmnet", "ensemble", "rtstereonet_stripes"]),
            "rtstereonet": {},
            SGM: {"stripes": 60},
        },
        "epsilons": [0.02],
        "seeds": [0],
    },
    "evaluation": {"datasets": {"motorcycle": None, "oak_d": None}},
    "studies": {"corruptions": None},
}


def test_the_sup_of_rtstereonet_harms_the_other_networks_far_more_than_noise(workspace):
    weights, frames = released_folders()
    for link, folder in (("downloads/own_weights", weights), ("data/real_frames", frames)):
        (workspace.folder / link).parent.mkdir()
        (workspace.folder / link).symlink_to(folder)
    (workspace.folder / "small.yaml").write_text(yaml.safe_dump(SMALL))
    transfer, overlap = (f"results/released/tables/{name}.csv" for name in ("transfer", "overlap"))
    workspace.make(transfer, overlap, config=[*CONFIGS, "small.yaml"])

    d1 = {}
    for row in csv.DictReader(workspace.read(transfer).decode().splitlines()):
        if row["reference"] == "ground_truth":
            d1[row["target"], row["source"]] = float(row["d1_mean"])
    for target in FILES:
        clean = d1[target, "none"]
        assert clean < 10
        assert d1[target, "rtstereonet"] - clean > 3 * max(d1[target, "noise"] - clean, 1)
    assert d1["rtstereonet", "rtstereonet"] > 45
    clean, noise, stripes = (d1[SGM, source] for source in ("none", "noise", SGM))
    assert stripes - clean > 2 * (noise - clean) > 0

    seen = [name for name in FILES if f"({name}/released)" in workspace.read(overlap).decode()]
    assert seen == ["anynet", "rtstereonet"]
