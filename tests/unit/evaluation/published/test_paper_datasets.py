"""The pairs that the paper reports on, and others of its data sets."""

from pathlib import Path

import numpy as np
import pytest

from supcore.data.encodings import SATURATED
from supcore.data.image_io import write_disparity, write_image
from supcore.errors import SupError
from supcore.evaluation.published.paper_datasets import paper_pairs
from tests.rehearsal.trees import write_scene_flow


@pytest.fixture
def kitti(tmp_path):
    """Frames of KITTI 2015 on both sides of the paper's split."""
    for frame in ("000000", "000159", "000160", "000199"):
        for view in ("image_2", "image_3"):
            write_image(tmp_path / "training" / view / f"{frame}_10.png", np.zeros((8, 16, 3), np.uint8))
        for truth in ("disp_occ_0", "disp_noc_0"):
            write_disparity(tmp_path / "training" / truth / f"{frame}_10.png", np.ones((8, 16), np.float32))
    return tmp_path


def frames(pairs):
    return [int(Path(sample.left).name[:6]) for sample in pairs.samples]


def test_splits_are_those_of_the_paper_or_slices(kitti):
    reported = paper_pairs("kitti2015", kitti)
    assert frames(reported) == [160, 199]
    assert reported.image_size == (256, 640)
    assert frames(paper_pairs("kitti2015", kitti, "train")) == [0, 159]
    assert frames(paper_pairs("kitti2015", kitti, "150:190")) == [159, 160]
    assert frames(paper_pairs("kitti2015", kitti, "000199_10,000000_10")) == [199, 0]
    assert frames(paper_pairs("kitti2015", kitti, to_attack=True)) == [0, 159]
    with pytest.raises(SupError, match=r"split 'val': unknown; write train, validation, a slice such as 160:"):
        paper_pairs("kitti2015", kitti, "val")


def test_a_folder_that_is_missing_is_named_with_its_option(tmp_path):
    with pytest.raises(SupError, match=r"kitti2012: folder .*nowhere not found.*--root"):
        paper_pairs("kitti2012", tmp_path / "nowhere")


def test_ground_truth_is_read_as_the_paper_s_code_does_on_request(tmp_path):
    write_scene_flow(tmp_path, ["TEST/A/0000"], seed=0)
    corrected = paper_pairs("flyingthings3d", tmp_path)
    published = paper_pairs("flyingthings3d", tmp_path, as_published=True)
    assert corrected.samples[0].encoding == ""
    assert published.samples[0].encoding == SATURATED
