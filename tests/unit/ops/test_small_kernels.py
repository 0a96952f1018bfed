"""The kernels of the smallest networks against PyTorch in float64: values, gradients and second derivatives."""

from functools import partial

import pytest
import torch
import torch.nn.functional as F
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from supcore.networks.architectures.anynet import _propagate_normalized
from supcore.networks.fast.distance_volume import distances_around
from supcore.networks.layers.cascade import candidates_around, l1_distance
from supcore.ops.frozen.convolution import RELU
from supcore.ops.frozen.planar import PlanarConvolution
from supcore.ops.maps import enlarged, propagated
from supcore.ops.row_distances import Rows, plain_distances, row_distances


def derivatives(function, inputs):
    inputs = [tensor.clone().requires_grad_() for tensor in inputs]
    output = function(*inputs)
    first = torch.autograd.grad(output.square().sum(), inputs, retain_graph=True)
    again = torch.autograd.grad(output.square().sum(), inputs, create_graph=True)
    second = torch.autograd.grad(sum(gradient.square().sum() for gradient in again), inputs)
    return [output.detach(), *first, *second]


def assert_same(fast, plain, *inputs):
    computed = derivatives(fast, inputs)
    for value, exact in zip(computed, derivatives(plain, [tensor.double() for tensor in inputs]), strict=True):
        assert (value - exact).norm() <= 1e-4 * exact.norm() + 1e-6
    threads = torch.get_num_threads()
    torch.set_num_threads(threads + 2)
    try:
        with_more_threads = derivatives(fast, inputs)
    finally:
        torch.set_num_threads(threads)
    count = 1 + len(inputs)  # the values and the first derivatives
    assert all(map(torch.equal, computed[:count], with_more_threads[:count], strict=True))


@settings(max_examples=40, derandomize=True, deadline=None, suppress_health_check=list(HealthCheck))
@given(st.data())
def test_planar_convolutions(instructions, data):
    torch.manual_seed(0)
    inputs, outputs = data.draw(st.tuples(st.integers(1, 5), st.integers(1, 9)))
    taps = data.draw(st.sampled_from([3, 1, 2, 5]))
    depth = data.draw(st.sampled_from([(), (5,)]))
    sides = (*depth, data.draw(st.integers(5, 19)), data.draw(st.integers(5, 150)))
    stride = (1,) * len(depth) + data.draw(st.tuples(st.integers(1, 3), st.integers(1, 3)))
    padding = (data.draw(st.integers(0, taps - 1)),) * len(sides)
    activation = data.draw(st.sampled_from([RELU, None]))
    weight, bias = torch.randn(outputs, inputs, *[taps] * len(sides)), torch.randn(outputs)
    input = torch.randn(2, inputs, *sides)

    def plain(values):
        output = (F.conv3d if depth else F.conv2d)(values, weight.double(), bias.double(), stride, padding)
        return output.relu() if activation else output

    convolution = PlanarConvolution(weight, bias, stride, padding, (1,) * len(sides), False, instructions)
    assert_same(partial(convolution, size=plain(input.double()).shape[2:], activation=activation), plain, input)


@pytest.mark.parametrize(("channels", "interpolates"), [(3, True), (16, False), (21, True)])
def test_distances_between_rows(instructions, channels, interpolates):
    torch.manual_seed(0)
    rows = Rows(torch.randint(11, (90,)), *torch.randint(17, (2, 90)))
    inputs = [torch.randn(11, channels), torch.randn(17, channels), *[torch.rand(90)] * interpolates]

    def fast(left, right, share=None):
        return row_distances(rows, left, right, share, instructions)

    assert_same(fast, partial(plain_distances, rows), *inputs)
    rows.lower[:2] = torch.tensor([-1, 17])
    assert fast(*inputs)[:3].isnan().tolist() == [True, True, False]


@pytest.mark.parametrize("align_corners", [False, True])
@pytest.mark.usefixtures("instructions")
def test_the_volume_around_a_map_is_that_of_grid_sample(align_corners):
    torch.manual_seed(0)
    left, right = torch.randn(2, 2, 3, 6, 13)
    disparity = 6 * torch.randn(2, 1, 6, 13)  # beyond both borders
    expected = l1_distance(left, candidates_around(right, disparity, align_corners))
    torch.testing.assert_close(distances_around(left, right, disparity, 2, align_corners), expected, atol=1e-4, rtol=0)


@pytest.mark.parametrize("sides", [(1, 1), (3, 7)])
def test_enlarging(instructions, sides):
    torch.manual_seed(0)
    plain = partial(F.interpolate, size=(12, 27), mode="bilinear")
    assert_same(partial(enlarged, size=(12, 27), instructions=instructions), plain, torch.randn(2, 2, *sides))


def test_propagation(instructions):
    torch.manual_seed(0)
    fast = partial(propagated, plain=_propagate_normalized, instructions=instructions)
    assert_same(fast, _propagate_normalized, torch.randn(2, 10, 5, 7), torch.randn(2, 30, 5, 7))
