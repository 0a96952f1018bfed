"""Define textured planar surfaces, and render both stereo views of them with exact disparity and visibility.

Shapes are outlines in left-view pixel coordinates (column x, row y; pixel centers are integers). The point-in-shape
test is analytic, so no mask is ever resampled. Stereo matching needs rich texture without repetition, so every texture
has fine detail everywhere, and all patterns are irregular.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cache
from importlib.util import find_spec
from pathlib import Path

import cv2
import numpy as np

from supcore.data.image_io import read_image
from supcore.errors import SupError
from supcore.utils.runtime.seeding import numpy_generator

Bounds = tuple[float, float, float, float]  # smallest and largest column and row: left, top, right, bottom
NO_CLASS = 255

TEXTURE_SIZE = 256
PER_FAMILY = 6
# scikit-image sample images without large black areas or repetition. All are PNG, because JPEG decoders differ.
PHOTOS = ("astronaut", "camera", "chelsea", "coffee", "coins", "grass", "gravel")
FINE_DETAIL = 0.085  # smallest local standard deviation of a texture in [0, 1]
# Texture pixels per image pixel. Below 1 the texture is magnified, which avoids aliasing in both views.
SAMPLING_STEP = (0.6, 0.95)

# A surface occludes another only if its disparity is larger by this many px, which far exceeds float32 rounding error.
NEARER_BY = 0.01
SENSOR_NOISE = 0.005
RIGHT_GAIN = (0.97, 1.03)


@dataclass(frozen=True)
class Polygon:
    """A convex polygon; the corners (x, y) are in order, clockwise or counterclockwise."""

    corners: Sequence[tuple[float, float]]

    @property
    def bounds(self) -> Bounds:
        """The bounding box (left, top, right, bottom) in px."""
        columns, rows = zip(*self.corners, strict=True)
        return min(columns), min(rows), max(columns), max(rows)

    def contains(self, x: np.ndarray, y: np.ndarray) -> np.ndarray:
        """Return whether each point (x, y) is inside the polygon. ``x`` and ``y`` are broadcast together."""
        next_corners = [*self.corners[1:], self.corners[0]]
        edges = list(zip(self.corners, next_corners, strict=True))
        doubled_area = sum(x1 * y2 - x2 * y1 for (x1, y1), (x2, y2) in edges)
        direction = 1.0 if doubled_area > 0 else -1.0  # the signed area indicates the winding order

        # A point is inside if its cross product with every edge is non-negative. The x and y terms are computed
        # separately, which is faster because each is only a single row or column of pixels.
        inside = np.ones(np.broadcast_shapes(x.shape, y.shape), bool)
        for (x1, y1), (x2, y2) in edges:
            along_x = direction * (x2 - x1)
            along_y = direction * (y2 - y1)
            inside &= x * along_y <= y * along_x + (x1 * along_y - y1 * along_x)
        return inside


@dataclass(frozen=True)
class Blob:
    """An ellipse, or a wavy blob whose radius varies around it.

    Attributes:
        center: (x, y) in px.
        radii: semi-axes in px, without the waves.
        angle: rotation of the first axis, in radians.
        waves: (number of lobes, relative amplitude, phase in radians) of each wave.
    """

    center: tuple[float, float]
    radii: tuple[float, float]
    angle: float = 0.0
    waves: Sequence[tuple[int, float, float]] = ()

    @property
    def bounds(self) -> Bounds:
        """The bounding box (left, top, right, bottom) in px."""
        growth = 1 + sum(abs(amplitude) for _, amplitude, _ in self.waves)
        cosine, sine = np.cos(self.angle), np.sin(self.angle)
        half_width = growth * float(np.hypot(self.radii[0] * cosine, self.radii[1] * sine))
        half_height = growth * float(np.hypot(self.radii[0] * sine, self.radii[1] * cosine))
        x, y = self.center
        return x - half_width, y - half_height, x + half_width, y + half_height

    def contains(self, x: np.ndarray, y: np.ndarray) -> np.ndarray:
        """Return whether each point (x, y) is inside the blob. ``x`` and ``y`` are broadcast together."""
        cosine, sine = float(np.cos(self.angle)), float(np.sin(self.angle))
        x, y = x - self.center[0], y - self.center[1]
        first = (x * cosine + y * sine) / self.radii[0]
        second = (y * cosine - x * sine) / self.radii[1]
        squared = first * first + second * second
        if not self.waves:
            return squared <= 1
        around = np.arctan2(second, first)
        limit = 1 + sum(amplitude * np.cos(lobes * around + phase) for lobes, amplitude, phase in self.waves)
        return squared <= limit * limit


Shape = Polygon | Blob


def rectangle(left: float, top: float, right: float, bottom: float) -> Polygon:
    """Return the axis-aligned rectangle between two columns and two rows, in px."""
    return Polygon(((left, top), (right, top), (right, bottom), (left, bottom)))


def rotated_rectangle(center: tuple[float, float], half_sizes: tuple[float, float], angle: float) -> Polygon:
    """Return a rectangle with half side lengths ``half_sizes`` (px), rotated by ``angle`` (radians)."""
    first = half_sizes[0] * np.array([np.cos(angle), np.sin(angle)])
    second = half_sizes[1] * np.array([-np.sin(angle), np.cos(angle)])
    signs = ((-1, -1), (1, -1), (1, 1), (-1, 1))
    corners = [np.asarray(center) + i * first + j * second for i, j in signs]
    return Polygon([(float(x), float(y)) for x, y in corners])


@dataclass(frozen=True)
class Plane:
    """Disparity as a linear function of the left pixel: ``column_slope * x + row_slope * y + offset`` (px).

    A point at left column x appears at right column x - disparity. This mapping has a closed-form inverse because
    ``column_slope`` < 1, which means that both cameras see the same side of the plane.
    """

    column_slope: float
    row_slope: float
    offset: float

    def disparity(self, x: np.ndarray, y: np.ndarray) -> np.ndarray:
        """Return the disparity (px) at columns ``x`` and rows ``y`` of the left view."""
        return self.column_slope * x + (self.row_slope * y + self.offset)

    def left_column(self, right_column: np.ndarray, y: np.ndarray) -> np.ndarray:
        """Return the left-view column of the plane's point that appears at ``right_column`` in row ``y``."""
        if not self.row_slope:  # for vertical planes, the result is the same in every row, which is much faster
            return (right_column + self.offset) * (1 / (1 - self.column_slope))
        return (right_column + (self.row_slope * y + self.offset)) * (1 / (1 - self.column_slope))

    def right_to_left(self) -> np.ndarray:
        """Return :meth:`left_column` as a 3×3 matrix that acts on (right column, row, 1)."""
        scale = 1 / (1 - self.column_slope)
        return np.array([[scale, scale * self.row_slope, scale * self.offset], [0, 1, 0], [0, 0, 1]])

    def right_bounds(self, bounds: Bounds) -> Bounds:
        """Map a bounding box on this plane from the left view to the right view."""
        left, top, right, bottom = bounds
        columns = []
        for x in (left, right):
            for y in (top, bottom):
                disparity = self.column_slope * x + self.row_slope * y + self.offset
                columns.append(x - disparity)
        return min(columns), top, max(columns), bottom


