"""Whatever is done with an accelerated network gives PyTorch's result, or is refused before it changes anything."""

import copy
import time
from contextlib import nullcontext

import pytest
import torch
from torch import nn
from torch.nn.utils import parametrizations, prune

from supcore import accelerate, make_sup
from supcore.errors import SupError
from supcore.networks import StereoNetwork, load_weights, save_weights
from supcore.networks.acceleration.convolution_dispatch import Convolutions
from supcore.ops.convolution_kernels import convolution_backend
from tests.unit.networks.small import random_pair, untrained, with_random_norms


@pytest.fixture(autouse=True)
def _kernels():
    if convolution_backend() == "torch":
        pytest.skip("no C++ compiler")


class Around(StereoNetwork):
    image_mean = (0.0, 0.0, 0.0)
    image_std = (1.0, 1.0, 1.0)

    def __init__(self, inner):
        super().__init__()
        self.inner = inner

    def estimate(self, left, right, *, finest_only, **options):
        output = self.inner(left, right)
        return [getattr(output, "disparity", output)]

    def loss(self, output, target):
        return (output.disparity - target).abs().mean()


class Foreign(nn.Module):
    def __init__(self, habit=lambda features: features):
        super().__init__()
        self.habit = habit
        self.first = nn.Sequential(nn.Conv2d(6, 8, 3, 2, 1), nn.BatchNorm2d(8), nn.Tanh(), nn.Conv2d(8, 8, 3, 1, 1))
        self.last = nn.ConvTranspose2d(8, 1, 3, 2, 1, 1)

    def forward(self, left, right):
        features = self.habit(self.first(torch.cat((left, right), 1)))
        return self.last(features.view(len(left), -1).view(features.shape))


def made(kind):
    torch.manual_seed(0)
    if kind == "foreign":
        return with_random_norms(Around(Foreign())).eval().requires_grad_(False)
    network = with_random_norms(untrained(kind.removeprefix("around ")))
    return (Around(network) if kind.startswith("around") else network).eval().requires_grad_(False)


def first(network, kind):
    return next(layer for layer in network.modules() if isinstance(layer, kind))


class Standardized(nn.Conv2d):
    def forward(self, image):
        return self._conv_forward(image, 0.3 * self.weight / self.weight.std(), self.bias)


def clip(_layer, _inputs, output):
    return output.clamp(max=output.mean().item())


def train(network):
    optimizer = torch.optim.SGD(network.requires_grad_().parameters(), 1e-3, fused=True)
    first(network, nn.Conv2d).weight.sum().mul(20).backward()
    optimizer.step()
    network.requires_grad_(False)


def prune_all(network):
    for layer in network.modules():
        if isinstance(layer, nn.Conv2d | nn.Conv3d):
            prune.l1_unstructured(layer, "weight", 0.3)


USES = {
    "data": lambda network: first(network, nn.Conv2d).weight.data.neg_(),
    "statistics": lambda network: first(network, nn.BatchNorm2d).running_mean.data.add_(1),
    "fused optimizer": train,
    "hook on a norm": lambda network: first(network, nn.BatchNorm2d).register_forward_hook(clip),
    "hook on a convolution": lambda network: first(network, nn.Conv2d).register_forward_hook(clip),
    "subclass": lambda network: setattr(first(network, nn.Conv2d), "__class__", Standardized),
    "pruning": prune_all,
    "parametrization": lambda network: parametrizations.weight_norm(first(network, nn.Conv2d)),
}


@pytest.mark.parametrize("use", USES)
@pytest.mark.parametrize("kind", ["psmnet", "rtstereonet", "around psmnet", "around anynet", "foreign"])
def test_changed_networks_compute_what_plain_ones_do(kind, use):
    """Networks that keep their layers are changed after their first prediction, the others before they are folded."""
    pair = random_pair(64, 64)
    plain, fast = made(kind), made(kind)
    if isinstance(fast, Around):
        accelerate(fast).predict(*pair)
        torch.testing.assert_close(fast.state_dict(), plain.state_dict(), rtol=0, atol=0)
    for network in (plain, fast):
        USES[use](network)
    if not isinstance(fast, Around):
        accelerate(fast)
    expected = plain.predict(*pair)
    assert (fast.predict(*pair) - expected).norm() < 1e-4 * expected.norm()


