"""What users do on a GPU, done on the simulated device. test_simulated.py runs this file in a process of its own."""

import sys
from dataclasses import replace

import pandas as pd
import pytest
import torch

from supcore import guard
from supcore.attack import PER_IMAGE_ATTACKS, PerImageAttack, UniversalAttack, make_sup
from supcore.attack.options import SupOptions
from supcore.attack.stripe.resumable_search import search_stripes
from supcore.attack.sup.optimization import optimize_sup
from supcore.attack.sup.step_rules import clip_to_median
from supcore.benchmark import benchmark, pool
from supcore.corruptions import corrupt
from supcore.data import AugmentationOptions
from supcore.data.dataset import stack_pairs
from supcore.data.device_pairs import DevicePairs
from supcore.errors import NotFiniteError
from supcore.evaluation.conditions import Condition, universal
from supcore.evaluation.per_image_errors import evaluate
from supcore.evaluation.predictions import Target
from supcore.metrics import end_point_error
from supcore.networks.passes import Passes
from supcore.networks.passes.replay import maps_of
from supcore.perturbation import StereoPerturbation
from supcore.training import AlternatingFinetuning, TrainingOptions, train_stereo
from supcore.utils.validation.plausibility import noting_doubts
from tests.gpu.simulated import COUNTS, DEVICE, count_passes
from tests.toy_network import Toy
from tests.unit.attack.sup.test_long_rounds import Linear, gray_pairs, long_rounds
from tests.unit.networks.guard.test_guard import drifted, street
from tests.unit.networks.small import RICHEST, random_pair, sides, untrained


@pytest.fixture
def network(toy_network):
    return toy_network.eval().to(DEVICE)


@pytest.fixture(scope="module")
def pairs(make_pairs):
    return make_pairs(2)


def zero_sup():
    return StereoPerturbation((16, 16), (32, 64), 0.02)


def test_the_device_refuses_what_cuda_refuses():
    tensor = torch.ones(2).to(DEVICE)
    assert (tensor + torch.tensor(1.0)).cpu().tolist() == [2, 2]
    with pytest.raises(RuntimeError, match="two devices"):
        tensor + torch.ones(2)
    with pytest.raises(RuntimeError, match="generator"):
        tensor.uniform_(generator=torch.Generator())
    with pytest.raises(TypeError, match="cpu"):
        tensor.numpy()


@pytest.mark.parametrize("name", [*RICHEST, "raft_small"])
def test_a_network_predicts_what_it_does_on_the_cpu_and_has_its_gradient_on_the_device(name):
    network = untrained(name).eval()
    views = random_pair(*sides(name, 64, 64))
    expected = network.predict(*views)
    left, right = (view.to(DEVICE) for view in views)
    found = network.to(DEVICE).predict(left, right)
    assert found.device == DEVICE
    assert (found.cpu() - expected).abs().median() < 1e-3

    output = network(left.requires_grad_(), right)
    (gradient,) = torch.autograd.grad(network.loss(output, (expected + 1).to(DEVICE)), left)
    assert {tensor.device for tensor in (output.disparity, *output.auxiliary, gradient)} == {DEVICE}


@pytest.mark.parametrize("settings", [{}, {"alpha": 0.001}, {"step_rule": "spectral"}], ids=str)
def test_a_sup_is_optimized(network, pairs, settings, tmp_path):
    sup = zero_sup()
    options = SupOptions(steps=4, batch=1, crop_size=(32, 32), **settings)
    optimize_sup(network, sup, pairs, pairs, options, checkpoint=tmp_path / "unfinished")
    assert sup.cpu().left.any()


def test_a_sup_is_made_from_several_starts(network, pairs):
    assert make_sup(network, pairs, size=(16, 16), steps=24, crop_size=(32, 32)).left.any()


def test_the_breadth_decides_the_effort_and_the_device_only_its_default():
    settings = (DEVICE, None), ("cpu", 2), (DEVICE, 1)
    outcomes = [
        long_rounds(Linear().to(device), {}, breadth=breadth, continued_steps=1) for device, breadth in settings
    ]
    assert [outcome.breadth for outcome in outcomes] == [2, 2, 1]
    default, on_cpu, narrow = (outcome.effort for outcome in outcomes)
    assert default == on_cpu == narrow | {"starts": narrow["starts"] + 2, "batch": 4}


def test_an_attack_that_was_begun_on_the_cpu_resumes_on_the_device_with_its_breadth(tmp_path):
    network = Linear()
    options = {"size": (8, 4), "checkpoint": tmp_path / "unfinished", "progress": False}
    begun = make_sup(network, gray_pairs(1), continued_steps=1, **options)._header
    network.passes = 0
    resumed = make_sup(network.to(DEVICE), gray_pairs(1), continued_steps=64, **options)._header
    assert (resumed["device"], resumed["breadth"]) == (DEVICE.type, 1)
    assert resumed["effort"] == begun["effort"] | {"steps": 144 + 64}
    assert network.passes < 144


