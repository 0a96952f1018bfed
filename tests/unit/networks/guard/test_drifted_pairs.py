"""The plausibility checks accept a drifted rig exactly if a guard realigns its pairs."""

import numpy as np
import pytest
from PIL import Image

from supcore import guard
from supcore.data import find_pairs
from supcore.data.given_pairs import doubt_pairs, given_pairs
from supcore.evaluation import evaluate_pairs
from supcore.networks.guard.drifted_pairs import accepting_drift, checking_pairs_for
from supcore.utils.validation.plausibility import DoubtError, noting_doubts
from tests.toy_network import build_toy
from tests.unit.cli.command import DEMO, refused, supcore
from tests.unit.data.test_plausibility import LEFT, RIGHT


def drifted_files(folder, rows):
    """Write a pair of 250×370 px whose right view is too low by this many rows."""
    Image.fromarray(LEFT).save(folder / "left.png")
    Image.fromarray(np.roll(RIGHT, rows, axis=0)).save(folder / "right.png")
    return folder / "left.png", folder / "right.png"


def test_a_command_accepts_a_drift_only_with_a_guard_that_removes_it(tmp_path):
    left, right = drifted_files(tmp_path, 8)
    command = "evaluate", *DEMO, "--left", left, "--right", right
    assert "not rectified" not in supcore(*command, "--guard", "--image-size", "128x192")  # 4 px at this size
    assert "not rectified" in refused(*command, "--guard")
    assert "not rectified" in refused(*command, "--corruption", "shot_noise", "--image-size", "128x192")


def test_pairs_that_were_accepted_for_a_guard_are_checked_again_for_another_network(tmp_path):
    with noting_doubts() as doubts, accepting_drift():
        samples = find_pairs(*drifted_files(tmp_path, 3))
    assert not doubts
    with pytest.raises(DoubtError, match="not rectified"):
        given_pairs(samples)


def test_pairs_in_memory_are_accepted_if_all_networks_are_guarded():
    pairs = given_pairs([(LEFT, np.roll(RIGHT, 3, axis=0))])
    network = build_toy()
    guarded = guard(network)
    with checking_pairs_for([guarded]):
        doubt_pairs(pairs)
    with checking_pairs_for([guarded, network]), pytest.raises(DoubtError, match="not rectified"):
        doubt_pairs(pairs)


def test_an_evaluation_in_python_accepts_a_drift_only_with_a_guard(tmp_path):
    network = build_toy()
    for pairs in [drifted_files(tmp_path, 3)], [(LEFT, np.roll(RIGHT, 3, axis=0))]:
        assert evaluate_pairs(guard(network), None, pairs)["offset"].between(2.5, 3.5).all()
        with pytest.raises(DoubtError, match="not rectified"):
            evaluate_pairs(network, None, pairs)
