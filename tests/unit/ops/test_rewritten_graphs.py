"""A recorded graph computes the same after it is rewritten for the kernels, with its patterns and near misses."""

import pytest
import torch
import torch.nn.functional as F

from supcore.networks.onnx.rewriting import rewrite
from supcore.networks.onnx.tracing import recorded

ROWS = torch.arange(6).view(-1, 1, 1)
COLUMNS = torch.arange(10).view(-1, 1) - torch.arange(3)  # some count from the end


def interpolated(right, share):
    lower = right[ROWS, COLUMNS - 1]
    return lower + (right[ROWS, COLUMNS] - lower) * share


SAMPLES = {
    "gathered": (lambda right: right[ROWS, COLUMNS], True),
    "interpolated": (lambda right: interpolated(right, right[..., :3, None].sigmoid()), True),
    "a share for each channel": (lambda right: interpolated(right, right[:, :, None].sigmoid()), False),
    "mixed channels": (lambda right: right[ROWS, COLUMNS].permute(0, 1, 3, 2).reshape(6, 10, 3, 5), False),
}


@pytest.mark.usefixtures("instructions")
@pytest.mark.parametrize("name", SAMPLES)
def test_results_and_gradients_stay(name):
    sample, is_fused = SAMPLES[name]
    torch.manual_seed(0)
    first, second, bias = torch.randn(5, 3, 3, 3), torch.randn(5, 3, 1, 1), torch.randn(5)

    def volume(*views):
        features = [
            F.leaky_relu_(F.conv2d(view, first, bias, padding=1) + F.conv2d(view, second), 0.2) for view in views
        ]
        left, right = (each.squeeze(0).permute(1, 2, 0) for each in features)
        return [(left.unsqueeze(2) - sample(right)).abs().sum(3)]

    noise = list(torch.rand(2, 1, 3, 6, 10))
    module = recorded(volume, noise)
    rewrite(module, noise)
    called = [getattr(node.target, "__name__", "") for node in module.graph.nodes]
    assert (called.count("convolve"), "distances" in called) == (4, is_fused)

    views = torch.randn(2, 1, 3, 6, 10, requires_grad=True)
    (fast,), (plain,) = module(*views), volume(*views)
    torch.testing.assert_close(fast, plain, rtol=1e-4, atol=1e-4)
    gradients = [torch.autograd.grad(result.sum(), views) for result in (fast, plain)]
    torch.testing.assert_close(*gradients, rtol=1e-4, atol=1e-3)


@pytest.mark.parametrize("shift", [0, -4, 1])
def test_repetitions_and_indices_beyond_either_end_give_the_same(shift):
    def gathered(values, indices):
        return [values.repeat(2, 1, 2)[:, indices % 3]]

    inputs = [torch.rand(1, 3, 4), torch.arange(3)]
    module = recorded(gathered, inputs)
    rewrite(module, inputs)
    assert {"_repeated", "_wrapped"} <= {getattr(node.target, "__name__", "") for node in module.graph.nodes}
    inputs[1] = torch.arange(3) + shift
    assert torch.equal(module(*inputs)[0], gathered(*inputs)[0])
