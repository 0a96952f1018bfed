"""A race among SUPs that follow the gradient from several starts. The start decides more than the number of steps."""

import math
from collections.abc import Sequence
from contextlib import suppress

import numpy as np
import torch
from torch import Tensor

from supcore.attack.attacked_networks import frozen
from supcore.attack.sup.optimization import take_step
from supcore.attack.sup.two_stages import TwoStageAttack, repeated_down, smooth_d1
from supcore.attack.sup.universal import UniversalAttack
from supcore.benchmark.races._matching_costs import has_matching_costs, mislead_costs
from supcore.benchmark.races.race import MOST_BANDS, Mix, Race, Scenes, scaled
from supcore.benchmark.races.stripe_race import repeating
from supcore.compact_sups import Wave
from supcore.errors import NotFiniteError
from supcore.networks import StereoNetwork, StereoOutput

# The numbers at an effort of 1. Each step takes one collage.
STARTS = 4  # stripes and zero, in turns
SPECTRAL_STEPS = 6  # from zero
HEAT_STEPS = 6  # from every start
FINAL_STEPS = 14  # from the strongest one

SIDES = (64, 32, 40, 48, 56, 24, 80, 36)  # px, of the tiles that start from zero; a filter must stop many periods
WIDTHS = range(32, 129)  # px, of the tiles that start from stripes
# From this effort on, tall tiles get whole pairs. Collages save passes, but their seams mislead a network that leans
# on context, as defended ones do.
EFFORT_OF_WHOLE_PAIRS = 2
WIDEST_TALL_START = 40  # px; narrow tiles repeat often enough for each row to find its own pattern from the first step
_LARGEST_MOVE = 12  # px, of a right view
SPECTRAL_MOMENTUM = 0.6  # on a square
SOFTNESS = 4.0  # px, of the threshold of D1: pixels that are just wrong here may be right in the next scene


def race_gradients(
    scenes: Scenes, stripes: Sequence[Wave], effort: float, generator: np.random.Generator
) -> list[Tensor]:
    """Tiles of ±epsilon, 2×3×H×w each, the strongest first.

    Args:
        scenes: the network, and the pairs to optimize on.
        stripes: to start from, the strongest first.
        effort: a factor of the number of passes, see :func:`gradient_passes`.
        generator: draws the collages.
    """
    root = math.sqrt(effort)
    bands = 1 if effort >= EFFORT_OF_WHOLE_PAIRS else MOST_BANDS
    race: Race[Tensor] = Race(scenes, scenes.collages(generator, bands), lambda tiles: tiles)

    # A few steps from every start.
    field = []
    for number in range(scaled(STARTS, root)):
        turn, is_from_zero = divmod(number, 2)
        if is_from_zero:
            start = _from_zero(scenes, SIDES[turn % len(SIDES)], scaled(SPECTRAL_STEPS, root), bands, generator)
        else:
            start = _from_stripes(scenes, stripes[turn % len(stripes)])
        field.append(_refined(scenes, start, scaled(HEAT_STEPS, root), bands, generator))

    # More steps from the leader, which stays in the race in case that they weaken it.
    field = race.ranked(field, scaled(4, root))
    field.append(_refined(scenes, field[0], scaled(FINAL_STEPS, effort), bands, generator))
    return race.ranked(field, scaled(4, root))


def further_starts(scenes: Scenes, effort: float, generator: np.random.Generator) -> list[Tensor]:
    """2×3×h×w tiles of ±epsilon from starts that the attacked pairs cannot judge, so all of them are finalists.

    One start has moved right views, since the tested scenes may be nearer than all attacked scenes. The other start
    misleads the matching costs, if the network tells them. The arguments are those of :func:`race_gradients`.
    """
    root = math.sqrt(effort)
    bands = 1 if effort >= EFFORT_OF_WHOLE_PAIRS else MOST_BANDS
    moves = generator.permutation(np.linspace(_LARGEST_MOVE, 0, len(scenes.pairs)).round().astype(int))
    nearer = scenes._moved(moves.tolist())
    start = _from_zero(nearer, SIDES[0], scaled(SPECTRAL_STEPS, root), bands, generator)
    finalists = [_refined(nearer, start, scaled(HEAT_STEPS, root), bands, generator)]
    if has_matching_costs(scenes.network):
        with frozen(scenes.network):
            finalists += mislead_costs(scenes, root, generator)
    return finalists


def gradient_passes(effort: float) -> tuple[int, int]:
    """The numbers of predictions, at most, and of gradients of the race and of the start with moved views."""
    root = math.sqrt(effort)
    starts = scaled(STARTS, root)
    gradients = (starts // 2 + 1) * scaled(SPECTRAL_STEPS, root) + (starts + 1) * scaled(HEAT_STEPS, root)
    return (starts + 1) * scaled(4, root), gradients + scaled(FINAL_STEPS, effort)


class _SoftAttack(TwoStageAttack):
    """The second stage, with a softer threshold."""

    def _loss(self, network: StereoNetwork, output: StereoOutput, target: Tensor) -> Tensor:
        return smooth_d1(output.disparity, target, SOFTNESS)


def _from_zero(scenes: Scenes, side: int, steps: int, bands: int, generator: np.random.Generator) -> Tensor:
    """What the rule ``spectral`` finds on a tall tile, or on a square that is then repeated down the images."""
    height, width = scenes.size
    if bands == 1 and side <= WIDEST_TALL_START:
        tall = scenes.sup(torch.zeros(2, 3, height, min(side, width)))
        return _optimized(UniversalAttack(scenes.network, tall), scenes, steps, bands, generator)
    sup = scenes.sup(torch.zeros(2, 3, min(side, height), min(side, width)))
    attack = UniversalAttack(scenes.network, sup, momentum=SPECTRAL_MOMENTUM)
    return repeated_down(_optimized(attack, scenes, steps, MOST_BANDS, generator), height)


def _from_stripes(scenes: Scenes, wave: Wave) -> Tensor:
    """Stripes on a tall tile. The narrower it is, the more often it repeats, and the less noisy is its gradient."""
    height, width = scenes.size
    fitting = (side for side in WIDTHS if math.isclose(repeating(wave, side).across, wave.across, rel_tol=0.015))
    width = min(width, next(fitting, round(1 / wave.across)))
    return repeating(wave, width).tiles((height, width), scenes.epsilon)


def _refined(scenes: Scenes, start: Tensor, steps: int, bands: int, generator: np.random.Generator) -> Tensor:
    """Tall tiles after some steps in which every row goes its own way."""
    return _optimized(_SoftAttack(scenes.network, scenes.sup(start), steps), scenes, steps, bands, generator)


def _optimized(
    attack: UniversalAttack, scenes: Scenes, steps: int, bands: int, generator: np.random.Generator
) -> Tensor:
    """The tiles after the steps of an attack, moved to ±epsilon. That costs no strength, and a file needs only bits."""
    mixes: list[Mix] = []
    while len(mixes) < steps:
        mixes += scenes.collages(generator, bands)
    seed = int(generator.integers(2**62))
    with suppress(NotFiniteError):  # no gradient leads on from NaN, which counts as wrong
        for step, mix in enumerate(mixes[:steps], start=1):
            left, right, reference = scenes.scene(mix)
            take_step(attack, seed, step, left, right, [reference])
    tiles = torch.stack((attack.perturbation.left, attack.perturbation.right))
    return torch.where(tiles > 0, scenes.epsilon, -scenes.epsilon).cpu()
