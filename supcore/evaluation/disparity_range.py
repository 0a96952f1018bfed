"""Check whether the ground truth exceeds the disparity range that a network searches or was trained on."""

import math
from collections.abc import Sequence

from supcore.data.dataset import StereoDataset, StereoPair
from supcore.networks import StereoNetwork
from supcore.networks.guard.network import unguarded
from supcore.networks.spec.architecture import Architecture
from supcore.utils.validation.plausibility import FailedCheck, report_failed_checks

MOST_PAIRS = 50  # the number of evenly spaced pairs that are checked, at most
# The tolerated fraction of a pair's ground truth beyond the range: enough for LiDAR outliers, but not for near objects.
LARGEST_SHARE = 0.01


def disparity_limit(network: StereoNetwork) -> float:
    """Return the largest disparity that a network can predict, in pixels, or infinity if no limit is known.

    The limit is the smaller of the training range and ``max_disparity``. Iterative networks can exceed the latter.
    """
    return min(_searched(network), _learned(network))


def range_remedy(network: StereoNetwork) -> str:
    """Return advice on disparities beyond the :func:`disparity_limit`, for the end of a warning."""
    learned = _learned(network)
    if network.fixed_image_size is not None:  # smaller images would be resized to the fixed size again
        return "raise its option max_disparity"
    if learned < math.inf and learned <= _searched(network):
        return "make the images smaller, since its weights were not trained on larger disparities"
    if Architecture.of(network).has_fixed_range:
        return "make the images smaller, since its weights support only this max_disparity"
    bound = f" up to {learned:g}" if learned < math.inf else ""
    return f"raise its option max_disparity{bound}, or make the images smaller"


def _searched(network: StereoNetwork) -> float:
    limit = getattr(network.options, "max_disparity", None)
    return limit if isinstance(limit, int | float) and network.family != "iterative" else math.inf


def _learned(network: StereoNetwork) -> float:
    return vars(unguarded(network)).get("_learned_range") or math.inf


def check_range(network: StereoNetwork, pairs: StereoDataset | Sequence[StereoPair]) -> None:
    """Report the :func:`range_warning`, if any, as a failed plausibility check."""
    warning = range_warning(network, pairs)
    if warning:
        report_failed_checks(FailedCheck(warning))


def range_warning(network: StereoNetwork, pairs: StereoDataset | Sequence[StereoPair]) -> str | None:
    """Return a one-line warning with a remedy if the ground truth exceeds the network's :func:`disparity_limit`.

    Pixels beyond the limit are wrong with and without an attack, so they mask the attack's effect.

    Returns:
        The warning, or None if the range is sufficient or unknown.
    """
    limit = disparity_limit(network)
    if limit == math.inf:
        return None
    if isinstance(pairs, StereoDataset) and pairs.samples and not any(sample.disparity for sample in pairs.samples):
        return None

    # Compute the fraction of each pair's ground truth that exceeds the range.
    count = min(len(pairs), MOST_PAIRS)
    fixed_size = network.fixed_image_size
    shares = []
    largest = 0.0
    for number in range(count):
        truth = pairs[number * len(pairs) // count].disparity
        known = truth[truth > 0]
        if len(known) == 0:
            continue
        if fixed_size is not None:  # the limit refers to the network's fixed input size
            known = known * fixed_size[1] / truth.shape[-1]
        shares.append(float((known > limit).float().mean()))
        largest = max(largest, float(known.max()))

    affected = sum(share > LARGEST_SHARE for share in shares)
    if not affected:
        return None
    name = network.architecture or type(network).__name__
    return (
        f"the ground truth reaches {largest:.0f} px, beyond the range of {name}, {limit:g} px, at "
        f"{100 * sum(shares) / len(shares):.1f} % of the pixels (above {100 * LARGEST_SHARE:g} % in {affected} of "
        f"{len(shares)} pairs checked); {range_remedy(network)}"
    )
