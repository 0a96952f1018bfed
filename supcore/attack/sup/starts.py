"""The starts of the optimizer ``multistart``: the tiles with which an ascent begins, and what restricts it.

Frequencies are counted in periods per 64 px, so that a band selects the same waves for every tile size.
"""

from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import partial
from typing import Literal

import numpy as np
import torch
from torch import Tensor

from supcore.attack.screening import SearchContext
from supcore.attack.stripe.screening_search import race_stripes, repeating
from supcore.attack.sup.step_rules import divide_by_l1_norm, emphasize_waves

# The sign of the errors that an ascent seeks.
NEARER = 1
FARTHER = -1
EITHER = 0

_UNIT = 64  # px
# The horizontal frequencies of the screening round; None is unrestricted. A large budget repeats the list.
_BANDS = (None, (1, 1), (4, 8), (2, 3), (0, 0), None, (9, 32))
# The velocity of given or varied tiles is initialized as if this many steps had produced them.
_WEIGHT_OF_GIVEN_TILES = 4.0
_WEIGHT_OF_VARIATION = 2.0
_PERIODS = range(32, 129)  # the widths in px to which tiles of the image's width are reduced
_MOST_MISMATCH = 0.25  # between the repetitions, relative to the mean absolute value


@dataclass
class Start:
    """One line of ascent, as the checkpoint stores it.

    Attributes:
        origin: a description for logs and file headers.
        tiles: 2×3×h×w, within ±epsilon. Starts may differ in their size.
        velocity: 2×3×h×w, the momentum buffer; None is zero.
        root: the number of the start that this start derives from, or its own number.
        side: the sign of the errors that it seeks in the long rounds.
        band: the lowest and the highest horizontal frequency in its first round; None is unrestricted.
        part: the part of a guarded network that its first round attacks; None is the whole network.
        evades_check: whether it also seeks that a guard keeps the main network's disparities. Once they are replaced,
            the errors alone give no gradient that leads back.
        favors_waves: whether its long steps emphasize the dominant frequencies. This strengthens attacks on undefended
            networks, whereas defended networks yield to patterns that are no waves.
        stream: distinguishes the crops of starts that would otherwise be equal.
        score: its latest validation result in percent; None before the first.
        errors: its validation results after each long round; None if it takes no part in these rounds.
        loss: the sum of its losses in the unfinished round.
    """

    origin: str
    tiles: Tensor
    velocity: Tensor | None = None
    root: int = 0
    side: int = EITHER
    band: tuple[int, int] | None = None
    part: Literal["main", "fallback"] | None = None
    evades_check: bool = False
    favors_waves: bool = False
    stream: int = 0
    score: float | None = None
    errors: list[float] | None = None
    loss: float = 0.0


def band_starts(count: int, size: tuple[int, int]) -> list[Start]:
    """Return zero tiles of (h, w), most of which are restricted to different bands of frequencies."""
    bands = [band for band in _BANDS if band is None or _is_in_band(band, size[1], torch.device("cpu")).any()]
    starts: list[Start] = []
    for index in range(count):
        band = bands[index % len(bands)]
        repetitions = sum(earlier.band == band for earlier in starts)
        starts.append(Start(_band_text(band), torch.zeros(2, 3, *size), band=band, stream=repetitions))
    return starts


def given_start(origin: str, tiles: Tensor, epsilon: float, root: int = 0) -> Start:
    """Return a start for the short rounds from any 2×3×h×w tiles."""
    signs = tiles.sign()
    return Start(origin, epsilon * signs, _WEIGHT_OF_GIVEN_TILES * divide_by_l1_norm(signs), root)


def variation_of(parent: Start, number: int, index: int, epsilon: float) -> Start:
    """Return one of the :data:`VARIATIONS` of the start with this number."""
    name, change = list(VARIATIONS.items())[index]
    tiles = epsilon * emphasize_waves(change(parent.tiles)).sign()
    velocity = _WEIGHT_OF_VARIATION * divide_by_l1_norm(tiles)
    return replace(parent, origin=f"start {number} {name}", tiles=tiles, velocity=velocity, stream=0, score=None)


