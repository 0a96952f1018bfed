"""The protocol, seen from outside: folds, races, the pool and its proofs."""

import json
import math
import shutil
from dataclasses import replace

import numpy as np
import pytest
import torch

from supcore import StereoPerturbation
from supcore.attack.screening import SearchContext
from supcore.attack.stripe.screening_search import race_stripes
from supcore.attack.stripe.texture_search import race_textures
from supcore.benchmark import attacks, benchmark, fold_attacks, open_data, pool
from supcore.benchmark.aggregation import constant_error
from supcore.benchmark.pairs import BenchmarkPairs
from supcore.cli.attack import networks_header
from supcore.data.dataset import StereoPair
from supcore.errors import SupError
from supcore.evaluation.pair_hashes import pair_hash
from supcore.metrics import bad_pixels, d1_error
from supcore.perturbation.compact import Wave, packed, sum_of_waves
from supcore.utils.files.tensors import read_tensors, write_tensors
from supcore.utils.validation.plausibility import noting_doubts
from tests.toy_network import Toy

SIZE = (96, 40)  # two bands
FOLDS = ([0, 3], [1, 2, 4])
KEY = StereoPerturbation.random_signs((8, 8), SIZE, 0.02, torch.Generator().manual_seed(0))
WAVES = [Wave(-0.13, 0.031, 0.6, 0.2, 2), Wave(0, 0.1, 0.3)]
CALLS = []


class Locked(Toy):
    """Records its left views, and is wrong everywhere under KEY, which no attack finds."""

    image_mean, image_std = (0.0, 0.0, 0.0), (1.0, 1.0, 1.0)
    draws = 0.0

    def estimate(self, left, right, **options):
        CALLS.append(left.detach())
        maps = super().estimate(10 * left + self.draws * torch.randn(left.shape), 10 * right, **options)
        key = KEY.tiled(KEY.left, *SIZE)
        likeness = (left * (key - key.mean())).mean(dim=(1, 2, 3), keepdim=True) / 0.02**2
        return [disparity + 50 * (likeness > 0.7) for disparity in maps]


@pytest.fixture(scope="module", autouse=True)
def little_effort():
    with pytest.MonkeyPatch.context() as patch, noting_doubts(True, lambda text: None):
        patch.setattr(attacks, "PATTERNS", 1)
        patch.setattr(attacks, "APGD", replace(attacks.APGD, steps=2))
        patch.setattr(pool, "FOLDERS", pool.FOLDERS[:1])
        yield


@pytest.fixture(scope="module")
def pairs(make_pairs):
    data = make_pairs(5, size=SIZE)
    return BenchmarkPairs("five", (), [data[index] for index in range(5)], "five", FOLDS, tested_samples=data.samples)


def attacked(pairs, network=None, **options):
    return benchmark((network or Locked()).eval(), pairs, **{"effort": 0.05} | options)


@pytest.fixture(scope="module")
def finished(pairs, tmp_path_factory):
    """A row, its folder, and the left views of each step."""
    folder = tmp_path_factory.mktemp("races")
    views = {}

    def log(line):
        if "finished" in line or "expected" in line:
            views[line.partition("finished: ")[2]] = list(CALLS)
            CALLS.clear()

    return attacked(pairs, checkpoint=folder / "work", proofs=folder, log=log), folder, views


@pytest.fixture
def again(pairs, finished, tmp_path):
    return lambda **options: attacked(pairs, checkpoint=shutil.copy(finished[1] / "work", tmp_path), **options)


def test_no_row_of_pixels_is_measured_in_the_fold_that_optimizes_on_it(pairs, finished):
    clean = torch.cat([pair.views()[0] for pair in pairs.tested])
    for number, inside in enumerate(FOLDS, start=1):
        for step in (
            "stripes",
            "gradients",
            "comparison of the stripes",
            "comparison of both",
            "errors under its own perturbations",
        ):
            views = torch.cat(finished[2][f"{step}, fold {number}"])
            change, origin = (views[:, None] - clean).abs().amax(dim=(2, 4)).min(dim=1)
            assert float(change.max()) == pytest.approx(0.02, abs=1e-6)
            assert origin.unique().tolist() == (inside if "errors" in step else FOLDS[2 - number]), step


