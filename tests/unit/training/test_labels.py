"""A defense keeps the labels of the left border and of large disparities, and trains only the fallback of a guard."""

import copy

import pytest
import torch

from supcore import defend, guard
from supcore.data.given_pairs import given_pairs
from supcore.errors import SupError
from supcore.training.pseudo_labels import LabeledPairs
from tests.toy_network import build_toy
from tests.unit.networks.guard.test_guard import Told, textured

SHORT = {"steps": 3, "held_out": 1}


def walls(width, disparity):
    return [textured(32, width, disparity, seed) for seed in range(2)]


def with_truth(pairs):
    return [(left, right, truth[0]) for left, right, truth in pairs]


def test_the_left_border_keeps_the_network_s_predictions(tmp_path):
    (left, right, truth), _ = walls(64, 12)
    pairs = LabeledPairs(Told(truth), given_pairs([(left, right)]), tmp_path, uses_truth=False)
    assert torch.equal(pairs[0].disparity, truth[0])


def test_unchecked_labels_do_not_count_as_agreement(tmp_path):
    (left, right, truth), _ = walls(64, 12)
    with pytest.raises(SupError, match="agree on only 0% of the pixels"):
        LabeledPairs(Told(truth + 100), given_pairs([(left, right)]), tmp_path, uses_truth=False)


def test_crops_that_cannot_contain_the_matches_are_refused():
    with pytest.raises(SupError, match=r"disparities reach 70 px, so crops that are 64 px wide .* crop_size"):
        defend(build_toy(), with_truth(walls(160, 70)), crop_size=(32, 64), **SHORT)


def test_a_guard_s_fallback_is_trained_on_crops_and_a_range_that_fit_the_disparities():
    guarded = guard(build_toy())
    before = copy.deepcopy(guarded.state_dict())
    lines = []
    defend(guarded, with_truth(walls(480, 200)), log=lines.append, **SHORT)
    assert "1 pair, crops of 32x448" in lines
    assert guarded.search_range(480) == 256
    changed = {name.partition(".")[0] for name, value in guarded.state_dict().items() if not value.equal(before[name])}
    assert changed == {"fallback"}
