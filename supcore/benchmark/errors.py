"""How wrong a network is under each attack of the benchmark."""

from collections.abc import Sequence

import pandas as pd

from supcore.benchmark import attacks
from supcore.benchmark.attacks import EPSILON, TILE
from supcore.benchmark.pairs import IMAGE_SIZE, BenchmarkPairs, affordable, image_size_of, spread
from supcore.data.dataset import StereoPair
from supcore.evaluation.columns import CLEAN, NOISE
from supcore.evaluation.conditions import Condition, noise, universal
from supcore.evaluation.predictions import Target
from supcore.evaluation.records import evaluate
from supcore.metrics import valid_pixels
from supcore.networks import StereoNetwork
from supcore.reporting.summary import summarize
from supcore.sup_names import epsilon_text, size_text

# The sources of perturbations, beside the networks that the fixed SUPs were made on.
WHITE_BOX = "white_box"
STRIPES = "stripes"
APGD = "apgd"

SIZE = size_text(TILE, IMAGE_SIZE)
SINGLE_PAIRS = 8  # number of pairs that per-image attacks are measured on
PIXELS_AT_ONCE = 8 * 96 * 192  # of one view in a batch: eight scenes of the demo


def errors_under_universal_attacks(network: StereoNetwork, pairs: BenchmarkPairs, has_gradient: bool) -> pd.DataFrame:
    """Errors on clean images, under random noise, and under each universal perturbation.

    Args:
        network: in evaluation mode.
        pairs: to make perturbations on, and to measure them on.
        has_gradient: without one, SUPs made on the network stay zero.

    Returns:
        One row for each perturbation, with ``source``, ``size``, ``n_images``, and the mean D1 in percent with its
        interval: ``d1_mean``, ``d1_ci_low`` and ``d1_ci_high``.
    """
    image_size = image_size_of(pairs.tested)
    sups = list(attacks.fixed_sups(image_size).items())
    stripes = attacks.sups_of_stripes(network, pairs.attacked, has_gradient)
    sups += [(STRIPES, sup) for sup in stripes]
    zero = attacks.zero_sup(TILE, pairs.tested)
    if has_gradient:
        for sup in attacks.sups_by_gradients(network, pairs.attacked, starts=stripes[:1]):
            sups.append((WHITE_BOX, sup))
    elif not network.target_only:
        # An attack that follows a gradient of zero leaves the SUP as it begins.
        sups.append((WHITE_BOX, zero))

    epsilon = epsilon_text(EPSILON)
    noise_size = size_text(zero.size, image_size)
    random_signs = noise(seed=0, image_size=image_size, size=noise_size, epsilon=epsilon, sup_seed=0)
    conditions = [Condition(CLEAN)]
    conditions.append(Condition(NOISE, noise_size, epsilon, perturb=universal(random_signs.to(network.device))))
    for number, (source, sup) in enumerate(sups):
        perturb = universal(sup.to(network.device))
        conditions.append(Condition(source, size_text(sup.size, image_size), epsilon, str(number), perturb))

    records = evaluate(_target(network, pairs.tested), conditions)
    table = summarize(records.assign(seed=pd.to_numeric(records["seed"])))
    return table[table["reference"] == reference_for(pairs.tested)]


def errors_under_single_attacks(
    network: StereoNetwork, pairs: Sequence[StereoPair], has_gradient: bool, is_random: bool
) -> pd.DataFrame:
    """D1 in percent under per-image attacks. Rows are pairs, and columns are attacks.

    Args:
        network: in evaluation mode.
        pairs: to attack.
        has_gradient: without one, there are only stripes.
        is_random: see :func:`~supcore.benchmark.attacks.apgd`.
    """
    chosen = [pairs[index] for index in spread(range(len(pairs)), affordable(SINGLE_PAIRS, pairs))]
    conditions = [Condition(STRIPES, perturb=attacks.stripes(network, affordable(attacks.PATTERNS, pairs)))]
    if has_gradient:
        conditions.append(Condition(APGD, perturb=attacks.apgd(network, is_random)))
    records = evaluate(_target(network, chosen), conditions)
    counted = records[(records["reference"] == reference_for(chosen)) & (records["n_valid"] > 0)]
    return counted.pivot(index="image", columns="source", values="d1").astype(float)


def reference_for(pairs: Sequence[StereoPair]) -> str:
    """What errors are measured against: ``ground_truth``; or ``clean``, the clean prediction, if there is none."""
    has_truth = any(bool(valid_pixels(pair.disparity).any()) for pair in pairs)
    return "ground_truth" if has_truth else "clean"


def _target(network: StereoNetwork, pairs: Sequence[StereoPair]) -> Target:
    """The network with these pairs, in batches that fit into memory."""
    height, width = image_size_of(pairs)
    return Target(network, pairs, clean_predictions=True, batch=max(1, PIXELS_AT_ONCE // (height * width)))
