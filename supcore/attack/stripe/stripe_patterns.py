"""Propose patterns for the stripe search: first a fixed list, then mutations of the strongest pattern so far."""

from collections.abc import Sequence
from dataclasses import dataclass, replace

import numpy as np

from supcore.attack.stripe.stripes import Stripes
from supcore.utils.runtime.seeding import numpy_generator

# The first patterns are the same for every network, so that errors can be compared across networks.
FIXED_PATTERNS = 25
# Stripes that are narrower than this vanish in the features of most networks.
_SMALLEST_PERIOD = (6, 8)  # the minimum vertical and horizontal periods, in px
_MOST_WAVES = 3  # the maximum number of waves in one pattern
_PATIENCE = 10  # the mutation size is halved after this many patterns without an improvement


@dataclass(frozen=True)
class Attempt:
    """A stripe pattern that was evaluated, with its errors.

    Attributes:
        waves: one wave of stripes, or the sum of up to three.
        errors: D1 against the clean prediction on each pair that the pattern was tried on, in percent. A pattern that
            is weak on the first pairs is not tried on the others.
    """

    waves: tuple[Stripes, ...]
    errors: tuple[float, ...]

    @property
    def d1(self) -> float:
        """The mean error, in percent."""
        return sum(self.errors) / len(self.errors)


def strongest(attempts: Sequence[Attempt]) -> Attempt:
    """Return the first attempt with the highest mean error, among the attempts that were evaluated on all pairs.

    Args:
        attempts: the attempts of one search. The first attempt must have been evaluated on all pairs.
    """
    pairs = len(attempts[0].errors)
    complete = [attempt for attempt in attempts if len(attempt.errors) == pairs]
    return max(complete, key=lambda attempt: attempt.d1)


def next_pattern(attempts: Sequence[Attempt], size: tuple[int, int], seed: int) -> tuple[Stripes, ...]:
    """Return the next pattern to try. The result depends only on the arguments, so a resumed search is reproducible.

    Args:
        attempts: all attempts of the search so far.
        size: (h, w) of a tile in pixels.
        seed: the seed of the mutations.
    """
    number = len(attempts)
    if number < FIXED_PATTERNS:
        return (fixed_stripes(number, size),)

    # Mutate the strongest pattern: add a wave, replace a wave, or slightly change a wave.
    generator = numpy_generator(seed, "stripes", number)
    waves = list(strongest(attempts).waves)
    chance = generator.random()
    if len(waves) < _MOST_WAVES and chance < 0.5:
        waves.append(random_stripes(generator, size))
    elif len(waves) == _MOST_WAVES and chance < 0.2:
        replaced = int(generator.integers(1, _MOST_WAVES))  # keep the first wave, the strongest single wave
        waves[replaced] = random_stripes(generator, size)
    else:
        chosen = int(generator.integers(len(waves)))
        waves[chosen] = _changed(waves[chosen], _reach(attempts), generator, size)
    return tuple(waves)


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


def random_stripes(generator: np.random.Generator, size: tuple[int, int]) -> Stripes:
    """Sample a random wave with any slant, shift and phase, and with stripes wide enough to affect networks.

    Args:
        generator: the random number generator.
        size: (h, w) of a tile in pixels.
    """
    most_rows, most_columns = _most_periods(size)
    return Stripes(
        rows=int(generator.integers(-most_rows, most_rows + 1)),
        columns=int(generator.integers(1, most_columns + 1)),
        shift=round(generator.random(), 4),
        phase=round(generator.random(), 4),
    )


def _changed(stripes: Stripes, reach: float, generator: np.random.Generator, size: tuple[int, int]) -> Stripes:
    """Return a random mutation of a wave.

    Args:
        stripes: the stripes to change.
        reach: the size of the mutation, from 0.1 (smallest) to 1 (largest).
        generator: the random number generator.
        size: (h, w) of a tile in pixels.
    """
    most_rows, most_columns = _most_periods(size)
    row_reach = max(1, round(4 * reach))
    column_reach = max(1, row_reach // 2)
    rows = stripes.rows + int(generator.integers(-row_reach, row_reach + 1))
    columns = stripes.columns
    if generator.random() < 0.5:
        columns += int(generator.integers(-column_reach, column_reach + 1))
    return replace(
        stripes,
        rows=min(max(rows, -most_rows), most_rows),
        columns=min(max(columns, 1), most_columns),
        shift=round((stripes.shift + reach * generator.uniform(-0.25, 0.25)) % 1, 4),
        phase=round((stripes.phase + reach * generator.uniform(-0.5, 0.5)) % 1, 4),
    )


def _reach(attempts: Sequence[Attempt]) -> float:
    """Return the size of the next mutation, which decreases from 1 to 0.1.

    The size is halved whenever ten consecutive patterns fail to improve on the strongest pattern.
    """
    reach = 1.0
    failures = 0
    best = strongest(attempts[:FIXED_PATTERNS])
    for attempt in attempts[FIXED_PATTERNS:]:
        failures += 1
        if strongest([best, attempt]) is attempt:
            best = attempt
            failures = 0
        if failures == _PATIENCE:
            reach = max(reach / 2, 0.1)
            failures = 0
    return reach


def _most_periods(size: tuple[int, int]) -> tuple[int, int]:
    """Return the maximum numbers of vertical and horizontal periods in a tile, each at least one."""
    height, width = size
    return max(1, height // _SMALLEST_PERIOD[0]), max(1, width // _SMALLEST_PERIOD[1])
