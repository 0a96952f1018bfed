"""Operator, networks and attacks on a GPU give what they give on the CPU, which tests/parity compares with the release.

Skipped where PyTorch sees no GPU.
"""

import copy

import pytest
import torch
import torchvision

from supcore.attack import PER_IMAGE_ATTACKS, PerImageAttack, UniversalAttack
from supcore.networks import NETWORKS, load_pretrained
from supcore.networks.guard.check import check
from supcore.ops import deform_conv2d
from supcore.ops.allocation import CHANNELS_LAST
from supcore.ops.toolchain import missing_tool
from supcore.perturbation import StereoPerturbation
from supcore.utils.runtime.device import fix_arithmetic
from supcore.workflow.jobs.device import claim_device
from tests.unit.networks.small import sides, untrained
from tests.unit.networks.test_base import scenes
from tests.unit.ops.test_deform_conv import GRID, ODD, Case, assert_layouts_are_as_stated, run

__all__ = ["scenes"]

pytestmark = pytest.mark.gpu

EPSILON = 0.02


@pytest.fixture
def gpu():
    """The GPU as every job prepares it."""
    if not torch.cuda.is_available():
        pytest.skip("PyTorch sees no GPU")
    fix_arithmetic(torch.get_num_threads())
    return claim_device("cuda")


@pytest.fixture
def deterministic():
    """Deterministic algorithms, as with ``deterministic: true`` in a configuration."""
    fix_arithmetic(torch.get_num_threads(), deterministic=True)
    yield
    fix_arithmetic(torch.get_num_threads())


# ---- operator --------------------------------------------------------------------------------------------------------


@pytest.fixture
def convolve(gpu, monkeypatch):
    """Our kernels, never a fallback."""
    missing = missing_tool("cuda")
    if missing:
        pytest.skip(f"our CUDA kernels are not compiled: {missing}")
    monkeypatch.setenv("SUPCORE_DEFORM_BACKEND", "cuda")
    return deform_conv2d


def on(device, arguments):
    return [a.detach().to(device).requires_grad_() if isinstance(a, torch.Tensor) else a for a in arguments]


@pytest.mark.parametrize("case", GRID + ODD, ids=str)
def test_results_equal_those_of_torchvision(convolve, gpu, case):
    arguments = on(gpu, case.draw())
    wanted = run(torchvision.ops.deform_conv2d, arguments)
    for found, expected in zip(run(convolve, arguments), wanted, strict=True):
        torch.testing.assert_close(found, expected, rtol=0, atol=1e-12 * float(expected.abs().max()))


@pytest.mark.parametrize("channels", [32, 64, 128])
def test_feature_maps_of_full_size_images_are_alike(convolve, gpu, channels):
    """PSMNet's layers at 256×640 in float32; means, because the gradient of an offset jumps at whole pixels."""
    case = Case(1, 2, 1, 2, 2, batch=1, channels=channels, outputs=channels, size=(64, 160))
    wanted = run(torchvision.ops.deform_conv2d, on(gpu, case.draw(torch.float64)))
    for found, expected in zip(run(convolve, on(gpu, case.draw(torch.float32))), wanted, strict=True):
        assert (found - expected).abs().mean() < 5e-5 * expected.abs().mean()


def test_deterministic_algorithms_give_equal_bytes(convolve, gpu, deterministic):
    case = Case(1, 2, channels=32, outputs=32, size=(40, 60))
    arguments = on(gpu, case.draw(torch.float32))
    first = run(convolve, arguments)
    for _ in range(5):
        assert all(torch.equal(a, b) for a, b in zip(run(convolve, arguments), first, strict=True))


def test_gradients_pass_gradcheck(convolve, gpu, deterministic):
    assert torch.autograd.gradcheck(convolve, on(gpu, Case(2, 2, 2, size=(5, 4), outputs=2).draw()))


def test_the_kernels_follow_bfloat16_autocast(convolve, gpu):
    case = Case(channels=32, offset_groups=2, outputs=16, size=(24, 40))
    arguments = on(gpu, case.draw(torch.float32))
    full = convolve(*arguments)
    with torch.autocast("cuda", torch.bfloat16):
        half = convolve(*arguments)
    assert (half.float() - full).abs().max() < 0.03 * full.abs().max()


