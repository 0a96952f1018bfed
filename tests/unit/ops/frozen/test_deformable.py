"""The kernels of deformable convolutions with frozen weights against torchvision's operator in float64."""

import random

import pytest
import torch
from torchvision.ops import deform_conv2d

from supcore.ops.deform_conv import VARIABLE
from supcore.ops.frozen.convolution import ELU, RELU, FrozenConvolution
from supcore.ops.frozen.deformable import convolve_deformably, replaces_operator


def random_case(seed, instructions):
    torch.manual_seed(seed)
    draw = random.Random(seed)
    groups = draw.choice([1, 2])
    inputs, outputs = groups * draw.choice([1, 5, 16, 19]), draw.choice([1, 8, 35])
    stride, padding, dilation = ((draw.choice(values), draw.choice(values)) for values in ([1, 2], [0, 1, 2], [1, 2]))
    bias = torch.randn(outputs) if seed % 2 else None
    plain = FrozenConvolution(torch.randn(outputs, inputs, 3, 3), bias, stride, padding, dilation, False, instructions)
    input = torch.randn(2, inputs, 6, draw.choice([7, 110]))
    size = torch.nn.functional.conv2d(input, plain.weight, None, stride, padding, dilation).shape[2:]
    # Eighths of a cell, and never a whole one, where rounding would decide the slope. Some lie far outside.
    maps = (torch.randn(2, 27 * groups, *size).pow(3) * 8).round() / 8 + 1 / 16
    return plain, input, maps / 4, torch.randn(2, outputs, *size)


def test_results_and_gradients_are_torchvisions(instructions):
    for seed in range(24):
        plain, *tensors = random_case(seed, instructions)
        activation = (None, ELU, RELU)[seed % 3]
        input, maps, shortcut = exact_tensors = [tensor.double().requires_grad_() for tensor in tensors]
        offsets, logits = (4 * maps).split(2 * maps.shape[1] // 3, dim=1)
        bias = None if plain.bias is None else plain.bias.double()
        settings = (plain.stride, plain.padding, plain.dilation)
        sums = deform_conv2d(input, offsets, plain.weight.double(), bias, *settings, 2 * logits.sigmoid()) + shortcut
        exact = sums if activation is None else activation.in_place(sums.clone())
        grad = torch.randn(exact.shape) * (sums.abs() > 1e-3)
        exact_gradients = torch.autograd.grad(exact, exact_tensors, grad.double())

        input, maps, shortcut = (tensor.requires_grad_() for tensor in tensors)
        output = convolve_deformably(plain, input, maps, gain=4, shortcut=shortcut, activation=activation)
        gradients = torch.autograd.grad(output, tensors, grad)
        for found, reference in zip((output, *gradients), (exact, *exact_gradients), strict=True):
            assert (found - reference).norm() <= 5e-6 * reference.norm(), seed


@pytest.mark.parametrize("channel", [0, 1, -1])
def test_an_offset_or_a_logit_that_is_no_number_shows_in_its_pixel_alone(instructions, channel):
    plain, input, maps, _ = random_case(0, instructions)
    maps[0, channel, 0, 1] = torch.nan
    assert convolve_deformably(plain, input, maps).isnan().any(1).nonzero().tolist() == [[0, 0, 1]]


def test_maps_that_do_not_fit_are_refused(instructions):
    plain, input, maps, _ = random_case(0, instructions)
    for wrong in (maps[:1], maps[:, 1:]):
        with pytest.raises(ValueError, match="maps"):
            convolve_deformably(plain, input, wrong)


def test_second_derivatives_agree_with_a_finite_difference(instructions):
    grid = torch.zeros(1, 1, 1, 2, requires_grad=True)
    sampled = torch.nn.functional.grid_sample(torch.ones(1, 1, 2, 2), grid, align_corners=True)
    try:
        torch.autograd.grad(sampled, grid, create_graph=True)[0].sum().backward()
    except RuntimeError:
        pytest.skip("this PyTorch has no second derivative of grid_sample")
    plain, *tensors = random_case(1, instructions)
    directions = [torch.randn_like(tensor) for tensor in tensors]
    settings = (plain.weight.double(), plain.bias.double(), plain.stride, plain.padding, plain.dilation)

    def exact_gradients(step):
        moved = [(a.double() + step * b.double()).requires_grad_() for a, b in zip(tensors, directions, strict=True)]
        input, maps, shortcut = moved
        offsets, logits = (4 * maps).split(2 * maps.shape[1] // 3, dim=1)
        sums = deform_conv2d(input, offsets, *settings, 2 * logits.sigmoid()) + shortcut
        return torch.autograd.grad(torch.nn.functional.elu(sums).square().sum(), moved)

    expected = [(a - b) / 2e-8 for a, b in zip(exact_gradients(1e-8), exact_gradients(-1e-8), strict=True)]
    input, maps, shortcut = (tensor.requires_grad_() for tensor in tensors)
    output = convolve_deformably(plain, input, maps, gain=4, shortcut=shortcut, activation=ELU)
    gradients = torch.autograd.grad(output.square().sum(), tensors, create_graph=True)
    for found, reference in zip(torch.autograd.grad(gradients, tensors, directions), expected, strict=True):
        assert (found - reference).norm() < 1e-3 * reference.norm()


def test_the_operator_stays_for_gradients_on_many_threads_and_if_the_user_asks_for_pytorch(monkeypatch):
    monkeypatch.delenv(VARIABLE, raising=False)
    input = torch.zeros(1, 4, 3, 3, requires_grad=True)
    threads = torch.get_num_threads()
    try:
        torch.set_num_threads(3)
        assert replaces_operator(input, groups=2)
        assert not replaces_operator(input, groups=1)
        assert replaces_operator(input.detach(), groups=1)
    finally:
        torch.set_num_threads(threads)
    monkeypatch.setenv(VARIABLE, "torch")
    assert not replaces_operator(input.detach(), groups=2)
