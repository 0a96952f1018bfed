"""Doubts stop or warn, can be overruled, and are recorded in results."""

from functools import partial

import numpy as np
import pandas as pd
import pytest
from safetensors import safe_open

from supcore.data.dataset import load
from supcore.data.image_io import read_disparity
from supcore.reporting.leaderboards.printing import notes
from supcore.utils.validation.plausibility import DoubtError, FailedCheck, noting_doubts, report_failed_checks
from tests.unit.cli.command import PAIR, refused, supcore
from tests.unit.networks.test_output_checks import Changed

WEAK, STRONG = FailedCheck("weak"), FailedCheck("strong", is_strong=True)


class InEighths(Changed):
    target_only = True

    def __init__(self):
        super().__init__(lambda disparity: 8 * disparity)


def test_a_severe_failed_check_stops_after_the_others_are_reported(caplog):
    with pytest.raises(DoubtError, match=r"^strong\. To continue anyway, pass --despite-doubts"):
        report_failed_checks(STRONG, WEAK)
    assert caplog.messages == ["Warning: weak"]


def test_inner_blocks_inherit_the_overruling_and_each_failed_check_is_reported_once(caplog):
    with noting_doubts(despite_doubts=True) as outer:
        report_failed_checks(WEAK)
        with noting_doubts() as first:
            report_failed_checks(STRONG, STRONG)
        with noting_doubts() as second:
            report_failed_checks(STRONG)
    assert (outer, first, second) == (["weak", "strong"], ["strong"], ["strong"])
    assert caplog.messages == ["Warning: weak", "Warning: strong"]
    with pytest.raises(DoubtError):
        report_failed_checks(STRONG)


def test_maps_that_seem_to_need_another_scale_are_read_despite_doubts_with_one_warning(tmp_path):
    files = [tmp_path / f"{number}.npy" for number in range(3)]
    for file in files:
        np.save(file, np.arange(100.0, 116.0).reshape(4, 4))
    with pytest.raises(DoubtError, match="exceed the width"):
        read_disparity(files[0], 2)
    with noting_doubts(despite_doubts=True) as failed_checks:
        maps = list(load(partial(read_disparity, scale=2), files, workers=1))
    assert [float(disparity.min()) for disparity in maps] == [50, 50, 50]
    assert len(failed_checks) == 1


def test_commands_stop_or_record_the_failed_check_in_their_results(tmp_path):
    common = ("--network", f"{__name__}:InEighths", *PAIR)
    attack = ("attack", *common, "--stripes", 1, "-o", tmp_path / "sup.safetensors")
    evaluate = ("evaluate", *common, "--corruption", "jpeg", "-o", tmp_path / "errors.csv")
    for command in (attack, evaluate):
        assert "only if it is divided by 8;" in refused(*command)
        assert not command[-1].exists()
        supcore(*command, "--despite-doubts")
    assert pd.read_csv(tmp_path / "errors.csv")["doubts"].str.contains("divided by 8;").all()
    with safe_open(tmp_path / "sup.safetensors", "np") as file:
        assert "divided by 8;" in str(file.metadata())


def test_the_leaderboard_shows_failed_checks():
    row = {"target": "mine", "white_box": 1.0, "warnings": [], "n_images": 16, "doubts": ["a wrong unit"]}
    row |= {"worst": 60.0, "worst_ci": None, "reference": "ground_truth"}
    assert notes([row], name=str) == ["mine, in doubt: a wrong unit."]
