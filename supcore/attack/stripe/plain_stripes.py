"""Plain stripes: one wave, slanted or horizontal, which needs no optimization.

Slanted stripes pretend a disparity. Horizontal stripes that are opposite in the two views pretend none, but spoil every
match. Their effect depends on their phase wherever their period fits the stride of a network.

A pattern is a mapping, as in configurations and in the headers of SUPs:

- ``period`` and ``offset`` in pixels, for horizontal stripes;
- the four attributes of :class:`~supcore.attack.stripe.stripes.Stripes`, for slanted stripes.
"""

import math
from collections.abc import Callable, Mapping
from dataclasses import asdict
from typing import Any

import torch
from torch import Tensor

from supcore.attack.options import STRIPE_ROUNDS
from supcore.attack.stripe.stripe_patterns import fixed_stripes
from supcore.attack.stripe.stripes import Stripes, draw_stripes

_Pattern = Mapping[str, Any]

_SLANTED = 12  # the first of the fixed list
_PERIODS = (4, 6, 8, 10, 12, 16, 24, 32)  # px
_LEADING_PERIODS = 2
_MOST_PHASES = 16  # longer periods take every second pixel


def draw_pattern(pattern: _Pattern, size: tuple[int, int], epsilon: float) -> Tensor:
    """The tiles of plain stripes.

    Horizontal stripes begin with a bright half in the left view, and are moved up by their offset. If their period does
    not fit into the tile, they take the nearest period that does.

    Args:
        pattern: the stripes; see the module.
        size: (h, w) of a tile in pixels.
        epsilon: every element is -epsilon or +epsilon, in intensity units.

    Returns:
        2×3×h×w, the left and the right tile; all colors are equal.

    Examples:
        >>> draw_pattern({"period": 4, "offset": 1}, (4, 1), 1.0)[:, 0, :, 0].tolist()
        [[1.0, -1.0, -1.0, 1.0], [-1.0, 1.0, 1.0, -1.0]]
    """
    if "period" not in pattern:
        return draw_stripes([Stripes(**pattern)], size, epsilon)
    height, width = size
    # In whole numbers, so that rounding moves no edge.
    centers = 2 * (torch.arange(height) + pattern.get("offset", 0)) + 1
    is_bright = centers * _periods_in(height, pattern["period"]) % (2 * height) < height
    rows = torch.where(is_bright, epsilon, -epsilon)
    return torch.stack((rows, -rows)).view(2, 1, height, 1).repeat(1, 3, 1, width)


def _periods_in(height: int, period: float) -> int:
    """How many periods of about this length fit into a tile: at least one, and of at least two rows."""
    return max(1, min(round(height / period), height // 2))


def strongest_pattern(error: Callable[[_Pattern, int], float], size: tuple[int, int]) -> dict[str, Any]:
    """The strongest plain stripes, by about 60 predictions on five pairs.

    The first pair tries 12 slanted patterns and 8 horizontal periods at two phases, and then the two leading periods at
    every phase. Each further pair tries the leaders so far, of which there are ever fewer.

    Args:
        error: measures a pattern on the pair with a number from 0 to 4; higher is stronger. The order of its calls
            depends only on its earlier results, so that a search can be repeated from stored ones.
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

    # The first pair.
    for period in periods:
        enter({"period": period, "offset": 0})
        enter({"period": period, "offset": round(period / 4)})
    leading_periods = dict.fromkeys(patterns[number]["period"] for number in leaders(list(range(len(patterns)))))
    for period in list(leading_periods)[:_LEADING_PERIODS]:
        for offset in range(0, math.floor(period), math.ceil(period / _MOST_PHASES)):
            enter({"period": period, "offset": offset})
    for number in range(_SLANTED):
        enter(asdict(fixed_stripes(number, size)))

    # The further pairs.
    remaining = list(range(len(patterns)))
    for pair, kept in enumerate(STRIPE_ROUNDS, start=1):
        remaining = leaders(remaining)[:kept]
        for number in remaining:
            totals[number] += error(patterns[number], pair)
    return patterns[leaders(remaining)[0]]
