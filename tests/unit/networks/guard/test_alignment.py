"""The views are realigned if a camera has drifted, and stay untouched otherwise."""

import pytest
import torch
import torch.nn.functional as F

from supcore.networks.guard.alignment import misalignment
from tests.unit.networks.guard.test_guard import drifted, street


@pytest.mark.parametrize("brightness", [1, 0.25, 0])
def test_a_perturbation_with_an_offset_of_its_own_causes_no_realignment(brightness):
    left, right, _ = street()
    blocks = torch.rand(1, 1, 34, 27, generator=torch.Generator().manual_seed(0)).round()
    pattern = 0.04 * F.interpolate(blocks, scale_factor=(4, 12))[..., :320]
    views = brightness * left + pattern[:, :, 3:131], brightness * right + pattern[:, :, :128]
    assert not misalignment(*views).any()


def test_the_gradient_of_an_attack_reaches_the_estimate_before_it_takes_effect():
    left, right, _ = street()
    right = drifted(right, 0.2).requires_grad_()
    rows = misalignment(left, right)
    (gradient,) = torch.autograd.grad(rows.mean(), right)
    assert not rows.any()
    assert misalignment(left, right + 0.02 * gradient.sign()).mean() > 0.3
