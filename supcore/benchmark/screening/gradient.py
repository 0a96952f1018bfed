"""Screen gradient-based SUPs from several initializations, which matter more than the number of steps."""

import math
from collections.abc import Sequence
from contextlib import suppress

import numpy as np
import torch
from torch import Tensor

from supcore.attack.screening import MOST_BANDS, Mix, Screening, SearchContext, scale_by_effort
from supcore.attack.stripe.screening_search import repeating
from supcore.attack.sup.run import take_step
from supcore.attack.sup.two_stages import TwoStageAttack, repeated_down, smooth_d1
from supcore.attack.sup.universal import UniversalAttack
from supcore.benchmark.screening.matching_costs import has_matching_costs, mislead_costs
from supcore.errors import NotFiniteError
from supcore.networks import StereoNetwork, StereoOutput
from supcore.networks.passes import frozen
from supcore.perturbation.compact import Wave

# The budgets at an effort of 1. Each step uses one collage, a pair composed of horizontal bands of several pairs.
STARTS = 4  # the number of initializations, which alternate between stripes and zero
SPECTRAL_STEPS = 6  # `spectral` steps for a zero initialization
HEAT_STEPS = 6  # refinement steps for every initialization
FINAL_STEPS = 14  # additional steps for the strongest candidate

# The side lengths in px of zero-initialized tiles. They vary so that a frequency filter cannot block all SUPs.
SIDES = (64, 32, 40, 48, 56, 24, 80, 36)
WIDTHS = range(32, 129)  # the possible widths in px of tiles that are initialized with stripes
# From this effort upward, tall tiles are optimized on whole pairs. Collages of several pairs save passes, but their
# seams mislead networks that rely on context, as defended networks do.
EFFORT_OF_WHOLE_PAIRS = 2
# Tiles up to this width in px repeat often enough to be optimized at the full image height from the first step.
WIDEST_TALL_START = 40
_LARGEST_MOVE = 12  # the largest shift of a right view, in px
SPECTRAL_MOMENTUM = 0.6  # the momentum for square tiles
SOFTNESS = 4.0  # the width in px of the soft D1 threshold; barely wrong pixels may be correct in another scene


def race_gradients(
    scenes: SearchContext, stripes: Sequence[Wave], effort: float, generator: np.random.Generator
) -> list[Tensor]:
    """Optimize SUPs from several initializations, and return their 2×3×H×w tiles of ±epsilon, the strongest first.

    Args:
        scenes: the network, and the pairs to optimize on.
        stripes: the stripe patterns to use as initializations, the strongest first.
        effort: scales the number of passes, see :func:`gradient_passes`.
        generator: the random number generator for composing training pairs.
    """
    root = math.sqrt(effort)
    bands = 1 if effort >= EFFORT_OF_WHOLE_PAIRS else MOST_BANDS
    screening: Screening[Tensor] = Screening(scenes, scenes.collages(generator, bands), lambda tiles: tiles)

    # Optimize each initialization for a few steps.
    field = []
    for number in range(scale_by_effort(STARTS, root)):
        turn, is_from_zero = divmod(number, 2)
        if is_from_zero:
            start = _from_zero(
                scenes, SIDES[turn % len(SIDES)], scale_by_effort(SPECTRAL_STEPS, root), bands, generator
            )
        else:
            start = _from_stripes(scenes, stripes[turn % len(stripes)])
        field.append(_refined(scenes, start, scale_by_effort(HEAT_STEPS, root), bands, generator))

    # Continue the strongest candidate, but keep its earlier state too, in case the additional steps weaken it.
    field = screening.ranked(field, scale_by_effort(4, root))
    field.append(_refined(scenes, field[0], scale_by_effort(FINAL_STEPS, effort), bands, generator))
    return screening.ranked(field, scale_by_effort(4, root))


def further_starts(scenes: SearchContext, effort: float, generator: np.random.Generator) -> list[Tensor]:
    """Return additional 2×3×h×w tiles of ±epsilon that skip screening, because training pairs cannot rank them.

    One SUP is optimized with shifted right views, because the test scenes may be nearer than all training scenes.
    Others attack the matching costs, if the network exposes them. See :func:`race_gradients` for the arguments.
    """
    root = math.sqrt(effort)
    bands = 1 if effort >= EFFORT_OF_WHOLE_PAIRS else MOST_BANDS
    moves = generator.permutation(np.linspace(_LARGEST_MOVE, 0, len(scenes.pairs)).round().astype(int))
    nearer = scenes._moved(moves.tolist())
    start = _from_zero(nearer, SIDES[0], scale_by_effort(SPECTRAL_STEPS, root), bands, generator)
    finalists = [_refined(nearer, start, scale_by_effort(HEAT_STEPS, root), bands, generator)]
    if has_matching_costs(scenes.network):
        with frozen(scenes.network):
            finalists += mislead_costs(scenes, root, generator)
    return finalists


