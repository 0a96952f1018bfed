"""Check from image content alone whether a disparity map fits a stereo pair, and how the two views are aligned.

These checks apply to both ground truth and network predictions, since either may have the wrong unit or sign. Images
are H×W×3 uint8 RGB.
"""

from dataclasses import dataclass
from functools import lru_cache
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

Image = NDArray[np.uint8]
Map = NDArray[np.float32]

WIDEST = 640  # px; wider images are downscaled first
_FEWEST_PIXELS = 200  # minimum number of pixels with a known disparity for judging a map
_FEWEST_POINTS = 15  # minimum number of matched keypoints for judging the alignment of two views
_FIT = 0.8  # a disparity map fits its images if `Fit.mismatch` is below this value
# An alternative interpretation of a map (rescaled, depth, or right view) is accepted if its mismatch is below both
# _CLEAR_FIT and _CLEARLY_BETTER times the mismatch of the unchanged map.
_CLEAR_FIT = 0.6
_CLEARLY_BETTER = 0.85
_BIAS = 1.2  # a scale error up to this ratio is treated as bias; a larger one indicates a wrong unit
# Common scale factors, which result from downscaled images, fixed-point formats and metric prefixes.
_ROUND_FACTORS = (*range(1, 11), 16, 32, 64, 100, 128, 256, 1000, 10_000, 100_000, 1_000_000)


# ---- a disparity map -------------------------------------------------------------------------------------------------
@dataclass(frozen=True)
class Fit:
    """How well a disparity map aligns the left view with the right view, and which interpretation fits better.

    Attributes:
        mismatch: the difference between the views at matched pixels, divided by the difference at pixels 5 px from the
            match. It is 0.1 to 0.4 for the true disparities of real images, and 1 for unrelated disparities.
        better_factor: the factor, possibly negative, by which the map must be multiplied to fit; otherwise None.
        depth_product: if the map is a depth map, the constant c for which c / map fits as disparity; otherwise None.
        is_of_right_view: whether the map fits when it is interpreted as the right view's disparity.
    """

    mismatch: float
    better_factor: float | None
    depth_product: float | None = None
    is_of_right_view: bool = False

    @property
    def fits(self) -> bool:
        """Whether the map fits the images without rescaling or reinterpretation."""
        is_misread = self.better_factor or self.depth_product or self.is_of_right_view
        return self.mismatch < _FIT and not is_misread


def fit_of(left: Image, right: Image, disparity: Map) -> Fit | None:
    """Measure how well an H×W disparity map fits a pair; None if too few pixels are known or the pair lacks texture.

    Args:
        left: the left view.
        right: the right view.
        disparity: the map to check, nominally in pixels. Zero and non-finite values mean unknown.
    """
    left_texture, right_texture = (_texture(_gray(view)) for view in (left, right))
    height, width = left_texture.shape
    shrinking = width / left.shape[1]
    disparity = np.asarray(cv2.resize(disparity, (width, height), interpolation=cv2.INTER_NEAREST), np.float32)
    rows, columns = np.nonzero(np.isfinite(disparity) & (disparity != 0))
    if len(rows) < _FEWEST_PIXELS or np.abs(left_texture[rows, columns]).mean() < 0.02:
        return None

    # A sample of a few thousand pixels is as informative as the whole map.
    chosen = np.random.default_rng(0).permutation(len(rows))[:4000]
    pixels = _Pixels(left_texture, right_texture, rows[chosen], columns[chosen])
    values = disparity[pixels.rows, pixels.columns].astype(np.float64)
    # Near objects can have most of their matches outside the right view. Guessed readings must not.
    as_it_is = pixels.mismatch(shrinking * values, least_inside=_FEWEST_PIXELS)
    bound = min(_CLEAR_FIT, _CLEARLY_BETTER * as_it_is)

    # Try alternative interpretations of the map. The best one is accepted if its mismatch is below `bound`.
    readings = [(bound, Fit(as_it_is, None))]
    from_the_right = _Pixels(right_texture, left_texture, pixels.rows, pixels.columns)
    readings.append((from_the_right.mismatch(-shrinking * values), Fit(as_it_is, None, is_of_right_view=True)))
    factor, mismatch = pixels.best_factor(shrinking * values)
    if not 1 / _BIAS <= factor <= _BIAS:
        readings.append((mismatch, Fit(as_it_is, factor)))
    product, depth_mismatch = pixels.best_factor(shrinking / values)
    if product > 0 and depth_mismatch < _CLEARLY_BETTER * mismatch:  # a flat scene fits as both depth and disparity
        readings.append((depth_mismatch, Fit(as_it_is, None, depth_product=product)))
    mismatch, fit = min(readings, key=lambda reading: reading[0])
    return fit if fit.fits or mismatch < bound or shows_something(left) else None


