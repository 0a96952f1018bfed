"""One step of the universal attack, untargeted and targeted; the formulas of its rules are in test_step_rules.py."""

import pytest
import torch

from supcore.attack import UniversalAttack
from supcore.attack.options import Goal
from supcore.attack.sup.universal import nearness
from supcore.errors import SupError
from supcore.networks import StereoOutput
from supcore.perturbation import StereoPerturbation
from supcore.utils.validation.inputs import InputError

SIZE = (32, 64)
TILE = (8, 16)
EPSILON = 0.02


@pytest.fixture
def sup():
    return StereoPerturbation(TILE, SIZE, EPSILON)


def both_tiles(sup):
    return torch.stack((sup.left, sup.right))


# ---- what a step moves away from, or leads to ------------------------------------------------------------------------
def test_nearness_pulls_at_pixels_that_have_not_moved_and_counts_only_valid_ones():
    disparity = torch.tensor([10.0, 16.0, 7.0, 9.0]).requires_grad_()
    clean = torch.tensor([10.0, 10.0, 10.0, 0.0])
    nearness(StereoOutput(disparity), clean).backward()
    torch.testing.assert_close(disparity.grad, torch.tensor([1, 1 / 3, 1, 0]) / 9)


def test_each_network_moves_away_from_its_own_prediction_by_the_same_noise(make_small_network, sup, images):
    networks = [make_small_network(seed=seed) for seed in (0, 1)]
    attack = UniversalAttack(networks, sup, 1e-3, torch.Generator().manual_seed(4))
    targets = attack.clean_targets(*images)
    noise = torch.randn(2, 1, *SIZE, generator=torch.Generator().manual_seed(4))
    for network, target in zip(networks, targets, strict=True):
        torch.testing.assert_close(target - network.predict(*images), noise, atol=1e-5, rtol=0)


def test_a_targeted_step_is_the_opposite_of_an_untargeted_one(make_small_network, images):
    """Every network is led to what the goal makes of its own prediction."""
    networks = [make_small_network(seed=seed) for seed in (0, 1)]
    goal = Goal(shift=2.0)
    away = []
    for network in networks:
        target = goal.disparity(network.predict(*images))
        sup = StereoPerturbation(TILE, SIZE, EPSILON)
        UniversalAttack(network, sup, 1e-3).step(*images, target)
        away.append(both_tiles(sup))

    sup = StereoPerturbation(TILE, SIZE, EPSILON)
    attack = UniversalAttack(networks, sup, 1e-3, momentum=0.9, goal=goal)
    attack.step(*images)
    torch.testing.assert_close(both_tiles(sup), -(away[0] + away[1]) / 2, rtol=1e-5, atol=1e-12)

    # Momentum goes on in the same direction.
    first_velocity = attack.velocity.clone()
    attack.step(*images)
    assert (attack.velocity * first_velocity).sum() > 0


# ---- where it starts, and what it draws ------------------------------------------------------------------------------
def test_the_spectral_rule_starts_from_given_tiles(small_network, images, sup):
    """At the bound of the new perturbation; they then count like four steps."""
    given = 0.001 * torch.randn(2, 3, *TILE, generator=torch.Generator().manual_seed(0))
    sup.left, sup.right = given
    attack = UniversalAttack(small_network, sup)
    torch.testing.assert_close(both_tiles(sup), EPSILON * given.sign())
    torch.testing.assert_close(attack.velocity.abs().sum(dim=(1, 2, 3)), torch.full((2,), 4.0))
    attack.step(*images)
    has_same_sign = (both_tiles(sup) * given) > 0
    assert has_same_sign.float().mean() > 0.6


def test_a_network_that_draws_random_numbers_draws_from_the_generator_of_the_attack(make_small_network, images):
    """PatchMatch starts afresh in every step, and the same seed gives the same step."""
    network = make_small_network("deeppruner", max_disparity=32)
    target = torch.full((2, 1, *SIZE), 8.0)

    def losses(seed):
        sup = StereoPerturbation(TILE, SIZE, EPSILON)
        attack = UniversalAttack(network, sup, 1e-9, torch.Generator().manual_seed(seed))
        return [float(attack.step(*images, target)) for _ in range(2)]

    first = losses(0)
    assert losses(0) == first
    assert first[0] != first[1]
    assert losses(1) != first


# ---- errors ----------------------------------------------------------------------------------------------------------
@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"alpha": 0}, "alpha must be positive"),
        ({"alpha": -1e-4}, "alpha must be positive"),
        ({"alpha": float("nan")}, "alpha must be positive"),
        ({"momentum": -0.1}, r"momentum must be in \[0, 1\]"),
        ({"momentum": 1.5}, r"momentum must be in \[0, 1\]"),
        ({"momentum": float("nan")}, r"momentum must be in \[0, 1\]"),
        ({"step_rule": "Sign"}, "step_rule must be one of spectral, clip, got 'Sign'"),
        ({"step_rule": "sign"}, "sign was removed; use .* or supcore 0.14.0"),
        ({"alpha": None, "step_rule": "clip"}, "step_rule 'clip' needs a step size, alpha"),
        ({"network": []}, "no network"),
    ],
)
def test_impossible_options_are_refused(small_network, sup, options, message):
    possible = {"network": small_network, "perturbation": sup, "alpha": 1e-3, "momentum": 1}
    with pytest.raises(ValueError, match=message):
        UniversalAttack(**{**possible, **options})


@pytest.mark.parametrize("wrong", [{}, {"shift": 5.0, "scale": 0.5}, {"scale": 0.0}, {"shift": float("nan")}])
def test_impossible_goals_are_refused(wrong):
    with pytest.raises(ValueError, match="shift"):
        Goal(**wrong)


def test_an_untargeted_sup_has_no_goal():
    assert Goal.of(None) is None


def test_images_to_optimize_on_must_hold_a_tile(small_network):
    image = torch.rand(1, 3, 8, 64)
    attack = UniversalAttack(small_network, StereoPerturbation((16, 32), SIZE, EPSILON), 1e-3)
    with pytest.raises(SupError, match="images of 8x64 are smaller than the tile, 16x32"):
        attack.step(image, image)


@pytest.mark.parametrize("sides", [(41, 64), (32, 73), (33, 97)])
def test_a_step_on_tiles_that_are_cut_off_follows_the_mean_gradient_of_each_element(small_network, sides):
    """The gradient of the tile itself is the sum over all places of an element."""
    left, right = torch.rand(2, 1, 3, *sides, generator=torch.Generator().manual_seed(0))
    target = small_network.predict(left, right) + 2
    sup = StereoPerturbation((16, 32), sides, epsilon=1)
    tile = sup.left.requires_grad_()
    (summed,) = torch.autograd.grad(small_network.loss(small_network(*sup(left, right)), target), tile)
    (places,) = torch.autograd.grad(sup.tiled(tile, *sides).sum(), tile)
    assert places.min() < places.max()

    sup = StereoPerturbation((16, 32), sides, epsilon=1)
    UniversalAttack(small_network, sup, alpha=1.0, step_rule="clip").step(left, right, target)
    torch.testing.assert_close(sup.left, summed / places, rtol=1e-3, atol=1e-4 * float(summed.abs().max()))


def test_stored_predictions_of_another_size_are_refused(small_network, sup, images):
    attack = UniversalAttack(small_network, sup, 1e-3)
    with pytest.raises(InputError, match="clean"):
        attack.step(*images, clean=[torch.ones(2, 1, 16, 64)])
