"""SUPs and stripes that attack a network during training. They reuse the training passes, and need no extra passes."""

import math
from dataclasses import dataclass, field

import numpy as np
from torch import Tensor

from supcore.attack.stripe.stripe_patterns import random_stripes
from supcore.attack.stripe.stripes import draw_stripes
from supcore.attack.sup.step_rules import SpectralRule, divide_by_l1_norm
from supcore.perturbation.compact import COLORS, Wave

MOMENTUM = 0.8
SMALLEST_TILE = (16, 24)  # minimum height and width of a SUP tile, in pixels
WEIGHT_OF_START = 0.5  # weight of the initial stripes in the momentum buffer, relative to one gradient step

LEADERS = 8  # number of strongest stripe patterns that are kept
FADING = 0.96  # decay of the stored errors per update, since the network learns to ignore these patterns
NEW_SHARE = 0.35  # fraction of patterns drawn from scratch instead of near a stored pattern
COLORED_SHARE = 0.15  # fraction of the newly drawn patterns that are colored
PERIODS = ((5, 80), (8, 128))  # vertical and horizontal period ranges of newly drawn patterns, in px
REACH = 0.2  # standard deviation of the log-periods when sampling near a stored pattern


@dataclass
class Adversary:
    """A SUP that is updated with the ``spectral`` optimizer during training.

    Attributes:
        velocity: the 2×3×h×w momentum buffer on the CPU, from which the tiles are computed.
        age: the number of updates so far.
    """

    velocity: Tensor
    age: int = 0

    @classmethod
    def random(cls, crop_size: tuple[int, int], generator: np.random.Generator, age: int = 0) -> "Adversary":
        """Create a SUP of random stripes. Tile sides are multiples of 8 up to the crop size, favoring small tiles."""
        lowest = np.minimum(SMALLEST_TILE, crop_size)
        sides = lowest * (crop_size / lowest) ** generator.random(2)
        height, width = (int(side) for side in np.clip(8 * np.round(sides / 8), lowest, crop_size))
        stripes = draw_stripes([random_stripes(generator, (height, width))], (height, width), 1.0)
        return cls(WEIGHT_OF_START * divide_by_l1_norm(stripes), age)

    def signs(self, crop_size: tuple[int, int], generator: np.random.Generator) -> Tensor:
        """Return the SUP as 2×3×H×W values of ±1, with a random shift and sign to prevent memorization."""
        rule = self._rule()
        place = generator.integers(rule.tile_size).tolist()
        self.velocity = int(generator.choice((-1, 1))) * self.velocity.roll(place, (2, 3))
        counts = [-(-side // tile_side) for side, tile_side in zip(crop_size, rule.tile_size, strict=True)]
        repeated = rule.next_tiles(self.velocity, self.velocity).repeat(1, 1, *counts)
        return repeated[..., : crop_size[0], : crop_size[1]]

    def follow(self, gradients: Tensor) -> None:
        """Update the SUP with the 2×3×H×W gradients of a crop that was perturbed with the latest :meth:`signs`."""
        self.velocity = MOMENTUM * self.velocity + self._rule().direction(list(gradients))
        self.age += 1

    def _rule(self) -> SpectralRule:
        height, width = self.velocity.shape[2:]
        return SpectralRule(alpha=0.0, epsilon=1.0, tile_size=(height, width))


@dataclass
class StripeAdversary:
    """An online search for stripes with arbitrary periods, which tiled SUPs cannot represent.

    Attributes:
        leaders: the strongest recent patterns as (decayed fraction of wrong pixels, pattern), strongest first.
    """

    leaders: list[tuple[float, Wave]] = field(default_factory=list)

    def draw(self, generator: np.random.Generator) -> Wave:
        """Draw a new random stripe pattern, or a variation of a pattern in ``leaders``."""
        slant = int(generator.choice((-1, 1)))
        phase = generator.random()
        if len(self.leaders) < LEADERS or generator.random() < NEW_SHARE:
            down, across = (math.pow(low / high, generator.random()) / low for low, high in PERIODS)
            color = int(generator.integers(1, len(COLORS))) if generator.random() < COLORED_SHARE else 0
            return Wave(slant * down, across, generator.uniform(0.25, 1), phase, color)

        _, wave = self.leaders[generator.integers(LEADERS)]
        down, across, shift = (REACH * generator.normal(size=3)).tolist()
        down, across = wave.down * math.exp(down), wave.across * math.exp(across)
        return Wave(slant * down, across, (wave.shift + shift / 3) % 1, phase, wave.color)

    def follow(self, trials: list[tuple[float, Wave]]) -> None:
        """Update ``leaders`` with trials of the form (fraction of wrong pixels in the crop, pattern)."""
        faded = [(FADING * error, wave) for error, wave in self.leaders]
        self.leaders = sorted(faded + trials, key=lambda trial: -trial[0])[:LEADERS]
