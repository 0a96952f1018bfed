"""The optimizer ``multistart``: its budget, its starts, which one it keeps, and that it resumes."""

from dataclasses import replace
from itertools import pairwise

import pytest
import torch

from supcore.attack.options import Goal, SupOptions, multistart_rounds
from supcore.attack.sup import multistart
from supcore.attack.sup.optimization import optimize_sup
from supcore.attack.sup.short_rounds import share_beyond_3_px
from supcore.attack.sup.starts import shift_vertical_frequencies, within_band
from supcore.attack.sup.universal import UniversalAttack
from supcore.attack.sup.validation import SupValidator
from supcore.data.dataset import StereoDataset
from supcore.errors import SupError
from supcore.evaluation.pair_hashes import pair_hash
from supcore.perturbation import StereoPerturbation
from tests.toy_network import Toy, build_toy

pytestmark = pytest.mark.thorough

OPTIONS = SupOptions(step_rule="multistart", batch=1, steps=20, seed=3, crop_size=(32, 32))


class Masked(Toy):
    """Its gradient is zero, as that of a defense that rounds its images."""

    def estimate(self, left, right, **options):
        return super().estimate((255 * left).round() / 255, (255 * right).round() / 255, **options)


class Interrupted(Toy):
    passes = 0
    last_pass = None

    def estimate(self, left, right, **options):
        type(self).passes += 1
        if type(self).passes == self.last_pass:
            raise KeyboardInterrupt
        return super().estimate(left, right, **options)


@pytest.fixture(scope="module")
def pairs(make_pairs):
    training = StereoDataset(make_pairs(3, seed=1).samples, keep_in_memory=True)
    return training, make_pairs(1, seed=2)


@pytest.fixture
def run(pairs, tmp_path):
    def run(networks, options=OPTIONS, name="job.pt", training=pairs[0], validation=pairs[1], sup=None, **arguments):
        sup = sup or StereoPerturbation((16, 32), (32, 64), 0.1)
        result = optimize_sup(networks, sup, training, validation, options, checkpoint=tmp_path / name, **arguments)
        return sup, result

    return run


def both(sup):
    return torch.stack((sup.left, sup.right))


def test_every_budget_is_spent_exactly_and_a_larger_one_buys_more_and_longer_starts():
    for steps in [*range(1, 700), 23_945]:
        assert "screening" in multistart_rounds(steps)
        rounds = multistart_rounds(steps).values()
        assert sum(starts * length for starts, length in rounds) == steps
        assert min(map(min, rounds)) >= 1
    for smaller, larger in pairwise(multistart_rounds(steps)["screening"] for steps in (20, 144, 400, 2000)):
        assert larger[0] > smaller[0]
        assert larger[1] > smaller[1]


@pytest.mark.parametrize("size", [(16, 64), (7, 48)])
def test_a_band_selects_the_same_waves_for_every_tile_width(size):
    direction = within_band(torch.randn(2, 3, *size, generator=torch.Generator().manual_seed(0)), (4, 8))
    amplitudes = torch.fft.rfft(direction).abs().amax(dim=(0, 1, 2))
    periods = (amplitudes > 1e-4 * amplitudes.max()).nonzero().flatten().tolist()
    assert periods == {64: [4, 5, 6, 7, 8], 48: [3, 4, 5, 6]}[size[1]]


@pytest.mark.parametrize(("height", "rows", "shifted_rows"), [(64, 3, 4), (64, -3, -4), (256, 12, 16), (15, -2, -3)])
@pytest.mark.parametrize("columns", [0, 2])
def test_a_variation_raises_the_vertical_frequency_and_keeps_the_slant(height, rows, shifted_rows, columns):
    def wave(rows):
        phase = rows * torch.arange(height)[:, None] / height + columns * torch.arange(9) / 9
        return torch.sin(2 * torch.pi * phase + 1).expand(2, 3, height, 9)

    torch.testing.assert_close(shift_vertical_frequencies(wave(rows), 1), wave(shifted_rows), atol=1e-4, rtol=0)
    torch.testing.assert_close(shift_vertical_frequencies(wave(shifted_rows), -1), wave(rows), atol=1e-4, rtol=0)


@pytest.mark.parametrize(
    ("options", "size", "has_truth", "column"),
    [
        (OPTIONS, (16, 32), True, "d1_ground_truth"),
        (replace(OPTIONS, selection="best", batch=2, checkpoint_every=4), (5, 3), False, "d1_clean"),
        (replace(OPTIONS, target=Goal(shift=5)), "full", True, "target_success"),
        (replace(OPTIONS, steps=1), (1, 1), True, "d1_ground_truth"),
    ],
)
def test_the_result_is_the_strongest_sup_of_any_validation(run, pairs, options, size, has_truth, column):
    networks = [build_toy(), build_toy(1)]
    validation = StereoDataset([each if has_truth else replace(each, disparity="") for each in pairs[1].samples])
    options = replace(options, snapshot_steps=(options.steps,))
    steps = []
    sup = StereoPerturbation(size, (32, 64), 0.1)
    _, result = run(networks, options, validation=validation, sup=sup, progress=lambda step, _: steps.append(step))

    best = max(result.history, key=lambda row: row[column])
    assert steps == list(range(1, options.steps + 1))
    assert SupValidator(networks, validation, options.target)(sup)[column] == pytest.approx(best[column])
    assert (sup.train_step, result.header["chosen_by"]) == (best["step"], column)
    assert result.header["start"].startswith(f"start {best['start']} (")
    assert both(result.snapshots[options.steps]).equal(both(sup))
    assert 0 < both(sup).abs().max() <= 0.1