def error_under(entry, pair, network=None):
    maps = (network or Locked()).eval().predict(*entry.sup(SIZE)(*pair.views())), pair.disparity[None]
    return [float(d1_error(*maps)), float(bad_pixels(*maps, 1))]


def test_the_proofs_give_the_errors_of_the_row_and_keep_their_bounds(pairs, finished):
    row, folder, _ = finished
    assert [point["epsilon"] for point in row["curve"]] == ["0.005", "0.01", "0.02"]
    for point in (row, *row["curve"]):
        errors = []
        for proof, inside in zip(point["proofs"], FOLDS, strict=True):
            entry = pool.read_entry(folder / proof["file"])
            assert float(entry.tiles(SIZE).abs().max()) == pytest.approx(float(point["epsilon"]))
            errors += [error_under(entry, pairs.tested[index]) for index in inside]
        assert np.mean(errors, axis=0) == pytest.approx([point["worst"], point["worst_bad1"]], abs=0.02)
    assert 100 > row["worst"] >= row["found"] >= max(row["waves"], row["white_box"], row["found_blind"])
    seen = {tuple(read_tensors(file)[1]["seen_pairs"]) for file in folder.glob("Locked-*")}
    hashes = list(map(pair_hash, pairs.tested_samples))
    assert seen == {tuple(hashes[index] for index in fold) for fold in FOLDS}


@pytest.mark.parametrize(("seen", "counts"), [([], [True, True]), ([3], [False, True]), ([0, 4], [False, False])])
def test_a_stronger_file_corrects_the_folds_that_it_has_not_seen(seen, counts, pairs, finished, again, tmp_path):
    KEY.save(tmp_path / "key.safetensors", {"seen_pairs": [pair_hash(pairs.tested_samples[index]) for index in seen]})
    row = again(pool=[tmp_path])
    assert [(proof["attack"], proof["d1"]) == ("pool: key", 100) for proof in row["proofs"]] == counts
    assert row["found"] == finished[0]["found"]
    assert ("key in the pool" in str(row.get("doubts"))) == (not any(counts))


@pytest.mark.parametrize("effort_of_whole_pool", [0, 2])
@pytest.mark.parametrize("is_own", [False, True])
def test_the_winner_of_a_stored_row_is_found_in_the_pool(
    is_own, effort_of_whole_pool, finished, again, tmp_path, monkeypatch
):
    before = finished[0]
    KEY.save(tmp_path / "key.safetensors", {"weights_hash": before["weights_hash"] if is_own else "other"})
    monkeypatch.setattr(pool, "FOLDERS", (*pool.FOLDERS, tmp_path))
    monkeypatch.setattr(fold_attacks, "SMALL_NETWORK", 0)
    monkeypatch.setattr(fold_attacks, "EFFORT_OF_WHOLE_POOL", effort_of_whole_pool)
    row = again()
    assert row["pool"] == ("raced" if effort_of_whole_pool else "measured")
    assert (row["worst"], row["worst_as_newcomer"]) == (100, before["worst"] if is_own else 100)
    assert "does not record whether it was optimized" in str(row["doubts"])


@pytest.mark.parametrize(("origin", "counts"), [("unknown", False), ("ensemble", False), ("other weights", True)])
def test_a_newcomer_faces_only_files_that_rule_out_its_weights(origin, counts, finished, again, tmp_path):
    networks = {"unknown": [], "ensemble": [Locked(seed=1), Locked()], "other weights": [Locked(seed=1)]}[origin]
    header = networks_header([("Locked", None)] * len(networks), networks) if networks else {"source": "mine"}
    KEY.save(tmp_path / "key.safetensors", header)
    row = again(pool=[tmp_path])
    assert (row["worst"], row["worst_as_newcomer"]) == (100, 100 if counts else finished[0]["worst"])


