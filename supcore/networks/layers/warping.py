"""Align the right view with the left view."""

import torch
from torch import Tensor


def sample_at_disparity(of_right: Tensor, disparity: Tensor) -> Tensor:
    """Return the N×C×H×W values of the right view at column x - d, for the N×1×H×W disparity d of each left pixel.

    Columns are interpolated linearly, and the border is repeated. Both arguments receive gradients.

    Examples:
        >>> sample_at_disparity(torch.tensor([[[[0.0, 10, 20]]]]), torch.full((1, 1, 1, 3), 0.5)).flatten().tolist()
        [0.0, 5.0, 15.0]
    """
    last = of_right.shape[3] - 1
    disparity = disparity.clamp(-last, last)
    # Columns are integers, because float16 could not resolve their fractions.
    whole = disparity.detach().ceil()
    first = torch.arange(last + 1, device=disparity.device) - whole.long()
    before = of_right.gather(3, first.clamp(0, last).expand_as(of_right))
    behind = of_right.gather(3, (first + 1).clamp(0, last).expand_as(of_right))
    return before + (whole - disparity) * (behind - before)