def test_later_rounds_continue_the_strongest_starts_and_an_interrupted_run_has_the_same_bytes(run, monkeypatch):
    options = replace(OPTIONS, steps=144, checkpoint_every=7)
    network = Interrupted().eval()

    def new_sup():
        return StereoPerturbation((16, 32), (32, 64), 0.004)  # so small that the bands are screened at another epsilon

    sup, result = run(network, options, sup=new_sup())
    assert all(row["linf"] <= 0.004 + 1e-9 for row in result.history)
    scores = [{} for _ in range(5)]
    for row in result.history:
        scores[row["round"] - 1][row["start"]] = row["d1_ground_truth"]
    assert list(map(len, scores)) == [6, 3, 3, 2, 1]
    assert list(scores[1]) == sorted(scores[0], key=lambda start: -scores[0][start])[:3]
    latest_scores = scores[0] | scores[1] | scores[2] | scores[3]
    assert latest_scores[next(iter(scores[4]))] == max(latest_scores.values())

    # The run is interrupted again and again, between checkpoints in every round.
    interruptions = 0
    network.last_pass = 29
    while True:
        monkeypatch.setattr(Interrupted, "passes", 0)
        try:
            resumed_sup, resumed = run(network, options, "interrupted.pt", sup=new_sup())
            break
        except KeyboardInterrupt:
            interruptions += 1
            assert interruptions < 40, "it makes progress"
    assert interruptions >= 8
    assert (resumed.header, resumed.history) == (result.header, result.history)
    assert both(resumed_sup).equal(both(sup))


@pytest.mark.parametrize("goal", [None, Goal(shift=5)])
def test_after_screening_the_loss_adds_the_smooth_d1(run, pairs, toy_network, goal, monkeypatch):
    one_pair = StereoDataset(pairs[0].samples[:1])
    options = replace(OPTIONS, steps=7, crop_size=None, target=goal)
    monkeypatch.setattr(multistart, "multistart_rounds", lambda steps: {"screening": (1, 6), "refinement": (1, 1)})
    _, result = run(toy_network, options, training=one_pair)

    attack = UniversalAttack(toy_network, StereoPerturbation((16, 32), (32, 64), 0.1), goal=goal)
    views = one_pair[0].views()
    for _ in range(6):
        attack.step(*views)
    [target] = attack.clean_targets(*views)
    d1 = float(share_beyond_3_px(toy_network(*attack.perturbation(*views)), target).detach())
    assert result.history[1]["loss"] == pytest.approx(d1 + 0.1 * float(attack.step(*views)), rel=1e-4)
    assert result.history[-1]["l2"] == pytest.approx(0.1 * (2 * 3 * 16 * 32) ** 0.5)


class FixedSize(Toy):
    fixed_image_size = (32, 64)


def test_starts_share_clean_predictions_and_a_network_of_fixed_size_gets_whole_pairs(run):
    network = FixedSize().eval()
    sup, _ = run(network, name="first.pt")  # a network's first use has further checks
    passes = []
    network.aggregation.register_forward_hook(lambda *_: passes.append(torch.is_grad_enabled()))
    uncropped, result = run(network, replace(OPTIONS, crop_size=None))
    assert both(uncropped).equal(both(sup))
    assert passes.count(True) == 20
    # The batches of two rounds, the validations, and the final comparison of the kernels with PyTorch.
    assert passes.count(False) == 6 + 8 + 1 + len(result.history) + 2


def test_given_tiles_are_the_first_start(run, toy_network):
    given = StereoPerturbation.random_signs((16, 32), (32, 64), 0.1, torch.Generator().manual_seed(0))
    signs = both(given).sign()
    _, result = run(toy_network, replace(OPTIONS, steps=1, snapshot_steps=(1,)), sup=given)
    assert list(result.header["candidates"]) == ["start 1 (given tiles)"]
    assert (both(result.snapshots[1]).sign() == signs).float().mean() > 0.7


def test_the_strongest_candidate_is_scaled_continued_and_never_lost(run, pairs, toy_network):
    strong, _ = run(toy_network, replace(OPTIONS, steps=40), name="first.pt")
    halved = StereoPerturbation.from_tiles(strong.left / 2, strong.right / 2, (32, 64), 0.05)
    candidates = {"zero": StereoPerturbation((4, 4), (32, 64), 0.1), "strong": halved}
    sup, result = run(toy_network, candidates=candidates)
    validate = SupValidator([toy_network], pairs[1], None)
    assert result.history[1]["d1_ground_truth"] == pytest.approx(validate(strong)["d1_ground_truth"])
    assert validate(sup)["d1_ground_truth"] >= result.history[1]["d1_ground_truth"]
    assert result.header["effort"]["steps"] == 20


def test_it_needs_gradients_and_validation_pairs_which_count_as_seen(run, pairs):
    with pytest.raises(SupError, match="the gradient is zero everywhere"):
        run(Masked().eval())
    with pytest.raises(SupError, match="multistart needs validation pairs"):
        run(build_toy(), validation=StereoDataset([]))
    sup, _ = run(build_toy())
    assert pair_hash(pairs[1].samples[0]) in sup._header["seen_pairs"]
