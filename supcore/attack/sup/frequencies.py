"""Restrict and shift the spatial frequencies of tiles.

Frequencies are counted in periods per 64 px, so that a band selects the same waves for every tile size.
"""

from collections.abc import Sequence
from dataclasses import dataclass

import torch
from torch import Tensor

from supcore.attack.options import Goal
from supcore.attack.sup.step_rules import Rule, SpectralRule
from supcore.attack.sup.universal import UniversalAttack
from supcore.networks import StereoNetwork
from supcore.perturbation import StereoPerturbation

_UNIT = 64  # frequencies are measured in periods per this many pixels


class BandLimitedAttack(UniversalAttack):
    """The optimizer ``spectral``, with its directions restricted to a band of horizontal frequencies.

    ``band`` contains the lowest and the highest frequency; None is unrestricted. The other arguments are those of
    :class:`~supcore.attack.UniversalAttack`.
    """

    def __init__(
        self,
        networks: Sequence[StereoNetwork],
        perturbation: StereoPerturbation,
        band: tuple[int, int] | None,
        momentum: float | None,
        goal: Goal | None,
    ) -> None:
        super().__init__(networks, perturbation, step_rule="spectral", momentum=momentum, goal=goal)
        self.band = band

    def _rule_of_next_step(self) -> Rule:
        if self.band is None:
            return super()._rule_of_next_step()
        return _BandLimitedRule(self.alpha, self.perturbation.epsilon, self.perturbation.size, self.band)


@dataclass(frozen=True)
class _BandLimitedRule(SpectralRule):
    band: tuple[int, int]

    def direction(self, gradients: Sequence[Tensor]) -> Tensor:
        width = self.tile_size[1]
        waves = torch.fft.rfft(super().direction(gradients))
        return torch.fft.irfft(waves * _is_in_band(self.band, width, waves.device), n=width)


def has_frequencies(band: tuple[int, int], width: int) -> bool:
    """Return whether any wave of the band fits into a tile of this width in pixels."""
    return bool(_is_in_band(band, width, torch.device("cpu")).any())


def _is_in_band(band: tuple[int, int], width: int, device: torch.device) -> Tensor:
    """Return a mask over the coefficients of a real FFT along a row. Frequencies are rounded to whole periods."""
    lowest, highest = band
    frequencies = torch.arange(width // 2 + 1, device=device) * (_UNIT / width)
    return (frequencies >= lowest - 0.5) & (frequencies < highest + 0.5)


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
