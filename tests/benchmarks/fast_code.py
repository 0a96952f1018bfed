"""What faster equivalents of plain PyTorch code save, as their docstrings say: time and peak memory.

Run ``python tests/benchmarks/fast_code.py``, with names of rows for some of them. Each row compares a forward and a
backward pass of both, which take turns, so that other work on the machine disturbs both alike. Layers are those of the
published networks with frozen weights, and images have fewer rows. It needs Linux.
"""

import argparse
import copy
import ctypes
import re
import sys
from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path

import torch
import torch.nn.functional as F
import torchvision
from timing import CLOCKS, fastest
from torch import Tensor, nn

from supcore.networks.acceleration.batch_norm import CONVOLUTIONS, fold_batch_norm
from supcore.networks.fast.channels_last import CHANNELS_LAST
from supcore.networks.fast.concatenation_convolution import convolve_concatenation_volume
from supcore.networks.fast.convolution_3d import Convolution3d, TransposedConvolution3d
from supcore.networks.fast.correlation_volume import correlation_volume
from supcore.networks.fast.matching_convolution import convolve_matching_volume, warp_right
from supcore.networks.fast.saved_tensors import MemorySavingBackward
from supcore.networks.fast.soft_argmin import soft_argmin
from supcore.networks.fast.thin_convolution import ThinConvolution3d
from supcore.networks.layers.blocks import conv_norm_2d, conv_norm_3d
from supcore.networks.layers.cost_volume import concatenation_volume, group_correlation_volume
from supcore.networks.layers.regression import expected_disparity
from supcore.ops import deform_conv2d
from supcore.ops.deform_conv_fallback import composed_deform_conv2d

Function = Callable[..., Tensor]
Comparison = tuple[Function, Function, Sequence[tuple[int, ...]]]  # plain, fast, and the shapes of their inputs
MMAP_THRESHOLD = -3  # of glibc's mallopt


def main() -> None:
    """Measure, and print the table's rows as they come."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("rows", nargs="*", help=f"of {', '.join(ROWS)}; by default all")
    parser.add_argument("--repeats", type=int, default=2, help="the fastest counts")
    options = parser.parse_args()
    if sys.platform != "linux":
        print("The memory of single operations can be measured on Linux only.")
        return
    torch.set_num_threads(1)
    ctypes.CDLL(None).mallopt(MMAP_THRESHOLD, 1_000_000)  # large tensors leave the process when they are freed
    print("| fast code | time saved | memory saved |\n|---|---|---|", flush=True)
    for name in options.rows or ROWS:
        torch.manual_seed(0)
        plain, fast, shapes = ROWS[name]()
        inputs = [torch.rand(shape, requires_grad=True) for shape in shapes]
        passes = [partial(forward_and_backward, function, inputs) for function in (plain, fast)]
        seconds = fastest(passes, options.repeats, CLOCKS["cpu"])
        megabytes = [peak_memory(run) for run in passes]
        print(f"| {name} | {saved(*seconds)} | {saved(*megabytes)} |", flush=True)


def forward_and_backward(function: Function, inputs: Sequence[Tensor]) -> None:
    """The result, and the gradients of the inputs."""
    torch.autograd.grad(function(*inputs).sum(), inputs)


def peak_memory(action: Callable[[], object]) -> float:
    """Most megabytes that the process has during an action, beyond those before."""
    Path("/proc/self/clear_refs").write_text("5")  # forgets the peak so far
    before = memory("VmRSS")
    action()
    return memory("VmHWM") - before


def memory(field: str) -> float:
    """A field of the process's status, in megabytes."""
    status = Path("/proc/self/status").read_text()
    return int(re.search(rf"{field}:\s+(\d+)", status)[1]) / 1000


def saved(plain: float, fast: float) -> str:
    """The share that the fast code saves; negative if it needs more."""
    return f"{100 * (1 - fast / plain):.0f} %"


def frozen(layer: nn.Module) -> nn.Module:
    """The layer in an attack."""
    return layer.eval().requires_grad_(False)


# ---- volumes ---------------------------------------------------------------------------------------------------------
def concatenation() -> Comparison:
    """PSMNet's first 3-D convolution."""
    layer = frozen(Convolution3d(64, 32, 3, padding=1, bias=False))

    def plain(left, right):
        return layer(concatenation_volume(left, right, 48))

    def fast(left, right):
        return convolve_concatenation_volume(left, right, 48, layer)

    return plain, fast, [(1, 32, 16, 160)] * 2


def matching() -> Comparison:
    """DeepPruner's first 3-D convolution."""
    layer = frozen(Convolution3d(65, 64, 3, padding=1, bias=False))
    samples = torch.randint(0, 48, (1, 14, 16, 160))

    def plain(left, right):
        repeated = left.unsqueeze(2).expand(-1, -1, 14, -1, -1)
        return layer(torch.cat((repeated, warp_right(right, samples), samples.unsqueeze(1).float()), dim=1))

    def fast(left, right):
        return convolve_matching_volume(layer, left, right, samples)

    return plain, fast, [(1, 32, 16, 160)] * 2


def correlation() -> Comparison:
    """AANet's finest volume."""

    def plain(left, right):
        return group_correlation_volume(left, right, 64, groups=1)

    def fast(left, right):
        return correlation_volume(left, right, 64)

    return plain, fast, [(1, 128, 22, 214)] * 2


