"""Compute disparity maps from per-disparity scores, in bands of rows that fit in the CPU cache."""

from collections.abc import Iterator, Sequence

import torch
import torch.nn.functional as F
from torch import Tensor

from supcore.networks.base import StereoNetwork
from supcore.networks.fast.channels_last import for_padded_pooling
from supcore.networks.layers.regression import expected_disparity
from supcore.utils.runtime.device import at_least_float32, full_precision, is_exporting

_BLOCK = 1 << 18  # number of scores per band
# Lower bound for logits, relative to the largest. Smaller values do not affect the softmax, but make `exp` underflow,
# which is 15 to 30 times slower.
SMALLEST_LOGIT = -60.0


def works_in_bands(network: StereoNetwork) -> bool:
    """Return whether to process volumes in bands of rows. GPUs and exported graphs do better with large operations."""
    return network.is_accelerated and network.device.type == "cpu" and not is_exporting()


def expected_disparity_of_scores(scores: Tensor, scale: float, *, in_bands: bool) -> Tensor:
    """Compute ``expected_disparity(scale * scores)`` for N×D×H×W scores, up to rounding."""
    if not in_bands:
        return expected_disparity(scale * scores)
    batch, disparities, _, width = scores.shape
    bands = []
    with full_precision(scores):
        for band in scores.split(max(1, _BLOCK // (batch * disparities * width)), dim=2):
            logits = scale * at_least_float32(band)
            # Subtracting the maximum and clamping do not change the softmax, so both can bypass autograd.
            values = logits.detach()
            values.sub_(values.amax(1, keepdim=True)).clamp_(min=SMALLEST_LOGIT)
            # One matrix product computes both the sum of the weights and the weighted sum of the disparities.
            candidates = torch.arange(disparities, dtype=logits.dtype)
            factors = torch.stack((torch.ones_like(candidates), candidates))
            total, weighted = torch.einsum("kd,ndhw->nkhw", factors, logits.exp_()).split(1, dim=1)
            bands.append(weighted / total)
    return torch.cat(bands, dim=2)


def window_means(bands: Sequence[Tensor], window: int) -> Iterator[Tensor]:
    """Average a volume over square windows, band by band.

    Yields the bands of ``F.avg_pool2d(torch.cat(bands, dim=2), window, 1, window // 2, count_include_pad=False)``.

    Args:
        bands: N×D×rows×W, preferably channels-last. All bands except the last must have at least ``window // 2`` rows.
        window: the window size in pixels, which must be odd.
    """
    radius = window // 2
    if radius == 0:
        yield from bands
        return
    if len(bands) == 1:
        yield F.avg_pool2d(for_padded_pooling(bands[0]), window, 1, radius, count_include_pad=False)
        return

    for number, band in enumerate(bands):
        above = bands[number - 1][:, :, -radius:] if number > 0 else band[:, :, :0]
        below = bands[number + 1][:, :, :radius] if number + 1 < len(bands) else band[:, :, :0]
        near = torch.cat([part.movedim(1, 3) for part in (above, band, below)], dim=1)  # N×rows×W×D

        # Compute the vertical mean as a product with a band matrix that selects the rows within `radius`.
        own_rows = above.shape[2] + torch.arange(band.shape[2]).view(-1, 1)
        is_near = ((own_rows - torch.arange(near.shape[1])).abs() <= radius).to(band.dtype)
        with full_precision(band):
            means = (is_near / is_near.sum(1, keepdim=True)) @ near.flatten(2)
        means = means.unflatten(2, near.shape[2:]).movedim(3, 1)
        yield F.avg_pool2d(means, (1, window), 1, (0, radius), count_include_pad=False)
