"""The views are realigned if a camera has drifted, and stay untouched otherwise."""

import pytest
import torch
import torch.nn.functional as F

from supcore.networks.guard.alignment import misalignment
from tests.unit.networks.guard.test_guard import drifted, street


def wall(kind, height, disparity=0):
    """A wall of 320 px, whose pattern repeats every 5 or 6 rows, with antialiasing and sensor noise."""
    y = (torch.arange(3 * height)[:, None] + 0.5) / 3
    x = (torch.arange(3 * 320) + 0.5) / 3 + disparity
    if kind == "checkerboard":
        values = 0.15 + 0.7 * ((y // 6 + x // 6) % 2)
    else:
        values = 0.4 + 0.35 * ((y % 5 < 1) | ((x + 7.5 * (y // 5)) % 15 < 1))
    noise = torch.randn(1, 3, height, 320, generator=torch.Generator().manual_seed(disparity))
    return F.avg_pool2d(values[None, None], 3) + noise * 1.5 / 255


@pytest.fixture(scope="module")
def views():
    return street()[:2]


@pytest.mark.parametrize("kind", ["bricks", "checkerboard"])
@pytest.mark.parametrize("disparity", [10, 14, 20])
def test_the_rest_of_the_scene_chooses_between_the_repetitions_of_a_pattern(views, kind, disparity):
    left = torch.cat([wall(kind, 128), views[0]], dim=2)
    right = torch.cat([wall(kind, 128, disparity), views[1]], dim=2)
    assert not misalignment(left, right).any()
    for offset in (2.5, -3.7):
        assert (misalignment(left, drifted(right, offset)) - offset).abs().max() < 0.3


@pytest.mark.parametrize("kind", ["bricks", "checkerboard"])
@pytest.mark.parametrize("disparity", [10, 14, 20])
def test_a_pattern_that_fills_the_views_causes_no_realignment(kind, disparity):
    assert not misalignment(wall(kind, 128), wall(kind, 128, disparity)).any()


def test_black_borders_of_different_heights_cause_no_realignment(views):
    left, right = (0.3 + 0.1 * view for view in views)
    for view, top in (left, 11), (right, 15):
        view[:, :, :top] = 0
        view[:, :, top - 27 :] = 0
    assert not misalignment(left, right).any()


@pytest.mark.parametrize("offset", [0.25, -0.25])
def test_a_stretched_view_is_not_moved_in_favor_of_one_half(views, offset):
    left, right = views
    grid = F.affine_grid(torch.tensor([[[1, 0, 0], [0, 0.96, 0]]]), right.shape, align_corners=False)
    stretched = F.grid_sample(right, grid, "bicubic", "border", align_corners=False)
    assert not misalignment(left, drifted(stretched, offset)).any()


@pytest.mark.parametrize("offset", [7, -7, 8, -9, 10, -11, 12])
def test_a_drift_beyond_the_reach_is_not_taken_for_a_smaller_one(views, offset):
    left, right = views
    assert not misalignment(left, drifted(right, offset)).any()


def test_the_estimate_works_in_float16(views):
    left, right = views
    rows = misalignment(left.half(), drifted(right, 2).half())
    assert rows.dtype == torch.float16
    assert (rows - 2).abs().max() < 0.2


@pytest.mark.parametrize("brightness", [1, 0.25, 0])
def test_a_perturbation_with_an_offset_of_its_own_causes_no_realignment(views, brightness):
    left, right = views
    blocks = torch.rand(1, 1, 34, 27, generator=torch.Generator().manual_seed(0)).round()
    pattern = 0.04 * F.interpolate(blocks, scale_factor=(4, 12))[..., :320]
    perturbed = brightness * left + pattern[:, :, 3:131], brightness * right + pattern[:, :, :128]
    assert not misalignment(*perturbed).any()


def test_the_gradient_of_an_attack_reaches_the_estimate_before_it_takes_effect(views):
    left, right = views
    right = drifted(right, 0.2).requires_grad_()
    rows = misalignment(left, right)
    (gradient,) = torch.autograd.grad(rows.mean(), right)
    assert not rows.any()
    assert misalignment(left, right + 0.02 * gradient.sign()).mean() > 0.3
