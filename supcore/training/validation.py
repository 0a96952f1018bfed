"""Measure a network's errors on pairs with ground truth, during and after training."""

import math
from collections.abc import Sequence

from supcore.data.dataset import StereoDataset, StereoPair
from supcore.errors import SupError
from supcore.evaluation.columns import CLEAN
from supcore.evaluation.conditions import Condition, universal
from supcore.evaluation.per_image_errors import evaluate
from supcore.evaluation.predictions import Target
from supcore.networks import StereoNetwork
from supcore.perturbation import StereoPerturbation


def validate(
    network: StereoNetwork,
    pairs: StereoDataset | Sequence[StereoPair],
    *,
    perturbation: StereoPerturbation | None = None,
    max_target: float = math.inf,
) -> dict[str, float]:
    """Return the mean D1 (%), mean EPE (px) and number of pairs with ground truth. Sets the network to eval mode.

    Args:
        network: a network on any device.
        pairs: the validation pairs, which may differ in size.
        perturbation: a SUP to apply to every pair. It must fit the size of the pairs.
        max_target: ignore ground truth of at least this disparity, in pixels.
    """
    condition = Condition(CLEAN) if perturbation is None else Condition("sup", perturb=universal(perturbation))
    return mean_errors(network, pairs, condition, max_target=max_target)


def mean_errors(
    network: StereoNetwork,
    pairs: StereoDataset | Sequence[StereoPair],
    condition: Condition,
    *,
    max_target: float = math.inf,
) -> dict[str, float]:
    """Return the errors that :func:`validate` returns, but under an arbitrary image condition."""
    network.eval()
    records = evaluate(Target(network, pairs, max_truth=max_target), [condition])
    counted = records[(records["reference"] == "ground_truth") & (records["n_valid"] > 0)]
    if counted.empty:
        raise SupError(f"none of the {len(pairs)} validation pairs has ground truth; choose others")
    means = counted[["d1", "epe"]].astype(float).mean()
    return {**means, "n_images": len(counted)}


def clean_and_perturbed(clean: dict[str, float], perturbed: dict[str, float]) -> dict[str, float]:
    """Combine both results into the columns ``d1_clean``, ``epe_clean``, ``d1_perturbed`` and ``epe_perturbed``."""
    columns = {}
    for kind, errors in (("clean", clean), ("perturbed", perturbed)):
        for measure in ("d1", "epe"):
            columns[f"{measure}_{kind}"] = errors[measure]
    return columns