def test_an_earlier_winner_of_the_same_weights_does_not_count_on_the_fold_that_it_has_seen(
    pairs, finished, again, tmp_path, monkeypatch
):
    header = {"seen_pairs": [pair_hash(pairs.tested_samples[3])], "weights_hash": finished[0]["weights_hash"]}
    KEY.save(tmp_path / "key.safetensors", header | {"attack": "white_box"})
    monkeypatch.setattr(pool, "FOLDERS", (*pool.FOLDERS, tmp_path))
    assert [proof["d1"] == 100 for proof in again()["proofs"]] == [False, True]


def test_the_worst_error_misses_nothing_of_the_pool_that_fails_on_some_pairs(pairs, tmp_path, monkeypatch):
    class Picky(Locked):
        """KEY leaves one pair of each fold nearly right. A race on collages would not see it win."""

        def estimate(self, left, right, **options):
            errors = []
            for view in left:
                distances = [(view - pair.views()[0]).abs().max() for pair in pairs.tested]
                key = KEY.tiled(KEY.left, *SIZE)
                is_whole = min(distances) < 0.021
                has_key = (view * (key - key.mean())).mean() > 0.7 * 0.02**2
                errors.append(50.0 * (is_whole and has_key and np.argmin(distances) not in (0, 1)))
            truths = torch.stack([nearest(view).disparity for view in left])
            return [truths + torch.tensor(errors).view(-1, 1, 1, 1) + 0 * left.mean()] * 2

    def nearest(view):
        return min(pairs.tested, key=lambda pair: float((view - pair.views()[0]).abs().mean().detach()))

    KEY.save(tmp_path / "key.safetensors")
    monkeypatch.setattr(pool, "FOLDERS", (*pool.FOLDERS, tmp_path))
    assert attacked(pairs, Picky(), effort=0.01)["worst_by_image"] == [0, 100, 0, 100, 100]


def test_a_file_counts_from_its_own_epsilon_on_and_the_curve_never_falls(pairs, tmp_path):
    class Sensitive(Locked):
        def estimate(self, left, right, **options):  # wrong under KEY at a quarter of its size, and only there
            key = KEY.tiled(KEY.left, *SIZE)
            clean = torch.cat([pair.views()[0] for pair in pairs.tested])
            is_hit = ((left[:, None] - (clean + key / 4).clamp(0, 1)).abs().amax(dim=(2, 3, 4)) < 1e-6).any(dim=1)
            return [each + 50 * is_hit.view(-1, 1, 1, 1) for each in Toy.estimate(self, left, right, **options)]

    StereoPerturbation.from_tiles(KEY.left / 4, KEY.right / 4, SIZE, 0.005).save(tmp_path / "faint.safetensors")
    row = attacked(pairs, Sensitive(), effort=0.01, pool=[tmp_path])
    assert [point["worst"] for point in row["curve"]] == [100, 100, 100]
    assert row["found"] < 100


def test_without_ground_truth_a_proof_is_against_the_clean_prediction_of_an_evaluation(pairs, tmp_path):
    class Drawing(Locked):
        takes_generator = True

        def estimate(self, left, right, generator=None, **options):
            return [each + 9 * (generator is not None) for each in super().estimate(left, right, **options)]

    network = Drawing().eval()
    unknown = [replace(pair, disparity=0 * pair.disparity) for pair in pairs.tested[:2]]
    row = attacked(unknown, network, effort=0.01, proofs=tmp_path)
    sup = pool.read_entry(tmp_path / row["proofs"][0]["file"]).sup(SIZE)
    views = unknown[1].views()
    assert row["worst"] == pytest.approx(float(d1_error(network.predict(*sup(*views)), network.predict(*views))))


def test_a_scaled_proof_is_no_new_perturbation_in_the_pool(finished, tmp_path):
    own = pool.read_entry(next(file for file in finished[1].glob("Locked-*") if "eps" not in file.name))
    for entry in (own, pool.shipped_entries()[0]):
        entry.at(0.005).save(tmp_path)
        scaled = pool.read_entry(tmp_path / entry.at(0.005).file_name)
        assert scaled.tiles(SIZE).equal(entry.tiles(SIZE) / 4)
        assert scaled.at(0.02).file_name == entry.file_name


