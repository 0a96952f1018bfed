"""Synthetic stereo scenes with exact ground truth: textured planar surfaces, rendered in closed form.

A new kind of scene is a function ``(rng, image_size, max_disparity) -> list[Surface]`` and an entry in ``SCENES``.
"""

from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

import numpy as np

from supcore.data.image_io import write_disparity, write_image
from supcore.data.synthetic.driving import driving_surfaces
from supcore.data.synthetic.surfaces import (
    RIGHT_GAIN,
    Blob,
    Paint,
    Plane,
    Polygon,
    Shape,
    Surface,
    photograph,
    plane_through,
    random_paint,
    rectangle,
    render_view,
    rotated_rectangle,
    visible_in_right,
)
from supcore.errors import SupError
from supcore.utils.runtime.seeding import numpy_generator

__all__ = ["SCENES", "StereoScene", "render_scene", "write_scenes"]

# The texture families from which surface textures are drawn.
FAMILIES = ("noise", "patches", "checks", "bricks", "photo")
STEEPEST = 0.3  # largest slope of a plane: px of disparity per px
# Ranges of disparities, as fractions of the maximum.
BACKGROUND = (0.08, 0.35)  # the disparity range at the center of the background
SHAPES = (0.15, 0.92)  # the disparity range at the center of a shape
ALLOWED = (0.02, 0.98)  # the disparity range allowed at any pixel


def things_surfaces(rng: np.random.Generator, image_size: tuple[int, int], max_disparity: float) -> list[Surface]:
    """Generate a background and random shapes, with left-view disparities between 0 and ``max_disparity`` (px)."""
    height, width = image_size
    middle = ((width - 1) / 2, (height - 1) / 2)
    background = _slanted_plane(rng, middle, middle, BACKGROUND, max_disparity)
    everywhere = rectangle(-width, -1.0, 3.0 * width, height + 1.0)
    surfaces = [Surface(background, everywhere, _random_paint(rng, background))]
    for _ in range(int(rng.integers(12, 26))):
        center = (float(rng.uniform(-0.05, 1.05) * width), float(rng.uniform(-0.05, 1.05) * height))
        draw_shape = SHAPE_KINDS[rng.integers(len(SHAPE_KINDS))]
        shape = draw_shape(rng, center, height)
        left, top, right, bottom = shape.bounds
        half_sizes = (max(right - center[0], center[0] - left), max(bottom - center[1], center[1] - top))
        plane = _slanted_plane(rng, center, half_sizes, SHAPES, max_disparity)
        surfaces.append(Surface(plane, shape, _random_paint(rng, plane)))
    return surfaces


def _slanted_plane(
    rng: np.random.Generator,
    center: tuple[float, float],
    half_sizes: tuple[float, float],
    fractions: tuple[float, float],
    max_disparity: float,
) -> Plane:
    """Draw a random plane whose disparity stays within ALLOWED up to ``half_sizes`` (px) from ``center``.

    Its disparity at the center is a fraction of the maximum, drawn from the range ``fractions``.
    """
    fraction = float(rng.uniform(*fractions))

    # The largest allowed disparity change from the center to a corner, which is split between the two slopes.
    largest_change = min(fraction - ALLOWED[0], ALLOWED[1] - fraction) * max_disparity
    share = float(rng.uniform(0, 1))
    largest_column_slope = min(share * largest_change / half_sizes[0], STEEPEST)
    largest_row_slope = min((1 - share) * largest_change / half_sizes[1], STEEPEST)

    column_slope = float(rng.uniform(-1, 1)) * largest_column_slope
    row_slope = float(rng.uniform(-1, 1)) * largest_row_slope
    return plane_through(center, fraction * max_disparity, (column_slope, row_slope))


def _random_paint(rng: np.random.Generator, plane: Plane) -> Paint:
    color = rng.uniform(0.3, 0.7, 3)
    contrast = float(rng.uniform(0.25, 1.1))
    return random_paint(rng, plane, families=FAMILIES, color=color, contrast=contrast, rotation=np.pi)


def _ellipse(rng: np.random.Generator, center: tuple[float, float], height: int) -> Shape:
    radii = rng.uniform(0.08, 0.3, 2) * height
    return Blob(center, (float(radii[0]), float(radii[1])), float(rng.uniform(0, np.pi)))


def _lobed(rng: np.random.Generator, center: tuple[float, float], height: int) -> Shape:
    radius = float(rng.uniform(0.1, 0.25) * height)
    waves = [(lobes, float(rng.uniform(0, 0.2)), float(rng.uniform(0, 2 * np.pi))) for lobes in (2, 3, 5)]
    return Blob(center, (radius, radius), 0.0, waves)


def _box(rng: np.random.Generator, center: tuple[float, float], height: int) -> Shape:
    half_sizes = rng.uniform(0.08, 0.28, 2) * height
    return rotated_rectangle(center, (float(half_sizes[0]), float(half_sizes[1])), float(rng.uniform(0, np.pi)))


