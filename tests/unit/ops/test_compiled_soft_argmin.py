"""The kernel of the soft-argmin against its formula in float64, for every instruction set here."""

import random

import pytest
import torch
import torch.nn.functional as F

from supcore.ops.compiled_soft_argmin import compiled_soft_argmin


def interpolation(coarse, fine, align_corners=False):
    return F.interpolate(torch.eye(coarse)[None], fine, mode="linear", align_corners=align_corners)[0].t()


def formula(logits, depths, rows):
    enlarged = torch.einsum("Dd,Hh,ndhw->nDHw", depths.double(), rows.double(), logits)
    candidates = torch.arange(len(depths)).view(-1, 1, 1)
    return (enlarged.softmax(dim=1) * candidates).sum(dim=1, keepdim=True)


def result_and_gradient(function, logits, *arguments):
    logits = logits.detach().requires_grad_()
    disparity = function(logits, *arguments)
    grad = torch.arange(disparity.numel()).double().cos().view_as(disparity).to(disparity.dtype)
    return disparity.detach(), torch.autograd.grad(disparity, logits, grad)[0]


def test_results_and_gradients_are_those_of_the_formula(instructions):
    for seed in range(100):
        draw = random.Random(seed)
        torch.manual_seed(seed)
        batch, columns = draw.choice((0, 1, 1, 2, 3)), draw.choice((1, 3, 8, 16, 17, 37))
        align_corners = draw.random() < 0.5
        depths = interpolation(draw.choice((1, 2, 5, 12)), draw.choice((1, 3, 7, 48)), align_corners)
        rows = interpolation(draw.choice((1, 2, 3, 6)), draw.choice((1, 4, 11, 24)), align_corners)
        logits = 4 * torch.randn(batch, depths.shape[1], rows.shape[1], 2 * columns)[..., ::2]  # a view with gaps
        found = result_and_gradient(compiled_soft_argmin, logits, depths, rows, instructions)
        expected = result_and_gradient(formula, logits.double(), depths, rows)
        torch.testing.assert_close(found, expected, rtol=1e-5, atol=1e-4, check_dtype=False, msg=f"seed {seed}")


@pytest.mark.parametrize("logit", [1000.0, -1000.0, float("nan")])
def test_large_logits_do_not_overflow_and_nan_shows(instructions, logit):
    logits = torch.zeros(1, 4, 1, 3)
    logits[0, 2, 0, 1] = logit
    matrices = (interpolation(4, 16, align_corners=True), interpolation(1, 2))
    found = result_and_gradient(compiled_soft_argmin, logits, *matrices, instructions)
    expected = result_and_gradient(formula, logits.double(), *matrices)
    torch.testing.assert_close(found, expected, check_dtype=False, equal_nan=True)


def test_bytes_do_not_depend_on_threads(instructions):
    torch.manual_seed(0)
    arguments = (torch.randn(2, 12, 6, 70), interpolation(12, 48), interpolation(6, 24), instructions)
    threads = torch.get_num_threads()
    results = []
    for count in (1, 3):
        torch.set_num_threads(count)
        results.append(result_and_gradient(compiled_soft_argmin, *arguments))
    torch.set_num_threads(threads)
    torch.testing.assert_close(*results, rtol=0, atol=0)


@pytest.mark.parametrize("logits", [torch.zeros(1, 3, 2, 5), torch.zeros(1, 4, 2, 5, dtype=torch.float16)])
def test_logits_that_are_too_small_are_refused(logits):
    with pytest.raises(ValueError, match="soft-argmin"):
        compiled_soft_argmin(logits, interpolation(4, 16), interpolation(2, 8), "avx2")
