"""Clean errors stand next to the published ones exactly where the evaluation is the paper's."""

import pandas as pd
import pytest

from supcore.workflow.jobs.clean_errors import CleanEvaluation
from tests.configurations import planned

PAPER_FRAMES = range(160, 200)


def report(d1, architecture="psmnet", weights="kitti15", mode="as_published", frames=PAPER_FRAMES, entry=(), **dataset):
    """The line and the warning for a network and a dataset that have other names than in the paper."""
    split = {"dataset": "streets", "split": "train"}
    config = {
        "mode": mode,
        "image_size": [256, 640],
        "datasets": {
            "streets": {"layout": "kitti2015", "root": "kitti", "splits": {"train": ":160", "test": "160:"}} | dataset
        },
        "networks": {"mine": {"architecture": architecture, "weights": {"w": {"registry": weights}}} | dict(entry)},
        "sups": {"training": split, "validation": split, "weights": ["w"], "sizes": ["tile64"], "epsilons": [0.02]},
        "evaluation": {"datasets": {"streets": {"split": "test", "weights": ["w"]}}},
    }
    images = [f"kitti/training/image_2/{frame:06d}_10.png" for frame in frames]
    evaluation = CleanEvaluation(planned(config), "streets", "mine", "w", images)
    return evaluation.report(pd.DataFrame({"d1": [d1 - 0.1, d1 + 0.1], "epe": [1.0, 2.0]}))


@pytest.mark.parametrize(
    ("d1", "settings", "published", "is_warned"),
    [
        (5.2, {}, "4.25", False),
        (5.3, {"weights": "teacher"}, "4.25", True),
        (1.4, {}, "4.25", True),
        (1.4, {"mode": "corrected"}, "4.25", False),
        (5.3, {"mode": "corrected"}, "4.25", True),
        (0.5, {"mode": "corrected", "architecture": "psmnet_deform6"}, "1.69", True),  # which has no correction
        (1.5, {"architecture": "aanet"}, "1.47", False),
        (2.4, {"architecture": "deeppruner"}, "1.28", True),
        (2.5, {"layout": "kitti2012", "weights": "kitti12", "frames": range(160, 194)}, "2.56", False),
    ],
)
def test_an_error_far_from_the_published_one_is_a_problem(d1, settings, published, is_warned):
    line, warning = report(d1, **settings)
    assert line.startswith(f"clean D1 {d1:.2f} % (published: {published} %), EPE 1.500 px on ")
    assert (warning is not None) == is_warned
    if is_warned:
        assert f"reports {published} %" in warning
        assert "networks.mine" in warning


@pytest.mark.parametrize(
    "settings",
    [
        {"frames": range(159, 199)},
        {"frames": range(160, 199)},
        {"image_size": [384, 1280]},
        {"layout_options": {"disparity": "disp_noc_0"}},
        {"weights": "kitti12"},
        {"weights": "distilled"},
        {"entry": {"guard": True}},
        {"entry": {"options": {"max_disparity": 96}}},
        {"architecture": "raft_stereo"},
    ],
)
def test_another_evaluation_is_not_compared(settings):
    line, warning = report(50.0, **settings)
    assert line.startswith("clean D1 50.00 %, EPE 1.500 px on ")
    assert warning is None


def test_pairs_without_ground_truth_have_no_error():
    assert report(float("nan")) == ("40 clean pairs without ground truth", None)
