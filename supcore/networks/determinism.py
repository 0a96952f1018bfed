"""Make predictions reproducible, and warn about networks whose predictions are not deterministic."""

import torch
from torch import Tensor

from supcore.networks.base import StereoNetwork
from supcore.networks.output_checks import is_of_library, network_name
from supcore.networks.passes import Passes
from supcore.utils.runtime.device import forked_random_state
from supcore.utils.validation.plausibility import FailedCheck, report_failed_checks

_MOST_CHANGE = 0.005  # tolerated mean difference in px; the summation order on a GPU may vary


def repeatable_prediction(
    network: StereoNetwork, left: Tensor, right: Tensor, seed: int = 0, *, as_evaluated: bool = False
) -> Tensor:
    """Predict N×1×H×W disparities in pixels, in evaluation mode and with a fixed seed. The caller's RNG state is kept.

    Args:
        network: the network.
        left: N×3×H×W in [0, 1].
        right: the right images, in the same shape and range.
        seed: the seed for PyTorch, NumPy and Python, and for the network's generator if it accepts one.
        as_evaluated: pass no generator, so that the network uses its own fixed seed, as in evaluation.
    """
    generator = None if as_evaluated else torch.Generator().manual_seed(seed)
    with forked_random_state(network.device, seed):
        return Passes.of(network).predict(left, right, generator)


def doubt_repetition(network: StereoNetwork, left: Tensor, right: Tensor) -> None:
    """Warn once if a third-party network draws random numbers or keeps state between calls.

    Args:
        network: the network.
        left: N×3×H×W in [0, 1]. Only the first pair is used; it is predicted several times.
        right: the right images, in the same shape and range.
    """
    if is_of_library(network) or network._foreign.was_repeated:
        return
    network._foreign.was_repeated = True
    left, right = left[:1], right[:1]

    def trial(left: Tensor, right: Tensor, seed: int = 0) -> Tensor:
        with network._foreign._trial(network.device):
            return repeatable_prediction(network, left, right, seed, as_evaluated=True)

    first = trial(left, right)

    def change_after_another_pair(seed: int) -> float:
        trial(left.flip(2), right.flip(2))
        again = trial(left, right, seed)
        return float((again - first).nan_to_num(0, 0, 0).abs().mean())

    change = change_after_another_pair(seed=1)
    if change <= _MOST_CHANGE:
        return
    cause = (
        "it draws random numbers, so its metrics reflect a single draw; disable the randomness, for example with a "
        "test-mode option"
    )
    if change_after_another_pair(seed=0) > _MOST_CHANGE:
        cause = (
            "it keeps a state between calls, or has its own random generator, so its metrics depend on the order of "
            "the calls; reset it for every pair"
        )
    report_failed_checks(
        FailedCheck(f"{network_name(network)}: two predictions of the same pair differ by {change:.2g} px: {cause}")
    )
