"""The kernels by clang, and for NEON under qemu-user (Debian: clang libomp-dev g++-aarch64-linux-gnu qemu-user)."""

import os
import shutil
import struct
import subprocess
import sys
from pathlib import Path

import pytest
import torch
import torch.nn.functional as F

from supcore.networks.architectures.anynet import _propagate_normalized
from supcore.ops.compilation import CONVOLUTION_SOURCE
from supcore.ops.compiled_soft_argmin import plain_soft_argmin
from supcore.ops.convolution_kernels import Method
from supcore.ops.frozen.planar import PlanarConvolution
from supcore.ops.maps import _neighbors
from supcore.ops.row_distances import Rows, plain_distances
from supcore.ops.toolchain import CONVOLUTION_OPTIONS, INSTRUCTION_SETS
from tests.unit.ops.frozen.test_convolution import random_case

pytestmark = pytest.mark.slow

HERE = Path(__file__).parent
ADDRESS = 1 << 36
THREADS = 2


@pytest.mark.skipif(not shutil.which("clang++"), reason="no clang")
def test_clang_passes_the_tests_of_the_kernels():
    files = [
        HERE / name for name in ("frozen/test_convolution.py", "test_compiled_soft_argmin.py", "test_small_kernels.py")
    ]
    environment = os.environ | {"CXX": "clang++", "SUPCORE_CONV_BACKEND": "cpp"}
    done = subprocess.run([sys.executable, "-m", "pytest", *files], env=environment, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout[-3000:]


@pytest.fixture(scope="module")
def neon(tmp_path_factory):
    """Calls a kernel. Arguments are numbers, bytes, lists for structures, and tensors, which it may write to."""
    compiler = shutil.which("aarch64-linux-gnu-g++")
    if not (compiler and shutil.which("qemu-aarch64")):
        pytest.skip("no compiler or emulator for ARM")
    folder = tmp_path_factory.mktemp("neon")
    options = [*CONVOLUTION_OPTIONS, *INSTRUCTION_SETS["neon"], "-static", "-I", CONVOLUTION_SOURCE.parent]
    subprocess.run([compiler, *options, HERE / "replay.cpp", "-o", folder / "replay"], check=True)

    def call(kernel, *arguments):
        memory, tensors = bytearray(), {}

        def number(value):
            if isinstance(value, int):
                return value
            if isinstance(value, list):
                value = struct.pack(f"{len(value)}q", *map(number, value))
            start = len(memory)
            if isinstance(value, torch.Tensor):
                tensors[start] = value
                value = value.numpy().tobytes()
            memory.extend(value + bytes(-len(value) % 64))
            return ADDRESS + start

        numbers = [ADDRESS, kernel, *map(number, arguments), THREADS]
        (folder / "memory").write_bytes(memory)
        subprocess.run(["qemu-aarch64", folder / "replay", folder / "memory", *map(str, numbers)], check=True)
        memory = bytearray((folder / "memory").read_bytes())
        for start, tensor in tensors.items():
            values = torch.frombuffer(memory, dtype=tensor.dtype, count=tensor.numel(), offset=start)
            tensor.copy_(values.view(tensor.shape))

    return call


def assert_close(computed, expected):
    assert (computed - expected).norm() <= 1e-5 * expected.norm()


def test_neon_convolves(neon):
    for seed in range(60):
        convolution, input, expected = random_case(seed, "neon")
        exact = expected(input.double())
        if not len(input):
            continue
        weight, bias, shape = convolution._plan(1)
        shape.batch = len(input)
        for axis, side, length in zip(
            (shape.x, shape.y, shape.z), input.shape[:1:-1], exact.shape[:1:-1], strict=False
        ):
            axis.input, axis.output = side, length
        output, pixels = torch.zeros(exact.shape).movedim(1, -1), exact[:, 0].numel()
        signs = torch.zeros(pixels, (shape.outputs + 3) // 4, dtype=torch.int16)
        has_relu = int(convolution.method != Method.FEW_OUTPUTS)
        neon("convolve", bytes(shape), input.movedim(1, -1), weight, bias, 0, output, signs, has_relu)
        assert_close(output.movedim(-1, 1), exact.relu() if has_relu else exact)
        if has_relu:
            passed = torch.zeros_like(output)
            neon("activation_gradient", torch.ones_like(output), signs, passed, pixels, shape.outputs, 1)
            assert torch.equal(passed > 0, output > 0)


def test_neon_computes_the_other_kernels(neon):
    torch.manual_seed(0)
    maps, weight, output = torch.randn(2, 5, 9, 37), torch.randn(7, 5, 3, 3), torch.zeros(2, 7, 5, 19)
    planar = PlanarConvolution(weight, None, (2, 2), (1, 1), (1, 1), False, "neon")
    neon("convolve", bytes(planar._shape(maps, (5, 19))), maps, *planar._packed, 0, output, 0, 0)
    assert_close(output, F.conv2d(maps, weight, None, 2, 1))

    cells, share, output = Rows(*torch.randint(9, (3, 20), dtype=torch.int32)), torch.rand(20), torch.zeros(20)
    neon("distances", [20, 37, 9, 9, *maps[:, 0], share, *cells], output)
    assert_close(output, plain_distances(cells, *maps[:, 0], share))

    axes = [_neighbors(side, 3 * side) for side in maps.shape[1:]]
    depths, rows, columns = ([*axis.matrix.t().shape, axis.lower, axis.share] for axis in axes)
    output = torch.zeros(2, 1, 27, 37)
    neon("regress", [2, 37, *depths, *rows, maps], output)
    assert_close(output, plain_soft_argmin(axes[0].matrix, axes[1].matrix, maps))

    output = torch.zeros(2, 5, 27, 111)
    neon("enlarge", rows, columns, maps, output, 10, 0)
    assert_close(output, F.interpolate(maps, (27, 111), mode="bilinear"))

    gates, output = torch.randn(2, 15, 9, 37), torch.zeros_like(maps)
    neon("propagate", *(tensor.movedim(1, -1) for tensor in (maps, gates, output)), 0, 0, *maps.shape)
    assert_close(output, _propagate_normalized(maps, gates))
