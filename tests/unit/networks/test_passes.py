"""What the passes of a GPU compute, as far as a CPU can tell. tests/gpu/test_passes.py has the rest."""

import copy

import pytest
import torch
import torch.nn.functional as F

from supcore import guard
from supcore.networks.fast.concatenation_convolution import _whole_volume
from supcore.networks.fast.soft_argmin import _fusible
from supcore.networks.layers.cost_volume import concatenation_volume
from supcore.networks.layers.regression import expected_disparity
from supcore.networks.passes import Passes
from supcore.networks.passes.arithmetic import Forward
from supcore.networks.passes.replay import _maps_of, _results, _state_of
from tests.toy_network import gradients_of_mean


def test_a_network_is_frozen_only_within_a_round(toy_network, images):
    with Passes.of(toy_network.train()) as passes, torch.inference_mode():
        assert all(gradient.any() for gradient in gradients_of_mean(toy_network, *images))
        assert not toy_network.training
        assert not any(weight.requires_grad for weight in toy_network.parameters())
        assert Passes.of(toy_network) is passes
    assert toy_network.training
    assert all(weight.requires_grad and weight.grad is None for weight in toy_network.parameters())


def test_a_copy_belongs_to_the_copy_of_its_network(toy_network):
    network, passes = copy.deepcopy((toy_network, Passes.of(toy_network)))
    assert passes is Passes.of(network) is not Passes.of(toy_network)


@pytest.mark.parametrize("maps", ["all", "finest"])
def test_the_tuned_pass_has_the_maps_and_gradients_of_the_network(small_network, images, maps):
    network = small_network.eval().requires_grad_(False)
    network.precision = "bfloat16"  # which arranges the weights
    strides = [weight.stride() for weight in network.parameters()]
    left, right = (view.double() for view in images)
    found = _results(Forward(network.double(), maps, True).tuned(), (left, right))
    kept = 3 if maps == "all" else 1
    expected = _results(lambda *views: type(out := network(*views))(out.disparity, out.auxiliary[: kept - 1]), images)
    torch.testing.assert_close([each.float() for each in found], [each.float() for each in expected])
    assert strides == [weight.stride() for weight in network.parameters()]


def test_the_maps_of_a_guard_keep_their_places(small_network, images):
    output = guard(small_network).eval()(*images)
    maps = iter(_maps_of(output))
    rebuilt = output.with_maps(lambda _: next(maps))
    assert all(getattr(rebuilt, name) is value for name, value in vars(output).items())


def test_the_maps_of_a_network_keep_their_places(small_network, images):
    output = small_network.eval()(*images)
    maps = iter(_maps_of(output))
    rebuilt = output.with_maps(lambda _: next(maps))
    assert list(map(id, (rebuilt.disparity, *rebuilt.auxiliary))) == list(
        map(id, (output.disparity, *output.auxiliary))
    )


def state_of(network):
    return _state_of(network, network.modules())


def test_a_graph_depends_on_everything_but_the_values_of_the_weights(small_network):
    before = state_of(small_network.eval())
    small_network.classif3[2].weight.data.mul_(2)
    assert state_of(small_network) == before
    for change in (small_network.train, small_network.double, lambda: setattr(small_network, "precision", "auto")):
        change()
        after = state_of(small_network)
        assert after not in (before, None)
        before = after
    small_network.dres1.register_forward_hook(lambda *_: None)
    assert state_of(small_network) is None


@pytest.mark.parametrize("align_corners", [False, True])
@pytest.mark.parametrize(("levels", "disparities"), [(48, 192), (5, 17), (2, 8), (1, 4)])
def test_the_fusible_soft_argmin_equals_its_formula(levels, disparities, align_corners):
    volume = (30 * torch.randn(2, levels, 2, 3, dtype=torch.float64)).requires_grad_()
    enlarged = F.interpolate(volume[:, None], (disparities, 2, 3), mode="trilinear", align_corners=align_corners)
    results = []
    for disparity in (_fusible(volume, disparities, align_corners), expected_disparity(enlarged[:, 0])):
        results.append((disparity, *torch.autograd.grad(disparity.square().sum(), volume)))
    torch.testing.assert_close(*results)


@pytest.mark.parametrize("disparities", [4, 12])
def test_the_whole_volume_equals_its_formula(disparities):
    left, right = torch.randn(2, 2, 3, 4, 9)
    volume = _whole_volume(left, right, disparities)
    assert volume.equal(concatenation_volume(left, right, disparities))
    assert volume.is_contiguous(memory_format=torch.channels_last_3d)
