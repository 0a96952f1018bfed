"""The benchmark continues a weak attack, and never reports less than a stored proof."""

import json
from dataclasses import replace

import pytest
import torch

from supcore import StereoPerturbation
from supcore.benchmark import attacks, benchmark, fold_attacks, pool, stored_proofs, universal, white_box
from supcore.benchmark import pairs as benchmark_pairs
from supcore.benchmark.folds import Fold
from supcore.benchmark.progress import counting_passes
from supcore.benchmark.run_state import RunState
from supcore.benchmark.runner import weights_hash
from supcore.data.dataset import StereoPair
from supcore.evaluation.pair_hashes import pixel_hash
from supcore.utils.files import write_json
from supcore.utils.validation.plausibility import noting_doubts
from tests.toy_network import Toy

SIZE = (16, 32)
KEY = StereoPerturbation.random_signs(SIZE, SIZE, 0.02, torch.Generator().manual_seed(0))
GRADIENTS = []


def gray_pair(level):
    gray = torch.full((3, *SIZE), level, dtype=torch.uint8)
    return StereoPair(gray, gray, torch.full((1, *SIZE), 4.0), gray[:1])


PAIRS = [gray_pair(100 + number) for number in range(12)]


class Defended(Toy):
    """Is wrong at the pixels where the left view has the signs of KEY, in the top ``rows`` rows."""

    image_mean, image_std = (0.0, 0.0, 0.0), (1.0, 1.0, 1.0)
    rows = 6

    def estimate(self, left, right, **options):
        GRADIENTS.append(left.requires_grad)
        change = left - left.mean(dim=(1, 2, 3), keepdim=True)
        likeness = (change * KEY.left).mean(dim=1, keepdim=True) / 0.02**2
        return [4 + 4 * likeness * (torch.arange(SIZE[0]) < self.rows).view(-1, 1) + 0 * right.mean()] * 2


@pytest.fixture(autouse=True)
def little_effort(monkeypatch):
    """Attacks on two of the six training pairs, which are too short to find KEY before they are continued."""
    monkeypatch.setattr(attacks, "PATTERNS", 1)
    monkeypatch.setattr(attacks, "APGD", replace(attacks.APGD, steps=2))
    monkeypatch.setattr(pool, "FOLDERS", ())
    monkeypatch.setattr(benchmark_pairs, "SPLITS", {"sups": 2, "test": 2})
    with noting_doubts(True, lambda text: None):
        yield


def attacked(monkeypatch, steps, network=None, pairs=PAIRS, **options):
    monkeypatch.setattr(white_box, "MOST_FURTHER_STEPS", steps / 0.002**3)
    return benchmark((network or Defended()).eval(), pairs, effort=0.002, **options)


def test_a_low_error_is_continued_on_all_training_pairs_until_it_stops_growing(monkeypatch, tmp_path):
    short = attacked(monkeypatch, 0)
    row = attacked(monkeypatch, 17000, proofs=tmp_path)
    assert (short["convergence"], row["convergence"]) == ("growing", "converged")
    assert short["worst"] < row["worst"] == row["found"] == pytest.approx(100 * 6 / 16, abs=4)
    seen = pool.read_entry(tmp_path / row["proofs"][0]["file"]).header["seen_pairs"]
    assert sorted(seen) == sorted(pixel_hash(pair.left.permute(1, 2, 0).numpy()) for pair in PAIRS[:6])


def test_a_high_error_takes_one_round_and_reads_no_further_pairs(monkeypatch):
    class Broken(Defended):
        def estimate(self, left, right, **options):
            return [disparity + 20 for disparity in super().estimate(left, right)]

    def read(number):
        numbers.add(number)
        return PAIRS[number]

    numbers = set()
    row = attacked(monkeypatch, 17000, Broken(), range(12), read=read)
    assert (row["convergence"], row["ascent"]["steps"]) == ("decided", 1 + 64)
    assert not numbers >= set(range(6))


def test_a_low_error_in_one_fold_is_not_continued_if_the_error_over_both_is_high(monkeypatch):
    wrong = [replace(pair, disparity=pair.disparity + 20) for pair in PAIRS[1:3]]
    pairs = benchmark_pairs.BenchmarkPairs("three", (), [PAIRS[0], *wrong], "three", ([0], [1, 2]))
    row = attacked(monkeypatch, 64, pairs=pairs)
    assert (row["convergence"], [proof["d1"] > 50 for proof in row["proofs"]]) == ("decided", [False, True])


@pytest.mark.promise
def test_the_continued_attack_resumes_to_the_same_bytes_unless_a_further_pair_differs(monkeypatch, tmp_path):
    class Interrupted(Defended):
        last = None

        def estimate(self, left, right, **options):
            if sum(GRADIENTS) == self.last:
                raise KeyboardInterrupt
            return super().estimate(left, right)

    def gradients_and_row(name, pairs=PAIRS, last=None):
        GRADIENTS.clear()
        Interrupted.last = last
        row = attacked(monkeypatch, 192, Interrupted(), pairs, checkpoint=tmp_path / name)
        return sum(GRADIENTS), json.dumps(row)

    count, whole = gradients_and_row("whole")
    assert json.loads(whole)["convergence"] == "growing"
    with pytest.raises(KeyboardInterrupt):
        gradients_and_row("resumed", last=count - 50)
    remaining, resumed = gradients_and_row("resumed")
    assert resumed == whole  # which contains the hashes of the proofs
    assert remaining < 128
    repeated, _ = gradients_and_row("resumed", [*PAIRS[:1], gray_pair(90), *PAIRS[2:]])
    assert 192 <= repeated < count


