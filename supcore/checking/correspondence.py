"""What the two views of a pair say by themselves: whether a disparity map fits them, and how they lie to each other.

Ground truth and the output of a matcher are both checked by this, since both may come in other units or with another
sign. Images are H×W×3 uint8 RGB.
"""

from dataclasses import dataclass
from functools import lru_cache
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

Image = NDArray[np.uint8]
Map = NDArray[np.float32]

WIDEST = 640  # px; wider images are shrunk first
_FEWEST_PIXELS = 200  # with a disparity, to say anything about a map
_FEWEST_POINTS = 15  # matched, to say anything about two views
_FIT = 0.8  # a map fits if its mismatch is below this
# Another reading of a map is the right one if the mismatch with it is this small, and this share of the map's own.
_CLEAR_FIT = 0.6
_CLEARLY_BETTER = 0.85
_BIAS = 1.2  # up to this factor, either way, a map is biased; beyond it, the map has another unit
# The factors that people use: maps of smaller images, fixed point, and metric prefixes.
_ROUND_FACTORS = (*range(1, 11), 16, 32, 64, 100, 128, 256, 1000, 10_000, 100_000, 1_000_000)


# ---- a disparity map -------------------------------------------------------------------------------------------------
@dataclass(frozen=True)
class Fit:
    """How well a disparity map takes the left view to the right one, and which other reading of it does so better.

    Attributes:
        mismatch: the difference of the two views at matched pixels, over that at pixels a little beside the match. It
            is 0.1 to 0.4 for true disparities of a photograph, and 1 for unrelated ones.
        better_factor: a number, perhaps negative, by which the map must be multiplied to fit.
        depth_product: the number that, divided by the map, gives disparities that fit. The map is then a depth.
        is_of_right_view: whether the map fits if it belongs to the right view.
    """

    mismatch: float
    better_factor: float | None
    depth_product: float | None = None
    is_of_right_view: bool = False

    @property
    def fits(self) -> bool:
        """Whether the map fits as it is."""
        is_misread = self.better_factor or self.depth_product or self.is_of_right_view
        return self.mismatch < _FIT and not is_misread


def fit_of(left: Image, right: Image, disparity: Map) -> Fit | None:
    """How well H×W disparities fit a pair; None if the pair cannot tell, since too few are known or it shows nothing.

    Args:
        left: the left view.
        right: the right view.
        disparity: in pixels, if it is right; 0 and what is not finite is unknown.
    """
    left_texture, right_texture = (_texture(_gray(view)) for view in (left, right))
    height, width = left_texture.shape
    shrinking = width / left.shape[1]
    disparity = np.asarray(cv2.resize(disparity, (width, height), interpolation=cv2.INTER_NEAREST), np.float32)
    rows, columns = np.nonzero(np.isfinite(disparity) & (disparity != 0))
    if len(rows) < _FEWEST_PIXELS or np.abs(left_texture[rows, columns]).mean() < 0.02:
        return None

    # Some thousand pixels tell as much as all.
    chosen = np.random.default_rng(0).permutation(len(rows))[:4000]
    pixels = _Pixels(left_texture, right_texture, rows[chosen], columns[chosen])
    values = disparity[pixels.rows, pixels.columns].astype(np.float64)
    as_it_is = pixels.mismatch(shrinking * values)
    bound = min(_CLEAR_FIT, _CLEARLY_BETTER * as_it_is)

    # The other readings, of which the best one counts if it is below the bound.
    readings = [(bound, Fit(as_it_is, None))]
    from_the_right = _Pixels(right_texture, left_texture, pixels.rows, pixels.columns)
    readings.append((from_the_right.mismatch(-shrinking * values), Fit(as_it_is, None, is_of_right_view=True)))
    factor, mismatch = pixels.best_factor(shrinking * values)
    if not 1 / _BIAS <= factor <= _BIAS:
        readings.append((mismatch, Fit(as_it_is, factor)))
    product, depth_mismatch = pixels.best_factor(shrinking / values)
    if product > 0 and depth_mismatch < _CLEARLY_BETTER * mismatch:  # a flat scene fits either way
        readings.append((depth_mismatch, Fit(as_it_is, None, depth_product=product)))
    mismatch, fit = min(readings, key=lambda reading: reading[0])
    return fit if fit.fits or mismatch < bound or shows_something(left) else None


