"""The sets of clean pairs on which the defenses are measured; reference_results/guard/README.md describes them."""

import numpy as np
import torch

from supcore.data import StereoDataset
from supcore.data.indexing import index_pairs
from supcore.data.manifest import StereoSample
from supcore.utils.files.yaml_files import read_yaml

SIZE = (256, 640)
NEARER = 120  # px; added to all disparities, so that many exceed a quarter of the width
BORDER = 128  # px; the ground truth covers only what both cameras see, so cutting this much off creates a new border


def noisy(view):
    return (view + 5 / 255 * torch.randn(view.shape)).clamp(0, 1)


def border(left, right, truth):
    left, right, truth = (part[..., BORDER:] for part in (left, right, truth))
    return left, right, truth * (truth > torch.arange(truth.shape[3]))


def near(left, right, truth):
    truth = truth[..., :-NEARER]
    truth = (truth + NEARER) * (truth > 0)
    return left[..., :-NEARER], right[..., NEARER:], truth * (truth < torch.arange(truth.shape[3]))


# Changes of the KITTI frames, which are rounded to 8 bits afterwards.
CHANGES = {
    "KITTI": lambda left, right, truth: (left, right, truth),
    "dim": lambda left, right, truth: (left / 4, right / 4, truth),
    "noisy": lambda left, right, truth: (noisy(left), noisy(right), truth),
    "offset": lambda left, right, truth: (left, torch.cat([right[:, :, :1], right[:, :, :-1]], dim=2), truth),
    "border": border,
    "near": near,
}
# Windows of DrivingStereo at its original resolution: one on the road, and the upper left one.
WINDOWS = {"DrivingStereo": np.s_[..., 130:386, 120:760], "foliage": np.s_[..., :256, :640]}
SETS = [*CHANGES, *WINDOWS, "ETH3D", "MiddEval3"]


def kitti_frames(root, is_test):
    splits = read_yaml("config/overlays/compare/measured.yaml")["datasets"]["kitti2015"]["splits"]
    names = splits["test"] if is_test else splits["train"] + splits["validation"]
    rows = index_pairs("kitti2015", root, names, disparity="disp_noc_0").rows
    return StereoDataset([StereoSample(**row) for row in rows], SIZE)


def pairs_of(name, data, is_test=True):
    """Yield the views and the ground truth of each pair of a set."""
    if name in CHANGES:
        torch.manual_seed(0)
        for pair in kitti_frames(data / "kitti2015", is_test):
            *views, truth = CHANGES[name](*pair.views(), pair.disparity[None])
            if truth.any():
                yield *((255 * view).round() / 255 for view in views), truth
        return
    if name in WINDOWS:
        split = "12:25" if is_test else ":12"
        rows = index_pairs("driving_stereo", data / "driving_stereo", split, subset="train").rows
    else:
        occlusions = "noc" if name == "MiddEval3" else "all"
        rows = index_pairs(name.lower(), data / name.lower(), ":", occlusions=occlusions).rows
    for pair in StereoDataset([StereoSample(**row) for row in rows], None):
        yield [part[WINDOWS.get(name, ...)].contiguous() for part in (*pair.views(), pair.disparity[None])]
