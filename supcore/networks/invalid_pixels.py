"""Detect the marker value that a stereo method writes for pixels without a match."""

from torch import Tensor

_SMALLEST_MARKER = 255  # lower bound for positive "no match" markers, such as 255 and 65535


def find_marker(disparity: Tensor) -> float | None:
    """Return the "no match" marker of disparity maps: a repeated value far from all others. None if there is none.

    Examples:
        >>> import torch
        >>> [find_marker(torch.tensor([3.0, 4.5, value, value])) for value in (-1, 0, 9, 65535)]
        [-1.0, None, None, 65535.0]
    """
    lowest, highest = disparity.aminmax()
    if lowest == highest:
        return None
    # A dense map may dip slightly below zero, so a negative marker must be at most -1 or cover over 1 % of the pixels.
    is_clear = lowest <= -1 or (disparity == lowest).float().mean() > 0.01
    if lowest < 0 and is_clear and (disparity == lowest).sum() > 1 and disparity[disparity > lowest].min() >= 0:
        return float(lowest)
    is_frequent = highest >= _SMALLEST_MARKER and (disparity == highest).sum() > 1
    if is_frequent and 1.5 * disparity[disparity < highest].max() < highest:
        return float(highest)
    return None