def _bar(rng: np.random.Generator, center: tuple[float, float], height: int) -> Shape:
    half_sizes = (float(rng.uniform(0.2, 0.6)) * height, float(rng.uniform(0.015, 0.05)) * height)
    return rotated_rectangle(center, half_sizes, float(rng.uniform(0, np.pi)))


def _polygon(rng: np.random.Generator, center: tuple[float, float], height: int) -> Shape:
    """Draw a random convex polygon by placing its corners on an ellipse, in order of angle."""
    angles = np.sort(rng.uniform(0, 2 * np.pi, rng.integers(3, 8)))
    radii = rng.uniform(0.12, 0.32, 2) * height
    corners = np.stack([center[0] + radii[0] * np.cos(angles), center[1] + radii[1] * np.sin(angles)], axis=1)
    return Polygon([(float(x), float(y)) for x, y in corners])


SHAPE_KINDS: tuple[Callable[[np.random.Generator, tuple[float, float], int], Shape], ...] = (
    _ellipse,
    _lobed,
    _box,
    _bar,
    _polygon,
)

SCENES: dict[str, Callable[[np.random.Generator, tuple[int, int], float], list[Surface]]] = {
    "driving": driving_surfaces,
    "things": things_surfaces,
}
DEFAULT_MAX_DISPARITY = 0.18  # as a fraction of the image width


@dataclass(frozen=True)
class StereoScene:
    """A rectified stereo pair with its ground truth.

    Attributes:
        left: H×W×3 uint8 RGB.
        right: H×W×3 uint8 RGB.
        disparity: H×W float32, px, of the left view; positive everywhere.
        visible: H×W bool, whether each left pixel is also visible in the right view.
        classes: H×W uint8, Cityscapes train ids of the left view, 255 = none.
    """

    left: np.ndarray
    right: np.ndarray
    disparity: np.ndarray
    visible: np.ndarray
    classes: np.ndarray


def render_scene(
    kind: str, *, image_size: tuple[int, int], seed: int, index: int, max_disparity: float | None = None
) -> StereoScene:
    """Render one scene of the endless sequence that ``kind`` and ``seed`` determine.

    Args:
        kind: a key of ``SCENES``.
        image_size: (height, width) in px.
        seed: seed of the sequence.
        index: number of the scene in the sequence.
        max_disparity: upper limit of the disparity in px; by default 0.18 of the image width.
    """
    if kind not in SCENES:
        raise SupError(f"unknown kind of synthetic scene {kind!r}; known: {', '.join(sorted(SCENES))}")
    if max_disparity is None:
        max_disparity = DEFAULT_MAX_DISPARITY * image_size[1]
    if not 0 < max_disparity < image_size[1]:
        raise SupError(f"max_disparity {max_disparity} must be between 0 and the image width {image_size[1]}")
    rng = numpy_generator(seed, kind, index)
    surfaces = SCENES[kind](rng, image_size, max_disparity)
    left = render_view(surfaces, image_size, right=False)
    right = render_view(surfaces, image_size, right=True)
    return StereoScene(
        left=photograph(left.image, rng, gain=1.0),
        right=photograph(right.image, rng, gain=rng.uniform(*RIGHT_GAIN)),
        disparity=left.disparity,
        visible=visible_in_right(surfaces, left.disparity),
        classes=left.classes,
    )


def write_scenes(
    folder: str | Path,
    kind: str,
    *,
    count: int,
    image_size: tuple[int, int],
    seed: int,
    first_index: int = 0,
    max_disparity: float | None = None,
) -> list[dict[str, str]]:
    """Write ``count`` scenes, starting with ``first_index``, in the layout of KITTI 2015.

    ``disp_occ_0`` contains the disparity of every left pixel, ``disp_noc_0`` the disparity of the non-occluded pixels,
    and ``semantic`` the class map.

    Returns:
        One row per scene, by index: the paths ``left``, ``right``, ``disparity`` (dense) and ``segmentation``.
    """
    folders = {"left": "image_2", "right": "image_3", "disparity": "disp_occ_0", "segmentation": "semantic"}
    rows = []
    for index in range(first_index, first_index + count):
        scene = render_scene(kind, image_size=image_size, seed=seed, index=index, max_disparity=max_disparity)
        name = f"{index:06d}_10.png"
        row = {role: str(Path(folder) / part / name) for role, part in folders.items()}
        write_image(row["left"], scene.left)
        write_image(row["right"], scene.right)
        write_disparity(row["disparity"], scene.disparity)
        write_disparity(Path(folder) / "disp_noc_0" / name, np.where(scene.visible, scene.disparity, 0))
        write_image(row["segmentation"], scene.classes)
        rows.append(row)
    return rows