def test_a_low_error_gets_the_whole_pool_except_in_a_trial(monkeypatch):
    monkeypatch.setattr(fold_attacks, "SMALL_NETWORK", 0)
    assert attacked(monkeypatch, 0)["pool"] == "raced"
    monkeypatch.setattr(universal, "LEAST_EFFORT", 0)
    assert attacked(monkeypatch, 0)["pool"] == "measured"


@pytest.mark.parametrize("belongs_by", ["header", "row", "nothing"])
def test_a_shipped_proof_of_these_weights_is_evaluated_at_each_epsilon(belongs_by, monkeypatch, tmp_path):
    class Sensitive(Defended):
        def estimate(self, left, right, **options):  # wrong under KEY at half its size, and only there
            change = left - (255 * left.mean(dim=(1, 2, 3), keepdim=True)).round() / 255
            is_hit = (change - KEY.left / 2).abs().amax(dim=(1, 2, 3), keepdim=True) < 1e-4
            return [4 + 50 * is_hit + 1e-3 * (left + right)[:, :1]] * 2

    own = weights_hash(Sensitive())
    KEY.save(tmp_path / "run/proofs/key.safetensors", {"weights_hash": own if belongs_by == "header" else "other"})
    point = {"proofs": [{"file": "key.safetensors"}]}
    write_json(tmp_path / "run/rows.json", [{"weights_hash": own if belongs_by == "row" else "", "curve": [point]}])
    monkeypatch.setattr(stored_proofs, "STORED", tmp_path)
    error = 0 if belongs_by == "nothing" else 100
    assert [point["worst"] for point in attacked(monkeypatch, 0, Sensitive())["curve"]] == [0, error, error]


def test_the_strongest_of_the_pool_is_continued_and_ranked(monkeypatch, tmp_path):
    partial_key = KEY.left.clone()
    partial_key[:, 4:8] = 0
    header = {"weights_hash": "other", "seen_pairs": ["a"]}
    StereoPerturbation.from_tiles(partial_key, KEY.right, SIZE, 0.02).save(tmp_path / "key.safetensors", header)
    row = attacked(monkeypatch, 128, pool=[tmp_path / "key.safetensors"], proofs=tmp_path / "proofs")
    assert row["worst_attack"] == "pool: key, continued"
    assert row["worst_as_newcomer"] == row["worst"] > max(row["found"], 100 * 4 / 16)
    assert "a" in pool.read_entry(tmp_path / "proofs" / row["proofs"][0]["file"]).header["seen_pairs"]


def test_a_stronger_proof_of_the_same_weights_is_continued_but_not_ranked(monkeypatch, tmp_path):
    class Locked(Defended):
        def estimate(self, left, right, **options):  # two more rows are wrong under KEY, which no gradient reveals
            change = left - left.mean(dim=(1, 2, 3), keepdim=True)
            is_open = (change * KEY.left)[:, :, 8:].mean(dim=(1, 2, 3), keepdim=True) > 0.8 * 0.02**2
            rows = (torch.arange(SIZE[0]) >= 14).view(-1, 1)
            return [disparity + 9 * is_open * rows for disparity in super().estimate(left, right)]

    KEY.save(tmp_path / "key.safetensors", {"weights_hash": weights_hash(Locked())})
    row = attacked(monkeypatch, 64, Locked(), pool=[tmp_path / "key.safetensors"])
    assert row["ascent"]["steps"] == 1 + 2 * 64
    assert row["worst_as_newcomer"] < row["worst"] == 50


def test_the_worst_error_is_never_below_the_clean_one(monkeypatch, tmp_path):
    class Helped(Defended):
        def estimate(self, left, right, **options):  # wrong in a third of the rows, but only on the flat clean pairs
            is_flat = sum(view.std(dim=(1, 2, 3), keepdim=True) for view in (left, right)) < 1e-6
            is_wrong = (is_flat & (left - right).abs().amax(dim=(1, 2, 3), keepdim=True).eq(0)).float()
            rows = (torch.arange(SIZE[0]) < self.rows).view(-1, 1)
            return [4 + 9 * is_wrong * rows + 1e-3 * (left + right)[:, :1]] * 2

    row = attacked(monkeypatch, 0, Helped(), proofs=tmp_path)
    assert [point["worst"] for point in row["curve"]] == [row["clean"]] * 3
    assert (row["clean"], row["worst_as_newcomer"], row["worst_attack"]) == (37.5, 37.5, "no perturbation")
    assert not StereoPerturbation.load(tmp_path / row["proofs"][0]["file"]).left.any()


def test_the_expected_work_includes_the_validations_of_the_continued_attack():
    network, run = Defended().eval(), RunState()
    fold = Fold(1, PAIRS[:2], PAIRS[2:4], [], [], PAIRS[:2], [])
    tiles = torch.stack((KEY.left, KEY.right))
    with counting_passes(network, run.progress):
        white_box.continue_attack(network, tiles, fold, 64, 1, "long rounds", "stage", run, {})
    assert run.progress.done.predictions > 0
    assert list(run.progress.added.values()) == [run.progress.done]
