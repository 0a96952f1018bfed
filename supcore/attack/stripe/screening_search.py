"""A gradient-free search that screens stripes of any period, slant and color."""

import math
from collections.abc import Sequence

import numpy as np
from scipy.stats import qmc
from torch import Tensor

from supcore.attack.screening import Screening, SearchContext, scale_by_effort
from supcore.networks.guard.network import GuardedNetwork
from supcore.perturbation.compact import COLORS, Wave

_Range = tuple[float, float]

# The numbers of candidates at an effort of 1.
STARTS = 48
LEADERS = (4, 3, 2)  # for each round, the number of best candidates that are mutated
NEIGHBORS = 5  # the number of mutations per candidate
REACHES = (0.3, 0.2, 0.1)  # for each round, the standard deviation of the mutations of the log period

PERIODS_DOWN = (5, 80)  # the range of the initial vertical periods in px; mutations may leave this range
PERIODS_ACROSS = (8, 128)
SHIFTS = (0.25, 1.0)  # the range of the initial shifts between the views, as fractions of a period
# The same three ranges for stripes that follow the scene. These stripes are strongest slightly in front of the scene,
# and a search that also starts behind it often ends in a weaker local optimum.
_RANGES_IN_SCENE = ((7, 64), (14, 72), (0.15, 0.5))
# The ranges of a wide search in the scene. Defended networks remain vulnerable to broad stripes that match far in front
# of the scene or behind it.
_WIDE_RANGES_IN_SCENE = ((10, 200), (20, 140), (0.35, 0.85))
# A guard rejects the disparities of stripes that it can see, so softer stripes can be stronger: (amplitude, is_smooth).
SHAPES = ((1.0, False), (1.0, True), (0.6, False), (0.6, True), (0.35, False))
STRIDE = 64  # px, a multiple of common network strides; stripes with this period affect all features equally


def race_stripes(
    scenes: SearchContext,
    effort: float,
    generator: np.random.Generator,
    profile: Sequence[float] | None = None,
    *,
    wide: bool = False,
    tile: tuple[int, int] | None = None,
) -> list[Wave]:
    """Search for stripes, and return a diverse set of the strongest patterns, the best first.

    For a guarded network, the search includes smooth waves and lower amplitudes.

    Args:
        scenes: the network, and the pairs to search on.
        effort: scales the number of predictions, see :func:`stripe_predictions`.
        generator: the random number generator for the stripes and for composing training pairs.
        profile: the typical disparity of each image row in pixels, see :meth:`SearchContext.profile`. If it is given,
            the stripes follow the scene: the ``shift`` of each returned wave is an offset from this profile, and the
            wave must be drawn with the same profile. By default, the stripes have a constant disparity.
        wide: with a ``profile``, start from broad stripes with large offsets, instead of from narrow stripes that match
            slightly in front of the scene.
        tile: (h, w) in pixels after which the stripes must repeat. Pass the results to :func:`in_tile`.
    """

    def draw(wave: Wave) -> Tensor:
        return in_tile(wave, tile).tiles(tile or scenes.size, scenes.epsilon, profile)

    screening: Screening[Wave] = Screening(scenes, scenes.collages(generator), draw)
    root = math.sqrt(effort)

    # Screen gray stripes across the parameter ranges, then try the best patterns in the other colors.
    starts = _starts(scale_by_effort(STARTS, effort), *start_ranges(profile is not None, wide), generator)
    is_guarded = isinstance(scenes.network, GuardedNetwork)
    if is_guarded:
        starts = _in_shapes(starts, generator)
    field = screening.ranked(starts, 1)[: scale_by_effort(10, effort)]
    colored = []
    for wave in screening.ranked(field, 2)[: scale_by_effort(1, effort)]:
        colored += [wave._replace(color=color) for color in range(1, len(COLORS))]
    field = screening.ranked([*field, *screening.ranked(colored, 1)[: scale_by_effort(1, root)]], 2)

    # Mutate the best patterns by shrinking amounts. They remain candidates, so a round cannot lose the best pattern.
    for count, reach in zip(LEADERS, REACHES, strict=True):
        leaders = _distinct(field)[: scale_by_effort(max(LEADERS), root)]
        neighbors = []
        for leader in leaders[: scale_by_effort(count, root)]:
            neighbors += _neighbors(leader, scale_by_effort(NEIGHBORS, root), reach, generator)
        if is_guarded:
            neighbors[::2] = _in_shapes(neighbors[::2], generator)
        promising = screening.ranked(neighbors, 1)[: scale_by_effort(6, effort)]
        promising = screening.ranked(promising, 2)[: scale_by_effort(3, root)]
        field = screening.ranked([*leaders, *promising], scale_by_effort(4, root))
    return _distinct(field)


