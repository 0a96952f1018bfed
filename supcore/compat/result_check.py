"""The check of ``supcore defend --method stripes`` up to version 0.12.0, which compares only the clean errors."""

import math

import torch

from supcore.data.dataset import StereoDataset
from supcore.evaluation.disparity_range import range_remedy
from supcore.networks import StereoNetwork
from supcore.training.validation import validate

# Warn if the clean D1 after training exceeds MOST_TIMES_BEFORE * (D1 before training) + MOST_POINTS_MORE.
MOST_TIMES_BEFORE = 1.5
MOST_POINTS_MORE = 1.0


class ResultCheck:
    """Measure a network's clean errors before and after training.

    Args:
        network: the network with its original weights. It is trained in place afterwards.
        pairs: held-out pairs with ground truth.
        max_target: ground truth of at least this disparity is beyond the network's range, in pixels; None for no limit.
    """

    def __init__(self, network: StereoNetwork, pairs: StereoDataset, max_target: float | None = None) -> None:
        self.network = network
        self.pairs = pairs
        self.limit = max_target or math.inf
        maps = [pairs[index].disparity for index in range(len(pairs))]
        self._truth = torch.cat([truth[truth > 0] for truth in maps])
        self._weights = [parameter.detach().clone() for parameter in network.parameters()]
        self._before = validate(network, pairs) if len(self._truth) and self._weights else None

    def after_training(self) -> tuple[str, list[str]]:
        """Return a text summary of the errors before and after training, and a list of warnings about the result."""
        warnings = []
        if all(map(torch.equal, self._weights, self.network.parameters())):
            warnings.append(
                "no weight has changed, so the network is no more robust; check its loss and the ground truth"
            )
        if self._before is None:
            return "no error can be measured, since the ground truth has no valid pixel", warnings

        share_beyond = 100 * float((self._truth >= self.limit).float().mean())
        if share_beyond > 50:
            warnings.append(
                f"{share_beyond:.0f} % of the ground truth is beyond the network's range of {self.limit:g} px and was "
                f"excluded from training; {range_remedy(self.network)}"
            )
        before = self._before
        after = validate(self.network, self.pairs)
        if after["d1"] > MOST_TIMES_BEFORE * before["d1"] + MOST_POINTS_MORE:
            warnings.append(
                "the error on clean images got much worse; check the views and the ground truth, lower the learning "
                "rate, or raise the fraction of the original weights"
            )
        d1 = f"D1 {before['d1']:.2f} % before and {after['d1']:.2f} % after"
        return f"{d1}, EPE {before['epe']:.2f} and {after['epe']:.2f} px", warnings
