"""Check a gradient by comparing it with finite differences."""

from collections.abc import Callable, Sequence

import torch
from torch import Tensor

Matcher = Callable[[Tensor, Tensor], Tensor]


def slope_ratio(matcher: Matcher, views: Tensor, gradient: Tensor, direction: Tensor, step: float) -> float:
    """Return the finite-difference slope of the mean disparity divided by the slope that ``gradient`` predicts.

    The ratio is 1 for a correct gradient and a small step, and NaN if the predicted slope is zero.

    Args:
        matcher: a function that maps the left and the right view, 1×3×H×W each, to a disparity map.
        views: both views, 2×1×3×H×W in [0, 1].
        gradient: the gradient of the mean disparity with respect to ``views``.
        direction: the direction along which the slope is measured, in the shape of ``views``.
        step: the root mean square of the change that is added to and subtracted from the views.

    Examples:
        >>> views = torch.ones(2, 1, 3, 4, 4)
        >>> half_of_the_gradient = torch.full_like(views, 0.5 / 48)
        >>> round(slope_ratio(torch.add, views, half_of_the_gradient, views, 1e-2), 3)
        2.0
    """

    def one_by_one(left: Tensor, right: Tensor) -> Tensor:
        return torch.cat([matcher(*pair) for pair in zip(left.split(1), right.split(1), strict=True)])

    return slope_ratios(one_by_one, views, gradient, [(direction, step)])[0]


def slope_ratios(
    matcher: Matcher, views: Tensor, gradient: Tensor, moves: Sequence[tuple[Tensor, float]]
) -> list[float]:
    """Compute :func:`slope_ratio` for several (direction, step) pairs with a single batched call of ``matcher``."""
    changes = [step * direction / direction.square().mean().sqrt() for direction, step in moves]
    claimed = torch.stack([(gradient * change).sum() for change in changes]).tolist()
    ratios = [float("nan")] * len(moves)
    sloping = [number for number, slope in enumerate(claimed) if abs(slope) > 0]
    if not sloping:
        return ratios

    moved = []
    for number in sloping:
        moved += [views + changes[number], views - changes[number]]
    with torch.no_grad():
        disparities = matcher(*torch.cat(moved, dim=1))
    differences = (disparities[::2] - disparities[1::2]).double().flatten(1).mean(dim=1).tolist()
    for number, difference in zip(sloping, differences, strict=True):
        ratios[number] = difference / (2 * claimed[number])
    return ratios