def regression() -> Comparison:
    """The disparities of PSMNet and GwcNet."""
    size = (192, 64, 640)

    def plain(logits):
        return expected_disparity(F.interpolate(logits, size, mode="trilinear").squeeze(1))

    def fast(logits):
        return soft_argmin(logits, size, align_corners=False)

    return plain, fast, [(1, 1, 48, 16, 160)]


# ---- 3-D convolutions ------------------------------------------------------------------------------------------------
def exchanged() -> Comparison:
    """A coarse layer of PSMNet's hourglasses, with depth and width exchanged."""
    plain = nn.Conv3d(64, 64, 3, padding=1, bias=False)
    return frozen(plain), frozen(Convolution3d(64, 64, 3, padding=1, bias=False)), [(1, 64, 12, 16, 40)]


def copied() -> Comparison:
    """The same on a narrower volume, as two copies."""
    plain, fast, _ = exchanged()
    return plain, fast, [(1, 64, 12, 16, 16)]


def transposed() -> Comparison:
    """The layer after it, which doubles all sides."""
    options = {"stride": 2, "padding": 1, "output_padding": 1, "bias": False}
    plain = nn.ConvTranspose3d(64, 64, 3, **options)
    return frozen(plain), frozen(TransposedConvolution3d(64, 64, 3, **options)), [(1, 64, 12, 16, 40)]


# ---- convolutions with batch norm and ReLU ---------------------------------------------------------------------------
def layers(dimensions: int) -> tuple[nn.Module, list[tuple[int, ...]]]:
    """Some layers as in PSMNet, and the shape of their input."""
    result = nn.Sequential()
    if dimensions == 2:
        for _ in range(4):
            result.extend([conv_norm_2d(64, 64), nn.ReLU(inplace=True)])
        return frozen(result), [(1, 64, 64, 160)]
    for _ in range(2):
        result.extend([conv_norm_3d(32, 32), nn.ReLU(inplace=True)])
    return frozen(result), [(1, 32, 24, 16, 160)]


def with_channels_last(network: nn.Module) -> nn.Module:
    """A copy with this memory format of its weights."""
    network = copy.deepcopy(network)
    for module in network.modules():
        if isinstance(module, CONVOLUTIONS):
            module.weight.data = module.weight.data.contiguous(memory_format=CHANNELS_LAST[module.weight.dim()])
    return network


def folding(dimensions: int) -> Comparison:
    """Batch norm by itself, and folded."""
    plain, shapes = layers(dimensions)
    return plain, fold_batch_norm(copy.deepcopy(plain)), shapes


def channels_last(dimensions: int) -> Comparison:
    """Both memory formats."""
    network, shapes = layers(dimensions)
    fold_batch_norm(network)
    return network, with_channels_last(network), shapes


def saving(dimensions: int) -> Comparison:
    """PyTorch's backward pass, and the one that saves memory."""
    network, shapes = layers(dimensions)
    network = with_channels_last(fold_batch_norm(network))

    def fast(features):
        with MemorySavingBackward():
            return network(features)

    return network, fast, shapes


# ---- a convolution with few channels ---------------------------------------------------------------------------------
def thin() -> Comparison:
    """A layer of the last stage of AnyNet and RTStereoNet; the plain one already avoids PyTorch's slow kernels."""
    layer = with_channels_last(ThinConvolution3d(4, 4).requires_grad_(False))
    return partial(Convolution3d.forward, layer), layer, [(1, 4, 5, 64, 160)]


# ---- deformable convolution ------------------------------------------------------------------------------------------
def deformable(plain: Function) -> Comparison:
    """A layer with two groups of offsets, by another implementation and by ours."""
    weight = torch.rand(64, 64, 3, 3)

    def other(features, offset, mask):
        return plain(features, offset, weight, None, (1, 1), (1, 1), (1, 1), mask)

    def ours(features, offset, mask):
        return deform_conv2d(features, offset, weight, None, 1, 1, 1, mask)

    return other, ours, [(1, 64, 32, 160), (1, 36, 32, 160), (1, 18, 32, 160)]


def groups() -> Comparison:
    """Its offset convolution: grouped, and a call for each group."""
    weight = torch.rand(54, 32, 3, 3)

    def plain(features):
        return F.conv2d(features, weight, padding=1, groups=2)

    def fast(features):
        parts = zip(features.chunk(2, dim=1), weight.chunk(2), strict=True)
        return torch.cat([F.conv2d(part, kernel, padding=1) for part, kernel in parts], dim=1)

    return plain, fast, [(1, 64, 64, 160)]


ROWS: dict[str, Callable[[], Comparison]] = {
    "concatenation": concatenation,
    "matching": matching,
    "correlation": correlation,
    "soft-argmin": regression,
    "3-D, exchanged": exchanged,
    "3-D, copied": copied,
    "3-D, transposed": transposed,
    "3-D, thin": thin,
    "batch norm, 2-D": lambda: folding(2),
    "batch norm, 3-D": lambda: folding(3),
    "channels last, 2-D": lambda: channels_last(2),
    "channels last, 3-D": lambda: channels_last(3),
    "saved tensors, 2-D": lambda: saving(2),
    "saved tensors, 3-D": lambda: saving(3),
    "deformable, torchvision": lambda: deformable(torchvision.ops.deform_conv2d),
    "deformable, composed": lambda: deformable(composed_deform_conv2d),
    "groups": groups,
}

if __name__ == "__main__":
    main()