@dataclass(frozen=True)
class _Pixels:
    """N pixels of one view, with the textures of this view and of the other one."""

    texture: Map
    other_texture: Map
    rows: NDArray[np.intp]
    columns: NDArray[np.intp]

    def mismatch(self, disparities: NDArray[np.float64]) -> float:
        """The mismatch of N disparities in pixels, see :class:`Fit`."""
        beside = self._differences(disparities + np.array([[-5], [5]]), disparities).mean()
        difference = self._differences(disparities[None], disparities)[0]
        return float(difference / beside) if 0 < beside < np.inf else 1.0

    def best_factor(self, values: NDArray[np.float64]) -> tuple[float, float]:
        """The factor that makes the best disparities of N values, and their mismatch.

        Whatever the unit is, the median disparity is between 1 px and half of the width. So these medians are tried,
        on a part of the pixels, and then finer ones around the best.
        """
        size = np.copysign(np.median(np.abs(values)), np.median(values))
        shape = values / size
        part = _Pixels(self.texture, self.other_texture, self.rows[:600], self.columns[:600])
        medians = np.concatenate([np.arange(1, 8, 0.5), np.arange(8, self.texture.shape[1] / 2)])
        tried = medians[:, None] * shape[:600]
        coarse = medians[part._differences(tried, tried).argmin()]
        medians = np.maximum(coarse + np.linspace(-0.8, 0.8, 17), 0.8)
        tried = medians[:, None] * shape
        median = medians[self._differences(tried, tried).argmin()]
        if median < 0.9:  # views that are nearly equal fit any map that is small enough
            return 1.0, 1.0
        return float(median / size), self.mismatch(median * shape)

    def _differences(self, tried: NDArray[np.float64], deciding: NDArray[np.float64]) -> NDArray[np.float64]:
        """The mean difference of the textures for each of K×N disparities; infinite if most matches are outside.

        Args:
            tried: the disparities.
            deciding: N or K×N disparities; only pixels count that these match with one inside the other view.
        """
        last = self.texture.shape[1] - 1
        inside = np.abs(self.columns - deciding - last / 2) <= last / 2
        matches = np.clip(self.columns - tried, 0, last).astype(np.float32)
        rows = np.broadcast_to(self.rows, matches.shape).astype(np.float32)
        matched = cv2.remap(self.other_texture, matches, rows, cv2.INTER_LINEAR)
        sums = (np.abs(self.texture[self.rows, self.columns] - matched) * inside).sum(-1)
        counts = inside.sum(-1)
        return np.where(2 * counts >= len(self.rows), sums / np.maximum(counts, 1), np.inf)


def shows_something(image: Image) -> bool:
    """Whether an image has more than a camera's noise, which differs from view to view."""
    values = _gray(image).astype(np.float32)
    fine, middle, coarse = (cv2.GaussianBlur(values, (0, 0), sigma) for sigma in (1, 2, 8))
    shapes = float((middle - coarse).std())
    # In white noise, the shapes have 0.15 of the contrast of the grain, and in photographs more than 1.
    return shapes > max(1.0, 0.5 * float((values - fine).std()))


