"""SUPs and stripes that attack a network while it learns. They follow the training's passes, so they cost no other."""

import math
from dataclasses import dataclass, field

import numpy as np
from torch import Tensor

from supcore.attack.stripe.stripe_patterns import random_stripes
from supcore.attack.stripe.stripes import draw_stripes
from supcore.attack.sup.step_rules import SpectralRule, divide_by_l1_norm
from supcore.compact_sups import COLORS, Wave

MOMENTUM = 0.8
SMALLEST_TILE = (16, 24)  # px
WEIGHT_OF_START = 0.5  # in steps

LEADERS = 8  # stripes that are remembered
FADING = 0.96  # of their errors after each trial, since the network learns to ignore them
NEW_SHARE = 0.35  # of the stripes, which are no neighbors of a leader
COLORED_SHARE = 0.15  # of the new ones
PERIODS = ((5, 80), (8, 128))  # px, of the new ones: from top to bottom, and from left to right
REACH = 0.2  # the standard deviation of the logarithm of a neighbor's periods


@dataclass
class Adversary:
    """A SUP under the rule ``spectral``.

    Attributes:
        velocity: 2×3×h×w on the CPU, of which the tiles follow.
        age: the number of its steps.
    """

    velocity: Tensor
    age: int = 0

    @classmethod
    def random(cls, crop_size: tuple[int, int], generator: np.random.Generator, age: int = 0) -> "Adversary":
        """Random stripes, on a tile whose sides are multiples of 8 up to those of a crop; small ones are likelier."""
        lowest = np.minimum(SMALLEST_TILE, crop_size)
        sides = lowest * (crop_size / lowest) ** generator.random(2)
        height, width = (int(side) for side in np.clip(8 * np.round(sides / 8), lowest, crop_size))
        stripes = draw_stripes([random_stripes(generator, (height, width))], (height, width), 1.0)
        return cls(WEIGHT_OF_START * divide_by_l1_norm(stripes), age)

    def signs(self, crop_size: tuple[int, int], generator: np.random.Generator) -> Tensor:
        """Move to a random place and perhaps change the sign, so that no network learns it by heart: 2×3×H×W of ±1."""
        rule = self._rule()
        place = generator.integers(rule.tile_size).tolist()
        self.velocity = int(generator.choice((-1, 1))) * self.velocity.roll(place, (2, 3))
        counts = [-(-side // tile_side) for side, tile_side in zip(crop_size, rule.tile_size, strict=True)]
        repeated = rule.next_tiles(self.velocity, self.velocity).repeat(1, 1, *counts)
        return repeated[..., : crop_size[0], : crop_size[1]]

    def follow(self, gradients: Tensor) -> None:
        """Take a step by the 2×3×H×W gradients of a crop that had the latest :meth:`signs`."""
        self.velocity = MOMENTUM * self.velocity + self._rule().direction(list(gradients))
        self.age += 1

    def _rule(self) -> SpectralRule:
        height, width = self.velocity.shape[2:]
        return SpectralRule(alpha=0.0, epsilon=1.0, tile_size=(height, width))


@dataclass
class StripeAdversary:
    """A running search for stripes of free periods, which tiles cannot have.

    Attributes:
        leaders: the recently most harmful stripes, each after its faded share of wrong pixels; the worst first.
    """

    leaders: list[tuple[float, Wave]] = field(default_factory=list)

    def draw(self, generator: np.random.Generator) -> Wave:
        """New stripes, or some that are similar to a leader."""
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
        """Take note of some stripes, each after the share of a crop's pixels that were wrong under it."""
        faded = [(FADING * error, wave) for error, wave in self.leaders]
        self.leaders = sorted(faded + trials, key=lambda trial: -trial[0])[:LEADERS]
