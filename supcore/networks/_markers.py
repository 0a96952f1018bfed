"""Values that a matcher writes where it has found no match."""

from torch import Tensor

_SMALLEST_MARKER = 255  # of the positive ones, such as 255 and 65535


def find_marker(disparity: Tensor) -> float | None:
    """The number that stands for "no match" in some maps: one that many pixels have, far from all others.

    Examples:
        >>> import torch
        >>> [find_marker(torch.tensor([3.0, 4.5, value, value])) for value in (-1, 0, 9, 65535)]
        [-1.0, None, None, 65535.0]
    """
    lowest, highest = disparity.aminmax()
    if lowest == highest:
        return None
    # A dense map may dip a little below zero. Markers are -1 or less, or many.
    is_clear = lowest <= -1 or (disparity == lowest).float().mean() > 0.01
    if lowest < 0 and is_clear and (disparity == lowest).sum() > 1 and disparity[disparity > lowest].min() >= 0:
        return float(lowest)
    is_frequent = highest >= _SMALLEST_MARKER and (disparity == highest).sum() > 1
    if is_frequent and 1.5 * disparity[disparity < highest].max() < highest:
        return float(highest)
    return None