@pytest.mark.parametrize("kind", ["psmnet", "around psmnet", "foreign"])
def test_second_derivatives_agree_with_a_finite_difference(kind):
    left, right = random_pair(64, 64)
    direction = torch.randn(left.shape, generator=torch.Generator().manual_seed(0))

    def gradient(network, image, **options):
        disparity = network(image.requires_grad_(), right.to(image)).disparity
        return torch.autograd.grad(disparity.mean(), image, **options)[0]

    exact = made(kind).double()
    above, below = (gradient(exact, left.double() + step * direction.double()) for step in (1e-9, -1e-9))
    expected = (above - below) / 2e-9
    for network in (made(kind), accelerate(made(kind))):
        (computed,) = torch.autograd.grad(gradient(network, left, create_graph=True), left, direction)
        assert (computed - expected).norm() < 0.03 * expected.norm()


def test_what_needs_the_folded_norms_is_refused(tmp_path):
    plain = made("psmnet").requires_grad_()
    save_weights(plain, tmp_path / "plain.safetensors")
    fast = accelerate(copy.deepcopy(plain))
    before = copy.deepcopy(fast.state_dict())
    for action in (
        lambda: fast.load_state_dict(plain.state_dict(), strict=False),
        lambda: load_weights(fast, tmp_path / "plain.safetensors"),
        lambda: save_weights(fast, tmp_path / "plain.safetensors"),
        lambda: fast.train()(*random_pair(64, 64)),
    ):
        with pytest.raises(SupError, match="accelerate has folded its batch norms"):
            action()
    torch.testing.assert_close(fast.state_dict(), before, rtol=0, atol=0)


def with_kernels(change):
    """A habit that stands for a fault of the kernels: it changes only what they have computed."""
    return lambda features: change(features) if "Convolution" not in features.grad_fn.name() else features


def slowly(features):
    until = time.process_time() + 0.3
    while time.process_time() < until:
        pass
    return features


HABITS = {
    "its disparities differ": with_kernels(lambda features: features + 5),
    "its gradient differs": with_kernels(lambda features: 2 * features - features.detach()),
    "it fails": with_kernels(lambda features: features.view(7)),
    "it takes": with_kernels(slowly),
}


@pytest.mark.parametrize("problem", HABITS)
def test_code_that_the_kernels_disturb_runs_without_them(problem, caplog):
    plain = Around(Foreign(HABITS[problem])).eval().requires_grad_(False)
    fast = accelerate(copy.deepcopy(plain))
    left, right = random_pair(32, 32)
    expected = plain(left.requires_grad_(), right).disparity
    for _ in range(2):
        assert torch.equal(fast(left, right).disparity, expected)
    (line,) = caplog.messages
    assert problem in line


@pytest.mark.parametrize("kind", ["around psmnet", "foreign"])
def test_other_code_runs_by_the_kernels(kind, caplog):
    left, right = random_pair(64, 64)
    plain, fast = made(kind), copy.deepcopy(accelerate(made(kind)))
    assert torch.equal(fast.predict(left, right), plain.predict(left, right)) == (kind == "foreign")
    assert not torch.equal(fast(left.requires_grad_(), right).disparity, plain(left, right).disparity)
    assert not caplog.messages


def test_attacks_use_the_kernels_without_accelerate_and_leave_the_network_as_it_was():
    left, right = random_pair(64, 64)
    with_mode = []

    def note(features):
        with_mode.append(torch._C._len_torch_function_stack() > 0)
        return features

    network = Around(Foreign(note)).eval()
    make_sup(network, [(left, right)], size=(16, 16), steps=6, progress=False)
    assert sum(with_mode) >= 6
    network(left.requires_grad_(), right)
    assert not with_mode[-1]


@pytest.mark.parametrize(
    ("layer", "shape"),
    [
        (nn.Conv2d(3, 1, 3), (1, 3, 9, 11)),
        (nn.Conv2d(64, 64, 3), (2, 64, 9, 11)),
        (nn.Conv3d(32, 32, 3, 2, 1), (1, 32, 5, 9, 11)),
        (nn.ConvTranspose3d(32, 16, 3, 2, 1, 1), (1, 32, 3, 4, 5)),
    ],
)
def test_outputs_and_gradients_of_the_kernels_have_the_layout_of_pytorch(layer, shape):
    results = []
    for context in (nullcontext(), Convolutions()):
        values = torch.rand(shape, generator=torch.Generator().manual_seed(0), requires_grad=True)
        with context:
            output = layer.requires_grad_(False)(values)
        results.append((output, *torch.autograd.grad(output.square().sum(), values)))
    assert type(results[0][0].grad_fn) is not type(results[1][0].grad_fn)
    torch.testing.assert_close(*results, check_stride=True, rtol=1e-4, atol=1e-4)
