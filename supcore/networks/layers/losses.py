"""Training losses of the networks, which many attacks also maximize."""

from collections.abc import Sequence

import torch
import torch.nn.functional as F
from torch import Tensor


def masked_smooth_l1(disparity: Tensor, target: Tensor, mask: Tensor) -> Tensor:
    """Mean smooth-L1 (beta 1) over the pixels where ``mask`` is true.

    Args:
        disparity: N×1×H×W, pixels.
        target: N×1×H×W, pixels; ignored where the mask is false, even NaN.
        mask: N×1×H×W, bool.
    """
    # Where the mask is false, use the prediction as the target, so that the loss and its gradient are zero.
    target = torch.where(mask, target, disparity.detach())
    error = F.smooth_l1_loss(disparity, target, reduction="none")
    return error.sum() / mask.sum().clamp(min=1)


def masked_quantile(disparity: Tensor, target: Tensor, mask: Tensor, quantile: float) -> Tensor:
    """Return the mean quantile loss, which is lowest when a fraction ``quantile`` of targets is below the disparity."""
    error = torch.where(mask, target - disparity, 0)
    loss = error * (quantile - (error < 0).to(error.dtype))
    return loss.sum() / mask.sum().clamp(min=1)


def sequence_loss(disparities: Sequence[Tensor], target: Tensor, mask: Tensor) -> Tensor:
    """RAFT-Stereo's loss of all iterations (equation 7): a weighted sum of mean absolute errors.

    The last of n maps has weight 1. Each earlier map has 0.9^(15 / (n - 1)) times the weight of the next, so the first
    map always has weight 0.9^15.

    Args:
        disparities: N×1×H×W, pixels, in the order of the iterations.
        target: as for :func:`masked_smooth_l1`.
        mask: as for :func:`masked_smooth_l1`.
    """
    count = len(disparities)
    decay = 0.9 ** (15 / max(count - 1, 1))
    total = torch.zeros((), dtype=disparities[0].dtype, device=target.device)
    for number, disparity in enumerate(disparities, start=1):
        error = torch.where(mask, disparity - target, 0).abs()
        mean_error = error.sum() / mask.sum().clamp(min=1)
        total = total + decay ** (count - number) * mean_error
    return total
