"""Networks keep to the limits of a GPU's operations, as far as tensors without values can tell.

Predictions run on fake tensors on ``cuda``. A backward pass there needs a real GPU, so gradients run on ``meta``.
"""

import re

import pytest
import torch
import torch.nn.functional as F
from torch._subclasses.fake_tensor import FakeTensorMode
from torch.utils._python_dispatch import TorchDispatchMode
from torch.utils._pytree import tree_leaves
from torch.utils.checkpoint import checkpoint

from supcore.benchmark.open_data import IMAGE_SIZE
from supcore.networks import NETWORKS, StereoNetwork, build_network
from supcore.networks.backward import image_gradients
from supcore.networks.grid_sample_limit import SamplingInParts
from supcore.networks.passes.batch_size import ON_GPU, Batches

aten = torch.ops.aten

# Pairs, height and width. The limits grow with each, so smaller batches and images need no test.
BENCHMARK = (ON_GPU, *IMAGE_SIZE)
WHOLE_SCENE = (1, 576, 960)  # more than any scene of ETH3D or KITTI has pixels
GRADIENTS = (16, 256, 640)  # the largest batch and size of the paper's trainings and attacks, and of the benchmark's

# Operations whose first axes may have 65,535 entries: how many axes, by the issue of PyTorch that reports it.
SHORT_AXES = {
    "grid_sampler": 1,  # 88380
    "convolution": 1,  # 4107
    "batch_norm": 1,  # 19911
    "(reflection|replication)_pad": 2,  # 49601, 167902
}
MOST_ELEMENTS = 2**31 - 1  # of any tensor: 81665, 141831, 144855


class Limits(TorchDispatchMode):
    """Context that refuses what a GPU may refuse."""

    def __torch_dispatch__(self, operation, types, args=(), kwargs=None):
        if operation is aten.cudnn_grid_sampler.default:  # which has no version for fake tensors
            operation = aten.grid_sampler_2d.default
            args = (*args, 0, 0, True)
        result = operation(*args, **(kwargs or {}))
        if operation.namespace == "prim":
            return result
        for tensor in tree_leaves(result):
            if isinstance(tensor, torch.Tensor) and tensor.numel() > MOST_ELEMENTS:
                raise RuntimeError(f"{operation} exceeds a limit: it returns {tuple(tensor.shape)}")
        for name, axes in SHORT_AXES.items():
            if re.search(name, str(operation)) and max(args[0].shape[:axes]) >= 2**16:
                raise RuntimeError(f"{operation} exceeds a limit: it gets {tuple(args[0].shape)}")
        return result


@pytest.fixture(autouse=True)
def without_values(monkeypatch):
    """Nothing is compiled, and a module that is moved gets new parameters."""
    monkeypatch.setenv("SUPCORE_DEFORM_BACKEND", "torch")
    before = torch.__future__.get_overwrite_module_params_on_conversion()
    torch.__future__.set_overwrite_module_params_on_conversion(True)
    yield
    torch.__future__.set_overwrite_module_params_on_conversion(before)


def empty_network(name):
    """The network at its full width on ``meta``. Further iterations would repeat the shapes of the first."""
    with torch.device("meta"):
        return build_network(name, **({"iterations": 1} if re.match("raft|igev", name) else {}))


def maps_of(network, size, device):
    """The images and all maps of a forward pass, without the checks of the images' values."""
    pairs, height, width = size
    views = [torch.empty(pairs, 3, height, width, device=device, requires_grad=device == "meta") for _ in range(2)]
    return views, network._estimate_normalized(*views, extra_block=True, finest_only=device != "meta")


def predict_on_fake_gpu(network, *sizes):
    with FakeTensorMode(allow_non_fake_inputs=True), torch.no_grad():
        try:
            torch.empty(1, device="cuda")[0]
        except RuntimeError:
            pytest.skip("this PyTorch cannot index a fake tensor on cuda without a driver")
        network._apply(lambda tensor: torch.empty(tensor.shape, dtype=tensor.dtype, device="cuda"))
        for size in sizes:
            with Limits():
                _, maps = maps_of(network, size, "cuda")
            assert (maps[0].device.type, len(maps[0]), *maps[0].shape[2:]) == ("cuda", *size)


