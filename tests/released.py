"""Released weights, their reference values and real frames: beside the repository, since they may not be in it."""

from pathlib import Path

import pytest

SHARED = Path(__file__).resolve().parents[2] / "shared"
FILES = {
    "anynet": "anynet.kitti2015.tar",
    "rtstereonet": "rtstereonet.kitti2015.tar",
    "nvtiny": "nvtiny.trt_weights.bin",
    "nvresnet2d": "nvresnet2d.trt_weights.bin",
    "raft_small": "raft_small.pth",
}


def released_folders():
    """The folder of the weights and that of the frames; skips the test without them."""
    folders = SHARED / "released", SHARED / "realdata"
    if not all(folder.is_dir() for folder in folders):
        pytest.skip("the real frames are not here (expected in ../shared/realdata, and weights in ../shared/released)")
    return folders
