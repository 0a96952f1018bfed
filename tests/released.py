"""Real frames and released weights, which may not be in the repository: environment variables name their folders."""

import os
from pathlib import Path

import pytest

FILES = {
    "anynet": "anynet.kitti2015.tar",
    "rtstereonet": "rtstereonet.kitti2015.tar",
    "nvtiny": "nvtiny.trt_weights.bin",
    "nvresnet2d": "nvresnet2d.trt_weights.bin",
    "raft_small": "raft_small.pth",
}


def named_folder(variable, content):
    """The folder that an environment variable names. Skips the test if it is not set, and fails if it is wrong."""
    if not os.environ.get(variable):
        pytest.skip(f"needs real files: set {variable} to a folder with {content}")
    folder = Path(os.environ[variable]).expanduser()
    if not folder.is_dir():
        pytest.fail(f"{variable}: {folder} is no folder", pytrace=False)
    return folder.resolve()


def frames_folder():
    return named_folder("SUPCORE_TEST_FRAMES", "kitti2015, kitti2012, flyingthings3d, eth3d and MiddEval3")


def weights_folder():
    """It has the FILES, the other weights of AnyNet, and the outputs of the authors' code as NAME.golden.npz."""
    return named_folder("SUPCORE_TEST_WEIGHTS", "the released weights of the five small networks")


def released_folders():
    """The folder of the weights and that of the frames."""
    return weights_folder(), frames_folder()
