"""Compute a network's errors under the benchmark's baselines (clean images, noise) and its per-image attacks."""

from collections.abc import Sequence

import pandas as pd
import torch

from supcore.attack.search_utils import evenly_spaced
from supcore.benchmark import attacks
from supcore.benchmark.attacks import EPSILON, TILE
from supcore.benchmark.clean_sample import sample_of
from supcore.benchmark.pairs import image_size_of, scale_by_image_size
from supcore.benchmark.progress import PassCost
from supcore.benchmark.run_state import RunState
from supcore.data.dataset import StereoPair
from supcore.evaluation.columns import CLEAN, NOISE
from supcore.evaluation.conditions import Condition, noise, universal
from supcore.evaluation.per_image_errors import evaluate
from supcore.evaluation.predictions import Target
from supcore.evaluation.sup_names import epsilon_text, size_text
from supcore.metrics import valid_pixels
from supcore.networks import StereoNetwork
from supcore.networks.determinism import repeatable_prediction

# Values of `source`, in addition to the names of the networks that the fixed SUPs were optimized on.
WHITE_BOX = "white_box"
STRIPES = "stripes"
APGD = "apgd"

SINGLE_PAIRS = 8  # number of pairs that per-image attacks are measured on
PIXELS_AT_ONCE = 8 * 96 * 192  # the maximum pixels per view in a CPU batch: as many as eight demo scenes


def controls(network: StereoNetwork, pairs: Sequence[StereoPair], seed: int) -> list[Condition]:
    """Return the baseline conditions: clean images, and random ±epsilon noise."""
    image_size = image_size_of(pairs)
    epsilon = epsilon_text(EPSILON)
    size = size_text(attacks.zero_sup(TILE, pairs).size, image_size)
    random_signs = noise(seed=seed, image_size=image_size, size=size, epsilon=epsilon, sup_seed=0)
    return [Condition(CLEAN), Condition(NOISE, size, epsilon, perturb=universal(random_signs.to(network.device)))]


def clean_sample(network: StereoNetwork, pairs: Sequence[StereoPair]) -> str:
    """Return a sample of the clean predictions, see :mod:`supcore.benchmark.clean_sample`."""
    maps = [repeatable_prediction(network, *pair.views(network.device), as_evaluated=True).cpu() for pair in pairs]
    return sample_of(torch.cat(maps).float().numpy())


def errors_under_single_attacks(
    network: StereoNetwork, pairs: Sequence[StereoPair], has_gradient: bool, is_random: bool, run: RunState
) -> pd.DataFrame:
    """Compute D1 in percent under the per-image attacks, with one row per pair and one column per attack.

    Args:
        network: the network, in evaluation mode.
        pairs: the pairs from which the attacked subset is selected.
        has_gradient: whether the network provides gradients. If not, only the stripe search is run.
        is_random: see :func:`~supcore.benchmark.attacks.apgd`.
        run: provides the seed, and caches finished results.
    """
    conditions = [
        Condition(STRIPES, perturb=attacks.stripes(network, scale_by_image_size(attacks.PATTERNS, pairs), run))
    ]
    if has_gradient:
        conditions.append(Condition(APGD, perturb=attacks.apgd(network, is_random, run)))
    return _on_single_pairs(network, pairs, conditions)


def errors_under_longer_attack(
    network: StereoNetwork, pairs: Sequence[StereoPair], is_random: bool, run: RunState
) -> pd.Series[float]:
    """Compute D1 under Auto-PGD with more steps, as an additional column for :func:`errors_under_single_attacks`."""
    longer = Condition(APGD, perturb=attacks.apgd(network, is_random, run, is_longer=True))
    return _on_single_pairs(network, pairs, [longer])[APGD]


def _on_single_pairs(
    network: StereoNetwork, pairs: Sequence[StereoPair], conditions: Sequence[Condition]
) -> pd.DataFrame:
    chosen = [pairs[index] for index in single_pairs(pairs)]
    records = evaluate(evaluation_target(network, chosen), conditions)
    counted = records[(records["reference"] == reference_for(chosen)) & (records["n_valid"] > 0)]
    return counted.pivot(index="image", columns="source", values="d1").astype(float)


def single_pairs(pairs: Sequence[StereoPair]) -> list[int]:
    """Return the indices of the few evenly spaced pairs on which per-image attacks are run."""
    return evenly_spaced(range(len(pairs)), scale_by_image_size(SINGLE_PAIRS, pairs))


def per_image_work(pairs: Sequence[StereoPair], has_gradient: bool, is_random: bool) -> PassCost:
    """Estimate the numbers of passes that :func:`errors_under_single_attacks` needs."""
    count = len(single_pairs(pairs))
    apgd = attacks.apgd_work(is_random) if has_gradient else PassCost()
    return PassCost(
        count * (1 + scale_by_image_size(attacks.PATTERNS, pairs) + apgd.predictions), count * apgd.gradients
    )


def reference_for(pairs: Sequence[StereoPair]) -> str:
    """Return the reference for errors: ``ground_truth`` if available, or else ``clean`` (the clean prediction)."""
    has_truth = any(bool(valid_pixels(pair.disparity).any()) for pair in pairs)
    return "ground_truth" if has_truth else "clean"


def evaluation_target(network: StereoNetwork, pairs: Sequence[StereoPair]) -> Target:
    """Create the evaluation target. On a CPU, the batch size is limited by the number of pixels."""
    height, width = image_size_of(pairs)
    on_cpu = max(1, PIXELS_AT_ONCE // (height * width))
    return Target(network, pairs, clean_predictions=True, batch=on_cpu if network.device.type == "cpu" else None)
