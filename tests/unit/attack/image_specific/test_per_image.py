"""Attacks that optimize a separate perturbation for every stereo pair."""

from dataclasses import replace

import pytest
import torch

from supcore.attack import PER_IMAGE_ATTACKS, Goal, PerImageAttack, PerImageOptions
from supcore.attack.image_specific.objective import Objective
from supcore.attack.options import per_image_options
from supcore.errors import SupError
from supcore.metrics import target_success
from supcore.networks import StereoNetwork, load_pretrained
from supcore.networks.passes import Passes
from tests.unit.attack.streets import streets

pytestmark = pytest.mark.thorough

EPSILON = 0.02
EVERYTHING = PerImageOptions(
    steps=3,
    alpha_of_epsilon=0.3,
    momentum=0.5,
    diversity_probability=0.5,
    random_start=True,
    restarts=2,
    cosine_weights=True,
)
ADAPTIVE = PerImageOptions(steps=3, random_start=True, restarts=2, adaptive=True)

# What each attack did to the images in three steps of the published length, as one number: a sum with random weights.
# The numbers are from code that agreed with the papers' formulas, written out.
STORED = {
    "fgsm": -0.289,
    "ifgsm": -0.044,
    "mifgsm": -0.035,
    "di2fgsm": 0.105,
    "mdi2fgsm": 0.044,
    "pgd": -0.462,
    "cospgd": -0.709,
    "apgd": -0.366,
}


@pytest.mark.parametrize("name", STORED)
def test_every_attack_gives_the_stored_result(small_network, images, name):
    """With own targets, random starts, diverse inputs, pixel weights and the best of several restarts.

    In units of epsilon and double precision, where rounding turns no sign.
    """
    options = PER_IMAGE_ATTACKS[name]
    if not options.adaptive:
        published = PerImageAttack(small_network, EPSILON, options).alpha
        options = replace(options, alpha_of_epsilon=published / EPSILON, path_of_epsilon=None)
    options = replace(options, steps=min(options.steps, 3))
    attack = PerImageAttack(small_network.double(), EPSILON, options, seed=2)
    clean = torch.stack(images).double()
    change = torch.stack(attack(*clean, [4, 6])) - clean
    weights = torch.randn(clean.shape, generator=torch.Generator().manual_seed(0))
    weighted_sum = float((change * weights).sum())
    assert weighted_sum / EPSILON / clean.numel() ** 0.5 == pytest.approx(STORED[name], abs=0.02)


@pytest.mark.parametrize(
    ("name", "options"), [("toy", EVERYTHING), ("toy", ADAPTIVE), ("deeppruner", replace(EVERYTHING, steps=2))]
)
@pytest.mark.slow
def test_result_does_not_depend_on_the_batch(toy_network, make_small_network, images, name, options):
    """Alone, together or in another order: each pair has its own random numbers and its own best restart.

    Up to rounding, which in double precision turns no sign of a step. DeepPruner draws random numbers itself.
    """
    network = (toy_network if name == "toy" else make_small_network(name, max_disparity=32)).double()
    attack = PerImageAttack(network, EPSILON, options, seed=5)
    left, right = (image.double() for image in images)
    together = attack(left, right, [7, 3])
    swapped = attack(left.flip(0), right.flip(0), [3, 7])
    second_alone = attack(left[1:], right[1:], [3])
    for view in (0, 1):
        torch.testing.assert_close(swapped[view].flip(0), together[view], rtol=0, atol=1e-9)
        torch.testing.assert_close(second_alone[view], together[view][1:], rtol=0, atol=1e-9)


@pytest.mark.parametrize(("name", "path"), [("ifgsm", 4.0), ("mifgsm", 4.0), ("pgd", 2.5), ("cospgd", 2.5)])
@pytest.mark.parametrize("steps", [5, 40])
def test_fewer_steps_go_as_far_as_the_published_ones(toy_network, name, path, steps):
    """In units of epsilon; from the configuration and in Python."""
    for options in (per_image_options(name, steps), replace(PER_IMAGE_ATTACKS[name], steps=steps)):
        attack = PerImageAttack(toy_network, EPSILON, options)
        assert steps * attack.alpha / EPSILON == pytest.approx(path)


def test_one_step_of_a_given_length_keeps_it(toy_network):
    options = replace(PER_IMAGE_ATTACKS["pgd"], steps=5, alpha_of_epsilon=0.1)
    assert PerImageAttack(toy_network, EPSILON, options).alpha == pytest.approx(0.1 * EPSILON)


@pytest.mark.parametrize("name", ["fgsm", "pgd", "apgd"])
def test_an_l2_bound_limits_the_root_mean_square_of_each_view(toy_network, images, name):
    """Single elements change more, which the default bound forbids."""
    options = replace(per_image_options(name, steps=4, norm="l2"), restarts=1)
    gray = [0.25 + image / 2 for image in images]  # nothing is cut off at 0 or 1
    perturbed = PerImageAttack(toy_network, EPSILON, options)(*gray, [0, 1])
    for view, clean in zip(perturbed, gray, strict=True):
        change = view - clean
        root_mean_square = change.square().mean(dim=(1, 2, 3)).sqrt()
        assert (root_mean_square <= EPSILON * (1 + 1e-5)).all()
        assert (root_mean_square > 0.9 * EPSILON).all()
        assert change.abs().max() > 2 * EPSILON


class Noisy(StereoNetwork):
    """Draws noise in every pass, from no seed that an attack could set."""

    def estimate(self, left, right, *, finest_only, **options):
        noise = torch.randn(left.shape)
        return [(noise * (left - 2 * right)).mean(dim=1, keepdim=True)]

    def loss(self, output, target):
        return (output.disparity - target).square().sum()


