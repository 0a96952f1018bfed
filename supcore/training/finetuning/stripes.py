"""Add random plain stripes to a training pair, so that a network learns to ignore them."""

import numpy as np
from torch import Tensor

from supcore.attack.stripe.stripe_patterns import random_stripes
from supcore.attack.stripe.stripes import draw_stripes


def add_random_stripes(
    left: Tensor, right: Tensor, epsilon: float, generator: np.random.Generator
) -> tuple[Tensor, Tensor]:
    """Add one random stripe pattern to both views, with a horizontal shift in the right view.

    The stripe search draws its candidates from the same family of patterns.

    Args:
        left: 3×h×w in [0, 1], of any size.
        right: the same shape.
        epsilon: every value changes by this much, unless it would leave [0, 1].
        generator: the random number generator for the pattern.

    Returns:
        The striped views, in [0, 1].

    Examples:
        >>> import torch
        >>> gray = torch.full((3, 32, 64), 0.5)
        >>> left, right = add_random_stripes(gray, gray, 0.02, np.random.default_rng(0))
        >>> sorted({round(value, 2) for value in left.unique().tolist()})
        [0.48, 0.52]
    """
    height, width = left.shape[-2:]
    wave = random_stripes(generator, (height, width))
    tiles = draw_stripes([wave], (height, width), epsilon).to(left.device)
    return (left + tiles[0]).clamp(0, 1), (right + tiles[1]).clamp(0, 1)