@pytest.mark.parametrize("memory_format", [torch.contiguous_format, torch.channels_last], ids=str)
@pytest.mark.parametrize("case", [Case(1, 2, channels=64, outputs=32, size=(24, 40)), ODD[2], ODD[-1]], ids=str)
def test_a_bfloat16_input_is_multiplied_in_bfloat16(convolve, gpu, case, memory_format):
    """Results and gradients differ from those in float32 by less than a hundredth, as on a CPU."""
    if torch.cuda.get_device_capability(gpu) < (8, 0):
        pytest.skip("this GPU does not multiply bfloat16")
    x, offset, weight, bias, *steps, mask = on(gpu, case.draw(torch.float32))
    half_x = x.to(torch.bfloat16, memory_format=memory_format)
    half_weight = weight.bfloat16()
    with torch.autocast("cuda", torch.bfloat16):
        # A float32 output gets the same gradient from `run` as torchvision's.
        found = run(lambda *arguments: convolve(*arguments).float(), (half_x, offset, half_weight, bias, *steps, mask))
    expected = run(torchvision.ops.deform_conv2d, (half_x.float(), offset, half_weight.float(), bias, *steps, mask))
    for ours, wanted in zip(found, expected, strict=True):
        assert (ours.float() - wanted).norm() < 0.01 * wanted.norm()
    assert not torch.equal(found[0].bfloat16(), expected[0].bfloat16())  # otherwise it was computed in float32
    assert_layouts_are_as_stated(torch.ops.supcore, gpu, torch.bfloat16, memory_format)


def test_the_kernels_run_in_a_cuda_graph(convolve, gpu):
    """A capture fails if the host waits for the device."""
    arguments = on(gpu, Case(1, 2, channels=32, outputs=32, size=(24, 40)).draw(torch.float32))
    run(convolve, arguments)  # loads the kernels and cuBLAS
    graph = torch.cuda.CUDAGraph()
    with torch.cuda.graph(graph):
        replayed = run(convolve, arguments)
    arguments[1].detach().neg_()
    graph.replay()
    for found, wanted in zip(replayed, run(convolve, arguments), strict=True):
        assert (found - wanted).norm() < 1e-5 * wanted.norm()


# ---- networks --------------------------------------------------------------------------------------------------------


def outcome(network, left, right, target):
    """Disparities, loss, and the gradients of the images and of the first weights."""
    left, right = left.clone().requires_grad_(), right.clone().requires_grad_()
    generator = torch.Generator().manual_seed(0)
    output = network(left, right, **network.random_options(generator))
    loss = network.loss(output, target)
    first = next(network.parameters())
    gradients = torch.autograd.grad(loss, [left, right, first])
    return [value.detach().cpu().double() for value in (output.disparity, *output.auxiliary, loss, *gradients)]


@pytest.fixture
def views(name):
    return torch.rand(2, 1, 3, *sides(name), generator=torch.Generator().manual_seed(0))


@pytest.mark.parametrize("name", sorted(NETWORKS))
def test_results_in_float64_equal_those_on_the_cpu(gpu, views, name):
    network = untrained(name).double().eval()
    left, right = views.double()
    target = network.predict(left, right) + 1
    expected = outcome(network, left, right, target)
    network.to(gpu)
    for _ in ("as built", "channels last, as in a search"):
        found = outcome(network, left.to(gpu), right.to(gpu), target.to(gpu))
        for value, wanted in zip(found, expected, strict=True):
            torch.testing.assert_close(value, wanted, rtol=0, atol=1e-8 * float(wanted.abs().max()))
        for weight in network.parameters():
            weight.data = weight.data.to(memory_format=CHANNELS_LAST.get(weight.dim(), torch.preserve_format))


