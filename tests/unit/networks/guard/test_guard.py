"""A guard keeps right disparities, replaces wrong ones, and works with every kind of network."""

import copy
import sys
from collections import Counter

import numpy as np
import pytest
import torch
import torch.nn.functional as F
from torch import nn

from supcore import accelerate, from_module, guard, load_pretrained, make_sup
from supcore.attack.options import FIRST_ROUND, SupOptions
from supcore.attack.screening import SearchContext
from supcore.attack.stripe.screening_search import race_stripes
from supcore.attack.sup.multistart import Multistart
from supcore.corruptions import rig
from supcore.data.given_pairs import given_pairs
from supcore.data.synthetic import render_scene
from supcore.errors import NoGradientError, SupError
from supcore.metrics import d1_error
from supcore.networks import StereoNetwork, build_network, load_weights, save_weights
from supcore.networks.guard import FALLBACK_TERMS, FALLBACK_WEIGHTS
from supcore.networks.guard.alignment import raised
from supcore.networks.guard.check import check
from supcore.networks.spec.header import read_header
from supcore.perturbation import StereoPerturbation
from supcore.perturbation.compact import Wave
from supcore.utils.files.tensors import read_tensors, write_tensors
from supcore.utils.runtime.resume import network_identity
from tests.toy_network import build_toy


class Told(StereoNetwork):
    """Returns the map that it is given, whatever the images."""

    def __init__(self, disparity):
        super().__init__()
        self.disparity = disparity

    def estimate(self, left, right, *, finest_only, **options):
        return [self.disparity]

    def loss(self, output, target):
        raise NotImplementedError


def textured(height=96, width=256, disparity=12, seed=0):
    """A wall with a coarse and a fine texture."""
    generator = torch.Generator().manual_seed(seed)
    size = (height, width + disparity)
    wall = sum(F.interpolate(torch.rand(1, 1, n, 3 * n, generator=generator), size, mode="bilinear") for n in (12, 40))
    wall = (wall / 2).expand(1, 3, -1, -1)
    return wall[..., :width], wall[..., disparity:], torch.full((1, 1, height, width), float(disparity))


def street(height=128, width=320):
    scene = render_scene("driving", image_size=(height, width), seed=5, index=0)
    left, right = (torch.from_numpy(view).permute(2, 0, 1)[None] / 255 for view in (scene.left, scene.right))
    return left, right, torch.from_numpy(scene.disparity)[None, None]


def drifted(view, offset=0.0, roll=0.0):
    image = rig.offset(rig.roll(view[0].permute(1, 2, 0).numpy(), roll), offset)
    return torch.from_numpy(image).float().clamp(0, 1).permute(2, 0, 1)[None]


def test_true_disparities_are_confirmed_and_kept_also_at_occlusions():
    left, right, truth = street()
    output = guard(Told(truth))(left, right)
    assert output.confirmed.float().mean() > 0.7
    assert d1_error(output.disparity, truth) < 1


@pytest.mark.parametrize("wrong", [2.0, 30.0, 250.0, 1e4, -16.0, torch.nan, torch.inf])
def test_wrong_disparities_are_replaced_and_the_right_ones_stay(wrong):
    left, right, truth = textured(height=192)
    told = truth + 0.125
    told[:, :, 96:] = wrong
    output = guard(Told(told))(left, right)
    assert torch.equal(output.disparity[:, :, :64, 32:], told[:, :, :64, 32:])
    assert not output.confirmed[:, :, 128:].any()
    assert 0.33 < output.state.replaced < 0.67
    assert d1_error(output.disparity[:, :, 128:], truth[:, :, 128:]) < 5


@pytest.mark.parametrize(("roughness", "height", "is_kept"), [(3, 200, True), (0, 200, False), (3, 192, False)])
def test_a_rough_surface_that_neither_disparity_fits_is_kept_in_large_images(roughness, height, is_kept):
    generator = torch.Generator().manual_seed(0)
    left, right = 0.5 + 0.15 * torch.rand(2, 1, 1, height, 256, generator=generator).expand(-1, -1, 3, -1, -1)
    main, fallback = torch.full((1, 1, height, 256), 20.0), torch.full((1, 1, height, 256), 10.0)
    fallback[:, :, 128:] += roughness * torch.sin(torch.arange(256) / 5)
    kept = check(left, right, main, fallback).kept[..., 64:] > 0
    assert kept[:, :, :96].float().mean() < 0.05
    assert (kept[:, :, 152:] == is_kept).float().mean() > 0.95


