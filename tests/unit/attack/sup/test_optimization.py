"""Optimizing a SUP over a set of pairs: its steps, what it notes along the way, and which SUP it keeps."""

from collections import Counter
from dataclasses import replace

import numpy as np
import pytest
import torch
from hypothesis import given
from hypothesis import strategies as st

from supcore.attack.options import Goal, SupOptions
from supcore.attack.sup.optimization import optimize_sup
from supcore.attack.sup.run import ordered_batches
from supcore.attack.sup.universal import UniversalAttack
from supcore.attack.sup.validation import SupValidator
from supcore.data.dataset import StereoDataset, stack_pairs
from supcore.errors import SupError
from supcore.perturbation import StereoPerturbation
from supcore.utils.runtime.resume import read_state, save_checkpoint
from supcore.utils.runtime.seeding import torch_generator
from tests.toy_network import build_toy
from tests.unit.attack.test_attacked_networks import OneView

pytestmark = pytest.mark.thorough

OPTIONS = SupOptions(alpha=0.004, step_rule="clip", batch=2, steps=3, seed=3, checkpoint_every=1)


@pytest.fixture(scope="module")
def training(make_pairs):
    return make_pairs(5, seed=1)


@pytest.fixture(scope="module")
def validation(make_pairs):
    return make_pairs(3, seed=2, without_truth=(1,))


@pytest.fixture(scope="module")
def without_truth(make_pairs):
    return make_pairs(1, seed=2, without_truth=(0,))


def both_tiles(sup):
    return torch.stack((sup.left, sup.right))


@pytest.fixture
def run(toy_network, training, validation, tmp_path):
    """Runs one optimization and returns the SUP and the result."""

    def run(options=OPTIONS, name="job.pt", network=toy_network, validation=validation, epsilon=0.02, clean=None):
        sup = StereoPerturbation((8, 16), (32, 64), epsilon)
        result = optimize_sup(network, sup, training, validation, options, checkpoint=tmp_path / name, clean=clean)
        return sup, result

    return run


# ---- the steps -------------------------------------------------------------------------------------------------------
def test_steps_history_and_snapshots_equal_a_written_out_run(toy_network, training, validation, run):
    """Written out: every step has target noise of its own, and a row holds the means since the last one."""
    options = SupOptions(1e-6, momentum=0.5, steps=5, seed=4, checkpoint_every=2, snapshot_steps=(900, 3))
    sup, result = run(options)

    expected = StereoPerturbation((8, 16), (32, 64), 0.02)
    attack = UniversalAttack(toy_network, expected, 1e-6, momentum=0.5)
    validator = SupValidator([toy_network], validation, batch=2)
    tiles_after = {}
    expected_history = []
    losses = []
    clipped_fractions = []
    for step, indices in enumerate(ordered_batches(5, options), start=1):
        attack.generator = torch_generator(4, "target noise", step)
        pairs = stack_pairs([training[index] for index in indices])
        losses.append(float(attack.step(*pairs.views())))
        clipped_fractions.append(attack.clipped_fraction)
        tiles_after[step] = both_tiles(expected)
        if step in (2, 4, 5):
            row = {
                "step": step,
                "loss": np.mean(losses),
                "clipped_fraction": np.mean(clipped_fractions),
                "linf": float(tiles_after[step].abs().max()),
                "l2": float(tiles_after[step].square().sum().sqrt()),
            }
            row |= validator(expected)
            expected_history.append(pytest.approx(row, rel=1e-5))
            losses = []
            clipped_fractions = []

    assert result.history == expected_history
    tiles = both_tiles(sup)
    assert tiles.max() < -tiles.min()  # else nothing here would tell the largest element from the largest size
    assert torch.equal(tiles, tiles_after[5])
    assert sup.train_step == 5
    assert list(result.snapshots) == [3, 5]  # a run that is too short keeps its end
    for step, snapshot in result.snapshots.items():
        assert torch.equal(both_tiles(snapshot), tiles_after[step])
        assert (snapshot.train_step, snapshot.epsilon, snapshot.image_size) == (step, 0.02, (32, 64))


@pytest.mark.parametrize("target", [None, Goal(shift=3.0)])
def test_stored_clean_predictions_save_a_pass_of_every_step_and_change_nothing(training, run, target):
    """Of several networks, each with its own; other predictions give other tiles, so these are what counts."""
    networks = [build_toy(seed=seed) for seed in (0, 1)]
    clean = []
    for network in networks:
        clean.append(np.concatenate([network.predict(*training[index].views()).numpy() for index in range(5)]))
    halved = [predictions / 2 for predictions in clean]
    passes = []
    networks[1].aggregation.register_forward_hook(lambda *_: passes.append(1))
    options = replace(OPTIONS, batch=1, target=target)

    def tiles_and_passes(name, stored):
        passes.clear()
        sup, _ = run(options, name, networks, clean=stored)
        return both_tiles(sup), len(passes)

    other_tiles, _ = tiles_and_passes("other", halved)  # the first run also checks the networks
    tiles, passes_without = tiles_and_passes("none", None)
    same_tiles, passes_with = tiles_and_passes("stored", clean)
    assert torch.equal(same_tiles, tiles)
    assert passes_without - passes_with == options.steps
    assert not torch.equal(other_tiles, tiles)