def test_the_gradients_of_the_guards_check_equal_those_on_the_cpu(gpu, scenes):
    left, right, truth = (value.float() for value in scenes)
    noise = torch.randn(2, *truth.shape, generator=torch.Generator().manual_seed(0))
    results = []
    for device in ("cpu", gpu):
        maps = (left, right, truth + 2 * noise[0], truth + 0.1 * noise[1])
        inputs = [each.to(device, copy=True, memory_format=torch.channels_last).requires_grad_() for each in maps]
        results.append(torch.autograd.grad(check(*inputs).kept.mean(), inputs))
    for expected, found in zip(*results, strict=True):
        assert (found.cpu() - expected).abs().mean() < 0.01 * expected.abs().mean()


@pytest.mark.parametrize("name", sorted(name for name in NETWORKS if not untrained(name).takes_generator))
def test_float32_stays_close_to_float64(gpu, views, name):
    """TensorFloat-32 is off: its 10 bits of mantissa would change disparities a hundred times as much."""
    network = untrained(name).eval()
    left, right = (view.to(gpu) for view in views)
    single = network.to(gpu).predict(left, right).double()
    double = network.double().predict(left.double(), right.double())
    assert (single - double).abs().mean() < 1e-3


@pytest.mark.parametrize("name", sorted(NETWORKS))
def test_bfloat16_runs_forward_and_backward(gpu, views, name):
    network = untrained(name).to(gpu).eval()
    network.precision = "bfloat16"
    left, right = (view.to(gpu) for view in views)
    target = network.predict(left, right) + 1
    values = outcome(network, left, right, target)
    assert network.predict(left, right).dtype == torch.float32
    assert all(value.isfinite().all() for value in values)


# ---- attacks ---------------------------------------------------------------------------------------------------------


@pytest.fixture(scope="module")
def network():
    return load_pretrained("psmnet", "demo").double().eval()


@pytest.mark.parametrize("rule", ["spectral", "clip"])
def test_universal_steps_equal_those_on_the_cpu(gpu, network, scenes, rule):
    left, right, _ = (value.double() for value in scenes)
    tiles = []
    for device in ("cpu", gpu):
        perturbation = StereoPerturbation((64, 64), (64, 128), EPSILON)
        perturbation.left, perturbation.right = (tile.double().to(device) for tile in torch.zeros(2, 3, 64, 64))
        target = copy.deepcopy(network).to(device)
        attack = UniversalAttack(target, perturbation, 0.1 * EPSILON, torch.Generator(), rule)
        for _ in range(3):
            attack.step(left.to(device), right.to(device))
        tiles.append(torch.cat([perturbation.left, perturbation.right]).detach().cpu())
    assert tiles[0].abs().max() > 0.1 * EPSILON
    torch.testing.assert_close(*tiles, rtol=0, atol=1e-6 * EPSILON)  # in double precision no sign turns


@pytest.mark.parametrize("name", sorted(PER_IMAGE_ATTACKS))
def test_per_image_attacks_stay_within_epsilon_and_raise_the_error(gpu, network, scenes, name):
    left, right, truth = (value.to(gpu, torch.float32) for value in scenes)
    target = copy.deepcopy(network).float().to(gpu)
    before = (target.predict(left, right) - truth).abs().mean()
    attack = PerImageAttack(target, EPSILON, PER_IMAGE_ATTACKS[name])
    attacked = attack(left, right, images=range(len(left)), target=truth)
    assert (target.predict(*attacked) - truth).abs().mean() > before
    for image, clean in zip(attacked, (left, right), strict=True):
        assert (image - clean).abs().max() <= EPSILON + 1e-6


def test_deterministic_runs_give_the_same_sup(gpu, deterministic, network, scenes):
    left, right, _ = (value.to(gpu, torch.float32) for value in scenes)
    target = copy.deepcopy(network).float().to(gpu)
    tiles = []
    for _ in range(2):
        perturbation = StereoPerturbation((64, 64), (64, 128), EPSILON).to(gpu)
        attack = UniversalAttack(target, perturbation, 0.1 * EPSILON, torch.Generator().manual_seed(0))
        for _ in range(5):
            attack.step(left, right)
        tiles.append(torch.cat([perturbation.left, perturbation.right]).detach())
    assert torch.equal(*tiles)