def test_stripes_are_searched_and_evaluated(network, pairs, tmp_path):
    sup = zero_sup()
    search_stripes([network], sup, pairs, 4, checkpoint=tmp_path / "unfinished")
    records = evaluate(Target(network, pairs, clean_predictions=True), [Condition("sup", perturb=universal(sup))])
    assert len(records) == 4
    assert records["epe"].gt(0).all()


@pytest.mark.parametrize("name", PER_IMAGE_ATTACKS)
def test_single_pairs_are_attacked(network, images, name):
    left, right = (view.to(DEVICE) for view in images)
    attack = PerImageAttack(network, 0.02, replace(PER_IMAGE_ATTACKS[name], steps=2, restarts=1))
    attacked, _ = attack(left, right, images=[0, 1])
    assert 0 < float((attacked - left).abs().max()) < 0.0201


@pytest.mark.parametrize("name", ["shot_noise", "jpeg", "motion_blur"])
def test_a_corrupted_image_stays_on_the_device(images, name):
    image = images[0][0]
    expected = corrupt(image, name, generator=torch.Generator().manual_seed(0))
    found = corrupt(image.to(DEVICE), name, generator=torch.Generator().manual_seed(0))
    assert found.device == DEVICE
    assert torch.allclose(found.cpu(), expected, atol=1e-5)


def test_a_network_is_fine_tuned(network, pairs, tmp_path):
    before = next(network.parameters()).detach().cpu().clone()
    options = TrainingOptions(steps=2, batch=2, learning_rate=1e-3, augmentation=AugmentationOptions((32, 64)))
    train_stereo(network, pairs, options, checkpoint=tmp_path / "unfinished", extension=AlternatingFinetuning())
    assert not torch.equal(next(network.parameters()).detach().cpu(), before)


@pytest.mark.parametrize("zeros", [0, 5, 8])
def test_gradients_are_clipped_as_on_the_cpu(zeros):
    gradient = torch.tensor([3.0, -9, 1, 20, -2, 7, 0.5, -40])
    gradient[:zeros] = 0
    assert clip_to_median(gradient.to(DEVICE), 1.5).cpu().equal(clip_to_median(gradient, 1.5))


def test_steps_do_not_wait_for_the_device(network, images):
    views = [view.to(DEVICE) for view in images]
    attack = UniversalAttack(network, zero_sup().to(DEVICE), 1e-3, torch.Generator())
    attack.step(*views)
    COUNTS.clear()
    for _ in range(10):
        attack.step(*views)
    assert COUNTS["synchronizations"] == 0
    assert 0 <= attack.clipped_fraction < 1


def test_a_guard_realigns_without_waiting_for_the_device():
    left, right, _ = street(64, 128)
    views = left, drifted(right, 2)
    network = guard(Toy()).eval()
    expected = network(*views)
    views = [view.to(DEVICE).requires_grad_() for view in views]
    network.to(DEVICE)(*views)
    COUNTS.clear()
    output = network(*views)
    torch.autograd.grad([each.mean() for each in maps_of(output)], views)
    assert COUNTS["synchronizations"] == COUNTS["uploads"] == 0
    assert expected.state.offset > 1
    assert (output.disparity.cpu() - expected.disparity).abs().median() < 1e-3


@pytest.mark.parametrize(("architecture", "batches"), [("psmnet", [3, 3, 1, 3, 3, 1, 2, 2]), (None, [1] * 18)])
def test_an_evaluation_gives_the_errors_of_the_cpu_and_batches_only_to_built_in_networks(
    make_pairs, architecture, batches
):
    pairs = [*make_pairs(7), *make_pairs(2, size=(32, 48))]
    conditions = [Condition("sup", perturb=universal(StereoPerturbation.random_signs((16, 16), (32, 64), 0.02, None)))]
    network = Cramped().eval()
    network.architecture = architecture
    expected = evaluate(Target(network, pairs, clean_predictions=True), conditions)
    sizes = []
    passes = Passes.of(network.to(DEVICE))
    passes.on_pass = lambda count, _: sizes.append(count)
    COUNTS.clear()
    found = evaluate(Target(network, pairs, clean_predictions=True), conditions)
    pd.testing.assert_frame_equal(found, expected, atol=0.1)
    assert sizes == batches  # seven pairs do not fit


def test_a_loss_that_is_not_finite_ends_an_optimization_before_its_checkpoint(network, pairs, tmp_path):
    loss = network.loss
    factors = iter([1, 1, torch.nan, 1])
    network.loss = lambda *maps: next(factors) * loss(*maps)
    sup = zero_sup()
    with pytest.raises(NotFiniteError, match="is nan at step 3"):
        optimize_sup(network, sup, pairs, pairs, SupOptions(1e-3, steps=4, batch=1), checkpoint=tmp_path / "unfinished")
    assert sup.cpu().left.isfinite().all()
    assert not (tmp_path / "unfinished").exists()