@dataclass(frozen=True)
class _Pixels:
    """A sample of N pixels in one view, together with the texture images of both views."""

    texture: Map
    other_texture: Map
    rows: NDArray[np.intp]
    columns: NDArray[np.intp]

    def mismatch(self, disparities: NDArray[np.float64], least_inside: float = np.inf) -> float:
        """Compute the mismatch, as defined in :class:`Fit`, of N disparities in pixels; see :meth:`_differences`."""
        beside = self._differences(disparities + np.array([[-5], [5]]), disparities, least_inside).mean()
        difference = self._differences(disparities[None], disparities, least_inside)[0]
        return float(difference / beside) if 0 < beside < np.inf else 1.0

    def best_factor(self, values: NDArray[np.float64]) -> tuple[float, float]:
        """Find the factor that best converts N values to disparities, and return it with the resulting mismatch.

        In any unit, the true median disparity lies between 1 px and half the image width. Candidate medians in this
        range are tested on a subset of the pixels, and the search is then refined around the best candidate.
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
        if median < 0.9:  # nearly identical views fit any map that is scaled close to zero
            return 1.0, 1.0
        return float(median / size), self.mismatch(median * shape)

    def _differences(
        self, tried: NDArray[np.float64], deciding: NDArray[np.float64], least_inside: float = np.inf
    ) -> NDArray[np.float64]:
        """Return the mean texture difference for each of K maps; infinite if most matches lie outside the image.

        Args:
            tried: K×N disparities to evaluate.
            deciding: N or K×N disparities. A pixel is included only if they map it inside the other view.
            least_inside: a number of such pixels that suffices, even if it is less than half of them.
        """
        last = self.texture.shape[1] - 1
        inside = np.abs(self.columns - deciding - last / 2) <= last / 2
        matches = np.clip(self.columns - tried, 0, last).astype(np.float32)
        rows = np.broadcast_to(self.rows, matches.shape).astype(np.float32)
        matched = cv2.remap(self.other_texture, matches, rows, cv2.INTER_LINEAR)
        sums = (np.abs(self.texture[self.rows, self.columns] - matched) * inside).sum(-1)
        counts = inside.sum(-1)
        return np.where(counts >= min(len(self.rows) / 2, least_inside), sums / np.maximum(counts, 1), np.inf)


def shows_something(image: Image) -> bool:
    """Return whether an image has structure beyond sensor noise, which cannot be matched between views."""
    values = _gray(image).astype(np.float32)
    fine, middle, coarse = (cv2.GaussianBlur(values, (0, 0), sigma) for sigma in (1, 2, 8))
    shapes = float((middle - coarse).std())
    # The ratio of coarse contrast (`shapes`) to pixel-level contrast is 0.15 in white noise and above 1 in real images.
    return shapes > max(1.0, 0.5 * float((values - fine).std()))


def _gray(image: Image) -> Image:
    """Convert an image to grayscale, and downscale it to a width of at most :data:`WIDEST`."""
    gray = cv2.cvtColor(np.ascontiguousarray(image), cv2.COLOR_RGB2GRAY)
    height, width = gray.shape
    if width > WIDEST:
        gray = cv2.resize(gray, (WIDEST, max(1, height * WIDEST // width)), interpolation=cv2.INTER_AREA)
    return np.asarray(gray, np.uint8)


def _texture(gray: Image) -> Map:
    """Band-pass filter an image and normalize it by local contrast, so that differences in exposure have no effect."""
    values = gray.astype(np.float32)
    detail = cv2.GaussianBlur(values, (0, 0), 0.8) - cv2.GaussianBlur(values, (0, 0), 4)
    contrast = cv2.GaussianBlur(np.abs(detail), (0, 0), 4)
    return np.asarray(detail / (contrast + 2), np.float32)


def factor_text(factor: float) -> str:
    """Describe a scale factor of :class:`Fit` in words, for a message.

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
    """Format a measured positive number as a nearby common scale factor, or else with two significant digits."""
    nearest = min(_ROUND_FACTORS, key=lambda round_number: abs(np.log(number / round_number)))
    if abs(number / nearest - 1) < 0.04:
        return str(nearest)
    return f"about {np.format_float_positional(number, precision=2, fractional=False, trim='-')}"


# ---- two views -------------------------------------------------------------------------------------------------------
@dataclass(frozen=True)
class Matches:
    """SIFT keypoints that were matched between two images.

    Attributes:
        across: for each match, the column in the first image minus the column in the second: the disparity.
        down: the same difference for rows. Both are in pixels of images that are at most :data:`WIDEST` wide.
        candidates: the smaller of the two images' keypoint counts.
    """

    across: Map
    down: Map
    candidates: int

    @property
    def are_enough(self) -> bool:
        """Whether there are enough matches to judge the alignment of the views."""
        return len(self.across) >= _FEWEST_POINTS

    @property
    def are_swapped(self) -> bool:
        """Whether the views appear to be swapped: most keypoints lie farther right in the second image."""
        return self.are_enough and float(np.mean(self.across < -1)) > 0.6

    @property
    def vertical_offset(self) -> float:
        """The median absolute row difference of the matches, in pixels; 0 if there are too few matches."""
        return float(np.median(np.abs(self.down))) if self.are_enough else 0.0


@lru_cache(maxsize=64)
def _distinct_points(gray: bytes, shape: tuple[int, ...]) -> tuple[Any, Any]:
    """Detect SIFT keypoints and descriptors in an H×W uint8 image. Cached, since several checks use the same images."""
    sift = cv2.SIFT.create(nfeatures=600, contrastThreshold=0.02)
    return sift.detectAndCompute(np.frombuffer(gray, np.uint8).reshape(shape), None)


def matched_points(first: Image, second: Image) -> Matches:
    """Match SIFT keypoints between two images, keeping unambiguous matches with a small vertical offset."""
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