# ---- the order of the pairs ------------------------------------------------------------------------------------------
@given(st.integers(1, 12), st.integers(1, 5), st.none() | st.integers(1, 40))
def test_every_pass_covers_every_pair_and_keeps_its_last_partial_batch(count, batch, steps):
    batches = ordered_batches(count, SupOptions(alpha=1, batch=batch, steps=steps))
    steps_per_pass = -(-count // batch)
    assert len(batches) == (steps or steps_per_pass)
    for first in range(0, len(batches) - steps_per_pass + 1, steps_per_pass):
        batches_of_pass = batches[first : first + steps_per_pass]
        times_seen = Counter()
        for indices in batches_of_pass:
            times_seen.update(indices)
        assert times_seen == Counter(range(count))
        assert [len(indices) for indices in batches_of_pass[:-1]] == [batch] * (steps_per_pass - 1)


def test_passes_are_shuffled_anew_and_by_the_seed():
    options = SupOptions(alpha=1, batch=1, steps=40)
    order = [indices[0] for indices in ordered_batches(20, options)]
    assert order[:20] != order[20:]
    assert order[:20] != list(range(20))
    assert ordered_batches(20, options) != ordered_batches(20, replace(options, seed=1))


# ---- which SUP is kept -----------------------------------------------------------------------------------------------
def test_the_best_is_the_sup_of_the_highest_error(run, small_network):
    """``last`` keeps the final one; the two differ in this run, or the test would show nothing."""
    options = replace(OPTIONS, step_rule="spectral", alpha=None, seed=0, steps=6, snapshot_steps=tuple(range(1, 7)))
    last, result = run(options, "last.pt", small_network)
    best, _ = run(replace(options, selection="best"), "best.pt", small_network)
    errors = [row["d1_ground_truth"] for row in result.history]
    assert last.train_step == 6
    assert best.train_step == errors.index(max(errors)) + 1 < 6
    assert torch.equal(both_tiles(best), both_tiles(result.snapshots[best.train_step]))
    assert not torch.equal(both_tiles(best), both_tiles(last))


def test_the_first_of_equally_good_sups_is_the_best(run, without_truth):
    """Even of an attack without any success; a targeted one needs no ground truth."""
    options = replace(OPTIONS, target=Goal(shift=50.0), selection="best")
    best, result = run(options, validation=without_truth, epsilon=1e-6)
    assert [row["target_success"] for row in result.history] == [0.0] * 3
    assert best.train_step == 1


# ---- errors ----------------------------------------------------------------------------------------------------------
def test_the_best_sup_needs_ground_truth(run, without_truth):
    message = "'best' needs validation pairs with ground truth; choose another split"
    with pytest.raises(SupError, match=message):
        run(replace(OPTIONS, selection="best"), validation=without_truth)


def test_a_target_must_be_positive(run, without_truth):
    message = r"the target \(shift -99\) is not positive at any pixel; choose a target with larger disparities"
    with pytest.raises(SupError, match=message):
        run(replace(OPTIONS, target=Goal(shift=-99.0)), validation=without_truth)


def test_a_gradient_of_zero_is_an_error(toy_network, run):
    for parameter in toy_network.parameters():
        parameter.data.zero_()
    with pytest.raises(SupError, match="network Toy: the gradient is zero everywhere, so the SUP remains zero; attack"):
        run()


def test_network_that_predicts_nan_is_an_error(toy_network, run):
    with torch.no_grad():
        toy_network.aggregation[0][0].weight.fill_(float("nan"))
    with pytest.raises(SupError, match=r"predicts disparities that are not finite .*; check its weights"):
        run()
    with pytest.raises(SupError, match=r"predicts disparities that are not finite .*; check its weights"):
        run(validation=StereoDataset([]))


class Overflowing(OneView):
    def loss(self, output, target):
        return output.disparity.mean() * torch.inf


def test_a_loss_that_is_not_finite_ends_the_optimization(training, tmp_path):
    sup = StereoPerturbation((8, 16), (32, 64), 0.02)
    with pytest.raises(SupError, match=r"^the loss of the attacked network is inf at step 1; "):
        optimize_sup(Overflowing(), sup, training, training, OPTIONS, checkpoint=tmp_path / "job.pt")


def test_an_unfinished_optimization_with_second_start_is_refused_and_stays_readable(make_pairs, toy_network, tmp_path):
    file = tmp_path / "work"
    save_checkpoint(file, {"job": {"second_start": True}, "tiles": torch.ones(2, 3, 16, 16)})
    pairs = make_pairs(1)
    sup = StereoPerturbation((16, 16), (32, 64), 0.1)
    with pytest.raises(SupError, match=r"work: unfinished .* second_start; finish it with supcore 0\.13\.0"):
        optimize_sup(toy_network, sup, pairs, pairs, SupOptions(steps=1), checkpoint=file)
    assert read_state(file)["tiles"].all()
