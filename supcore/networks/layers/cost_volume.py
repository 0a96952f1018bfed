"""Cost volumes, which concatenate or compare the features of both views at every disparity."""

import torch
import torch.nn.functional as F
from torch import Tensor


def concatenation_volume(left: Tensor, right: Tensor, disparities: int) -> Tensor:
    """Concatenate left features with right features shifted by each disparity: N×2C×D×H×W, zero where x < d."""
    column = torch.arange(left.shape[-1], device=left.device)
    disparity = torch.arange(disparities, device=left.device).view(-1, 1, 1)
    is_defined = (column >= disparity).to(left.dtype)  # the result has shape D×1×W
    left_part = left.unsqueeze(2) * is_defined
    right_part = torch.stack(shifted(right, disparities), dim=2)
    return torch.cat((left_part, right_part), dim=1)


def group_correlation_volume(left: Tensor, right: Tensor, disparities: int, groups: int) -> Tensor:
    """Group-wise correlation (Guo et al., CVPR 2019, eq. 2): N×G×D×H×W, zero where undefined.

    Args:
        left: N×C×H×W features.
        right: the same shape.
        disparities: D, the shifts 0 … D - 1 of the right features.
        groups: G, a divisor of C. The C products of two columns are averaged in each group.
    """
    correlations = []
    for shifted_right in shifted(right, disparities):
        correlations.append((left * shifted_right).unflatten(1, (groups, -1)).mean(dim=2))
    return torch.stack(correlations, dim=2)


def shifted(right: Tensor, disparities: int) -> list[Tensor]:
    """Return the N×C×H×W right features shifted right by each disparity 0 … D - 1, with zero padding on the left."""
    width = right.shape[-1]
    padded = F.pad(right, (disparities - 1, 0))
    views = []
    for disparity in range(disparities):
        first = disparities - 1 - disparity
        views.append(padded[..., first : first + width])
    return views