def test_per_image_attacks_are_compared_on_their_own_pairs(pairs, monkeypatch):
    monkeypatch.setattr("supcore.benchmark.measurements.SINGLE_PAIRS", 2)
    row = attacked(pairs, effort=0.01)
    by_index = dict(zip([*FOLDS[0], *FOLDS[1]], row["worst_by_image"], strict=True))
    assert row["per_image_pairs"] == 2
    assert row["worst_on_per_image_pairs"] == pytest.approx((by_index[0] + by_index[2]) / 2, abs=1e-3)
    gain = max(0, row["per_image"] - row["worst_on_per_image_pairs"]) * 2 / 5
    assert row["worst"] + gain - 1e-6 <= row["per_image_bound"] <= row["worst"] + row["per_image"] * 2 / 5


def test_every_scene_of_the_open_data_is_in_one_fold_with_all_others_of_its_place():
    places = set()
    for scene in open_data.SCENES:
        (fold,) = [number for number, names in enumerate(open_data.PLACES) if scene.startswith(names)]
        places.add((scene.rpartition("_")[0], fold))
    assert len(places) == 7


def test_wrong_settings_are_refused_before_any_work(pairs, tmp_path):
    StereoPerturbation.random_signs((8, 8), SIZE, 0.021, torch.Generator()).save(tmp_path / "loud.pth")
    CALLS.clear()
    for options, message in [
        ({"pool": [tmp_path]}, "loud.pth: changes pixels by up to 0.021"),
        ({"effort": math.nan}, "effort nan"),
        ({"protocol": 2}, "protocol 2: no longer run; use supcore 0.13.0"),
        ({"protocol": 9}, "protocol 9: not supported"),
    ]:
        with pytest.raises(SupError, match=message):
            attacked(pairs, **options)
    assert not CALLS


@pytest.mark.promise
def test_interruptions_change_no_byte_even_for_a_random_network(pairs, tmp_path):
    network = Locked()
    network.draws = 0.5
    whole = attacked(pairs, network, proofs=tmp_path / "whole")

    def log(line):
        if line.endswith((": stripes, fold 1", ": gradients, fold 2")):
            raise KeyboardInterrupt

    options = {"checkpoint": tmp_path / "work", "proofs": tmp_path / "resumed", "log": log}
    for _ in range(2):
        with pytest.raises(KeyboardInterrupt):
            attacked(pairs, network, **options)
    assert json.dumps(attacked(pairs, network, **options)) == json.dumps(whole)
    first, second = ({file.read_bytes() for file in (tmp_path / name).iterdir()} for name in ("whole", "resumed"))
    assert first == second


def test_nan_under_a_perturbation_counts_as_wrong_and_stops_no_run(pairs):
    class Fragile(Locked):
        def estimate(self, left, right, **options):
            off_grid = (255 * left - (255 * left).round()).abs().mean()  # 0.1 at ±epsilon
            factor = math.nan if 0.05 < off_grid < 0.15 else 1
            return [factor * disparity for disparity in super().estimate(left, right, **options)]

    row = attacked(pairs, Fragile())
    assert (row["worst"], row["white_box"]) == (100, 100)
    json.dumps(row, allow_nan=False)


def flat_pair(disparity, size=(32, 64)):
    gray = torch.full((3, *size), 128, dtype=torch.uint8)
    return StereoPair(gray, gray, torch.full((1, *size), float(disparity)), gray[:1])


class Graded(Locked):
    """Has a share of its pixels wrong, which a function of the perturbation gives."""

    def __init__(self, share):
        super().__init__()
        self.share = share

    def estimate(self, left, right, **options):
        places = torch.linspace(0, 1, left[0, 0].numel()).view_as(left[:, :1])
        return [10 + 20 * (places < self.share(left[0] - 128 / 255)) + torch.sin(1e4 * places + 99 * left[:, :1])]


@pytest.mark.parametrize("seed", [0, 1])
def test_the_screening_finds_a_color_and_a_period_beyond_its_starts(seed):
    def share(change):
        across = (change[0].sign().diff(dim=1) != 0).float().mean() / 2
        return (1 if change[0, 0, 0] * change[1, 0, 0] < 0 else 0.8) * torch.exp(-(6.5 * across).log().abs())

    best, *_ = race_stripes(SearchContext(Graded(share), [flat_pair(10)], 0.02), 1, np.random.default_rng(seed))
    assert 1 / best.across == pytest.approx(6.5, rel=0.08)
    assert best.color in (1, 3)


