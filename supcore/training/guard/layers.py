"""Render planes with exact disparities: leafy outlines, which real labels blur, and walls with repeating patterns.

Each function takes the places that both cameras look at: ``x`` and ``y`` are 2×h×w pixels, for the left and the right
view. It returns 2×3×h×w views in [0, 1], and the h×w disparities of the left view in pixels.
"""

from collections.abc import Sequence

import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor

from supcore.training.cameras import smooth_field


def sampled(maps: Tensor, x: Tensor, y: Tensor, mode: str = "bilinear", padding: str = "reflection") -> Tensor:
    """Read N×C×H×W maps, or one map for all, at the N×h×w places in pixels. The result is N×C×h×w."""
    height, width = maps.shape[2:]
    grid = torch.stack((x * (2 / width) + (1 / width - 1), y * (2 / height) + (1 / height - 1)), dim=3)
    return F.grid_sample(maps.expand(len(x), -1, -1, -1), grid, mode, padding, align_corners=False)


def layered_scene(
    textures: Sequence[Tensor], x: Tensor, y: Tensor, generator: np.random.Generator
) -> tuple[Tensor, Tensor]:
    """Stack one slanted plane for each 3×H×W uint8 texture, from the background to the front."""
    height, width = x.shape[1:]
    largest = width * generator.uniform(0.04, 0.3)
    views = x.new_zeros(2, 3, height, width)
    label = x.new_zeros(height, width)
    for number, texture in enumerate(textures):
        middle = largest * (number + generator.uniform(0.2, 1.2)) / len(textures)
        on_plane, disparity = _plane(middle, x, y, generator)
        zoom = generator.uniform(0.5, 1.3)
        start = generator.uniform(0, texture.shape[2])
        colors = sampled(texture[None].float(), start + zoom * on_plane, start + zoom * y)
        colors = colors * (generator.uniform(0.5, 1.1) / 255) + generator.uniform(0, 0.2)
        cover = _outline(on_plane, y, generator) if number else torch.ones_like(colors)
        views = torch.lerp(views, colors, cover)
        label = torch.where(cover[0, 0] > 0.5, disparity, label)
    return views, label


def wall(x: Tensor, y: Tensor, generator: np.random.Generator) -> tuple[Tensor, Tensor]:
    """Render bricks, a checkerboard or a fence, which also match one period to the side or one course higher."""
    on_plane, disparity = _plane(x.shape[2] * generator.uniform(0.01, 0.1), x, y, generator)
    side = generator.uniform(3, 12)
    across = on_plane * (np.pi / (side * generator.uniform(1, 3)))
    down = y * (np.pi / side)
    kind = generator.choice(("bricks", "checkerboard", "fence"))
    if kind == "bricks":
        staggered = across + (down / np.pi).floor() * (np.pi / 2)
        pattern = 0.5 - torch.minimum(down.sin().abs(), 3 * staggered.sin().abs())
    else:
        pattern = across.sin() * (down.sin() if kind == "checkerboard" else 1)
    gray = generator.uniform(0.3, 0.6) + generator.uniform(0.05, 0.35) * (generator.uniform(2, 6) * pattern).tanh()
    shades = sampled(torch.randn((1, 3, 32, 32), device=x.device), on_plane / side, y / side, "nearest")
    return gray[:, None] + 0.04 * generator.random() ** 2 * shades, disparity


def _plane(middle: float, x: Tensor, y: Tensor, generator: np.random.Generator) -> tuple[Tensor, Tensor]:
    """Draw a plane with this disparity at its middle. Return the left columns that both views see, and its labels."""
    height, width = x.shape[1:]
    across = generator.uniform(-1, 1) * min(0.04, middle / width)
    down = generator.uniform(-0.5, 1.5) * middle / height * generator.integers(2)
    of_rows = down * y + (middle - down * height / 2 - across * width / 2)
    on_plane = torch.stack((x[0], (x[1] + of_rows[1]) / (1 - across)))
    return on_plane, of_rows[0] + across * x[0]


def _outline(x: Tensor, y: Tensor, generator: np.random.Generator) -> Tensor:
    """Return how much a random shape, from smooth to leafy, covers each place, as 2×1×h×w in [0, 1]."""
    size = (x.shape[1] // 2, x.shape[2])  # at half the resolution, and twice as wide as the crop
    leafiness = generator.random() ** 2
    leaves = smooth_field(size, 6, x.device) + 0.6 * smooth_field(size, 2, x.device)
    shape = smooth_field(size, 32, x.device) + leafiness * leaves
    return ((sampled(shape, x / 2, y / 2) - 0.6) * (8 / (0.2 + leafiness)) + 0.5).clamp(0, 1)
