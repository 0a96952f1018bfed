"""Detect a network that guesses disparities: shift the right view, and measure whether the predictions follow."""

from collections.abc import Sequence

import torch
from torch import Tensor

from supcore.data.dataset import StereoPair, stack_pairs
from supcore.metrics import valid_pixels
from supcore.networks import StereoNetwork
from supcore.networks.passes import Passes
from supcore.utils.runtime.device import forked_random_state

# Settings for the check that shifts the right view and expects the disparities to change by the same amount.
MOVE = 10  # the shift of the right view, in px
LEAST_FOLLOWING = 0.7  # the required fraction of the shift; a smaller response is an error above 3 px, as in D1
# Only this fraction of `max_disparity` is used, because a soft argmin underestimates near the end of its range.
USABLE_RANGE = 0.85
# The tolerated percentage of pixels that do not follow the shift. This threshold separates networks that were trained
# with shifted right views from networks that were not.
MOST_LAGGING = 12.0
SCALE_TOLERANCE = 0.15  # a pixel is correct if its error is below 3 px plus this fraction of its true disparity
TILT_SLOPE = 30 / 256  # the growth of a tilting shift, in px per row
MOST_TILT = 30  # the largest shift of the bottom row, in px


def predict(network: StereoNetwork, left: Tensor, right: Tensor, draw: int = 0) -> Tensor:
    """Predict N×1×H×W disparities in pixels, with a fixed random seed.

    Args:
        network: the network, in evaluation mode.
        left: N×3×H×W in [0, 1].
        right: the same shape.
        draw: the seed of all random numbers in the network.
    """
    with forked_random_state(left.device, draw):
        return Passes.of(network).predict(left, right, torch.Generator().manual_seed(draw))


def following(network: StereoNetwork, pairs: Sequence[StereoPair], batch: int = 1) -> dict[str, float]:
    """Shift the right view to the left, and measure whether the disparities increase by the same amount.

    A network that has memorized the typical depth of its scenes appears robust, because attacks on matching do not
    affect it. A scale bias is tolerated: all pixels then respond, scaled by the same factor as the clean disparities.

    Returns:
        ``lagging``, the percentage of pixels that do not follow the shift, and ``scale``, the tolerated scale bias. The
        result is empty without ground truth, or if no correctly predicted pixel stays in range after the shift.
    """
    return _following(network, pairs, batch, torch.tensor(MOVE))


def following_tilt(network: StereoNetwork, pairs: Sequence[StereoPair]) -> dict[str, float]:
    """Like :func:`following`, but the shift grows from 0 px in the top row to the bottom row, as on a steeper road.

    A network that has memorized the slope of the road can follow a constant shift, and still fail this test.
    """
    height = pairs[0].left.shape[1]
    moves = torch.linspace(0, min(TILT_SLOPE * height, MOST_TILT), height).round().long()
    return _following(network, pairs, 1, moves[:, None])


def _following(network: StereoNetwork, pairs: Sequence[StereoPair], batch: int, moves: Tensor) -> dict[str, float]:
    """Implement :func:`following` for a shift in whole pixels: a scalar, or H×1 with one value per row."""
    moves = moves.to(network.device)
    stacked = stack_pairs(pairs)
    left, right = stacked.views(network.device)
    truth = stacked.disparity.to(network.device)
    if not valid_pixels(truth).any():
        return {}
    clean = predict_each(network, left, right, batch)

    # Only correctly predicted pixels can be expected to follow the shift.
    counted = valid_pixels(truth) & ((clean - truth).abs() < 3 + SCALE_TOLERANCE * truth)
    if not counted.any():
        return {}

    # After the shift, the pixels must stay within the right view and within the network's disparity range.
    counted &= clean + moves <= _largest_disparity(network, clean[counted])
    counted &= clean + moves < torch.arange(left.shape[3], device=left.device)
    if not counted.any():
        return {}
    # Keep only the nearer half of the pixels, because the farther half includes the sky, which cannot be matched.
    counted &= clean >= _quantile(clean[counted], 0.5)

    width = right.shape[3]
    columns = (torch.arange(width, device=right.device) + moves).clamp(max=width - 1)
    moved = right.gather(3, columns.expand_as(right))
    after = predict_each(network, left, moved, batch).nan_to_num(0)[counted]
    scale = _quantile((clean / truth)[counted], 0.5)
    # Many networks overestimate small disparities, so accept any pixel that is correct after the shift.
    before = torch.minimum(clean, truth)[counted]
    required = (moves - (1 - LEAST_FOLLOWING) * MOVE).expand_as(clean)[counted]
    is_lagging = after - before < min(scale, 1.0) * required
    return {"lagging": 100 * float(is_lagging.float().mean()), "scale": scale}


def _largest_disparity(network: StereoNetwork, disparities: Tensor) -> float:
    """Estimate the largest disparity that a network can predict, in pixels, from its options or its predictions."""
    for part in network.modules():
        stated = getattr(getattr(part, "options", None), "max_disparity", None)
        if isinstance(stated, int | float):
            return USABLE_RANGE * min(stated, vars(part).get("_learned_range") or stated)
    return max(_quantile(disparities, 0.99), _quantile(disparities, 0.5) + MOVE)


def predict_each(network: StereoNetwork, left: Tensor, right: Tensor, batch: int) -> Tensor:
    """Predict N×1×H×W disparities in pixels, ``batch`` pairs at a time to limit memory use."""
    return torch.cat([predict(network, *pair) for pair in zip(left.split(batch), right.split(batch), strict=True)])


def _quantile(values: Tensor, share: float) -> float:
    """Return a quantile of the values. Unlike ``torch.quantile``, this has no limit on the input size."""
    return float(values.sort().values[int(share * (len(values) - 1))])