def refine_scene_stripes(
    scenes: SearchContext, wave: Wave, profile: Sequence[float], effort: float, generator: np.random.Generator
) -> Tensor:
    """Refine stripes that follow the scene with gradients, and return 2×3×H×w tiles of ±epsilon.

    ``profile`` is the typical disparity of each image row, in pixels. See :func:`race_gradients` for the other
    arguments.
    """
    bands = 1 if effort >= EFFORT_OF_WHOLE_PAIRS else MOST_BANDS
    return _refined(
        scenes, _from_stripes(scenes, wave, profile), scale_by_effort(FINAL_STEPS, effort), bands, generator
    )


def gradient_passes(effort: float) -> tuple[int, int]:
    """Return the maximum predictions and gradient passes of all functions above, except those on matching costs."""
    root = math.sqrt(effort)
    starts = scale_by_effort(STARTS, root)
    gradients = (starts // 2 + 1) * scale_by_effort(SPECTRAL_STEPS, root) + (starts + 1) * scale_by_effort(
        HEAT_STEPS, root
    )
    return (starts + 1) * scale_by_effort(4, root), gradients + 2 * scale_by_effort(FINAL_STEPS, effort)


class _SoftAttack(TwoStageAttack):
    """The second stage of ``TwoStageAttack``, with a wider sigmoid in its smooth D1."""

    def _loss(self, network: StereoNetwork, output: StereoOutput, target: Tensor) -> Tensor:
        return smooth_d1(output, target, SOFTNESS)


def _from_zero(context: SearchContext, side: int, steps: int, bands: int, generator: np.random.Generator) -> Tensor:
    """Run ``spectral`` from zero, either on a tall tile or on a square that is then repeated vertically."""
    height, width = context.size
    if bands == 1 and side <= WIDEST_TALL_START:
        tall = context.sup(torch.zeros(2, 3, height, min(side, width)))
        return _optimized(UniversalAttack(context.network, tall), context, steps, bands, generator)
    sup = context.sup(torch.zeros(2, 3, min(side, height), min(side, width)))
    attack = UniversalAttack(context.network, sup, momentum=SPECTRAL_MOMENTUM)
    return repeated_down(_optimized(attack, context, steps, MOST_BANDS, generator), height)


def _from_stripes(context: SearchContext, wave: Wave, profile: Sequence[float] | None = None) -> Tensor:
    """Draw stripes on the narrowest tall tile that fits their period. More repetitions reduce the gradient noise."""
    height, width = context.size
    fitting = (side for side in WIDTHS if math.isclose(repeating(wave, side).across, wave.across, rel_tol=0.015))
    width = min(width, next(fitting, round(1 / wave.across)))
    return repeating(wave, width).tiles((height, width), context.epsilon, profile)


def _refined(context: SearchContext, start: Tensor, steps: int, bands: int, generator: np.random.Generator) -> Tensor:
    """Refine tall tiles for ``steps`` steps that optimize every row independently."""
    return _optimized(_SoftAttack(context.network, context.sup(start), steps), context, steps, bands, generator)


def _optimized(
    attack: UniversalAttack, context: SearchContext, steps: int, bands: int, generator: np.random.Generator
) -> Tensor:
    """Run an attack, and round its tiles to ±epsilon. Rounding does not weaken them, and allows one-bit storage."""
    mixes: list[Mix] = []
    while len(mixes) < steps:
        mixes += context.collages(generator, bands)
    seed = int(generator.integers(2**62))
    # Stop at a NaN loss: it has no gradient, and NaN pixels count as wrong anyway.
    with suppress(NotFiniteError), frozen(context.network):
        for step, mix in enumerate(mixes[:steps], start=1):
            left, right, reference = context.scene(mix)
            take_step(attack, seed, step, left, right, [reference])
    tiles = torch.stack((attack.perturbation.left, attack.perturbation.right))
    return torch.where(tiles > 0, context.epsilon, -context.epsilon).cpu()
