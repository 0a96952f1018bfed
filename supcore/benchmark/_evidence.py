"""The warnings of version 3 of the protocol: for attacks that have failed, and for errors that are low by guessing."""

from collections.abc import Mapping, Sequence

import torch
import torch.nn.functional as F
from torch import Tensor

from supcore.benchmark import checks
from supcore.data.dataset import StereoPair, stack_pairs
from supcore.metrics import valid_pixels
from supcore.networks import StereoNetwork

MOVE = 10  # px
LEAST_FOLLOWING = 0.7  # of the move. A pixel that follows by less is off by more than 3 px, as in D1
USABLE_RANGE = 0.85  # of a network's max_disparity; a soft argmin falls short near its end
MOST_LAGGING = 12.0  # % of the pixels; between networks that were trained with and without moved views
SCALE_TOLERANCE = 0.15  # of a disparity, beyond 3 px, within which a pixel still counts as matched


def following(network: StereoNetwork, pairs: Sequence[StereoPair]) -> dict[str, float]:
    """Move the right view to the left, and see whether the disparities grow by as much.

    A network that has learned the usual depth of its scenes looks robust, since no attack on matching reaches it. A
    bias of scale is something else: all pixels follow, and by the same factor that the clean disparities are off.

    Returns:
        ``lagging``, the percentage of pixels that do not follow, and ``scale``, the factor that was allowed for.
        Nothing without ground truth, or if no pixel that the network has right has room for the move.
    """
    stacked = stack_pairs(pairs)
    left, right = stacked.views(network.device)
    truth = stacked.disparity.to(network.device)
    if not valid_pixels(truth).any():
        return {}
    clean = _predict_each(network, left, right)

    # Only pixels that it has right can be expected to follow.
    counted = valid_pixels(truth) & ((clean - truth).abs() < 3 + SCALE_TOLERANCE * truth)
    if not counted.any():
        return {}

    # They must stay within the right view, and within the range of the network.
    counted &= clean + MOVE <= _largest_disparity(network, clean[counted])
    counted &= clean + MOVE < torch.arange(left.shape[3], device=left.device)
    if not counted.any():
        return {}
    counted &= clean >= _quantile(clean[counted], 0.5)  # the far half has the sky, where every network guesses

    moved = F.pad(right[..., MOVE:], (0, MOVE, 0, 0), "replicate")
    after = _predict_each(network, left, moved).nan_to_num(0)[counted]
    scale = _quantile((clean / truth)[counted], 0.5)
    # Many networks overrate the smallest disparities. A pixel that is right after the move has followed.
    before = torch.minimum(clean, truth)[counted]
    is_lagging = after - before < LEAST_FOLLOWING * min(scale, 1.0) * MOVE
    return {"lagging": 100 * float(is_lagging.float().mean()), "scale": scale}


def warnings(numbers: Mapping[str, float]) -> list[str]:
    """What is wrong, and what to do: a sentence for each check that a network fails.

    Args:
        numbers: those of :func:`supcore.benchmark.checks.warnings` and of :func:`following`, and

            - ``tuned_pairs``: on how many of the tested pairs the weights were fine-tuned;
            - ``found`` and ``transferred``: the largest D1 under the perturbations of this run, and under the fixed
              SUPs of other architectures.
    """
    sentences = checks._certain_faults(numbers)
    lagging = numbers.get("lagging", 0.0)
    if lagging > MOST_LAGGING and numbers["change_by_a_view"] >= checks.LEAST_CHANGE_BY_A_VIEW:
        sentences.append(
            f"guesses: {lagging:.0f} % of the disparities do not follow when the right view is moved. Train it with "
            "moved views, so that it has to match them."
        )
    if numbers.get("tuned_pairs"):
        sentences.append(
            f"has seen the pairs: it was fine-tuned on {numbers['tuned_pairs']:.0f} of the tested pairs. Test it on "
            "others."
        )
    if not numbers.get("largest_gradient"):
        return sentences

    # An attack has failed if one that knows less does more. Universal stripes are no such evidence: they are searched
    # on the network, and lead on many that have no defense.
    found = numbers["found"]
    transferred = numbers["transferred"]
    if transferred > checks.MOST_TIMES_WHITE_BOX * found + checks.MOST_ABOVE_WHITE_BOX:
        sentences.append(
            f"weak white-box attack: a SUP of another network reaches {transferred:.1f} %, and those optimized on this "
            f"one only {found:.1f} %. Attack a smoother substitute, which may do more than both."
        )
    is_behind_transfer = transferred > found + checks.MOST_ABOVE_WHITE_BOX
    is_behind_stripes = numbers.get("lead_of_gradients", 0.0) < checks.LEAST_LEAD_OF_GRADIENTS
    # Sound networks have rough gradients, too. So these only explain a failure.
    if is_behind_transfer or is_behind_stripes:
        sentences += checks._rough_gradient(numbers)
    return sentences


def _largest_disparity(network: StereoNetwork, disparities: Tensor) -> float:
    """How far a network can be expected to follow, in pixels: by its options, or else by what it has predicted."""
    for part in network.modules():
        stated = getattr(getattr(part, "options", None), "max_disparity", None)
        if isinstance(stated, int | float):
            return USABLE_RANGE * stated
    return max(_quantile(disparities, 0.99), _quantile(disparities, 0.5) + MOVE)


def _predict_each(network: StereoNetwork, left: Tensor, right: Tensor) -> Tensor:
    """N×1×H×W disparities in pixels, with the memory of one pair."""
    return torch.cat([checks.predict(network, *pair) for pair in zip(left.split(1), right.split(1), strict=True)])


def _quantile(values: Tensor, share: float) -> float:
    """Unlike ``torch.quantile``, for any number of values."""
    return float(values.sort().values[int(share * (len(values) - 1))])
