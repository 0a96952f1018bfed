"""Helpers for attack searches: pair selection, tiling, and a consistency check against the evaluation."""

from collections.abc import Sequence

from torch import Tensor

from supcore.networks import StereoNetwork
from supcore.networks.determinism import repeatable_prediction
from supcore.networks.output_checks import network_name
from supcore.networks.passes import Passes
from supcore.ops.convolution_kernels import VARIABLE
from supcore.utils.runtime.device import forked_random_state
from supcore.utils.validation.plausibility import FailedCheck, report_failed_checks

# The largest tolerated D1, in percent, between the predictions with and without the fast convolution kernels.
MOST_CHANGED_BY_KERNELS = 1.0


def compare_with_search(network: StereoNetwork, left: Tensor, right: Tensor) -> None:
    """Report a failed plausibility check if the attack's fast kernels change the prediction for N×3×H×W views."""
    if not network._foreign.search_options:
        return
    reported = repeatable_prediction(network, left, right)
    with forked_random_state(network.device, 0):
        changed = float(Passes.of(network).errors(left, right, reported, seed=0, exact=False).mean())
    if changed > MOST_CHANGED_BY_KERNELS:
        text = (
            f"{network_name(network)}: under the strongest perturbation, our kernels change {changed:.1f} % of its "
            f"disparities. The reported errors are not affected, but the attack may be too weak; "
            f"set {VARIABLE}=torch"
        )
        report_failed_checks(FailedCheck(text))


def evenly_spaced(indices: Sequence[int], count: int) -> list[int]:
    """Select up to ``count`` evenly spaced items of ``indices``.

    Examples:
        >>> evenly_spaced(range(10, 20), 4), evenly_spaced(range(2), 4)
        ([10, 12, 15, 17], [0, 1])
    """
    count = min(count, len(indices))
    return [indices[number * len(indices) // count] for number in range(count)]


def fitted(tiles: Tensor, size: Sequence[int]) -> Tensor:
    """Repeat and crop 2×3×h×w tiles to another size."""
    height, width = size
    return tiles.repeat(1, 1, -(-height // tiles.shape[2]), -(-width // tiles.shape[3]))[..., :height, :width]