def test_losses_and_gradients_are_means_over_draws(images):
    views = torch.stack(images, dim=1)
    targets = torch.ones(2, 1, 32, 64)

    def objective(draws):
        return Objective(Passes.of(Noisy()), targets, [0, 1], [torch.Generator()] * 2, PerImageOptions(draws=draws))

    torch.manual_seed(0)
    losses, gradients = zip(*[objective(draws=1).gradients(views) for _ in range(3)], strict=True)
    assert not torch.allclose(losses[0], losses[1])
    torch.manual_seed(0)
    mean_losses, mean_gradients = objective(draws=3).gradients(views)
    torch.testing.assert_close(mean_losses, sum(losses) / 3)
    torch.testing.assert_close(mean_gradients, sum(gradients) / 3)
    torch.manual_seed(0)
    torch.testing.assert_close(objective(draws=3).losses(views), mean_losses)


@pytest.mark.parametrize("name", ["ifgsm", "cospgd", "apgd"])
def test_a_goal_is_approached(name):
    """Of the pixels, few are 6 px nearer without an attack."""
    network = load_pretrained("psmnet", "demo")
    left, right = (views[..., :64, :128] for views in streets(1))
    goal = Goal(shift=6.0)
    target = goal.disparity(network.predict(left, right))
    options = replace(per_image_options(name, steps=6), restarts=1)
    attacked = PerImageAttack(network, EPSILON, options, goal=goal)(left, right, [0])
    before = target_success(network.predict(left, right), target)
    after = target_success(network.predict(*attacked), target)
    assert float(after) > float(before) + 20


@pytest.mark.parametrize("name", ["pgd", "apgd", "stripes"])
def test_snapshots_lead_to_the_same_end(toy_network, images, name):
    options = replace(PER_IMAGE_ATTACKS[name], steps=4)
    attack = PerImageAttack(toy_network, EPSILON, options, seed=1)
    snapshots = attack.snapshots([4, 1], *images, [0, 1])
    assert list(snapshots) == [1, 4]
    for view, alone in zip(snapshots[4], attack(*images, [0, 1]), strict=True):
        assert torch.equal(view, alone)
    with pytest.raises(ValueError, match=r"after steps 1 to 4, got \[5\]"):
        attack.snapshots([5], *images, [0, 1])


def test_a_snapshot_is_the_result_of_an_attack_that_ends_there(toy_network, images):
    """If its steps have the same length."""
    options = PerImageOptions(steps=4, alpha_of_epsilon=0.5, random_start=True)
    snapshot = PerImageAttack(toy_network, EPSILON, options).snapshots([2, 4], *images, [0, 1])[2]
    shorter = PerImageAttack(toy_network, EPSILON, replace(options, steps=2))(*images, [0, 1])
    assert torch.equal(snapshot[0], shorter[0])


def test_a_batch_costs_one_forward_pass_a_step(toy_network, images):
    batch_sizes = []
    toy_network.register_forward_hook(lambda module, views, output: batch_sizes.append(len(views[0])))
    attack = PerImageAttack(toy_network, EPSILON, PerImageOptions(steps=2))
    attack(*images, [0, 1], torch.ones(2, 1, 32, 64))
    assert batch_sizes == [2, 2]


def test_network_that_predicts_nan_is_an_error_that_names_the_image(toy_network, images):
    with torch.no_grad():
        toy_network.aggregation[0][0].weight.fill_(float("nan"))
    attack = PerImageAttack(toy_network, EPSILON, PerImageOptions())
    with pytest.raises(SupError, match="nan on image 12; check weights"):
        attack(*images, [12, 13], torch.ones(2, 1, 32, 64))


def test_every_pair_needs_an_index(toy_network, images):
    attack = PerImageAttack(toy_network, EPSILON, PerImageOptions())
    with pytest.raises(ValueError, match="2 pairs, but 1 image indices"):
        attack(*images, [12])


@pytest.mark.parametrize(
    ("wrong", "message"),
    [
        ({"steps": 0}, "steps"),
        ({"restarts": 0}, "restarts"),
        ({"alpha_of_epsilon": 0.0}, "alpha_of_epsilon"),
        ({"momentum": -1.0}, "momentum"),
        ({"diversity_probability": 1.5}, "diversity_probability"),
        ({"draws": 0}, "draws"),
        ({"norm": "l1"}, "norm must be one of linf, l2"),
        ({"path_of_epsilon": -1.0}, "path_of_epsilon"),
        ({"adaptive": True, "momentum": 0.5}, "remove momentum, alpha_of_epsilon and path_of_epsilon"),
        ({"adaptive": True, "alpha_of_epsilon": 0.1}, "remove momentum, alpha_of_epsilon and path_of_epsilon"),
        ({"adaptive": True, "path_of_epsilon": 3.0}, "remove momentum, alpha_of_epsilon and path_of_epsilon"),
        ({"stripes": True, "draws": 5, "norm": "l2"}, "a stripe search uses no gradients; remove draws, norm"),
    ],
)
def test_impossible_options_are_refused(wrong, message):
    with pytest.raises(ValueError, match=message):
        PerImageOptions(**wrong)


def test_momentum_and_diversity_may_be_one():
    PerImageOptions(momentum=1.0, diversity_probability=1.0)


@pytest.mark.parametrize("epsilon", [0, 1.5, float("nan")])
def test_epsilon_must_be_between_zero_and_one(toy_network, epsilon):
    with pytest.raises(ValueError, match="epsilon must be in"):
        PerImageAttack(toy_network, epsilon, PER_IMAGE_ATTACKS["fgsm"])