def frontal(disparity: float) -> Plane:
    """Return the fronto-parallel plane at ``disparity`` (px)."""
    return Plane(0.0, 0.0, disparity)


def plane_through(center: tuple[float, float], disparity: float, slopes: tuple[float, float]) -> Plane:
    """Return the plane with ``disparity`` (px) at ``center`` (x, y) and the given column and row slopes."""
    return Plane(*slopes, disparity - slopes[0] * center[0] - slopes[1] * center[1])


@dataclass(frozen=True)
class Paint:
    """Texture and colors of a surface.

    Attributes:
        texture: h×w×3 uint8, extended beyond its borders by reflection.
        to_texture: 3×3 affine matrix from left (x, y, 1) to texture (column, row, 1).
        tones: 1×256×3 uint8, a lookup table from texture values to colors, per channel.
    """

    texture: np.ndarray
    to_texture: np.ndarray
    tones: np.ndarray


@dataclass(frozen=True)
class Surface:
    """A textured shape on a plane; ``class_id`` is a Cityscapes train ID or 255."""

    plane: Plane
    shape: Shape
    paint: Paint
    class_id: int = NO_CLASS


# ---- textures --------------------------------------------------------------------------------------------------------


def random_paint(
    rng: np.random.Generator,
    plane: Plane,
    *,
    families: tuple[str, ...],
    color: np.ndarray,
    contrast: float,
    rotation: float,
) -> Paint:
    """Draw a random texture and map it onto a plane.

    Args:
        rng: the scene's random number generator.
        plane: the surface's plane. If its slant compresses the right view, the texture is magnified accordingly.
        families: keys of :func:`texture_bank` to choose from.
        color: mean RGB color in [0, 1], shape (3,).
        contrast: factor on the texture's deviation from its mean.
        rotation: largest rotation of the texture, in radians.
    """
    textures = texture_bank()[families[rng.integers(len(families))]]
    texture = textures[rng.integers(len(textures))]
    angle = rng.uniform(-rotation, rotation)
    # Only the column slope compresses the texture in the right view. A row slope merely shears it.
    squeeze = max(1.0, 1 / (1 - plane.column_slope))
    step = rng.uniform(*SAMPLING_STEP) / squeeze
    cosine, sine = step * np.cos(angle), step * np.sin(angle)
    start = rng.uniform(0, texture.shape[0], 2)
    to_texture = np.array([[cosine, -sine, start[0]], [sine, cosine, start[1]], [0, 0, 1]])
    values = np.arange(256, dtype=np.float32)[:, None] / 255 - 0.5
    tones = np.clip((color + contrast * values) * 255 + 0.5, 0, 255).astype(np.uint8)[None]
    return Paint(texture, to_texture, tones)


