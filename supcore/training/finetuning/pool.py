"""The perturbations that the method ``alternating`` trains against: the results of its attacks, and random stripes."""

import math
from collections.abc import Sequence
from typing import Any

import numpy as np
import torch
from torch import Tensor

from supcore.attack.stripe.scene_search import WIDE_SEARCHES, SceneWave
from supcore.attack.stripe.screening_search import changed, frequency, start_ranges
from supcore.perturbation.compact import COLORS, Wave

# The sources of the perturbations, with their fractions of the perturbed crops: a SUP of the pool, a variation of the
# pool's stripes, a variation of the stripes that caused the most errors in recent crops, and random stripes.
SHARES = {"sup": 0.55, "found": 0.1, "recent": 0.15, "random": 0.2}
MARGIN = 0.2  # random stripes exceed the ranges of the stripe search by this fraction on both sides
FIRST_ERROR = 0.6  # the assumed fraction of wrong pixels under a new attack, which is therefore drawn often
ERROR_RATE = 0.1  # the weight of the latest crop in the moving average of a SUP's errors
LEAST_ERROR = 0.01  # a SUP that causes no errors is still drawn occasionally
STRIDE = 16  # px; a SUP that is shifted by a multiple of this value keeps its alignment with most feature maps
MOST_ROWS_MOVED = 8
LEADERS = 8  # the number of strongest recent stripe patterns that are kept
FADING = 0.96  # the decay of their errors per training step
COLORED_SHARE = 0.15  # the fraction of random stripes that are colored
REACH = 0.2  # the standard deviation of the log-periods in a variation of known stripes


# The perturbation of one crop: the index of a SUP in the pool, or stripes.
Choice = int | SceneWave


class Pool:
    """The SUPs and stripes that all earlier attacks have found, and the strongest stripes of the recent crops.

    Args:
        state: the result of :meth:`state`, to restore a pool from a checkpoint.
    """

    def __init__(self, state: dict[str, Any] | None = None) -> None:
        state = state or {"sups": [], "errors": [], "found": [], "recent": []}
        self._sups: list[Tensor] = state["sups"]  # the signs of the tiles, 2×3×H×w int8
        self._errors: list[float] = state["errors"]  # for each SUP, a moving average of its fraction of wrong pixels
        self._found = [_restored(stripes) for stripes in state["found"]]
        self._recent = [(error, _restored(stripes)) for error, stripes in state["recent"]]

    def state(self) -> dict[str, Any]:
        """Return the content of the pool as tensors and tuples of numbers."""
        return {"sups": self._sups, "errors": self._errors, "found": self._found, "recent": self._recent}

    def add(self, tiles: Tensor | None, stripes: Sequence[SceneWave]) -> None:
        """Add the results of an attack: the 2×3×H×w tiles of a SUP, if there is one, and stripes."""
        if tiles is not None:
            self._sups.append(tiles.sign().to(torch.int8))
            self._errors.append(FIRST_ERROR)
        self._found += stripes
        self._recent += [(FIRST_ERROR, each) for each in stripes]

    def draw(self, generator: np.random.Generator) -> Choice:
        """Choose the perturbation of a crop. SUPs that still cause errors are chosen more often."""
        source = generator.choice(list(SHARES), p=list(SHARES.values()))
        if source == "sup" and self._sups:
            weights = np.square(np.maximum(self._errors, LEAST_ERROR))
            return int(generator.choice(len(weights), p=weights / weights.sum()))
        known = {"found": self._found, "recent": [stripes for _, stripes in self._recent]}.get(source)
        stripes = _varied(known[generator.integers(len(known))], generator) if known else _random_stripes(generator)
        slant = int(generator.choice((-1, 1)))
        return stripes._replace(wave=stripes.wave._replace(down=slant * stripes.wave.down, phase=generator.random()))

    def record(self, results: Sequence[tuple[float, Choice]]) -> None:
        """Record the fraction of wrong pixels that each perturbation of a training step has caused."""
        # The network learns to ignore the stripes that it sees, so their errors fade.
        recent = [(FADING * error, stripes) for error, stripes in self._recent]
        for error, choice in results:
            if isinstance(choice, SceneWave):
                recent.append((error, choice))
            else:
                self._errors[choice] += ERROR_RATE * (error - self._errors[choice])
        self._recent = sorted(recent, key=lambda result: -result[0])[:LEADERS]

    def signs(
        self, choice: Choice, rows: Tensor, moves: Tensor, profile: Tensor, width: int, generator: np.random.Generator
    ) -> Tensor:
        """Draw a perturbation for one crop.

        Args:
            choice: the result of :meth:`draw`.
            rows: the h row indices of the crop in its image.
            moves: the shift of each of the h rows of the crop's right view, in pixels.
            profile: the typical disparity of each of these rows, in pixels and including the shift.
            width: the width w of the crop in pixels.
            generator: the random number generator for the position and the sign of a SUP.

        Returns:
            2×3×h×w values of ±1, for the left and the right view.
        """
        if isinstance(choice, SceneWave):
            disparities = profile if choice.follows_scene else moves
            return choice.wave.tiles((len(rows), width), 1.0, disparities.tolist())
        return _sup_signs(self._sups[choice], rows, moves, width, generator)


def _restored(stripes: Sequence[Any]) -> SceneWave:
    wave, follows_scene = stripes
    return SceneWave(Wave(*wave), follows_scene)


def _varied(stripes: SceneWave, generator: np.random.Generator) -> SceneWave:
    return stripes._replace(wave=changed(stripes.wave, *(REACH * generator.normal(size=3)).tolist()))


def _random_stripes(generator: np.random.Generator) -> SceneWave:
    """Sample stripes from the slightly extended ranges of one of the stripe searches."""
    search = WIDE_SEARCHES[generator.integers(len(WIDE_SEARCHES))]
    periods_down, periods_across, (lowest_shift, highest_shift) = start_ranges(search.follows_scene, search.wide)
    down, across, shift = generator.uniform(-MARGIN, 1 + MARGIN, 3).tolist()
    color = int(generator.integers(1, len(COLORS))) if generator.random() < COLORED_SHARE else 0
    wave = Wave(
        down=frequency(down, *periods_down),
        across=frequency(across, *periods_across),
        shift=lowest_shift + shift * (highest_shift - lowest_shift),
        color=color,
    )
    return SceneWave(wave, search.follows_scene)


def _sup_signs(tiles: Tensor, rows: Tensor, moves: Tensor, width: int, generator: np.random.Generator) -> Tensor:
    """Cut a crop out of a SUP, at a random position and with a random sign."""
    first_column = int(generator.integers(tiles.shape[3]))
    if generator.random() < 0.5:
        first_column = STRIDE * math.floor(first_column / STRIDE)
    if generator.random() < 0.5:
        rows = rows + int(generator.integers(-MOST_ROWS_MOVED, MOST_ROWS_MOVED + 1))
    return int(generator.choice((-1, 1))) * cut_out(tiles.float(), rows, first_column + torch.arange(width), moves)


def cut_out(tiles: Tensor, rows: Tensor, columns: Tensor, moves: Tensor) -> Tensor:
    """Return h rows and w columns of repeated 2×3×H×W tiles. Each row of the right tile is shifted by its move (px)."""
    _, _, tile_height, tile_width = tiles.shape
    left, right = tiles[:, :, rows % tile_height]
    right_columns = (columns + moves[:, None]) % tile_width
    return torch.stack((left[..., columns % tile_width], right.gather(2, right_columns.expand(3, -1, -1))))