def zero_starts(size: tuple[int, int], is_guarded: bool) -> list[Start]:
    """Return zero tiles of (h, w) for the long rounds, since an ascent stays with its first choice of direction.

    The check of a guard hides each of its networks at many pixels, so further starts first attack only one of them.
    """
    zero = torch.zeros(2, 3, *size)
    starts = [Start("nearer", zero, side=NEARER), Start("farther", zero, side=FARTHER)]
    if not is_guarded:
        return starts
    starts.append(Start("fallback, nearer", zero, side=NEARER, part="fallback", evades_check=True))
    starts.append(Start("fallback, farther", zero, side=FARTHER, part="fallback", evades_check=True))
    return [*starts, Start("main network", zero, side=NEARER, part="main")]


def stripe_start(scenes: SearchContext, size: tuple[int, int], generator: np.random.Generator) -> Start:
    """Screen stripes, and draw the strongest on tiles of (h, w). Tiles as tall as the images follow the scene."""
    height, width = size
    profile = scenes.profile() if height == scenes.size[0] else None
    wave, *_ = race_stripes(scenes, 1.0, generator, profile)
    if profile is None:
        wave = wave._replace(down=round(wave.down * height) / height)
    return Start("screened stripes", repeating(wave, width).tiles(size, scenes.epsilon, profile), favors_waves=True)


def one_period(tiles: Tensor) -> Tensor:
    """Crop wide 2×3×h×w tiles that repeat, such as stripes, to the width of best fit. Repetitions average noise."""
    if tiles.shape[3] <= max(_PERIODS):
        return tiles
    mismatches = {width: float((tiles[..., width:] - tiles[..., :-width]).abs().mean()) for width in _PERIODS}
    width = min(mismatches, key=mismatches.__getitem__)
    return tiles[..., :width] if mismatches[width] <= _MOST_MISMATCH * float(tiles.abs().mean()) else tiles


# ---- frequencies -----------------------------------------------------------------------------------------------------
def within_band(direction: Tensor, band: tuple[int, int]) -> Tensor:
    """Remove the horizontal frequencies outside a band from 2×3×h×w tiles."""
    width = direction.shape[3]
    waves = torch.fft.rfft(direction)
    return torch.fft.irfft(waves * _is_in_band(band, width, waves.device), n=width)


def _is_in_band(band: tuple[int, int], width: int, device: torch.device) -> Tensor:
    """Return a mask over the coefficients of a real FFT along a row. Frequencies are rounded to whole periods."""
    lowest, highest = band
    frequencies = torch.arange(width // 2 + 1, device=device) * (_UNIT / width)
    return (frequencies >= lowest - 0.5) & (frequencies < highest + 0.5)


def _band_text(band: tuple[int, int] | None) -> str:
    if band is None:
        return "all frequencies"
    lowest, highest = band
    periods = str(lowest) if lowest == highest else f"{lowest} to {highest}"
    return f"horizontal frequency {periods}"


def shift_vertical_frequencies(tiles: Tensor, periods: int) -> Tensor:
    """Raise the vertical frequency of all waves in 2×3×h×w tiles, or lower it if ``periods`` is negative.

    Every wave keeps its amplitude, colors and direction of slant. Waves that are constant along the columns do not
    change, and waves that would leave the range of frequencies wrap around.
    """
    height, width = tiles.shape[2:]
    shift = periods * max(1, round(height / _UNIT))
    constant, positive, negative = torch.fft.rfft2(tiles).tensor_split([1, height // 2 + 1], dim=2)
    waves = torch.cat([constant, positive.roll(shift, dims=2), negative.roll(-shift, dims=2)], dim=2)
    return torch.fft.irfft2(waves, s=(height, width))


VARIATIONS: dict[str, Callable[[Tensor], Tensor]] = {
    "with higher frequencies": partial(shift_vertical_frequencies, periods=1),
    "with lower frequencies": partial(shift_vertical_frequencies, periods=-1),
    "mirrored": partial(torch.flip, dims=(2,)),
}