@pytest.mark.parametrize(("offset", "roll"), [(0.75, 0), (2, 0), (-3, 0), (5.5, 0), (0, 1), (1.5, -0.7)])
def test_an_offset_and_a_roll_are_reported_and_removed(offset, roll):
    left, right, truth = street()
    guarded = guard(build_toy())
    seen = []
    guarded.main.register_forward_pre_hook(lambda _, views: seen.append(views[1]))
    moved = drifted(right, offset, roll)
    output = guarded(left, moved)
    assert float(output.state.offset) == pytest.approx(offset, abs=0.2)
    assert float(output.state.roll) == pytest.approx(roll, abs=0.1)
    assert (seen[0] - right).abs().mean() < (moved - right).abs().mean() / 2
    assert d1_error(output.fallback, truth) < d1_error(guarded(left, right).fallback, truth) + 2.5


def test_the_disparities_of_a_rolled_camera_are_those_of_a_level_one():
    left, right, truth = textured(192)
    fallback = guard(Told(truth))(left, drifted(right, roll=2)).fallback  # the roll adds ±3.3 px at the top and bottom
    assert (fallback - truth)[..., 32:].median(dim=3).values.abs().max() < 1.5


def test_a_calibrated_pair_stays_untouched_even_beyond_the_range_of_images():
    left, right, _ = street()
    right = right.clone()
    right[..., 0, 0] = 1.01
    network = build_toy()
    output = guard(network)(left, right)
    assert torch.allclose(output.main, network(left, right).disparity, rtol=0, atol=1e-4)
    assert raised(right, output.misalignment[:, :, :1]).equal(right)
    assert not output.misalignment.any()


def test_each_pair_of_a_batch_is_realigned_by_itself():
    left, right, _ = street()
    rights = [right, drifted(right, 2), drifted(right, -1, 0.5)]
    guarded = guard(build_toy())
    together = guarded(left.expand(3, -1, -1, -1), torch.cat(rights))
    for index, view in enumerate(rights):
        for name, alone in vars(guarded(left, view)).items():
            if name != "auxiliary":
                assert (getattr(together, name)[index] - alone).abs().mean() < 1e-3


def test_correct_disparities_beyond_the_range_of_the_fallback_are_kept():
    left, right, truth = street(width=640)
    left, right, truth = left[..., :-140], right[..., 140:], truth[..., :-140] + 140
    output = guard(Told(truth))(left, right)
    assert d1_error(output.fallback, truth) > 90
    assert output.disparity.equal(truth)
    assert output.confirmed[..., 200:].float().mean() > 0.7


def test_the_confidence_ranks_errors_by_their_size():
    left, right, truth = textured(192)
    errors = torch.tensor([0.0, 4, 20]).repeat_interleave(64)[:, None]
    confidence = guard(Told(truth + errors))(left, right).confidence
    exact, close, far = (part.median() for part in confidence.chunk(3, dim=2))
    assert 1 >= exact > 0.9 > close > 0.1 > far >= 0


@pytest.mark.parametrize("fault", ["both black", "right black", "right noise"])
def test_a_dead_camera_confirms_nothing(fault):
    left, right, truth = street()
    guarded = guard(Told(truth))
    assert guarded(left, right).state.evidence > 0.7
    right = torch.rand_like(right) if fault == "right noise" else 0 * right
    left = 0 * left if fault == "both black" else left
    guarded.main.disparity = guarded(left, right).fallback  # even if the networks agree
    output = guarded(left, right)
    assert output.confirmed.float().mean() < 0.01
    assert output.state.evidence < 0.02
    assert output.confidence.mean() < 0.1


def test_stripes_cannot_confirm_their_disparity_in_dim_light():
    left, right, truth = textured()
    stripes = 0.02 * torch.sin(torch.arange(256 + 28) / 5).sign() + 0.02
    output = guard(Told(truth + 16))(left / 4 + stripes[:256], right / 4 + stripes[28:])
    is_fallback_right = (output.fallback - truth).abs() < 3
    assert is_fallback_right.any()
    assert not output.confirmed[is_fallback_right].any()


