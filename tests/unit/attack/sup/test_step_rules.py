"""The step rules of the universal attack, each against its formula, written out."""

from typing import get_args

import pytest
import torch

from supcore.attack import UniversalAttack
from supcore.attack.options import StepRule
from supcore.attack.sup.step_rules import STEP_RULES, emphasize_waves
from supcore.perturbation import StereoPerturbation
from tests.toy_network import build_toy

SIZE = (32, 64)
TILE = (8, 16)
EPSILON = 0.02


@pytest.fixture
def sup():
    return StereoPerturbation(TILE, SIZE, EPSILON)


# ---- the formulas ----------------------------------------------------------------------------------------------------
def loss_and_gradients(network, tiles, images, objective):
    """The objective under the tiles, and its gradients by both images, 2×3×H×W, summed over the batch."""
    views = [image.clone().requires_grad_() for image in images]
    perturbed = []
    for view, tile in zip(views, tiles, strict=True):
        total = view + tile.repeat(1, 4, 4)
        is_allowed = (total >= 0) & (total <= 1)
        perturbed.append(torch.where(is_allowed, total, total.detach().clamp(0, 1)))
    loss = objective(network, network(*perturbed))
    gradients = [gradient.sum(0) for gradient in torch.autograd.grad(loss, views)]
    return float(loss.detach()), torch.stack(gradients)


def clipped_gradients(gradients, step_rule, alpha):
    """Each view's gradient within the limits of the rule: alpha, or three times the median size."""
    clipped = []
    for view in gradients:
        median = view[view != 0].abs().median()
        limit = alpha if step_rule == "clip" else 3 * median
        clipped.append(view.clamp(-limit, limit))
    return torch.stack(clipped)


def direction(gradients, step_rule, alpha=None):
    """The clipped gradients, averaged over the tiles; ``spectral`` divides each view by its L1 norm."""
    clipped = clipped_gradients(gradients, step_rule, alpha)
    tiles = []
    for row in clipped.split(TILE[0], dim=2):
        tiles += row.split(TILE[1], dim=3)
    mean = torch.stack(tiles).mean(dim=0)
    if step_rule == "clip":
        return mean
    return mean / mean.abs().sum(dim=(1, 2, 3), keepdim=True)


# ---- the tests -------------------------------------------------------------------------------------------------------
def test_every_rule_of_the_options_is_there():
    assert (*STEP_RULES, "multistart") == get_args(StepRule)


def test_steps_on_several_networks_follow_the_paper(images, sup):
    """Two steps with momentum, in double precision."""
    step_rule, alpha = "clip", 0.003
    networks = [build_toy(seed=seed).double() for seed in (0, 1)]
    images = [view.double() for view in images]
    target = 15 * torch.rand(2, 1, *SIZE, generator=torch.Generator().manual_seed(0), dtype=torch.float64)
    attack = UniversalAttack(networks, sup, alpha, step_rule=step_rule, momentum=0.7)

    def training_loss(network, output):
        return network.loss(output, target)

    tiles = torch.zeros(2, 3, *TILE, dtype=torch.float64)
    velocity = torch.zeros_like(tiles)
    for _ in range(2):
        first_loss, first_gradients = loss_and_gradients(networks[0], tiles, images, training_loss)
        second_loss, second_gradients = loss_and_gradients(networks[1], tiles, images, training_loss)
        assert float(attack.step(*images, target)) == pytest.approx((first_loss + second_loss) / 2, rel=1e-9)

        share_beyond_alpha = (torch.stack((first_gradients, second_gradients)).abs() > alpha).double().mean()
        assert attack.clipped_fraction == pytest.approx(float(share_beyond_alpha), abs=1e-6)
        assert 0.1 < share_beyond_alpha < 0.9  # else this would not show that it clips

        first_direction = direction(first_gradients, step_rule, alpha)
        second_direction = direction(second_gradients, step_rule, alpha)
        velocity = 0.7 * velocity + (first_direction + second_direction) / 2
        tiles = (tiles + velocity).clamp(-EPSILON, EPSILON)
        torch.testing.assert_close(torch.stack((sup.left, sup.right)), tiles, rtol=1e-6, atol=1e-6 * alpha)


def test_the_spectral_rule_follows_the_strongest_waves_of_all_directions(images, sup):
    """Three steps, in double precision; the first gives the gradient at zero."""
    network = build_toy().double()
    images = [view.double() for view in images]
    clean = network.predict(*images)

    def nearness(_, output):
        change = (output.disparity - clean) / 3
        gain = torch.log(1 + torch.where(change < 0, 0, change))
        return torch.where(change < 0, change, gain).mean()

    attack = UniversalAttack(network, sup)
    tiles = torch.zeros(2, 3, *TILE, dtype=torch.float64)
    velocity = torch.zeros_like(tiles)
    for _ in range(3):
        loss, gradients = loss_and_gradients(network, tiles, images, nearness)
        assert float(attack.step(*images)) == pytest.approx(loss, abs=1e-9)
        velocity = 0.95 * velocity + direction(gradients, "spectral")
        tiles = EPSILON * emphasize_waves(velocity).sign()
        torch.testing.assert_close(torch.stack((sup.left, sup.right)), tiles.to(sup.left.dtype))


def test_a_wave_of_half_the_amplitude_shrinks_by_the_square_root_of_a_half():
    """In each view by itself, whatever its colors; the strongest wave keeps its amplitude and place."""
    x = torch.arange(32) * torch.pi / 16
    strong = torch.cos(3 * x + 1).expand(8, -1)
    weak = torch.sin(5 * x).expand(8, -1)
    left = torch.stack((2 * strong + weak, 2 * strong + weak, 0 * weak))
    right = 7 * strong.expand(3, -1, -1)
    emphasized = emphasize_waves(torch.stack((left, right)))
    torch.testing.assert_close(emphasized[0, 0], 2 * strong + weak * 0.5**0.5, atol=1e-5, rtol=0)
    torch.testing.assert_close(emphasized[1], right, atol=1e-5, rtol=0)


def test_emphasized_waves_of_zero_are_zero():
    assert emphasize_waves(torch.zeros(2, 3, 4, 4)).abs().max() == 0
