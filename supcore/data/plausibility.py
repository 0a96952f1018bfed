"""Run plausibility checks on a few stereo pairs and their ground truth before any result is computed from them."""

import logging
from collections import Counter
from collections.abc import Callable, Sequence
from multiprocessing.pool import ThreadPool
from typing import TypeVar

import numpy as np

from supcore.data.encodings import numbered, parsed_range
from supcore.data.gray_levels import Levels, doubts_about_levels
from supcore.data.image_io import decoding, is_deep, read_views
from supcore.data.manifest import StereoSample
from supcore.errors import SupError
from supcore.utils.validation.correspondence import (
    WIDEST,
    Fit,
    Image,
    Map,
    Matches,
    factor_text,
    fit_of,
    matched_points,
    number_text,
    shows_something,
)
from supcore.utils.validation.plausibility import FailedCheck, report_failed_checks

logger = logging.getLogger(__name__)

CHECKED_PAIRS = 3
_PAIRS_FOR_RANGE = 100  # thermal cameras drift, so a value range must be estimated from many pairs
# The tolerated vertical offset between the views, in pixels at an image width of at most 640 px.
LARGEST_VERTICAL_OFFSET = 1.25
# If the views have at least this many keypoints but too few matches, they probably show different scenes. In real
# stereo pairs, more than 5 % of the keypoints match.
MANY_POINTS = 300
SMALLEST_DISPARITY = 0.1  # px; a map whose disparities are all smaller is implausible
NARROWEST = 32  # px; a narrower image is a small crop, whose disparities may exceed its width
# A ground-truth scale error below the factor WRONG_UNIT may come from resized images; otherwise the unit is wrong.
OTHER_UNIT = "the ground truth fits the images only if it is"
WRONG_UNIT = 15
_FOR_DEPTH = "pass --focal-length and --baseline (focal_length and baseline in a configuration)"

Finding = TypeVar("Finding")
# A function that reads the views of a pair and its disparities in pixels, which are 0 where unknown.
Read = Callable[[StereoSample], tuple[Image, Image, Map]]


def warn_of_doubts(samples: Sequence[StereoSample], read: Read) -> None:
    """Run plausibility checks on a sample of the pairs, and report the problems that most of the sample shows."""
    doubt_gray_levels(_spread(samples, _PAIRS_FOR_RANGE))
    chosen = _spread(samples, CHECKED_PAIRS)
    try:
        pairs = [read(sample) for sample in chosen]
    except SupError as error:
        logger.debug("The pairs are not checked: %s", error)  # the error is raised later, when the pair is used
        return

    findings = []
    with_truth = []
    for sample, (left, right, truth) in zip(chosen, pairs, strict=True):
        matches = matched_points(left, right)
        findings.append(_doubt_about_views(left, right, matches))
        if sample.disparity:
            with_truth.append((sample, (*_aligned(left, right, matches), truth)))

    failed_checks = []
    finding = _of_most(findings)
    if finding:
        failed_checks.append(FailedCheck(f"{chosen[0].left}: {finding}"))
    if with_truth:
        first, _ = with_truth[0]
        failed_checks += _doubts_about_truth(
            first.disparity, [pair for _, pair in with_truth], _remedy(first), _FOR_DEPTH
        )
    report_failed_checks(*failed_checks)


def doubt_truth_in_memory(pairs: Sequence[tuple[Image, Image, Map]]) -> None:
    """Report the failed checks of ground truth that a user has passed as arrays, together with its two views."""
    if pairs:
        remedy = "convert it to pixels at the size of the images, for example in the argument read"
        report_failed_checks(*_doubts_about_truth("pairs", pairs, remedy, "pass focal length × baseline / depth"))


def doubt_gray_levels(samples: Sequence[StereoSample]) -> None:
    """Report if the 8-bit conversion leaves too few gray levels in any pair, and suggest a common value range."""
    levels: list[Levels] = []
    with ThreadPool(4) as pool:
        for levels_of_pair in pool.imap(_levels_of, samples):
            levels += levels_of_pair
    report_failed_checks(*doubts_about_levels(levels))


def _levels_of(sample: StereoSample) -> list[Levels]:
    """Return gray-level statistics for the views of a pair. Images that need no rescaling are skipped."""
    try:
        with decoding(sample.left, "image") as left, decoding(sample.right, "image") as right:
            if not (sample.value_range or is_deep(left) or is_deep(right)):
                return []
        return views_of(sample)[1]
    except SupError:
        return []  # the error is raised later, when the pair is used


def views_of(sample: StereoSample) -> tuple[list[Image], list[Levels]]:
    """Read both views of a pair as H×W×3 uint8, and return them with their gray-level statistics."""
    bits = int(sample.bits) if sample.bits else None
    value_range = parsed_range(sample.value_range)
    if sample.value_range and value_range is None:
        raise SupError(f"{sample.left}: its value_range is {sample.value_range!r}; write one such as '0:4095'")
    return read_views((sample.left, sample.right), bits, value_range)