@pytest.mark.parametrize(("room", "uploads"), [(2**30, 8), (1, 16)])
def test_pairs_stay_on_the_device_if_they_fit(pairs, room, uploads, monkeypatch):
    monkeypatch.setattr("supcore.data.device_pairs._BYTES_WITHOUT_CUDA", room)
    COUNTS.clear()
    first, second = DevicePairs(pairs, DEVICE).batches([[0, 1], [1, 0]])
    assert COUNTS["uploads"] == uploads  # a pair has four tensors
    assert second.left.dtype == torch.uint8
    assert first.left.cpu().equal(second.left.cpu().flip(0))
    assert second.left[0].cpu().equal(pairs[1].left)


def test_a_stochastic_network_treats_the_pairs_of_a_batch_as_single_ones_on_the_cpu():
    network = untrained("deeppruner").eval()
    left, right = (torch.cat((view, view.flip(2))) for view in random_pair(*sides("deeppruner", 64, 64)))
    expected = [
        Passes(network).predict(*views, torch.Generator().manual_seed(1))
        for views in zip(left.split(1), right.split(1), strict=True)
    ]
    on_device = [maps.to(DEVICE) for maps in (left, right, torch.cat(expected))]
    passes = Passes(network.to(DEVICE))
    same, other = (passes.errors(*on_device, [end_point_error], seed=seed).cpu().max() for seed in (1, 2))
    assert same < 0.1 * other


class Cramped(Toy):
    """Its memory holds five pairs."""

    def estimate(self, left, right, **options):
        if len(left) > 5 and left.device == DEVICE:
            raise torch.OutOfMemoryError("CUDA out of memory")
        return super().estimate(left, right, **options)


def test_the_benchmark_takes_the_batches_that_fit_and_finds_what_it_does_on_the_cpu(make_pairs, monkeypatch):
    monkeypatch.setattr(pool, "FOLDERS", pool.FOLDERS[:1])
    monkeypatch.setattr("supcore.benchmark.attacks.PATTERNS", 1)
    pairs = make_pairs(6)
    network = Cramped().eval()
    network.architecture = "psmnet"  # only a built-in network is evaluated in batches
    with noting_doubts(True, lambda text: None):
        expected = benchmark(network, pairs, effort=0.01, breadth=2)
        count_passes(network.to(DEVICE))
        COUNTS.clear()
        row = benchmark(network, pairs, effort=0.01)
    assert [(each["device"], each["breadth"]) for each in (row, expected)] == [(DEVICE.type, 2), ("cpu", 2)]
    assert row["weights_hash"] == expected["weights_hash"]
    errors, expected_errors = ([point["worst"] for point in each["curve"]] for each in (row, expected))
    assert errors == pytest.approx(expected_errors, abs=0.5)
    assert COUNTS["synchronizations"] < 4 * COUNTS["passes"]
    assert COUNTS["passes of one pair"] < COUNTS["passes"] / 2


def test_a_network_whose_pairs_affect_each_other_is_searched_in_batches_but_evaluated_pair_by_pair(network, pairs):
    network.estimate = lambda left, right, **options: [left[:, :1] + 100 * left[:, :1].mean(dim=0)]
    passes = Passes(network)
    assert passes.batches(pairs).size > 1
    left, right = stack_pairs([pairs[0], pairs[1]]).views(DEVICE)
    alone = passes.predict(left[:1], right[:1]).cpu()
    assert passes.reported(left, right).disparity[:1].cpu().equal(alone)
    assert not passes.predict(left, right, exact=False)[:1].cpu().allclose(alone)


def test_a_network_that_fails_on_a_batch_is_searched_pair_by_pair(network, pairs):
    network.estimate = lambda left, right, **options: [left[:1, :1]]
    assert Passes(network).batches(pairs).size == 1


class Wide(Toy):
    """It has a tensor of 2 ** 28 elements for each pair."""

    def estimate(self, left, right, **options):
        left[:, 0, 0, :1].expand(-1, 2**28)
        return super().estimate(left, right, **options)


def test_no_tensor_of_a_batch_needs_more_than_32_bits_for_its_indices(pairs):
    assert Passes(Wide().eval().to(DEVICE)).batches(pairs).size == 7


def test_a_network_from_an_onnx_file_gets_one_pair_at_a_time_as_on_the_cpu(network, pairs):
    network.architecture = "toy.onnx"
    assert Passes(network).batches(pairs).size == 1


if __name__ == "__main__":
    sys.exit(pytest.main(["-q", "-p", "no:cacheprovider", __file__]))
