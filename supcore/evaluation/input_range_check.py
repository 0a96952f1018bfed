"""Check an input value range that auto-detection could only guess against real pairs, and report the effect.

No test can confirm a range, because a network may perform slightly better with a wrong range. A range is therefore
ruled out only by a clearly larger error, and the clean error is reported for each remaining range.
"""

import logging
from collections.abc import Iterator, Sequence
from statistics import fmean
from typing import Any, cast

import numpy as np
import torch
from torch import Tensor

from supcore.data.dataset import StereoDataset, StereoPair
from supcore.metrics import d1_error, valid_pixels
from supcore.networks import StereoNetwork
from supcore.networks.autodetect.probing import RIVAL, KnownPair
from supcore.networks.determinism import repeatable_prediction
from supcore.networks.output_checks import network_name
from supcore.networks.spec.advice import overriding_advice
from supcore.utils.validation.plausibility import FailedCheck, report_failed_checks

logger = logging.getLogger(__name__)

JUDGED_PAIRS = 3  # the number of pairs used to rule out input ranges
MOST_PAIRS = 50  # the maximum number of pairs on which the remaining input ranges are evaluated
# With five pretrained networks and five input ranges, the correct range had at most 1.06 times the lowest error.
PLAUSIBLE = 1.1
NOTABLE = 1.0  # the smallest D1 difference that is reported, in percentage points

Pairs = StereoDataset | Sequence[StereoPair]


def choose_range(network: StereoNetwork, pairs: Pairs) -> None:
    """Switch the network to another input range if the ground truth of these pairs rules out its guessed range."""
    plausible = _plausible_ranges(network, pairs)
    if plausible and network.options.values not in plausible and _with_truth(_spread(pairs, JUDGED_PAIRS)):
        text = "%s: using values=%s, since %s is clearly worse on these pairs; %s"
        logger.warning(text, network_name(network), plausible[0], network.options.values, overriding_advice())
        cast(Any, network)._use_range(plausible[0])


def doubt_guess(network: StereoNetwork, pairs: Pairs, most_pairs: int = MOST_PAIRS) -> None:
    """Report the :func:`cost_of_guess`, if any, as a failed plausibility check."""
    cost = cost_of_guess(network, pairs, most_pairs)
    if cost:
        report_failed_checks(FailedCheck(f"{network_name(network)}: {cost}"))


def cost_of_guess(network: StereoNetwork, pairs: Pairs, most_pairs: int = MOST_PAIRS) -> str:
    """Return a line listing other plausible input ranges that change the clean D1 by at least one point, or ``""``.

    Without ground truth, D1 is measured against the prediction with the current input range.
    """
    rivals = [values for values in _plausible_ranges(network, pairs) if values != network.options.values]
    if not rivals:
        return ""
    taken = network.options.values
    measured = _spread(pairs, most_pairs)
    with_truth = _with_truth(measured)
    own = list(_predictions(network, taken, with_truth or measured))
    references = [pair.disparity[None] for pair in with_truth] or own
    own_d1 = _mean_d1(own, references)

    others = []
    for values in rivals:
        d1 = _mean_d1(list(_predictions(network, values, with_truth or measured)), references)
        if abs(d1 - own_d1) >= NOTABLE:
            others.append(f"{d1:.2f} % with {values}")
    if not others:
        return ""
    finding = f"the clean D1 of {len(own)} pairs is {own_d1:.2f} % with it, and"
    if not with_truth:
        finding = "against its clean predictions, D1 is"
    return f"values={taken} is a guess: {finding} {', '.join(others)}; set the option values"


def _plausible_ranges(network: StereoNetwork, pairs: Pairs) -> list[str]:
    """Return the input ranges not ruled out by auto-detection or these pairs, best first; empty for a known range."""
    network._foreign.complete_options(network)
    errors = dict(network._foreign.open_ranges)
    judged = _with_truth(_spread(pairs, JUDGED_PAIRS)) if errors else []
    if judged:
        truths = [torch.where(valid_pixels(pair.disparity), pair.disparity, torch.nan)[None] for pair in judged]
        known = [KnownPair(*pair.views(), truth) for pair, truth in zip(judged, truths, strict=True)]
        close = _within(RIVAL, errors)
        errors = {values: fmean(map(KnownPair.error, known, _predictions(network, values, judged))) for values in close}
    return _within(PLAUSIBLE, errors)


def _within(factor: float, errors: dict[str, float]) -> list[str]:
    """Return the input ranges whose error is at most ``factor`` times the lowest error, sorted by error."""
    ranked = sorted(errors, key=errors.__getitem__)
    return [values for values in ranked if errors[values] <= factor * errors[ranked[0]]]


def _predictions(network: StereoNetwork, values: str, pairs: Sequence[StereoPair]) -> Iterator[Tensor]:
    """Yield each pair's 1×1×H×W prediction on the CPU, temporarily switching to the input range ``values``."""
    taken = network.options.values
    for pair in pairs:
        cast(Any, network)._use_range(values)
        try:
            disparity = repeatable_prediction(network, *pair.views(network.device), as_evaluated=True)
        finally:
            cast(Any, network)._use_range(taken)
        yield disparity.cpu()


def _mean_d1(disparities: Sequence[Tensor], references: Sequence[Tensor]) -> float:
    return fmean(float(d1_error(*maps)) for maps in zip(disparities, references, strict=True))


def _spread(pairs: Pairs, count: int) -> list[StereoPair]:
    """Select up to ``count`` evenly spaced pairs."""
    return [pairs[int(index)] for index in np.unique(np.linspace(0, len(pairs) - 1, count).round())]


def _with_truth(pairs: Sequence[StereoPair]) -> list[StereoPair]:
    return [pair for pair in pairs if valid_pixels(pair.disparity).any()]