def test_sums_of_stripes_have_one_apparent_disparity_which_the_screening_improves():
    class Correlating(Graded):
        def estimate(self, left, right, **options):  # wrong as far as the views agree at 9 px
            self.share = lambda change: (left[..., 9:] == right[..., :-9]).float().mean()
            return super().estimate(left, right)

    context = SearchContext(Correlating(None), [flat_pair(10)], 0.02)
    best, *_ = race_textures(context, [Wave(0, 0.1, 0.7)], 1, np.random.default_rng(0))
    assert len({wave.across for wave in best}) == 3
    assert context.errors([(context.whole(sum_of_waves(best, context.size, 0.02)), (0,))])[0] > 95


def test_the_constant_map_is_one_for_all_pairs():
    assert constant_error([flat_pair(disparity) for disparity in (4, 9, 20, 30, 0)]) == 50
    assert constant_error([flat_pair(0)]) is None


@pytest.mark.parametrize("pattern", [WAVES, torch.stack((KEY.left, KEY.right))[..., :7, :5]])
def test_small_files_open_as_any_sup(pattern, tmp_path):
    file = tmp_path / "proof.safetensors"
    tensors, header = packed(pattern)
    header |= {"epsilon": 0.02, "image_size": SIZE}
    write_tensors(file, tensors, header)
    sup = StereoPerturbation.load(file)
    assert torch.stack((sup.left, sup.right)).equal(sum_of_waves(WAVES, SIZE, 0.02) if "wave" in header else pattern)
    assert file.stat().st_size < 400


@pytest.mark.parametrize("read", [StereoPerturbation.load, pool.read_entry])
@pytest.mark.parametrize(
    ("pattern", "damage", "cause"),
    [
        (WAVES, {"image_size": [8000, 8000]}, "has stripes for images of 8000x8000"),
        (WAVES, {"added_waves": 5000 * [WAVES[0]._asdict()]}, "has 5001 waves"),
        (WAVES, {"wave": WAVES[0]._replace(color=-1)._asdict()}, "a color from 0 to 3"),
        (WAVES, {"wave": WAVES[0]._replace(down=math.nan)._asdict()}, "a wave needs finite numbers"),
        (KEY.left.expand(2, -1, -1, -1), {"size": [9, 8]}, "48 signs of torch.uint8 do not form tiles of 9x8"),
        (KEY.left.expand(2, -1, -1, -1), {"size": [4, 8]}, "do not form tiles of 4x8"),
        (KEY.left.expand(2, -1, -1, -1), {"size": [-1, 8]}, "do not form tiles of -1x8"),
        (KEY.left.expand(2, -1, -1, -1), {"size": "wide"}, "its header has a wrong value"),
        (KEY.left.expand(2, -1, -1, -1), {"epsilon": 1e300}, "its epsilon is 1e"),
        (WAVES, {"format": 99}, "has the format 99"),
    ],
)
def test_a_damaged_or_oversized_proof_is_refused_with_its_cause(read, pattern, damage, cause, tmp_path):
    tensors, header = packed(pattern)
    write_tensors(tmp_path / "proof.safetensors", tensors, header | {"epsilon": 0.02, "image_size": SIZE} | damage)
    with pytest.raises(SupError, match=f"proof.safetensors: .*{cause}"):
        read(tmp_path / "proof.safetensors")


@pytest.mark.parametrize(("slope", "is_longer"), [(1e-9, True), (1e3, False)])
def test_auto_pgd_takes_more_steps_only_where_it_does_no_better_than_stripes(slope, is_longer):
    class Sloped(Locked):
        def estimate(self, left, right, **options):  # stripes are gray, and change nothing
            return [10 + slope * (left[:, :1] - left[:, 1:2])] * 2

    row = attacked([flat_pair(10)] * 2, Sloped(), effort=0.002)
    assert ("lead_of_longer_attack" in row["checks"]) == is_longer