def _spread(samples: Sequence[StereoSample], most: int) -> list[StereoSample]:
    """Return at most ``most`` pairs, evenly spaced across the dataset."""
    count = min(len(samples), most)
    return [samples[(2 * number + 1) * len(samples) // (2 * count)] for number in range(count)]


def _of_most(findings: Sequence[Finding | None]) -> Finding | None:
    """Return the finding that more than half of the pairs share, or None if there is no majority."""
    if not findings:
        return None
    ((finding, count),) = Counter(findings).most_common(1)
    return finding if 2 * count > len(findings) else None


def _number_of_most(numbers: Sequence[float | None]) -> float | None:
    """Return the value on which more than half of the measurements agree to within 10 %, or None."""
    measured = np.array([number for number in numbers if number is not None])
    for number in measured:
        alike = measured[np.abs(measured / number - 1) < 0.1]
        if 2 * len(alike) > len(numbers):
            return float(np.median(alike))
    return None


def _doubt_about_views(left: Image, right: Image, matches: Matches) -> str | None:
    """Describe why two views are not a valid stereo pair, or return None if no problem is detected."""
    if matches.vertical_offset > LARGEST_VERTICAL_OFFSET:
        finding = "the views are not rectified, since the same point has different rows in them; rectify them first"
        return f"{finding}, and exchange them, since they seem to be swapped" if matches.are_swapped else finding
    if matches.are_swapped:
        return "left and right seem to be swapped, since points lie farther right in the right view; exchange them"
    if not (shows_something(left) and shows_something(right)):
        return None
    if np.array_equal(left, right) or (matches.are_enough and np.quantile(np.abs(matches.across), 0.8) < 0.2):
        return "both views seem to be the same picture, since no point moves between them; check which camera is which"
    if matches.candidates >= MANY_POINTS and not matches.are_enough:
        return (
            "the views seem to show different scenes, since their points do not match; check how the files are paired"
        )
    return None


def _aligned(left: Image, right: Image, matches: Matches) -> tuple[Image, Image]:
    """Undo a swap and a vertical offset of the views, so that their ground truth can still be checked."""
    if matches.vertical_offset > LARGEST_VERTICAL_OFFSET:
        rows = float(np.median(matches.down)) * max(1, left.shape[1] / WIDEST)
        right = np.roll(right, round(rows), axis=0)
    return (right, left) if matches.are_swapped else (left, right)


def _doubts_about_truth(
    file: str, pairs: Sequence[tuple[Image, Image, Map]], remedy: str, for_depth: str
) -> list[FailedCheck]:
    """Check the ground truth of some pairs, and return the failed checks.

    Args:
        file: the name of the ground truth in messages.
        pairs: the views and the disparities, in pixels.
        remedy: the advice for a wrong scale.
        for_depth: the advice if the maps contain depth.
    """
    known = [(left, right, truth) for left, right, truth in pairs if truth.any()]
    if not known:
        return [FailedCheck(f"{file}: has no valid pixel of ground truth, like the other maps that were checked")]

    fits = [fit for fit in (fit_of(*pair) for pair in known) if fit is not None]
    factor = _number_of_most([fit.better_factor for fit in fits])
    if factor is not None:
        text = f"{file}: {OTHER_UNIT} {factor_text(factor)}; {remedy}"
        return [FailedCheck(text, is_strong=max(abs(factor), 1 / abs(factor)) >= WRONG_UNIT)]

    failed_checks = []
    if _of_most([not fit.fits for fit in fits]):
        cause = _cause(fits, remedy, for_depth)
        failed_checks.append(
            FailedCheck(f"{file}: the ground truth does not take the left view to the right view{cause}")
        )
    impossible = _of_most([_impossible_range(truth) for _, _, truth in known])
    if impossible:
        failed_checks.append(FailedCheck(f"{file}: {impossible}; {remedy}", is_strong=True))
    return failed_checks


def _cause(fits: Sequence[Fit], remedy: str, for_depth: str) -> str:
    """Return the end of the warning for ground truth that no scale factor fixes: the likely cause and the remedy."""
    if _of_most([fit.is_of_right_view for fit in fits]):
        return (
            ", but fits as the disparity of the right view; use the left view's disparity, which is often stored next "
            "to it"
        )
    product = _number_of_most([fit.depth_product for fit in fits])
    if product is not None:
        return (
            f", but {number_text(product)} divided by it does, as if depth and disparity were confused; for depth, "
            f"{for_depth}"
        )
    return f"; check that it is the disparity of these left views, and {remedy}"


def _impossible_range(truth: Map) -> str | None:
    """Describe why the range of the disparities is implausible, or return None if it is plausible."""
    values = truth[truth > 0]
    if np.median(values) >= truth.shape[1] >= NARROWEST:
        return "most disparities exceed the width of the image"
    if values.max() < SMALLEST_DISPARITY:
        return f"all disparities are below {SMALLEST_DISPARITY} px"
    return None


def _remedy(sample: StereoSample) -> str:
    """Return a hint that lists the options for specifying the scale of a pair's ground truth."""
    kind, _ = numbered(sample.encoding) or ("scale", 0)
    if kind == "scale":
        return "specify the stored value for 1 px with --disparity-scale (disparity_scale in a configuration)"
    return (
        "pass --baseline in meters, --focal-length in pixels, and the stored value for 1 m, such as 1000 for "
        "millimeters, as --disparity-scale (baseline, focal_length and disparity_scale in a configuration)"
    )
