"""The errors on held-out pairs while a SUP is optimized."""

import pytest

from supcore.attack.options import Goal
from supcore.attack.sup.validation import SupValidator
from supcore.metrics import d1_error, end_point_error, target_success
from supcore.perturbation import StereoPerturbation
from supcore.utils.runtime.seeding import torch_generator

pytestmark = pytest.mark.thorough


@pytest.fixture
def networks(make_small_network):
    return [make_small_network(seed=seed) for seed in (0, 1)]


@pytest.fixture
def pairs(make_pairs):
    """Pair 1 has no ground truth, and counts for the errors against clean predictions only."""
    return make_pairs(3, seed=2, without_truth=(1,))


@pytest.fixture
def sup():
    return StereoPerturbation.random_signs((8, 16), (32, 64), 0.02, torch_generator(0, "sup"))


def written_out(networks, pairs, sup, goal):
    """The mean errors over networks and pairs, one after the other."""
    errors = {"d1_clean": [], "epe_clean": [], "d1_ground_truth": [], "epe_ground_truth": [], "target_success": []}
    for network in networks:
        for number in range(3):
            views = pairs[number].views()
            clean = network.predict(*views)
            attacked = network.predict(*sup(*views))
            errors["d1_clean"].append(float(d1_error(attacked, clean)))
            errors["epe_clean"].append(float(end_point_error(attacked, clean)))
            errors["target_success"].append(float(target_success(attacked, goal.disparity(clean))))
            if number != 1:
                truth = pairs[number].disparity[None]
                errors["d1_ground_truth"].append(float(d1_error(attacked, truth)))
                errors["epe_ground_truth"].append(float(end_point_error(attacked, truth)))
    return {name: sum(values) / len(values) for name, values in errors.items()}


def test_errors_are_means_over_networks_and_pairs(networks, pairs, sup):
    goal = Goal(shift=2.0)
    means = written_out(networks, pairs, sup, goal)
    assert min(means.values()) > 0
    assert SupValidator(networks, pairs, goal)(sup) == pytest.approx(means, rel=1e-9)


def test_the_batch_changes_errors_by_rounding_only(networks, pairs, sup):
    """Here two pairs, then one. Without a goal there is no success."""
    one_by_one = SupValidator(networks, pairs)(sup)
    in_batches = SupValidator(networks, pairs, batch=2)(sup)
    assert list(in_batches) == ["d1_clean", "d1_ground_truth", "epe_clean", "epe_ground_truth"]
    for name, error in in_batches.items():
        tolerance = 0.1 if name.startswith("d1") else 1e-4
        assert error == pytest.approx(one_by_one[name], abs=tolerance), name
