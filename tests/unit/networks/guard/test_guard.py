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
from supcore.data.given_pairs import given_pairs
from supcore.data.synthetic import render_scene
from supcore.errors import NoGradientError, SupError
from supcore.metrics import d1_error
from supcore.networks import StereoNetwork, build_network, load_weights, save_weights
from supcore.networks.guard.check import check
from supcore.perturbation import StereoPerturbation
from supcore.perturbation.compact import Wave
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


def test_true_disparities_are_confirmed_and_kept_also_at_occlusions():
    scene = render_scene("driving", image_size=(128, 320), seed=5, index=0)
    left, right = (torch.from_numpy(view).permute(2, 0, 1)[None] / 255 for view in (scene.left, scene.right))
    truth = torch.from_numpy(scene.disparity)[None, None]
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
    assert d1_error(output.disparity[:, :, 128:], truth[:, :, 128:]) < 5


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
    options, given = SupOptions(continued_steps=9 * FIRST_ROUND), {"zero": torch.zeros(2, 3, 8, 8)}
    state = {}
    Multistart([guarded], sup, pairs, pairs, options, state, candidates=given.copy, scope="long rounds").run()
    assert calls == {guarded.main: 7 * FIRST_ROUND, guarded.fallback: 7 * FIRST_ROUND}
    assert [start["part"] for start in state["starts"] if start["rows"]] == ["main", "main"]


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


def test_one_onnx_file_gives_the_same_disparities_and_can_be_guarded_again(tmp_path):
    left, right, truth = (part.contiguous() for part in textured(70, 150, disparity=20))  # beyond the toy's range
    guarded = guard(build_toy())
    file = tmp_path / "guarded.onnx"
    torch.onnx.export(guarded, (left, right), file, external_data=False, verbose=False)
    assert list(tmp_path.iterdir()) == [file]
    exported = load_pretrained(str(file), values="0..1", bgr=False, factor=1)
    for pair in (left, right), textured(70, 150, disparity=6, seed=1)[:2]:
        assert (exported.predict(*pair) - guarded.predict(*pair)).abs().quantile(0.99) < 0.01
    assert d1_error(guard(exported).predict(left, right)[..., 32:], truth[..., 32:]) < 10


def test_mistakes_are_refused(tmp_path):
    guarded = guard(build_toy())
    save_weights(load_pretrained("psmnet", "demo"), tmp_path / "other.safetensors")
    with pytest.raises(SupError, match="contains weights of psmnet, not of fallback"):
        guard(build_toy(), tmp_path / "other.safetensors")
    with pytest.raises(SupError, match=r"missing\.safetensors"):
        guard(build_toy(), tmp_path / "missing.safetensors")
    with pytest.raises(SupError, match="from_module"):
        guard(Module())
    with pytest.raises(SupError, match="max_disparity must be a positive integer"):
        guard(build_toy(), max_disparity=0)
    for function in (save_weights, load_weights):
        with pytest.raises(SupError, match=r"pass network\.fallback or network\.main"):
            function(guarded, tmp_path / "other.safetensors")
