"""Disparity errors per image."""

import torch
from torch import Tensor

from supcore.utils.validation.inputs import check_maps

__all__ = ["bad_pixels", "d1_error", "end_point_error", "mean_over_pixels", "target_success", "valid_pixels"]


def valid_pixels(reference: Tensor, mask: Tensor | None = None) -> Tensor:
    """Return an N×1×H×W bool mask of the pixels whose reference is positive and finite, within the optional ``mask``.

    Examples:
        >>> valid_pixels(torch.tensor([[[[0.0, 5.0, float("nan")]]]])).tolist()
        [[[[False, True, False]]]]
    """
    valid = (reference > 0) & reference.isfinite()
    return valid if mask is None else valid & mask


def d1_error(disparity: Tensor, reference: Tensor, mask: Tensor | None = None) -> Tensor:
    """Compute D1: the percentage of valid pixels whose error exceeds both 3 px and 5 % of the reference.

    Args:
        disparity: N×1×H×W, pixels.
        reference: N×1×H×W, pixels; ground truth or a clean prediction. Values <= 0 and NaN are ignored.
        mask: N×1×H×W bool. Pixels outside the mask are ignored.

    Returns:
        N values in percent; 0 for an image without a valid pixel, see :func:`valid_pixels`.

    Raises:
        InputError: a map has the wrong type or shape.

    Examples:
        An error of 4 px exceeds 5 % of a disparity of 10 px, but not of 100 px. The last pixel has no ground truth.

        >>> truth = torch.tensor([10.0, 100.0, 50.0, 50.0, 0.0]).view(1, 1, 1, 5)
        >>> disparity = torch.tensor([14.0, 104.0, 50.0, 50.0, 9.0]).view(1, 1, 1, 5)
        >>> d1_error(disparity, truth).tolist()
        [25.0]
    """
    check_maps(disparity=disparity, reference=reference, mask=mask)
    return 100 * mean_over_pixels(wrong_pixels(disparity, reference), valid_pixels(reference, mask))


def wrong_pixels(disparity: Tensor, reference: Tensor) -> Tensor:
    """Return an N×1×H×W bool mask of the pixels, valid or not, whose error exceeds the limits of :func:`d1_error`."""
    error = (disparity - reference).abs()
    right = (error <= 3) | (error <= 0.05 * reference)  # NaN fails both comparisons, so it counts as wrong
    return ~right


def end_point_error(disparity: Tensor, reference: Tensor, mask: Tensor | None = None) -> Tensor:
    """Compute the mean absolute error over the valid pixels: N values in pixels. Arguments as for :func:`d1_error`.

    Examples:
        >>> truth = torch.tensor([10.0, 20.0, 0.0]).view(1, 1, 1, 3)
        >>> disparity = torch.tensor([11.0, 23.0, 99.0]).view(1, 1, 1, 3)
        >>> end_point_error(disparity, truth).tolist()
        [2.0]
        >>> end_point_error(disparity, truth, mask=truth > 15).tolist()
        [3.0]
    """
    check_maps(disparity=disparity, reference=reference, mask=mask)
    return mean_over_pixels((disparity - reference).abs(), valid_pixels(reference, mask))


def bad_pixels(disparity: Tensor, reference: Tensor, limit: float, mask: Tensor | None = None) -> Tensor:
    """Compute the percentage of valid pixels whose error exceeds ``limit`` pixels ("bad-1" for 1): N values.

    The other arguments are those of :func:`d1_error`.

    Examples:
        >>> truth = torch.tensor([10.0, 100.0, 50.0, 0.0]).view(1, 1, 1, 4)
        >>> disparity = torch.tensor([11.0, 101.5, 50.0, 9.0]).view(1, 1, 1, 4)
        >>> [bad_pixels(disparity, truth, limit).round().tolist() for limit in (0.5, 1, 2)]
        [[67.0], [33.0], [0.0]]
    """
    check_maps(disparity=disparity, reference=reference, mask=mask)
    right = (disparity - reference).abs() <= limit
    return 100 * mean_over_pixels(~right, valid_pixels(reference, mask))


def target_success(disparity: Tensor, target: Tensor) -> Tensor:
    """Compute the percentage of pixels within 3 px of ``target``, among the pixels with a positive target: N values.

    Examples:
        >>> target = torch.tensor([10.0, 20.0, 30.0, -1.0]).view(1, 1, 1, 4)
        >>> disparity = torch.tensor([13.0, 24.0, 30.0, 0.0]).view(1, 1, 1, 4)
        >>> target_success(disparity, target).round().tolist()
        [67.0]
    """
    check_maps(disparity=disparity, target=target)
    return 100 * mean_over_pixels((disparity - target).abs() <= 3, valid_pixels(target))


def mean_over_pixels(values: Tensor, chosen: Tensor) -> Tensor:
    """Average N×1×H×W values over the mask ``chosen`` of each image: N float64 values, 0 where the mask is empty."""
    return torch.where(chosen, values, 0).to(torch.float64).flatten(1).sum(1) / chosen.flatten(1).sum(1).clamp(min=1)