def stripe_predictions(effort: float) -> int:
    """Estimate the number of predictions in :func:`race_stripes`: one per candidate, plus 2/3 for re-evaluations."""
    return scale_by_effort(STARTS + sum(LEADERS) * NEIGHBORS, effort * 5 / 3)


def repeating(wave: Wave, width: int) -> Wave:
    """Round the horizontal frequency of a wave, so that its stripes repeat after ``width`` pixels."""
    return wave._replace(across=max(1, round(wave.across * width)) / width)


def in_tile(wave: Wave, tile: tuple[int, int] | None) -> Wave:
    """Round both frequencies of a wave, so that tiles of (h, w) join without a seam. None changes nothing."""
    if tile is None:
        return wave
    height, width = tile
    return repeating(wave, width)._replace(down=round(wave.down * height) / height)


def start_ranges(follows_scene: bool, wide: bool) -> tuple[_Range, _Range, _Range]:
    """Return the ranges of the initial vertical periods (px), horizontal periods (px) and shifts (periods)."""
    if not follows_scene:
        return PERIODS_DOWN, PERIODS_ACROSS, SHIFTS
    return _WIDE_RANGES_IN_SCENE if wide else _RANGES_IN_SCENE


def _starts(
    count: int, periods_down: _Range, periods_across: _Range, shifts: _Range, generator: np.random.Generator
) -> list[Wave]:
    """Sample gray stripes whose log periods and shifts evenly cover their ranges."""
    waves = []
    for across, down, shift in qmc.Halton(3, seed=generator).random(count).tolist():
        slant = 1 if generator.random() < 0.5 else -1
        shift = shifts[0] + shift * (shifts[1] - shifts[0])
        waves.append(Wave(slant * frequency(down, *periods_down), frequency(across, *periods_across), shift))
    return waves


def _in_shapes(waves: Sequence[Wave], generator: np.random.Generator) -> list[Wave]:
    """Give each wave one of the ``SHAPES`` at random."""
    shapes = [SHAPES[index] for index in generator.integers(len(SHAPES), size=len(waves))]
    return [wave._replace(amplitude=shape[0], is_smooth=shape[1]) for wave, shape in zip(waves, shapes, strict=True)]


def frequency(place: float, shortest: float, longest: float) -> float:
    """Interpolate logarithmically between two periods in pixels, at ``place`` in [0, 1], and return the frequency."""
    return math.pow(shortest / longest, place) / shortest


def _neighbors(wave: Wave, count: int, reach: float, generator: np.random.Generator) -> list[Wave]:
    """Mutate a wave ``count`` times, in pairs of opposite changes. Every fifth result is aligned to ``STRIDE``."""
    waves: list[Wave] = []
    while len(waves) < count:
        for slant in (1, -1):
            down, across, shift = (reach * generator.normal(size=3)).tolist()
            waves.append(changed(wave, down, across, shift))
            waves.append(changed(wave._replace(down=slant * wave.down), -down, -across, -shift))
        waves.append(in_tile(wave, (STRIDE, STRIDE))._replace(phase=generator.random()))
    return waves[:count]


def changed(wave: Wave, down: float, across: float, shift: float) -> Wave:
    """Add ``down`` and ``across`` to the log frequencies of a wave, and a third of ``shift`` to its shift."""
    return wave._replace(
        down=wave.down * math.exp(down), across=wave.across * math.exp(across), shift=(wave.shift + shift / 3) % 1
    )


def _distinct(waves: Sequence[Wave]) -> list[Wave]:
    """Remove the waves that resemble an earlier wave, to keep the candidates diverse."""
    kept: list[Wave] = []
    for wave in waves:
        if not any(_are_alike(wave, other) for other in kept):
            kept.append(wave)
    return kept


def _are_alike(first: Wave, second: Wave) -> bool:
    """Return whether two waves have the same color and similar periods and shifts, ignoring the direction of slant."""
    return (
        first.color == second.color
        and math.isclose(abs(first.down), abs(second.down), rel_tol=0.3, abs_tol=0.01)
        and math.isclose(first.across, second.across, rel_tol=0.2)
        and abs(first.shift - second.shift) < 0.15
    )
