"""What the two views of a pair say by themselves: whether a disparity map fits them, and how they lie to each other.

Ground truth and the output of a matcher are both checked by this, since both may come in other units or with another
sign. Images are H×W×3 uint8 RGB.
"""

from dataclasses import dataclass

import cv2
import numpy as np
from numpy.typing import NDArray

Image = NDArray[np.uint8]
Map = NDArray[np.float32]

WIDEST = 640  # px; wider images are shrunk first
# Fixed point of 4, 5, 6 and 8 bits, millimeters for meters, and maps of images with half or a quarter of the width.
_FACTORS = (2, 4, 16, 32, 64, 256, 1000, 1_000_000)
_FEWEST_PIXELS = 200  # with a disparity, to say anything about a map
_FEWEST_POINTS = 15  # matched, to say anything about two views
_FIT = 0.8  # a map fits if its mismatch is below this
# Another factor is the right one if the mismatch with it is this small, and this share of that of the map as it is.
_CLEAR_FIT = 0.6
_CLEARLY_BETTER = 0.75


# ---- a disparity map -------------------------------------------------------------------------------------------------
@dataclass(frozen=True)
class Fit:
    """How well a disparity map takes the left view to the right one.

    Attributes:
        mismatch: the difference of the two views at matched pixels, over that at pixels a little beside the match. It
            is 0.1 to 0.4 for true disparities of a photograph, and 1 for unrelated ones.
        better_factor: a number, perhaps negative, by which the map must be multiplied to fit; None if it fits as it
            is, or with none.
    """

    mismatch: float
    better_factor: float | None

    @property
    def fits(self) -> bool:
        """Whether the map fits as it is."""
        return self.mismatch < _FIT and self.better_factor is None


def fit_of(left: Image, right: Image, disparity: Map) -> Fit | None:
    """How well H×W disparities fit a pair; None if too few are known, or the pair has no texture.

    Args:
        left: the left view.
        right: the right view.
        disparity: in pixels, if it is right; 0 and what is not finite is unknown.
    """
    left_texture, right_texture = (_texture(_gray(view)) for view in (left, right))
    height, width = left_texture.shape
    disparity = cv2.resize(disparity, (width, height), interpolation=cv2.INTER_NEAREST) * width / left.shape[1]
    rows, columns = np.nonzero(np.isfinite(disparity) & (disparity != 0))
    if len(rows) < _FEWEST_PIXELS or np.abs(left_texture[rows, columns]).mean() < 0.02:
        return None

    # Some thousand pixels tell as much as all.
    every = max(1, len(rows) // 5000)
    rows = rows[::every]
    columns = columns[::every]
    values = disparity[rows, columns]
    left_values = left_texture[rows, columns]

    def mismatch(factor: float) -> float:
        return _mismatch(left_values, right_texture, rows, columns - factor * values)

    as_it_is = mismatch(1)
    sizes = [*_FACTORS, *(1 / factor for factor in _FACTORS), left.shape[1]]  # the last for shares of the width
    others = {factor: mismatch(factor) for factor in (-1, *sizes, *(-size for size in sizes))}
    best = min(others, key=others.__getitem__)
    # Disparities near zero fit a far scene with any smaller factor, which is no sign of a wrong unit.
    is_visible = np.median(np.abs(best * values)) >= 1
    is_better = is_visible and others[best] < min(_CLEAR_FIT, _CLEARLY_BETTER * as_it_is)
    return Fit(as_it_is, best if is_better else None)


def _mismatch(left_values: Map, right_texture: Map, rows: NDArray[np.intp], matches: Map) -> float:
    """See :class:`Fit`; 1 if most of the matched columns are outside of the right view."""
    width = right_texture.shape[1]
    inside = (matches >= 0) & (matches <= width - 1)
    if 2 * inside.sum() < len(inside):
        return 1.0

    left_values = left_values[inside]
    matches = matches[inside]
    row_starts = rows[inside] * width
    texture = right_texture.ravel()

    def difference(offset: float) -> float:
        columns = np.clip(matches + offset, 0, width - 1)
        before = np.minimum(columns.astype(int), width - 2)
        share = columns - before
        places = row_starts + before
        right_values = (1 - share) * texture[places] + share * texture[places + 1]
        return float(np.abs(left_values - right_values).mean())

    beside = (difference(-5) + difference(5)) / 2
    return difference(0) / beside if beside > 0 else 1.0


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
        >>> factor_text(1 / 16), factor_text(-1), factor_text(-256)
        ('divided by 16', 'with the other sign', 'multiplied by 256 and with the other sign')
    """
    size = abs(factor)
    words = []
    if size != 1:
        words.append(f"multiplied by {size:.0f}" if size > 1 else f"divided by {1 / size:.0f}")
    if factor < 0:
        words.append("with the other sign")
    return " and ".join(words)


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


def matched_points(first: Image, second: Image) -> Matches:
    """The distinct points of two images that are clearly the same, and not far apart in height."""
    sift = cv2.SIFT.create(nfeatures=600, contrastThreshold=0.02)
    grays = [_gray(first), _gray(second)]
    (first_points, first_descriptors), (second_points, second_descriptors) = (
        sift.detectAndCompute(gray, None) for gray in grays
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
