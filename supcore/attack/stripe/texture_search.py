"""Screen sums of waves: the second attack stage for stereo methods without gradients.

A single wave matches itself at every period. A sum of waves with a common apparent disparity, like a texture, matches
only at that disparity.
"""

import math
from collections.abc import Sequence
from typing import NamedTuple

import numpy as np

from supcore.attack.screening import Screening, SearchContext, scale_by_effort
from supcore.attack.stripe.screening_search import in_tile
from supcore.perturbation.compact import Wave, sum_of_waves

# The numbers of candidates at an effort of 1.
STARTS = 30
NEIGHBORS = 6  # mutations of each of the best candidates, per round
LEADERS = 2
REACHES = (0.3, 0.2, 0.2, 0.1)  # for each round, the standard deviation of the logarithmic mutations

WAVES = 3  # the number of waves in a sum
SPREAD = 0.4  # the standard deviation of the waves' initial horizontal log frequencies
SLANT = 0.02  # the standard deviation of the waves' initial vertical frequencies, in periods per pixel


class _Texture(NamedTuple):
    """A set of waves and their common apparent disparity in pixels."""

    parts: tuple[Wave, ...]
    disparity: float

    def waves(self, tile: tuple[int, int] | None) -> list[Wave]:
        parts = [in_tile(wave, tile) for wave in self.parts]
        return [wave._replace(shift=self.disparity * wave.across % 1) for wave in parts]


def race_textures(
    scenes: SearchContext,
    stripes: Sequence[Wave],
    effort: float,
    generator: np.random.Generator,
    tile: tuple[int, int] | None = None,
) -> list[list[Wave]]:
    """Search for the strongest sums of waves, and return the waves of each sum, the best sum first.

    Args:
        scenes: the network, and the pairs to search on.
        stripes: the stripe patterns to use as initializations, the strongest first.
        effort: scales the number of predictions, which is about the same as in the stripe search.
        generator: the random number generator for the waves and for composing training pairs.
        tile: (h, w) in pixels after which the waves must repeat.
    """
    course = scenes.collages(generator)
    screening: Screening[_Texture] = Screening(
        scenes, course, lambda each: sum_of_waves(each.waves(tile), tile or scenes.size, scenes.epsilon)
    )
    root = math.sqrt(effort)

    starts = [_around(stripes[number % len(stripes)], generator) for number in range(scale_by_effort(STARTS, effort))]
    field = screening.ranked(screening.ranked(starts, 1)[: scale_by_effort(8, effort)], 3)
    for reach in REACHES:
        leaders = field[: scale_by_effort(LEADERS, root)]
        neighbors = [_changed(leader, reach, generator) for leader in scale_by_effort(NEIGHBORS, root) * leaders]
        promising = screening.ranked(neighbors, 1)[: scale_by_effort(4, root)]
        field = screening.ranked([*leaders, *promising], scale_by_effort(4, root))
    return [texture.waves(tile) for texture in field]


def _around(wave: Wave, generator: np.random.Generator) -> _Texture:
    """Sample a texture of waves similar to ``wave``, at one of its two smallest apparent disparities or at zero."""
    wave = wave._replace(amplitude=1.0, is_smooth=False)  # a sum has only two values
    parts = []
    for slant, change in generator.normal(size=(WAVES, 2)).tolist():
        parts.append(wave._replace(down=wave.down + SLANT * slant, across=wave.across * math.exp(SPREAD * change)))
    periods = float(generator.choice([0, wave.shift, wave.shift + 1]))
    return _Texture(tuple(parts), periods / wave.across)


def _changed(texture: _Texture, reach: float, generator: np.random.Generator) -> _Texture:
    """Mutate a texture. Its frequencies receive a common random change, plus individual changes of half that size."""
    together, nearer = (reach * generator.normal(size=2)).tolist()
    parts = []
    for wave in texture.parts:
        slant, change = (reach * generator.normal(size=2)).tolist()
        parts.append(
            wave._replace(down=wave.down + SLANT * slant, across=wave.across * math.exp(together + change / 2))
        )
    # Add 3 px before scaling and subtract them afterwards, so that a disparity of 0 can also change.
    return _Texture(tuple(parts), (texture.disparity + 3) * math.exp(nearer / 2) - 3)
