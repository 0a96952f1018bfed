"""What the passes of a GPU compute, as far as a CPU can tell. tests/gpu/test_passes.py has the rest."""

import copy
from dataclasses import replace
from unittest.mock import patch

import pandas as pd
import pytest
import torch
import torch.nn.functional as F
from torch._subclasses import FakeTensorMode
from torch.utils._python_dispatch import TorchDispatchMode

from supcore import StereoPerturbation, guard
from supcore.evaluation import evaluate_pairs
from supcore.evaluation.conditions import Condition
from supcore.evaluation.outputs import write_outputs
from supcore.evaluation.per_image_errors import evaluate
from supcore.evaluation.predictions import Target
from supcore.networks.fast.concatenation_convolution import _whole_volume
from supcore.networks.fast.soft_argmin import _fusible
from supcore.networks.layers.cost_volume import concatenation_volume
from supcore.networks.layers.regression import expected_disparity
from supcore.networks.passes import Passes
from supcore.networks.passes.precision import VARIABLE, Forward, using_precision
from supcore.networks.passes.replay import _results, _state_of, maps_of
from supcore.utils.process.torch_settings import restoring_torch_settings
from supcore.utils.runtime.device import use_full_float32
from supcore.utils.runtime.provenance import USED_BACKENDS
from tests.toy_network import Toy, gradients_of_mean
from tests.unit.networks.small import untrained


def test_a_network_is_frozen_only_within_a_round(toy_network, images):
    with Passes.of(toy_network.train()) as passes, torch.inference_mode():
        assert all(gradient.any() for gradient in gradients_of_mean(toy_network, *images))
        assert not toy_network.training
        assert not any(weight.requires_grad for weight in toy_network.parameters())
        assert Passes.of(toy_network) is passes
    assert toy_network.training
    assert all(weight.requires_grad and weight.grad is None for weight in toy_network.parameters())


class Brightened(Toy):
    """It divides its images by their maximum, which is that of the whole batch."""

    def estimate(self, left, right, **options):
        return super().estimate(left / left.max(), right / right.max(), **options)


@pytest.mark.parametrize("is_guarded", [False, True])
def test_the_errors_of_a_pair_do_not_depend_on_its_batch(make_pairs, is_guarded):
    bright = make_pairs(1)[0]
    pairs = [bright, replace(bright, left=bright.left // 2, right=bright.right // 2)]
    network = guard(Brightened()) if is_guarded else Brightened()
    targets = (Target(network, pairs, batch=batch, with_state=is_guarded) for batch in (1, 2))
    pd.testing.assert_frame_equal(*(evaluate(target, [Condition("none")]) for target in targets))


def test_global_precision_settings_reach_no_reported_pass_and_remain(toy_network, make_pairs, tmp_path):
    def settings():
        mkldnn = torch.backends.mkldnn
        return mkldnn.conv.fp32_precision, mkldnn.matmul.fp32_precision, torch.is_autocast_enabled("cpu")

    # Only some CPUs round with these settings, so the test reads what the layers find.
    seen = set()
    toy_network.features.register_forward_hook(lambda *_: seen.add(settings()))
    pairs = make_pairs(1)
    sup = StereoPerturbation((16, 16), (32, 64), 0.02)
    with restoring_torch_settings(), torch.autocast("cpu", torch.bfloat16):
        torch.set_float32_matmul_precision("medium")
        torch.backends.mkldnn.conv.fp32_precision = "bf16"
        evaluate_pairs(toy_network, sup, pairs)
        write_outputs(toy_network, pairs, sup, tmp_path)
        gradients_of_mean(toy_network, *pairs[0].views())
        assert settings() == ("bf16", "bf16", True)
    assert seen == {("ieee", "ieee", False)}


@pytest.fixture
def on_hopper(monkeypatch):
    """Return a function that moves a network to a GPU with matrix units, without its values."""
    monkeypatch.setattr(torch.cuda, "get_device_capability", lambda device: (9, 0))
    with FakeTensorMode():
        mean = torch.empty(1, 3, 1, 1, device="cuda")

    def moved(network):
        network._mean = mean
        return network

    return moved


@pytest.mark.parametrize(
    ("name", "precisions"),
    [
        ("psmnet", ["mixed-tf32", "float32", "bfloat16"]),
        ("deeppruner", ["mixed-tf32", "float32", "bfloat16"]),
        ("aanet", ["tf32", "float32", "bfloat16"]),
        ("psmnet_deform6", ["float32", "float32", "bfloat16"]),
        ("anynet", ["float32", "float32", "tf32"]),
        ("guarded psmnet", ["float32", "float32", "tf32"]),
    ],
)
def test_the_precisions_of_a_gpu(on_hopper, name, precisions, monkeypatch):
    """They are those of a reported prediction, of an exact loss, and of a search."""
    network = untrained(name.removeprefix("guarded "))
    network = on_hopper(guard(network) if name.startswith("guarded") else network)
    passes = [Forward(network, "prediction", True), Forward(network, "all", True), Forward(network, "all", False)]
    assert [each.precision for each in passes] == precisions
    for forward in passes:
        with using_precision(network.device, forward.precision):
            assert (torch.backends.cudnn.conv.fp32_precision == "tf32") == (forward.precision in ("tf32", "bfloat16"))
            assert torch.backends.cuda.matmul.fp32_precision != "tf32"

    with patch.dict(USED_BACKENDS, clear=True):
        passes[0].record_precision()
        assert USED_BACKENDS.get("reported_precision", "float32") == precisions[0]
    monkeypatch.setenv(VARIABLE, "plain")
    assert {each.precision for each in passes} == {"float32"}


def test_mixed_tf32_reaches_only_the_3d_convolutions(small_network, images):
    class Mixed(Forward):
        precision = "mixed-tf32"

    class Settings(TorchDispatchMode):
        def __torch_dispatch__(self, func, types, args=(), kwargs=None):
            if func is torch.ops.aten.convolution.default:
                seen.add((args[1].dim(), torch.backends.cudnn.conv.fp32_precision))
            return func(*args, **(kwargs or {}))

    seen = set()
    expected = small_network.eval().predict(*images)
    with restoring_torch_settings(), torch.no_grad(), Settings():
        use_full_float32()
        found = Mixed(small_network, "prediction", True).tuned()(*images).disparity
    assert seen == {(4, "ieee"), (5, "tf32")}
    torch.testing.assert_close(found, expected, atol=1e-3, rtol=0)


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
    maps = iter(maps_of(output))
    rebuilt = output.with_maps(lambda _: next(maps))
    assert all(getattr(rebuilt, name) is value for name, value in vars(output).items())


def test_the_maps_of_a_network_keep_their_places(small_network, images):
    output = small_network.eval()(*images)
    maps = iter(maps_of(output))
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
