"""Accelerated networks use the kernels of frozen convolutions wherever these apply, and PyTorch elsewhere."""

import copy
import pickle

import pytest
import torch
from torch import nn
from torch.utils.flop_counter import FlopCounterMode

from supcore.errors import SupError
from supcore.networks.acceleration import accelerate
from supcore.networks.fast.compiled_convolution import compile_convolution
from supcore.ops import compilation, convolution_kernels
from supcore.ops.convolution_kernels import VARIABLE, convolution_backend
from tests.unit.networks.small import RICHEST, random_pair, sides, untrained, with_random_norms


@pytest.fixture
def _kernels():
    if convolution_backend() == "torch":
        pytest.skip("no C++ compiler")


needs_kernels = pytest.mark.usefixtures("_kernels")


def disparity_and_gradient(network, name):
    dtype = next(network.parameters()).dtype
    left, right = (view.to(dtype).requires_grad_() for view in random_pair(*sides(name, 64, 64)))
    torch.manual_seed(0)
    disparity = network(left, right).disparity
    (gradient,) = torch.autograd.grad(disparity.square().mean(), left)
    return disparity.detach().double(), gradient.double()


@needs_kernels
@pytest.mark.parametrize("name", [*(name.removesuffix("_sgm") for name in RICHEST), "raft_small"])
def test_networks_compute_the_same_with_the_kernels(name, monkeypatch):
    network = accelerate(with_random_norms(untrained(name)).eval()).requires_grad_(False)
    disparity, gradient = disparity_and_gradient(network, name)
    monkeypatch.setenv(VARIABLE, "torch")
    expected_disparity, expected_gradient = disparity_and_gradient(network, name)
    assert 0 < (disparity - expected_disparity).norm() < 1e-4 * expected_disparity.norm()
    # A few values cross the kink of a ReLU.
    assert (gradient - expected_gradient).norm() < 0.03 * expected_gradient.norm()


def layers(**options):
    """A convolution for the kernels, PyTorch's with the same weights, and an input."""
    torch.manual_seed(0)
    plain = nn.Conv2d(8, 16, 3, **{"padding": 1, **options}).requires_grad_(False)
    compiled = copy.deepcopy(plain)
    compile_convolution(compiled)
    return compiled, plain, torch.randn(2, 8, 9, 11)


def in_bfloat16(layer, input):
    with torch.autocast("cpu", torch.bfloat16):
        return layer(input)


def counted(layer, input):
    with FlopCounterMode(display=False) as counter:
        layer(input)
    return torch.tensor(counter.get_total_flops())


def trained(layer, input):
    return torch.autograd.grad(layer.requires_grad_()(input).square().sum(), layer.weight)[0]


OTHER_USES = {
    "bfloat16": in_bfloat16,
    "float64": lambda layer, input: layer.double()(input.double()),
    "training": trained,
    "counting": counted,
    "no batch": lambda layer, input: layer(input[0]),
    "empty batch": lambda layer, input: layer(input[:0]),
    "torch.func": lambda layer, input: torch.func.vmap(layer)(input.unsqueeze(1)),
    "export": lambda layer, input: torch.export.export(layer, (input,)).module()(2 * input),
}


@needs_kernels
@pytest.mark.parametrize("use", OTHER_USES)
def test_other_uses_get_pytorchs_bytes(use):
    compiled, plain, input = layers()
    assert not torch.equal(compiled(input), plain(input))
    assert torch.equal(OTHER_USES[use](compiled, input), OTHER_USES[use](plain, input))


@pytest.mark.parametrize("options", [{"groups": 4}, {"padding": "same"}, {"padding_mode": "reflect"}, {"stride": 2}])
def test_the_settings_of_a_layer_hold(options):
    compiled, plain, input = layers(**options)
    torch.testing.assert_close(compiled(input), plain(input))


def test_wrong_inputs_get_pytorchs_errors():
    compiled, _, input = layers(padding=0)
    for wrong in (input[:, :7], input[..., :2]):
        with pytest.raises(RuntimeError, match=r"channels|Kernel size"):
            compiled(wrong)


def test_new_weights_count_and_copies_are_small():
    compiled, plain, input = layers()
    size = len(pickle.dumps(compiled))
    compiled(input)
    assert len(pickle.dumps(compiled)) == size
    for name in ("weight", "bias"):
        for layer in (compiled, plain):
            layer.get_parameter(name).mul_(-1)
        torch.testing.assert_close(compiled(input), plain(input))


@pytest.mark.parametrize("name", ["dres1.0.0", "dres1.0", "dres1.1", "dres1"])
def test_hooks_see_what_they_saw_without_the_kernels(name, monkeypatch):
    network = accelerate(untrained("psmnet").eval())
    seen = []
    network.get_submodule(name).register_forward_hook(lambda _layer, _input, output: seen.append(output.clone()))
    network.predict(*random_pair(64, 64))
    monkeypatch.setenv(VARIABLE, "torch")
    network.predict(*random_pair(64, 64))
    first, second = seen
    assert (first - second).norm() < 1e-4 * second.norm()


@pytest.fixture
def _new_process(monkeypatch, tmp_path):
    """No kernels are loaded or compiled yet."""
    monkeypatch.setenv("SUPCORE_BUILD_DIR", str(tmp_path))
    caches = (convolution_kernels._choose, convolution_kernels.kernels)
    for cached in caches:
        cached.cache_clear()
    yield
    for cached in caches:
        cached.cache_clear()


@pytest.mark.usefixtures("_new_process")
@pytest.mark.parametrize("compiler", ["no-such-compiler", "false"])
def test_without_a_working_compiler_pytorch_convolves(compiler, monkeypatch, tmp_path):
    monkeypatch.setenv("CXX", compiler)
    monkeypatch.setenv(VARIABLE, "auto")
    compiled, plain, input = layers()
    assert torch.equal(compiled(input), plain(input))
    assert not list(tmp_path.rglob("*.so"))

    monkeypatch.setenv(VARIABLE, "cpp")
    with pytest.raises(SupError, match=f"{VARIABLE}=cpp: .*; fix this or use 'auto'"):
        compiled(input)
    monkeypatch.setenv(VARIABLE, "fast")
    with pytest.raises(SupError, match="'fast' is not one of auto, torch, cpp"):
        compiled(input)


@needs_kernels
def test_a_library_that_is_cut_off_counts_as_missing(tmp_path):
    whole = compilation.compiled_library(convolution_backend()).read_bytes()
    for size in (0, len(whole) // 2, len(whole)):
        (tmp_path / "library.so").write_bytes(whole[:size])
        assert compilation._is_whole(tmp_path / "library.so") == (size == len(whole))