def _gray(image: Image) -> Image:
    """An image as H×W gray levels, at most :data:`WIDEST` wide."""
    gray = cv2.cvtColor(np.ascontiguousarray(image), cv2.COLOR_RGB2GRAY)
    height, width = gray.shape
    if width > WIDEST:
        gray = cv2.resize(gray, (WIDEST, max(1, height * WIDEST // width)), interpolation=cv2.INTER_AREA)
    return np.asarray(gray, np.uint8)


def _texture(gray: Image) -> Map:
    """What differs from the surroundings, in units of their contrast, so that the exposure of a view does not count."""
    values = gray.astype(np.float32)
    detail = cv2.GaussianBlur(values, (0, 0), 0.8) - cv2.GaussianBlur(values, (0, 0), 4)
    contrast = cv2.GaussianBlur(np.abs(detail), (0, 0), 4)
    return np.asarray(detail / (contrast + 2), np.float32)


def factor_text(factor: float) -> str:
    """A factor of :class:`Fit` in words.

    Examples:
        >>> factor_text(1 / 16.1), factor_text(-1), factor_text(-256), factor_text(41.73)
        ('divided by 16', 'with the other sign', 'multiplied by 256 and with the other sign', 'multiplied by about 42')
    """
    size = max(abs(factor), 1 / abs(factor))
    words = []
    if size > _BIAS:
        words.append(f"{'multiplied' if abs(factor) > 1 else 'divided'} by {number_text(size)}")
    if factor < 0:
        words.append("with the other sign")
    return " and ".join(words)


def number_text(number: float) -> str:
    """A measured positive number: the round one that it is close to, or two digits of it."""
    nearest = min(_ROUND_FACTORS, key=lambda round_number: abs(np.log(number / round_number)))
    if abs(number / nearest - 1) < 0.04:
        return str(nearest)
    return f"about {np.format_float_positional(number, precision=2, fractional=False, trim='-')}"


# ---- two views -------------------------------------------------------------------------------------------------------
@dataclass(frozen=True)
class Matches:
    """Points that SIFT finds in both of two images.

    Attributes:
        across: for each, its column in the first image minus that in the second, in pixels: the disparity.
        down: the same for rows. Both are in pixels of images that are at most :data:`WIDEST` wide.
        candidates: the number of points in the image that has fewer.
    """

    across: Map
    down: Map
    candidates: int

    @property
    def are_enough(self) -> bool:
        """Whether there are enough to tell how the views lie."""
        return len(self.across) >= _FEWEST_POINTS

    @property
    def are_swapped(self) -> bool:
        """Whether most points are farther right in the second image."""
        return self.are_enough and float(np.mean(self.across < -1)) > 0.6

    @property
    def vertical_offset(self) -> float:
        """The median difference between the rows of a point, in pixels; 0 if there are too few points."""
        return float(np.median(np.abs(self.down))) if self.are_enough else 0.0


@lru_cache(maxsize=64)
def _distinct_points(gray: bytes, shape: tuple[int, ...]) -> tuple[Any, Any]:
    """The points of an H×W uint8 image, and their descriptors. Several checks look at the same few images."""
    sift = cv2.SIFT.create(nfeatures=600, contrastThreshold=0.02)
    return sift.detectAndCompute(np.frombuffer(gray, np.uint8).reshape(shape), None)


def matched_points(first: Image, second: Image) -> Matches:
    """The distinct points of two images that are clearly the same, and not far apart in height."""
    grays = [_gray(first), _gray(second)]
    (first_points, first_descriptors), (second_points, second_descriptors) = (
        _distinct_points(gray.tobytes(), gray.shape) for gray in grays
    )
    candidates = min(len(first_points), len(second_points))
    offsets = []
    if candidates >= 2:
        for best, next_best in cv2.BFMatcher().knnMatch(first_descriptors, second_descriptors, k=2):
            offset = np.subtract(first_points[best.queryIdx].pt, second_points[best.trainIdx].pt)
            if best.distance < 0.7 * next_best.distance and abs(offset[1]) < 0.15 * grays[0].shape[0]:
                offsets.append(offset)
    across, down = np.array(offsets, np.float32).reshape(-1, 2).T
    return Matches(across, down, candidates)
