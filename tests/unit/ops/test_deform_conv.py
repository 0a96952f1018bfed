"""Deformable convolution by every implementation: results and gradients are those of torchvision."""

import hashlib
import subprocess
import sys
from dataclasses import dataclass
from functools import cache
from pathlib import Path

import pytest
import torch
import torchvision
from torch._subclasses import FakeTensorMode
from torch.utils._pytree import tree_leaves, tree_map_only

from supcore.ops import deform_conv2d, extension
from supcore.ops.compilation import build_folder
from supcore.ops.derivatives import register_derivatives

pytestmark = pytest.mark.thorough


@dataclass(frozen=True)
class Case:
    """The sizes and options of a convolution. Its tensors are drawn at random."""

    groups: int = 1
    offset_groups: int = 1
    stride: int | tuple[int, int] = 1
    padding: int | tuple[int, int] = 1
    dilation: int | tuple[int, int] = 1
    kernel: tuple[int, int] = (3, 3)
    mask: bool = True
    bias: bool = True
    batch: int = 2
    channels: int = 4
    outputs: int = 6
    size: tuple[int, int] = (7, 9)
    spread: float = 2.0  # of the offsets, in pixels

    def steps(self):
        """The stride, the padding and the dilation, each for rows and columns."""
        pairs = []
        for value in (self.stride, self.padding, self.dilation):
            pairs.append(value if isinstance(value, tuple) else (value, value))
        return pairs

    def output_size(self):
        stride, padding, dilation = self.steps()
        sides = []
        for axis in (0, 1):
            padded = self.size[axis] + 2 * padding[axis]
            reach = dilation[axis] * (self.kernel[axis] - 1) + 1
            sides.append((padded - reach) // stride[axis] + 1)
        return tuple(sides)

    def draw(self, dtype=torch.float64, requires_grad=True):
        """The arguments: input, offset, weight, bias, stride, padding, dilation, mask."""
        generator = torch.Generator().manual_seed(7)
        taps = self.kernel[0] * self.kernel[1]

        def normal(*shape, scale=1.0):
            values = scale * torch.randn(shape, generator=generator, dtype=torch.float64)
            return values.to(dtype).requires_grad_(requires_grad)

        output = self.output_size()
        x = normal(self.batch, self.channels, *self.size)
        offset = normal(self.batch, 2 * self.offset_groups * taps, *output, scale=self.spread)
        weight = normal(self.outputs, self.channels // self.groups, *self.kernel)
        bias = normal(self.outputs) if self.bias else None
        mask = normal(self.batch, self.offset_groups * taps, *output) if self.mask else None
        return x, offset, weight, bias, *self.steps(), mask


def run(function, arguments):
    """The output, and the gradients of all tensors that require one, for a fixed gradient of the output."""
    leaves = [argument for argument in arguments if isinstance(argument, torch.Tensor) and argument.requires_grad]
    out = function(*arguments)
    cotangent = torch.linspace(-1, 1, out.numel(), dtype=out.dtype, device=out.device).view_as(out).sin()
    return [out.detach(), *torch.autograd.grad(out, leaves, cotangent)]


# Every pair of values of groups, offset groups, stride, dilation, and (mask, bias) is in one of these.
GRID = [
    Case(groups, offset_groups, stride, dilation, dilation, mask=mask, bias=bias)
    for groups, offset_groups, stride, dilation, mask, bias in (
        (1, 1, 1, 1, True, True),
        (2, 2, 2, 2, True, True),
        (1, 2, 1, 2, True, False),
        (2, 1, 2, 1, True, False),
        (1, 2, 2, 1, False, True),
        (2, 1, 1, 2, False, True),
    )
]
ODD = [
    Case(kernel=(1, 3), stride=(2, 1), padding=(0, 2), dilation=(1, 2), offset_groups=2),
    Case(kernel=(3, 2), padding=(2, 0), groups=2, size=(5, 4), outputs=2),
    Case(channels=12, offset_groups=3, groups=2, outputs=4, size=(4, 5)),  # a weight group cuts an offset group
    Case(spread=50.0),
    Case(channels=40, offset_groups=2, size=(19, 31), outputs=5),  # a lane takes several packs
    Case(kernel=(1, 1), padding=0, batch=1, channels=1, outputs=1, size=(1, 1), spread=0.3),
    Case(channels=24, offset_groups=3, groups=2, outputs=4, size=(4, 5)),  # groups that cut each other, in packs
]


@cache
def emulated_operator():
    """The GPU's passes, compiled for this CPU; kept between runs beside the library's own extension."""
    source = Path(__file__).with_name("emulated.cpp")
    files = [source, *sorted((extension.FOLDER / "csrc").glob("*.*"))]
    digest = hashlib.sha256(torch.__version__.encode() + b"".join(file.read_bytes() for file in files)).hexdigest()
    library = build_folder() / f"supcore-emulated-{digest[:16]}" / "emulated.so"
    if not library.is_file():
        library.parent.mkdir(parents=True, exist_ok=True)
        script = extension.FOLDER / "build.py"
        subprocess.run([sys.executable, "-P", script, "emulated", library, source], check=True, capture_output=True)
    torch.ops.load_library(library)
    register_derivatives("supcore_emulated")
    return torch.ops.supcore_emulated.deform_conv2d


@pytest.fixture(params=["torch", "cpp", "emulated"])
def convolve(request, monkeypatch):
    """deform_conv2d by each implementation that runs without a GPU; ``emulated`` is the CUDA code in a loop."""
    if request.param != "torch" and extension.problem("cpp"):
        pytest.skip(f"our kernels: {extension.problem('cpp')}")
    monkeypatch.setenv("SUPCORE_DEFORM_BACKEND", "cpp" if request.param == "cpp" else "torch")
    if request.param == "emulated":
        monkeypatch.setattr("supcore.ops.deform_conv.composed_deform_conv2d", emulated_operator())
    return deform_conv2d


@pytest.fixture(params=["cpp", "emulated"])
def operators(request):
    """Namespace of our compiled operators."""
    problem = extension.problem("cpp")
    if problem:
        pytest.skip(f"our kernels: {problem}")
    if request.param == "emulated":
        emulated_operator()
        return torch.ops.supcore_emulated
    return torch.ops.supcore


@pytest.fixture
def threads():
    """Set PyTorch's threads for one test."""
    before = torch.get_num_threads()
    yield torch.set_num_threads
    torch.set_num_threads(before)


@pytest.fixture
def deterministic():
    torch.use_deterministic_algorithms(True)
    yield
    torch.use_deterministic_algorithms(False)


@pytest.mark.parametrize("case", GRID + ODD, ids=str)
def test_results_and_gradients_are_those_of_torchvision(convolve, case):
    arguments = case.draw()
    expected = run(torchvision.ops.deform_conv2d, arguments)
    for found, wanted in zip(run(convolve, arguments), expected, strict=True):
        torch.testing.assert_close(found, wanted, rtol=1e-9, atol=1e-9)


def test_operators_pass_pytorchs_own_checks(operators):
    for case in (Case(offset_groups=2), Case(mask=False, bias=False), Case(batch=0)):
        for arguments in (case.draw(), case.draw(torch.float32, requires_grad=False)):
            torch.library.opcheck(operators.deform_conv2d.default, arguments)


@pytest.mark.slow
def test_compiles_without_a_graph_break(convolve):
    arguments = Case(offset_groups=2).draw()
    torch._dynamo.reset()
    compiled = torch.compile(lambda *a: convolve(*a).relu(), fullgraph=True, backend="aot_eager")
    expected = run(lambda *a: convolve(*a).relu(), arguments)
    for found, wanted in zip(run(compiled, arguments), expected, strict=True):
        torch.testing.assert_close(found, wanted)


def test_half_precision_and_autocast_compute_in_float32(convolve, monkeypatch):
    """On a CPU that does not multiply bfloat16."""
    monkeypatch.setattr("supcore.ops.deform_conv._has_bfloat16", lambda device: False)
    case = Case(offset_groups=2)
    x, *others = case.draw(torch.float32)
    half = x.detach().bfloat16().requires_grad_()
    plain = run(convolve, (half.detach().float().requires_grad_(), *others))
    with torch.autocast("cpu", torch.bfloat16):
        found = run(convolve, (half, *others))
    assert found[0].dtype == torch.bfloat16
    assert torch.equal(found[0], plain[0].bfloat16())
    assert found[1].dtype == torch.bfloat16
    assert all(g.dtype == torch.float32 for g in found[2:])
    halves = case.draw(torch.bfloat16, requires_grad=False)
    widened = [a.float() if isinstance(a, torch.Tensor) else a for a in halves]
    assert torch.equal(convolve(*halves), convolve(*widened).bfloat16())


@pytest.mark.parametrize("case", [*GRID, ODD[2], ODD[-1]], ids=str)
def test_our_kernels_multiply_in_bfloat16_and_add_in_float32(operators, case, monkeypatch):
    """So results differ from those in float32 by less than a hundredth. Offsets and masks stay in float32."""
    monkeypatch.setattr("supcore.ops.deform_conv._has_bfloat16", lambda device: True)
    if operators is torch.ops.supcore_emulated:
        monkeypatch.setattr("supcore.ops.deform_conv._use_backend", lambda device: "cuda")
        monkeypatch.setattr(torch.ops.supcore, "deform_conv2d", operators.deform_conv2d)
    x, offset, weight, bias, *steps, mask = case.draw(torch.float32)
    half_x = x.detach().bfloat16().requires_grad_()
    half_weight = weight.detach().bfloat16().requires_grad_()
    found = run(deform_conv2d, (half_x, offset, half_weight, bias, *steps, mask))
    assert [result.dtype for result in found[:4]] == [torch.bfloat16, torch.bfloat16, torch.float32, torch.bfloat16]

    # The same numbers in float32.
    full_x = half_x.detach().float().requires_grad_()
    full_weight = half_weight.detach().float().requires_grad_()
    expected = run(torchvision.ops.deform_conv2d, (full_x, offset, full_weight, bias, *steps, mask))
    for ours, wanted in zip(found, expected, strict=True):
        assert (ours.float() - wanted).norm() < 0.01 * wanted.norm()
    assert not torch.equal(found[0], expected[0].bfloat16())  # otherwise it was computed in float32

    half_bias = None if bias is None else bias.detach().bfloat16()
    arguments = (half_x.detach(), offset, half_weight.detach(), half_bias, *steps, mask)
    torch.library.opcheck(operators.deform_conv2d.default, arguments)


def test_torchvision_computes_in_float32_under_autocast(monkeypatch):
    """It has no kernels for bfloat16, even where the device has the instructions."""
    monkeypatch.setattr("supcore.ops.deform_conv._has_bfloat16", lambda device: True)
    monkeypatch.setattr("supcore.ops.deform_conv._use_backend", lambda device: "torchvision")
    x, *others = Case(offset_groups=2).draw(torch.float32)
    half = channels_last(x.bfloat16())
    with torch.autocast("cpu", torch.bfloat16):
        out, grad_x, *_ = run(deform_conv2d, (half, *others))
    assert torch.equal(out, torchvision.ops.deform_conv2d(half.float(), *others).bfloat16())
    assert grad_x.dtype == torch.bfloat16


def channels_last(tensor):
    return tensor.detach().contiguous(memory_format=torch.channels_last).requires_grad_()


@pytest.mark.parametrize("case", GRID[1:3], ids=str)
def test_the_memory_format_does_not_matter(convolve, case):
    arguments = case.draw()
    others = [channels_last(a) if isinstance(a, torch.Tensor) and a.dim() == 4 else a for a in arguments]
    assert not others[0].is_contiguous()
    for found, wanted in zip(run(convolve, others), run(convolve, arguments), strict=True):
        torch.testing.assert_close(found, wanted)


def assert_layouts_are_as_stated(operators, device, dtype, memory_format):
    """Compare both operators with their fake functions, whose dtypes and strides compiled code relies on."""
    x, offset, weight, bias, *steps, mask = Case(channels=8, offset_groups=2).draw(torch.float32, requires_grad=False)
    x, weight = (tensor.to(device, dtype, memory_format=memory_format) for tensor in (x, weight))
    offset, mask = (tensor.to(device, memory_format=memory_format) for tensor in (offset, mask))
    arguments = (x, offset, weight, bias.to(device, dtype), *steps, mask)
    out = operators.deform_conv2d(*arguments)
    assert out.is_contiguous(memory_format=memory_format)

    calls = [(operators.deform_conv2d, arguments)]
    for needs in ([True, True, True, True], [True, False, False, False], [False, False, True, True]):
        calls.append((operators.deform_conv2d_backward, (out, x, offset, weight, *steps, mask, needs)))
    for operator, real_arguments in calls:
        with FakeTensorMode() as mode:
            stated = operator(*tree_map_only(torch.Tensor, mode.from_tensor, real_arguments))
        for real, fake in zip(tree_leaves(operator(*real_arguments)), tree_leaves(stated), strict=True):
            assert (real.dtype, real.shape, real.stride()) == (fake.dtype, fake.shape, fake.stride())


@pytest.mark.parametrize("memory_format", [torch.contiguous_format, torch.channels_last], ids=str)
@pytest.mark.parametrize("dtype", [torch.float32, torch.bfloat16], ids=str)
def test_the_compiler_is_told_the_real_layouts(operators, dtype, memory_format):
    assert_layouts_are_as_stated(operators, "cpu", dtype, memory_format)


def test_views_into_other_tensors_give_the_same_results(convolve):
    """Offsets and masks that are channels of one tensor, and an input that is not aligned for packs."""
    arguments = Case(channels=8, offset_groups=2).draw()
    x, offset, weight, bias, *steps, mask = arguments
    offset_view, mask_view = channels_last(torch.cat((offset, mask), dim=1)).split([36, 18], dim=1)
    shifted = x.new_empty(x.numel() + 1)[1:].view(2, 7, 9, 8).permute(0, 3, 1, 2).copy_(x)
    views = (shifted, offset_view, weight, bias, *steps, mask_view)
    for found, wanted in zip(run(convolve, views), run(convolve, arguments), strict=True):
        torch.testing.assert_close(found, wanted)


def test_samples_far_outside_are_zero(convolve):
    x, offset, weight, bias, *steps, mask = Case().draw()
    with torch.no_grad():
        offset[:, 0::2] = 1e6
        offset[:, 1::4] = -3e9
        x[0, 0, 0, 0] = float("inf")
    out, *gradients = run(convolve, (x, offset, weight, bias, *steps, mask))
    assert torch.equal(out, bias.detach().view(1, -1, 1, 1).expand_as(out))
    assert not any(gradients[i].any() for i in (0, 1, 2, 4))


def test_an_offset_that_is_nan_gives_nan_at_its_pixel_only(operators):
    x, offset, *rest = Case().draw(requires_grad=False)
    offset[0, 0, 2, 3] = float("nan")
    out = operators.deform_conv2d(x, offset, *rest)
    assert out[0, :, 2, 3].isnan().all()
    assert out.isnan().sum() == out.shape[1]


def test_second_derivatives_are_refused(operators):
    arguments = Case().draw()
    (gradient,) = torch.autograd.grad(operators.deform_conv2d(*arguments).sum(), arguments[0], create_graph=True)
    with pytest.raises(RuntimeError, match="second derivatives are not implemented"):
        gradient.sum().backward()


@pytest.mark.parametrize("count", [1, 2])
def test_repeated_calls_give_the_same_bytes(convolve, threads, count):
    threads(count)
    arguments = Case(channels=32, offset_groups=2, outputs=32, size=(40, 60)).draw(torch.float32)
    first, second = run(convolve, arguments), run(convolve, arguments)
    assert all(torch.equal(a, b) for a, b in zip(first, second, strict=True))


@pytest.mark.parametrize("case", [GRID[-1], *ODD], ids=str)
def test_the_deterministic_gradient_of_the_input_is_that_of_torchvision(convolve, deterministic, case):
    arguments = case.draw()
    wanted = torch.autograd.grad(torchvision.ops.deform_conv2d(*arguments).sum(), arguments[0])
    found = torch.autograd.grad(convolve(*arguments).sum(), arguments[0])
    torch.testing.assert_close(found, wanted, rtol=1e-9, atol=1e-9)


def test_the_deterministic_gradient_of_the_input_follows_bfloat16(operators, deterministic):
    x, offset, weight, _, *steps, mask = ODD[-1].draw(torch.float32)
    halves = (x.bfloat16(), offset, weight.bfloat16(), None, *steps, mask)
    found = run(operators.deform_conv2d, halves)[1]
    wanted = run(torchvision.ops.deform_conv2d, (x, offset, weight, None, *steps, mask))[1]
    assert (found.float() - wanted).norm() < 0.01 * wanted.norm()


@pytest.mark.parametrize(
    ("position", "wrong", "message"),
    [
        (0, torch.zeros(4, 7, 9), "input .* 4 dimensions"),
        (0, torch.zeros(2, 3, 7, 9), "weight .* 3 channels"),
        (0, torch.zeros(2, 4, 7, 9, dtype=torch.int32), "input is torch.int32"),
        (1, torch.zeros(2, 17, 7, 9), r"offset .* \(2, 18, 7, 9\) is needed"),
        (1, torch.zeros(2, 18, 6, 9), r"offset .* \(2, 18, 7, 9\) is needed"),
        (1, torch.zeros(1, 18, 7, 9), r"offset .* \(2, 18, 7, 9\) is needed"),
        (2, torch.zeros(6, 4, 30, 30), "offset|weight"),
        (3, torch.zeros(5), "bias"),
        (4, 0, "stride"),
        (5, (1, -1), "padding"),
        (6, (1, 1, 1), "dilation"),
        (7, torch.zeros(2, 8, 7, 9), "mask"),
    ],
)
def test_errors_name_the_argument(position, wrong, message):
    arguments = list(Case().draw(torch.float32))
    arguments[position] = wrong
    with pytest.raises(ValueError, match=message):
        deform_conv2d(*arguments)
