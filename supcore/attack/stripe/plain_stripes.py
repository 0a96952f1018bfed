"""Plain stripes: slanted or horizontal patterns that consist of a single wave and need no optimization.

Slanted stripes induce a false disparity. Horizontal stripes with opposite signs in the two views induce no particular
disparity, but corrupt every match. If their period aligns with a network's stride, their effect depends on their phase.

A pattern is a mapping, as in configurations and in the headers of SUPs:

- ``period`` and ``offset`` in pixels, for horizontal stripes;
- the four attributes of :class:`~supcore.perturbation.stripes.Stripes`, for slanted stripes.
"""

import math
from collections.abc import Callable, Mapping
from dataclasses import asdict
from typing import Any

import torch
from torch import Tensor

from supcore.attack.options import STRIPE_ROUNDS
from supcore.perturbation.stripes import Stripes, draw_stripes

_Pattern = Mapping[str, Any]

_SLANTED = 12  # the number of slanted patterns, taken from the beginning of `fixed_stripes`
_PERIODS = (4, 6, 8, 10, 12, 16, 24, 32)  # the periods of the horizontal stripes to try, in px
_LEADING_PERIODS = 2
_MOST_PHASES = 16  # the limit on offsets per period; longer periods use every second offset


def draw_pattern(pattern: _Pattern, size: tuple[int, int], epsilon: float) -> Tensor:
    """Draw the left and right tiles of a single-wave stripe pattern.

    Horizontal stripes begin with a bright half period in the left view, and are shifted up by their offset. If their
    period does not divide the tile height, the nearest period that does is used.

    Args:
        pattern: the parameters of the stripes; see the module docstring.
        size: (h, w) of a tile in pixels.
        epsilon: every element is -epsilon or +epsilon, in intensity units.

    Returns:
        The left and the right tile, 2×3×h×w. All color channels are equal.

    Examples:
        >>> draw_pattern({"period": 4, "offset": 1}, (4, 1), 1.0)[:, 0, :, 0].tolist()
        [[1.0, -1.0, -1.0, 1.0], [-1.0, 1.0, 1.0, -1.0]]
    """
    if "period" not in pattern:
        return draw_stripes([Stripes(**pattern)], size, epsilon)
    height, width = size
    # Use integer arithmetic, so that rounding cannot move the edge of a stripe.
    centers = 2 * (torch.arange(height) + pattern.get("offset", 0)) + 1
    is_bright = centers * _periods_in(height, pattern["period"]) % (2 * height) < height
    rows = torch.where(is_bright, epsilon, -epsilon)
    return torch.stack((rows, -rows)).view(2, 1, height, 1).repeat(1, 3, 1, width)


def _periods_in(height: int, period: float) -> int:
    """Return how many periods of about this length fit into a tile: at least one, each at least two rows high."""
    return max(1, min(round(height / period), height // 2))


def strongest_pattern(error: Callable[[_Pattern, int], float], size: tuple[int, int]) -> dict[str, Any]:
    """Find the strongest single-wave stripe pattern, with a few dozen predictions on five pairs.

    On the first pair, evaluate 12 slanted patterns, 8 horizontal periods at two phases, and then the two best periods
    at every phase. On each subsequent pair, evaluate a shrinking set of the best patterns so far.

    Args:
        error: returns the error of a pattern on the pair with the given index (0 to 4); higher is stronger. The
            sequence of calls depends only on earlier results, so a search can be replayed from stored results.
        size: (h, w) of a tile in pixels.
    """
    height, _ = size
    periods = list(dict.fromkeys(round(height / _periods_in(height, period), 2) for period in _PERIODS))
    patterns: list[dict[str, Any]] = []
    totals: list[float] = []

    def enter(pattern: dict[str, Any]) -> None:
        if pattern not in patterns:
            patterns.append(pattern)
            totals.append(error(pattern, 0))

    def leaders(numbers: list[int]) -> list[int]:
        return sorted(numbers, key=lambda number: -totals[number])

    # Evaluate all candidate patterns on the first pair.
    for period in periods:
        enter({"period": period, "offset": 0})
        enter({"period": period, "offset": round(period / 4)})
    leading_periods = dict.fromkeys(patterns[number]["period"] for number in leaders(list(range(len(patterns)))))
    for period in list(leading_periods)[:_LEADING_PERIODS]:
        for offset in range(0, math.floor(period), math.ceil(period / _MOST_PHASES)):
            enter({"period": period, "offset": offset})
    for number in range(_SLANTED):
        enter(asdict(fixed_stripes(number, size)))

    # Evaluate only the best patterns on the remaining pairs.
    remaining = list(range(len(patterns)))
    for pair, kept in enumerate(STRIPE_ROUNDS, start=1):
        remaining = leaders(remaining)[:kept]
        for number in remaining:
            totals[number] += error(patterns[number], pair)
    return patterns[leaders(remaining)[0]]


def fixed_stripes(number: int, size: tuple[int, int]) -> Stripes:
    """Return one pattern of an infinite, fixed sequence of stripe patterns.

    Every prefix of the sequence covers the range of widths, slants and shifts evenly.

    The sequence contains only stripes that mislead all network families and semi-global matching. Their period is 7 to
    16 px vertically and at least 12 px horizontally. In the right view, they are shifted by 0.4 to 0.9 horizontal
    periods, which a stereo method interprets as a disparity.

    Args:
        number: the index in the sequence, from 0.
        size: (h, w) of a tile in pixels.

    Examples:
        >>> fixed_stripes(0, (64, 64))
        Stripes(rows=7, columns=2, shift=0.5, phase=0.0)
    """
    height, width = size
    fewest_rows = max(1, round(height / 16))
    most_rows = max(fewest_rows, height // 7)
    most_columns = max(1, width // 12)

    rows = fewest_rows + int(_halton(number + 1, base=2) * (most_rows - fewest_rows + 1))
    columns = 1 + int(_halton(number + 1, base=3) * most_columns)
    shift = 0.4 + 0.5 * _halton(number + 1, base=5)
    slant = 1 if _halton(number + 1, base=7) < 0.5 else -1
    return Stripes(slant * rows, columns, round(shift, 4), 0.0)


def _halton(number: int, base: int) -> float:
    """Return an element of the Halton sequence, in [0, 1): the digits of ``number`` mirrored at the radix point."""
    value = 0.0
    weight = 1.0
    while number:
        number, digit = divmod(number, base)
        weight /= base
        value += digit * weight
    return value
