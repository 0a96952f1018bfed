"""The kernels of frozen convolutions against PyTorch's convolution in float64, for every instruction set here."""

import random

import pytest
import torch
import torch.nn.functional as F

from supcore.ops.allocation import SMALL
from supcore.ops.convolution_kernels import Method
from supcore.ops.frozen.convolution import ELU, RELU, Activation, FrozenConvolution

CHANNELS = (1, 2, 3, 4, 5, 8, 9, 16, 17, 31, 40, 65)


def random_case(seed, instructions):
    """A convolution, its input in some layout, and PyTorch's function for it."""
    draw = random.Random(seed)
    torch.manual_seed(seed)
    axes = draw.choice((2, 3))

    def per_axis(*values):
        return tuple(draw.choice(values) for _ in range(axes))

    is_transposed = draw.random() < 0.4
    kernel, stride = (per_axis(3), per_axis(1)) if seed % 2 else (per_axis(1, 2, 3, 4), per_axis(1, 2, 3))
    padding, dilation = per_axis(0, 1, 1, 2, 5), per_axis(1, 1, 1, 2, 3)
    sides = (*per_axis(1, 2, 3, 4, 6, 11)[1:], draw.choice((1, 3, 7, 12, 32, 37)))
    inputs, outputs = draw.choice(CHANNELS), draw.choice(CHANNELS)
    weight = torch.randn(outputs, inputs, *kernel) / (inputs * kernel[0] ** axes) ** 0.5
    bias = torch.randn(outputs) if draw.random() < 0.7 else None
    input = torch.randn(draw.choice((0, 1, 1, 1, 2, 2, 3)), inputs, *sides)
    if draw.random() < 0.5:  # a view with gaps
        input = input.repeat_interleave(2, -1).movedim(1, -1).contiguous().movedim(-1, 1)[..., ::2]
    extra = [draw.randrange(step) if is_transposed else 0 for step in stride]

    def expected(values):
        exact_weight = (weight.transpose(0, 1) if is_transposed else weight).double().contiguous()
        exact_bias = None if bias is None else bias.double()
        settings = (stride, padding, dilation, is_transposed, extra, 1)
        return torch.convolution(values.contiguous(), exact_weight, exact_bias, *settings)

    for side, taps, step, zeros, distance in zip(sides, kernel, stride, padding, dilation, strict=True):
        reach = distance * (taps - 1) - 2 * zeros
        if ((side - 1) * step + reach if is_transposed else side - reach - 1) < 0:  # no output
            return random_case(seed + 1000, instructions)
    return FrozenConvolution(weight, bias, stride, padding, dilation, is_transposed, instructions), input, expected


def test_results_and_gradients_are_pytorchs(instructions):
    methods = set()
    for seed in range(150):
        convolution, input, expected = random_case(seed, instructions)
        activation = (None, RELU, ELU, Activation("leaky_relu", 0.2), None)[seed % 5]
        exact_input = input.double().requires_grad_()
        exact = expected(exact_input)
        shortcut = torch.randn(exact.shape) if seed % 3 == 0 else None
        exact_shortcut = torch.zeros_like(exact) if shortcut is None else shortcut.double()
        sums = exact + exact_shortcut.requires_grad_()
        exact = sums if activation is None else activation.in_place(sums.clone())
        grad = torch.randn(exact.shape) * (sums.abs() > 1e-4)  # nearer to a kink, rounding decides the slope
        exact_gradients = torch.autograd.grad(exact, (exact_input, exact_shortcut), grad.double())

        arguments = [tensor.requires_grad_() for tensor in (input, shortcut) if tensor is not None]
        output = convolution(input, exact.shape[2:], shortcut, activation)
        gradients = torch.autograd.grad(output, arguments, grad)
        for found, reference in zip((output, *gradients), (exact, *exact_gradients), strict=False):
            assert found.shape == reference.shape, seed
            assert (found - reference).norm() <= 5e-6 * reference.norm() + 1e-6 * reference.numel() ** 0.5, seed
        methods |= {(convolution.method, input.dim(), convolution.is_transposed)}
    assert len(methods) == len(Method) * 2 * 2