def test_the_check_works_in_float16_on_wide_images():
    left, right, truth = textured(64, 1280)
    maps = (left, right, truth + 8 * (torch.arange(64) > 32)[:, None] + 0.25, truth)
    for exact, rounded in zip(check(*maps), check(*(each.half() for each in maps)), strict=True):
        assert rounded.dtype == torch.float16
        assert ((rounded - exact).abs() < 0.1).float().mean() > 0.99


def test_faint_stripes_cannot_confirm_their_own_disparity():
    left, right, truth = textured()
    stripes = 0.02 * torch.sin(torch.arange(256 + 28) / 5).sign()
    output = guard(Told(truth + 16))(left + stripes[:256], right + stripes[28:])
    assert not output.confirmed.any()
    assert d1_error(output.disparity, truth) < 5


def test_small_errors_of_both_networks_in_one_direction_are_disputed():
    left, right, truth = textured()
    assert (check(left, right, truth + 4, truth + 2).kept < 0).all()


def test_a_coarse_fallback_does_not_overrule_the_edges_of_objects():
    left, right, truth = textured()
    blocks = truth + 8 * (torch.arange(256) // 32 % 2)
    blurred = F.avg_pool2d(blocks, (1, 17), 1, (0, 8), count_include_pad=False)
    assert (check(left, right, blocks + 2, blurred).kept > 0).all()
    assert (check(left, right, blocks + 2, truth).kept < 0).all()


def test_the_fallback_follows_a_range_far_beyond_its_training():
    left, right, truth = textured(128, 1024, disparity=420)
    found = guard(Told(0 * truth), max_disparity=512).predict(left, right)
    assert d1_error(found[..., 448:], truth[..., 448:]) < 5


@pytest.mark.parametrize("size", [(2, 2), (7, 9), (33, 70)])
def test_any_size_and_batch(size):
    pair = torch.rand(2, 3, 3, *size, generator=torch.Generator().manual_seed(0))
    guarded = guard(build_toy())
    together = guarded.predict(*pair)
    assert together.shape == (3, 1, *size)
    assert torch.allclose(together[1:2], guarded.predict(*pair[:, 1:2].double()), atol=1e-3)


def test_the_network_and_the_random_numbers_are_left_alone():
    network = build_toy().train()
    before, state = copy.deepcopy(network.state_dict()), torch.get_rng_state()
    assert guard(guard(network)).main is network
    assert network.training
    assert torch.equal(torch.get_rng_state(), state)
    assert all(value.equal(before[name]) for name, value in network.state_dict().items())


def test_the_gradient_of_an_attack_reaches_both_networks_and_the_check():
    left, right, truth = textured()
    left = left.clone().requires_grad_()
    guarded = guard(build_toy())
    output = guarded(left, right)
    gradients = torch.autograd.grad(guarded.loss(output, truth), [output.main, output.fallback, output.margin, left])
    assert all(gradient.isfinite().all() and gradient.any() for gradient in gradients)


def test_the_continued_attack_also_starts_from_attacks_on_each_network():
    left, right, truth = textured(8, 32, disparity=4)
    pairs = given_pairs([(left, right, truth[0])])
    guarded = guard(build_toy())
    calls = Counter()
    for part in guarded.children():
        part.register_forward_hook(lambda part, *_: calls.update([part] * torch.is_grad_enabled()))
    sup = StereoPerturbation((8, 8), (8, 32), 0.0001)
    options, given = SupOptions(continued_steps=8 * FIRST_ROUND), {"zero": torch.zeros(2, 3, 8, 8)}
    state = {}
    Multistart([guarded], sup, pairs, pairs, options, state, candidates=given.copy, scope="long rounds").run()
    assert calls == {guarded.main: 6 * FIRST_ROUND, guarded.fallback: 7 * FIRST_ROUND}
    assert [start["part"] for start in state["starts"] if start["evades_check"]] == ["fallback", "fallback"]


def test_only_a_guard_is_searched_with_soft_stripes():
    left, right, truth = textured(32, 64, disparity=4)
    pairs = [given_pairs([(left, right, truth[0])])[0]]
    shapes = []
    for network in Told(truth), guard(Told(truth)):
        waves = race_stripes(SearchContext(network, pairs, 0.02), 0.3, np.random.default_rng(0))
        shapes.append({wave.is_soft for wave in waves})
    assert shapes[0] == {False}
    assert True in shapes[1]


def test_a_smooth_wave_is_close_to_a_sine_with_the_signs_of_the_stripes():
    stripes = Wave(down=0.013, across=0.047, shift=0.3, phase=0.1105)
    smooth = stripes._replace(amplitude=0.6, is_smooth=True).tiles((8, 40), 0.02)
    assert smooth.sign().equal(stripes.tiles((8, 40), 1.0))
    sine = 0.012 * torch.sin(2 * torch.pi * (0.047 * torch.arange(40) + 0.1105))
    assert torch.allclose(smooth[0, 0, 0], sine, atol=0.06 * 0.012)


def test_acceleration_and_copies_keep_disparities_and_identity():
    left, right, _ = textured()
    guarded = guard(load_pretrained("psmnet", "demo"))
    faster = accelerate(copy.deepcopy(guarded))
    assert (faster.predict(left, right) - guarded.predict(left, right)).abs().median() < 1e-3
    assert faster.main.is_accelerated
    assert not guarded.main.is_accelerated
    assert network_identity(guarded) != network_identity(guarded.main)
    assert network_identity(guarded)["guard"] == network_identity(faster)["guard"]


class Module(nn.Module):
    def __init__(self):
        super().__init__()
        self.toy = build_toy()

    def forward(self, left, right):
        return self.toy(left, right).disparity


def test_a_wrapped_module_is_attacked_with_its_guard():
    left, right, _ = textured(32, 64)
    guarded = guard(from_module(Module(), values="0..1", output=0, factor=1, padding_unit=2))
    assert make_sup(guarded, [(left, right)], size=(16, 16), steps=2, progress=False).left.any()


def test_a_program_is_guarded_and_has_no_gradients():
    left, right, truth = textured()
    command = [sys.executable, "examples/block_matching.py", "32"]
    guarded = guard(build_network("supcore.networks.external:ExternalNetwork", command=command))
    assert d1_error(guarded.predict(left, right), truth) < 10
    with pytest.raises(NoGradientError, match="has no gradients"):
        make_sup(guarded, [(left, right)], steps=2, progress=False)


def test_a_derived_fallback_states_the_terms_of_the_included_one(tmp_path):
    tensors, header = read_tensors(FALLBACK_WEIGHTS)
    assert header.pop("terms") == FALLBACK_TERMS
    for seen, terms in (header["seen_pairs"], FALLBACK_TERMS), (["of other pairs"], None):
        write_tensors(tmp_path / "old.safetensors", tensors, header | {"seen_pairs": seen})
        save_weights(guard(build_toy(), tmp_path / "old.safetensors").fallback, tmp_path / "new.safetensors")
        assert read_header(tmp_path / "new.safetensors").get("terms") == terms


def test_mistakes_are_refused(tmp_path):
    guarded = guard(build_toy())
    save_weights(load_pretrained("psmnet", "demo"), tmp_path / "other.safetensors")
    with pytest.raises(SupError, match=r"other\.safetensors: contains weights of psmnet, not of a fallback"):
        guard(build_toy(), tmp_path / "other.safetensors")
    with pytest.raises(SupError, match=r"psmnet_tile48_norm002\.safetensors: is a SUP, not a fallback"):
        guard(build_toy(), "resources/benchmark_sups/psmnet_tile48_norm002.safetensors")
    torch.save(build_toy().state_dict(), tmp_path / "toy.pth")
    with pytest.raises(SupError, match=r"toy\.pth: is not a usable fallback"):
        guard(build_toy(), tmp_path / "toy.pth")
    with pytest.raises(SupError, match=r"missing\.safetensors"):
        guard(build_toy(), tmp_path / "missing.safetensors")
    with pytest.raises(SupError, match="from_module"):
        guard(Module())
    with pytest.raises(SupError, match="max_disparity must be a positive integer"):
        guard(build_toy(), max_disparity=0)
    for function in (save_weights, load_weights):
        with pytest.raises(SupError, match=r"pass network\.fallback or network\.main"):
            function(guarded, tmp_path / "other.safetensors")