MARKS = {"raft_small": [], "mccnn_sgm": pytest.mark.slow}  # the latter has steps for every row and column
EVERY_NETWORK = [pytest.param(name, marks=MARKS.get(name, pytest.mark.promise)) for name in NETWORKS]


@pytest.mark.parametrize("name", EVERY_NETWORK)
def test_a_network_predicts_within_the_limits(name):
    predict_on_fake_gpu(empty_network(name), BENCHMARK, WHOLE_SCENE)


@pytest.mark.parametrize("name", EVERY_NETWORK)
def test_a_network_has_gradients_within_the_limits(name):
    network = empty_network(name)
    with Limits():
        views, maps = maps_of(network, GRADIENTS, "meta")
        sum(disparity.sum() for disparity in maps).backward()
    assert all(view.grad.shape == view.shape for view in views)


class Lookup(StereoNetwork):
    """A user's network that reads its costs as RAFT-Stereo does: one batch entry for each cell."""

    def estimate(self, left, right, **options):
        cells = len(left) * left.shape[2] * left.shape[3] // 16
        costs = F.grid_sample(left.new_empty(cells, 1, 1, 80), left.new_empty(cells, 1, 16, 2), align_corners=True)
        return [costs.view_as(left[:, :1])]

    def loss(self, output, target):
        return output.disparity.mean()


@pytest.mark.parametrize("size", [BENCHMARK, (1, 1088, 1920)], ids=str)
def test_a_user_s_network_samples_within_the_limits_even_if_one_pair_is_too_large(size):
    predict_on_fake_gpu(Lookup(), size)
    predict_on_fake_gpu(build_network("tests.gpu.test_limits:Lookup"), size)
    views = torch.empty(2, size[0], 3, *size[1:], device="meta")
    with Limits(), pytest.raises(RuntimeError, match=r"grid_sampler.* exceeds a limit"):
        Lookup().estimate(*views)


def test_sampling_in_parts_changes_no_value_and_no_gradient():
    generator = torch.Generator().manual_seed(0)
    maps = torch.randn(2**16 + 3, 1, 1, 4, generator=generator).requires_grad_()
    grid = torch.randn(2**16 + 3, 1, 3, 2, generator=generator).requires_grad_()

    def sample(maps, grid):
        return F.grid_sample(maps, grid=grid, padding_mode="border", align_corners=True).square()

    def results(function):
        samples = function(maps, grid)
        return [samples, *image_gradients(samples.sum(), [maps, grid], torch.nn.Identity())]

    expected = results(sample)
    functions = [sample]
    if hasattr(torch.overrides, "redispatch_function"):  # without it, no mode reaches into a backward pass
        functions.append(lambda *inputs: checkpoint(sample, *inputs, use_reentrant=False))
    for function in functions:
        with Limits(), SamplingInParts():
            found = results(function)
        assert all(map(torch.equal, found, expected, strict=True))


@pytest.mark.parametrize(
    "message",
    [
        "cuDNN error: CUDNN_STATUS_NOT_SUPPORTED. This error may appear if you passed in a non-contiguous input.",
        "CUDA error: invalid configuration argument",
        "upsample_nearest_nhwc only supports output tensors with less than INT_MAX elements",
        "CUDA error: CUBLAS_STATUS_ALLOC_FAILED when calling `cublasCreate(handle)`",
    ],
)
def test_a_batch_that_a_gpu_refuses_is_halved_and_other_errors_end_the_work(message):
    def doubled(most, message):
        def work(items):
            if len(items) > most:
                raise RuntimeError(message)
            return [2 * item for item in items]

        batches = Batches(64)
        return batches.map(work, range(70)), batches.size

    assert doubled(12, message) == (list(range(0, 140, 2)), 8)
    with pytest.raises(RuntimeError, match=re.escape(message)):
        doubled(0, message)
    with pytest.raises(RuntimeError, match="illegal"):
        doubled(12, "CUDA error: an illegal memory access was encountered")