@cache
def texture_bank() -> dict[str, list[np.ndarray]]:
    """Return all textures, keyed by family, as h×w×3 uint8 arrays with a mean of about 128.

    Each sample image forms its own family, with a large and a small version. The family ``photo`` contains all of them.
    """
    bank: dict[str, list[np.ndarray]] = {}
    all_photos: list[np.ndarray] = []
    for name in PHOTOS:
        bank[name] = [_photo(name, TEXTURE_SIZE), _photo(name, TEXTURE_SIZE // 2)]
        all_photos += bank[name]
    bank["photo"] = all_photos

    drawn = {
        "noise": _octave_noise,
        "patches": _overlapping_patches,
        "checks": _irregular_checks,
        "bricks": _irregular_bricks,
    }
    for name, draw in drawn.items():
        generators = [numpy_generator(0, "texture", name, number) for number in range(PER_FAMILY)]
        bank[name] = [_finish(draw(rng), rng) for rng in generators]
    return bank


def _photo(name: str, side: int) -> np.ndarray:
    """Create a texture from the top left square of a scikit-image sample image, resized to ``side`` × ``side`` px."""
    image = read_image(photograph_file(f"{name}.png"))
    crop = min(image.shape[:2])
    square = cv2.resize(image[:crop, :crop], (side, side), interpolation=cv2.INTER_AREA)
    return _finish(square.astype(np.float32), numpy_generator(0, "texture", name))


def photograph_file(name: str) -> Path:
    """Return the path of one of scikit-image's sample data files."""
    package = find_spec("skimage")
    file = Path(package.origin if package and package.origin else "").parent / "data" / name
    if not file.is_file():
        raise SupError(f"{name}: not found; it comes with scikit-image: pip install --force-reinstall scikit-image")
    return file


def _finish(image: np.ndarray, rng: np.random.Generator) -> np.ndarray:
    """Normalize the mean and contrast of an H×W×3 texture, and add fine detail wherever it is smooth."""
    # Normalize the mean and the contrast.
    image = cv2.GaussianBlur(image.astype(np.float32), (0, 0), 0.6)
    image = (image - image.mean(axis=(0, 1))) / image.std()
    image = np.clip(0.5 + 0.17 * image, 0.15, 0.85)

    # Measure the local detail around each pixel as a standard deviation.
    coarse = cv2.GaussianBlur(image, (0, 0), 2.0)
    variance = cv2.GaussianBlur((image - coarse) ** 2, (0, 0), 4.0).mean(axis=2, keepdims=True)
    present = np.sqrt(variance)

    # Add noise where the local detail is below FINE_DETAIL.
    noise = cv2.GaussianBlur(rng.standard_normal(image.shape, np.float32), (0, 0), 0.9)
    # Adding the channel mean makes the noise mostly gray.
    noise += noise.mean(axis=2, keepdims=True)
    image = image + np.maximum(FINE_DETAIL - present, 0) * noise / noise.std()
    return np.clip(image * 255 + 0.5, 0, 255).astype(np.uint8)


def _random_colors(rng: np.random.Generator, *count: int) -> np.ndarray:
    """Draw mostly desaturated colors, as in real images: a float array of shape (*count, 3) in [0, 255]."""
    return np.clip(rng.uniform(0, 255, (*count, 1)) + rng.normal(0, 35, (*count, 3)), 0, 255)


def _octave_noise(rng: np.random.Generator) -> np.ndarray:
    """Generate a multi-octave noise texture whose amplitude decays from coarse to fine at a random rate."""
    roughness = rng.uniform(0.2, 0.7)
    image = np.zeros((TEXTURE_SIZE, TEXTURE_SIZE, 3), np.float32)
    cells = 4
    while cells <= TEXTURE_SIZE:
        values = rng.standard_normal((cells, cells, 3)) * 0.4 + rng.standard_normal((cells, cells, 1))
        grid = values.astype(np.float32) / cells**roughness
        image += cv2.resize(grid, (TEXTURE_SIZE, TEXTURE_SIZE), interpolation=cv2.INTER_CUBIC)
        cells *= 2
    return image


def _overlapping_patches(rng: np.random.Generator) -> np.ndarray:
    """Generate a texture of overlapping rotated boxes and ellipses of many sizes."""
    image = np.full((TEXTURE_SIZE, TEXTURE_SIZE, 3), 128, np.uint8)
    for _ in range(1500):
        center = tuple(rng.uniform(0, TEXTURE_SIZE, 2).tolist())
        size = tuple((2.5 / rng.uniform(0.07, 1, 2)).tolist())
        box = (center, size, float(rng.uniform(0, 180)))
        color = _random_colors(rng, 1)[0].tolist()
        if rng.random() < 0.5:
            cv2.ellipse(image, box, color, -1, cv2.LINE_AA)
        else:
            cv2.fillConvexPoly(image, np.rint(cv2.boxPoints(box)).astype(np.int32), color, cv2.LINE_AA)
    return image


def _irregular_checks(rng: np.random.Generator) -> np.ndarray:
    """Generate an unevenly spaced grid texture whose cells have independent colors."""
    widths, heights = rng.integers(2, 10, (2, TEXTURE_SIZE // 2))
    colors = _random_colors(rng, heights.size, widths.size)
    return colors.repeat(heights, 0).repeat(widths, 1)[:TEXTURE_SIZE, :TEXTURE_SIZE]


def _irregular_bricks(rng: np.random.Generator) -> np.ndarray:
    """Generate a texture of bricks with uneven sizes and colors, separated by light mortar."""
    image = np.full((TEXTURE_SIZE, TEXTURE_SIZE, 3), 200, np.float32)
    top = 0
    while top < TEXTURE_SIZE:
        height = int(rng.integers(4, 9))
        left = -int(rng.integers(0, 10))
        while left < TEXTURE_SIZE:
            width = int(rng.integers(5, 20))
            brick = image[top : top + height - 1, max(left, 0) : max(left + width - 1, 0)]
            brick[:] = 0.6 * _random_colors(rng, 1)[0]
            left += width
        top += height
    return image


# ---- views -----------------------------------------------------------------------------------------------------------


@dataclass(frozen=True)
class View:
    """One rendered view: RGB image, disparity of the nearest surface (px) and its class, each H×W."""

    image: np.ndarray
    disparity: np.ndarray
    classes: np.ndarray


def render_view(surfaces: Sequence[Surface], image_size: tuple[int, int], *, right: bool) -> View:
    """Render the left or the right view. If two surfaces have equal disparity, the later surface is drawn in front."""
    image = np.zeros((*image_size, 3), np.uint8)
    disparities = np.full(image_size, -np.inf, np.float32)
    classes = np.full(image_size, NO_CLASS, np.uint8)
    for surface in surfaces:
        plane = surface.plane
        bounds = surface.shape.bounds
        if right:
            bounds = plane.right_bounds(bounds)
        rows, columns = _pixels_within(bounds, image_size)
        if rows.start >= rows.stop or columns.start >= columns.stop:
            continue

        # Shape, disparity and texture are all defined in left-view coordinates.
        x = np.arange(columns.start, columns.stop, dtype=np.float32)[None]
        y = np.arange(rows.start, rows.stop, dtype=np.float32)[:, None]
        if right:
            x_left = plane.left_column(x, y)
            disparity = x_left - x
            to_texture = surface.paint.to_texture @ plane.right_to_left()
        else:
            x_left = x
            disparity = plane.disparity(x, y)
            to_texture = surface.paint.to_texture

        nearest = disparities[rows, columns]  # an array view: writing to it changes `disparities`
        shown = surface.shape.contains(x_left, y) & (disparity >= nearest)
        if not shown.any():
            continue
        pixels = _sample(surface.paint, to_texture, rows, columns)
        cv2.copyTo(pixels, shown.view(np.uint8), image[rows, columns])
        np.copyto(nearest, disparity, where=shown)
        classes[rows, columns][shown] = surface.class_id
    return View(image, disparities, classes)


def _sample(paint: Paint, to_texture: np.ndarray, rows: slice, columns: slice) -> np.ndarray:
    """Sample the texture colors at the pixel centers of a rectangular region.

    The interpolation is linear, because OpenCV's cubic mode causes streaks where a texture is reflected repeatedly.
    """
    shift = np.array([[1, 0, columns.start], [0, 1, rows.start], [0, 0, 1]])
    patch = cv2.warpAffine(
        paint.texture,
        (to_texture @ shift)[:2],
        (columns.stop - columns.start, rows.stop - rows.start),
        flags=cv2.INTER_LINEAR | cv2.WARP_INVERSE_MAP,
        borderMode=cv2.BORDER_REFLECT,
    )
    return cv2.LUT(patch, paint.tones)


def visible_in_right(surfaces: Sequence[Surface], disparity: np.ndarray) -> np.ndarray:
    """Compute the H×W bool mask of the left-view pixels that are visible in the right view.

    Each pixel is mapped to its sub-pixel position in the right view. The pixel is occluded if that position is outside
    the image or covered by a surface with a larger disparity.
    """
    height, width = disparity.shape
    x_right = np.arange(width, dtype=np.float32) - disparity
    y = np.arange(height, dtype=np.float32)[:, None]
    visible = x_right >= 0
    largest_disparity = float(disparity.max())
    for surface in surfaces:
        left, top, right, bottom = surface.plane.right_bounds(surface.shape.bounds)
        # Widen the bounds: a left-view pixel lies up to the largest disparity right of its right-view position.
        left_bounds = (left, top, right + largest_disparity, bottom)
        rows, columns = _pixels_within(left_bounds, disparity.shape)
        x_left = surface.plane.left_column(x_right[rows, columns], y[rows])
        nearer = x_left - x_right[rows, columns] > disparity[rows, columns] + NEARER_BY
        if nearer.any():
            visible[rows, columns] &= ~(nearer & surface.shape.contains(x_left, y[rows]))
    return visible


def photograph(image: np.ndarray, rng: np.random.Generator, *, gain: float) -> np.ndarray:
    """Simulate a camera: multiply ``image`` (uint8) by ``gain``, add sensor noise and quantize to 8 bits."""
    noise = rng.standard_normal(image.shape, np.float32)
    return np.clip(image * np.float32(gain) + noise * (255 * SENSOR_NOISE) + 0.5, 0, 255).astype(np.uint8)


def _pixels_within(bounds: Bounds, image_size: tuple[int, ...]) -> tuple[slice, slice]:
    """Return the row and column slices of the image pixels whose centers are within ``bounds``."""
    left, top, right, bottom = bounds
    rows = slice(max(0, int(np.ceil(top))), min(image_size[0], int(np.floor(bottom)) + 1))
    columns = slice(max(0, int(np.ceil(left))), min(image_size[1], int(np.floor(right)) + 1))
    return rows, columns
