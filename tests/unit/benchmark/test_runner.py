"""The verdict: the worst error is the maximum, and networks with a hidden gradient or without one have theirs."""

import json

import pytest
import torch
import yaml

from docs.extensions import benchmark_tables
from examples.semi_global_matching import SemiGlobalMatching, SemiGlobalMatchingOptions
from supcore.benchmark import attacks, benchmark, checks, pool
from supcore.benchmark.pairs import IMAGE_SIZE, MAX_DISPARITY, SPLITS, STREETS, divided, scale_by_image_size
from supcore.benchmark.version import SAME_TEST
from supcore.data import StereoDataset, find_pairs
from supcore.data.dataset import StereoPair
from supcore.errors import SupError
from supcore.utils.files.package_files import SHIPPED
from tests.unit.benchmark import defenses
from tests.unit.benchmark.test_checks import findings

FOLDER = SHIPPED / "resources/streets/held_out"


def held_out(size):
    return StereoDataset(find_pairs(FOLDER / "left", FOLDER / "right", FOLDER / "disparity"), image_size=size)


@pytest.fixture
def little_effort(monkeypatch):
    """Short attacks on two pairs."""
    monkeypatch.setattr(pool, "FOLDERS", pool.FOLDERS[:1])
    monkeypatch.setattr(attacks, "PATTERNS", 2)
    monkeypatch.setattr(attacks, "APGD", attacks.replace(attacks.APGD, steps=2))
    return held_out((64, 128))


@pytest.mark.parametrize("defense", [defenses.Bits, defenses.InNumPy])
def test_the_result_of_a_hidden_gradient_is_a_warning(little_effort, toy_network, defense):
    defended = defense()
    defended.network = toy_network
    verdict = benchmark(defended, held_out((96, 192)), effort=0.002)  # whose disparities are in the middle of its range
    warning, *_ = verdict["warnings"]  # the untrained network guesses, too
    assert warning.startswith("no gradient: ")
    assert verdict["white_box"] == verdict["clean"]  # the SUP stays zero


def test_a_matcher_without_gradients_is_tested_by_transferred_sups_and_stripes(little_effort):
    matcher = SemiGlobalMatching(SemiGlobalMatchingOptions(max_disparity=32)).eval()
    verdict = benchmark(matcher, little_effort, effort=0.01)
    assert verdict["tested_by"] == "SUPs made on other networks and stripes alone, because it has no gradients"
    assert verdict["white_box"] is None
    assert verdict["warnings"] == []
    assert verdict["waves"] >= verdict["scene_stripes"] > 0


# ---- the pairs -------------------------------------------------------------------------------------------------------
def test_the_street_scenes_are_those_of_the_demo():
    config = yaml.safe_load((SHIPPED / "config/config.yaml").read_text())
    streets = config["datasets"][STREETS]
    assert (streets["scene"], streets["max_disparity"]) == ("driving", MAX_DISPARITY)
    assert streets["splits"].items() >= SPLITS.items()
    assert (config["image_size"], config["seed"]) == (list(IMAGE_SIZE), 0)


def numbered_pairs(count, size=(1, 1)):
    return [StereoPair(*torch.full((4, 1, *size), number)) for number in range(count)]


def numbers(pairs):
    return [int(pair.left) for pair in pairs]


def test_large_images_get_a_quarter_of_the_effort():
    assert [scale_by_image_size(count, numbered_pairs(1, (96, 192))) for count in (2, 120)] == [2, 120]
    assert [scale_by_image_size(count, numbered_pairs(1, (256, 640))) for count in (2, 120)] == [1, 30]


@pytest.mark.slow
def test_a_filter_against_one_period_is_seen_through(little_effort):
    assert benchmark(defenses.Comb(), little_effort, effort=0.01)["worst"] > 30


def test_perturbations_are_made_on_one_half_of_the_pairs_and_measured_on_the_other():
    chosen = divided(numbered_pairs(5))
    assert (numbers(chosen.attacked), numbers(chosen.tested)) == ([0, 1], [2, 3, 4])
    chosen = divided(numbered_pairs(160))
    assert (numbers(chosen.attacked), numbers(chosen.tested)) == (list(range(0, 80, 2)), list(range(80, 160, 5)))
    assert chosen.identity != divided(numbered_pairs(162)).identity
    with pytest.raises(SupError, match=r"^the benchmark got 1 stereo pair; pass at least two"):
        divided(["a"])


def test_the_stored_results_are_shown_next_to_those_of_this_version():
    stored = json.loads((SHIPPED / "resources/benchmark_verdicts.json").read_text())
    assert {row["conditions"]["benchmark"] for row in stored} <= SAME_TEST
    assert len(stored) == 6
    assert all(row["warnings"] == [] for row in stored)
    assert stored == json.loads((SHIPPED / "reference_results/benchmark/leaderboard.json").read_text())


@pytest.mark.parametrize("name", ["leaderboard", "open_data"])
def test_stored_rows_have_one_seed_their_effort_todays_warnings_and_their_proofs_in_the_pool(name):
    rows = json.loads((SHIPPED / f"reference_results/benchmark/{name}.json").read_text())
    assert rows == benchmark_tables.rows_of(name), "run `make result-tables`"
    shipped = {entry.file_name for entry in pool.shipped_entries()}
    for row in rows:
        assert row["conditions"]["benchmark"] in SAME_TEST
        assert (row["seed"], row["effort"]) == (0, 1)
        assert findings(row["warnings"]) == findings(checks.warnings_of(row["checks"]))
        assert " /" not in row["command"], "run the command without --root, so that it works on any machine"
        for point in (row, *row.get("curve", [])):
            assert not any(" /" in proof["command"] for proof in point["proofs"])
            assert {proof["file"] for proof in point["proofs"]} <= shipped