def layer(instructions, inputs=8, outputs=8, axes=2):
    torch.manual_seed(0)
    ones = (1,) * axes
    return FrozenConvolution(
        torch.randn(outputs, inputs, *(3,) * axes) / 8, None, ones, ones, ones, False, instructions
    )


@pytest.mark.parametrize("axes", [2, 3])
@pytest.mark.parametrize(("inputs", "outputs"), [(16, 24), (3, 24), (16, 1)])
def test_bytes_depend_neither_on_threads_nor_on_the_batch(instructions, axes, inputs, outputs):
    convolution = layer(instructions, inputs, outputs, axes)
    input = torch.randn(2, inputs, *(5, 18, 23)[-axes:])
    threads = torch.get_num_threads()
    try:
        torch.set_num_threads(3)
        together = convolution(input, input.shape[2:])
        torch.set_num_threads(1)
        assert torch.equal(convolution(input[1:], input.shape[2:]), together[1:])
    finally:
        torch.set_num_threads(threads)


def test_elu_is_exact_to_the_last_digits(instructions):
    identity = FrozenConvolution(torch.ones(1, 1, 1, 1), None, (1, 1), (0, 0), (1, 1), False, instructions)
    values = torch.cat((-torch.logspace(-20, 3, 2000), torch.tensor([-1e30, 0, 5, 1e30]))).view(1, 1, 1, -1)
    found = identity(values, values.shape[2:], None, ELU)
    exact = torch.where(values > 0, values, values.double().expm1())  # the ELU of PyTorch 2.4 loses digits near 0
    torch.testing.assert_close(found.double(), exact, rtol=3e-7, atol=0)


@pytest.mark.parametrize("activation", [None, RELU, ELU, Activation("leaky_relu", 0.1)])
def test_no_activation_hides_nan(instructions, activation):
    input = torch.zeros(1, 8, 6, 6)
    input[0, 0, 2, 2] = torch.nan
    assert layer(instructions)(input, (6, 6), None, activation)[0, :, 1:4, 1:4].isnan().all()


@pytest.mark.parametrize("activation", [RELU, ELU])
def test_gradients_have_gradients(instructions, activation):
    convolution = layer(instructions)
    input = torch.randn(1, 8, 5, 7, requires_grad=True)
    results = []
    plain = activation.in_place(F.conv2d(input, convolution.weight, padding=1))
    for output in (convolution(input, (5, 7), None, activation), plain):
        (first,) = torch.autograd.grad(output.square().sum(), input, create_graph=True)
        results += torch.autograd.grad(first.square().sum(), input)
    torch.testing.assert_close(*results, rtol=1e-4, atol=1e-3)


@pytest.mark.parametrize(
    ("input", "shortcut"),
    [
        (torch.zeros(1, 7, 4, 4), None),
        (torch.zeros(1, 8, 4, 4, 4), None),
        (torch.zeros(1, 8, 4, 4).half(), None),
        (torch.zeros(1, 8, 4, 4), torch.zeros(1, 8, 1, 4)),
    ],
)
def test_tensors_that_are_too_small_are_refused(input, shortcut):
    with pytest.raises(ValueError, match="convolution: the"):
        layer("avx2")(input, (4, 4), shortcut)


@pytest.mark.parametrize("sides", [(180, 200), (5, 70, 100)])
def test_a_large_result_is_a_tensor_like_any_other(instructions, sides):
    convolution = layer(instructions, axes=len(sides))
    input = torch.randn(2, 8, *sides, requires_grad=True)
    ones = (1,) * len(sides)
    expected = torch.convolution(input, convolution.weight, convolution.bias, ones, ones, ones, False, [0], 1).relu()

    output = convolution(input, sides, activation=RELU)
    assert output.nbytes > SMALL
    assert output.data_ptr() % 64 == 0
    assert output.movedim(1, -1).is_contiguous()
    torch.testing.assert_close(output, expected, atol=1e-3, rtol=0)

    grad = (expected > 1e-2).float()
    (gradient,) = torch.autograd.grad(output.mul_(2), input, grad)  # a view could not be changed in place
    torch.testing.assert_close(gradient, torch.autograd.grad(2 * expected, input, grad)[0], atol=1e-3, rtol=0)
