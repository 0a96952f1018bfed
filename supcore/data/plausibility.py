"""Run plausibility checks on a few stereo pairs and their ground truth before any result is computed from them."""

import logging
from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from multiprocessing.pool import ThreadPool
from pathlib import Path
from weakref import WeakSet

import numpy as np

from supcore.data.encodings import numbered, parsed_range
from supcore.data.gray_levels import Levels, doubts_about_depths, doubts_about_levels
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
# Vertical offsets between the views, in pixels at an image width of at most 640 px. Above the first, a rig is poorly
# calibrated, which is part of a network's real error. Above the second, the views have not been rectified.
LARGEST_VERTICAL_OFFSET = 1.25
UNRECTIFIED_OFFSET = 2.5
# If the views have at least this many keypoints but too few matches, they probably show different scenes. In real
# stereo pairs, more than 5 % of the keypoints match.
MANY_POINTS = 300
SMALLEST_DISPARITY = 0.1  # px; a map whose disparities are all smaller is implausible
NARROWEST = 32  # px; a narrower image is a small crop, whose disparities may exceed its width
_NOT_RECTIFIED = "the views are not rectified, since the same point has different rows in them; rectify them first"
_FOR_DEPTH = "pass --focal-length and --baseline (focal_length and baseline in a configuration)"

# A function that reads the views of a pair and its disparities in pixels, which are 0 where unknown.
Read = Callable[[StereoSample], tuple[Image, Image, Map]]

# The pairs that `check_pairs` has accepted. A function that receives them later does not check them again.
_ACCEPTED: WeakSet[StereoSample] = WeakSet()

# A function that receives both views, and returns the right one as the network will see it.
Realign = Callable[[Image, Image], Image]
_REALIGN: ContextVar[Realign | None] = ContextVar("realign", default=None)


@contextmanager
def checking_realigned(realign: Realign) -> Iterator[None]:
    """Within the block, check pairs that are not rectified after ``realign``, for a network that realigns its views."""
    token = _REALIGN.set(realign)
    try:
        yield
    finally:
        _REALIGN.reset(token)


def check_pairs(samples: Sequence[StereoSample], read: Read) -> None:
    """Run plausibility checks on a sample of the pairs, and report the problems that most of the sample shows."""
    for_range = _spread(samples, _PAIRS_FOR_RANGE)
    levels = _levels_of_all(for_range)
    if len(for_range) < len(samples) and any(image.inferred_bits for image in levels):
        levels = _levels_of_all(samples)  # any single pair could be dim
    _report_levels(levels)
    chosen = _spread(samples, CHECKED_PAIRS)
    try:
        pairs = [read(sample) for sample in chosen]
    except SupError as error:
        logger.debug("The pairs are not checked: %s", error)  # the error is raised later, when the pair is used
        return
    if not chosen:
        return

    pairs, has_realigned = _realigned(pairs)
    failed_checks, aligned = _doubts_about_views(chosen[0].left, pairs)
    with_truth = {sample: pair for sample, pair in zip(chosen, aligned, strict=True) if sample.disparity}
    if with_truth:
        first = next(iter(with_truth))
        failed_checks += _doubts_about_truth(first.disparity, list(with_truth.values()), _remedy(first), _FOR_DEPTH)
    report_failed_checks(*failed_checks)
    if not has_realigned:  # another network may receive the pairs as they are
        _ACCEPTED.update(samples)


def are_accepted(samples: Sequence[StereoSample]) -> bool:
    """Return whether all these pairs have passed :func:`check_pairs`, or its failed checks were overridden."""
    return all(sample in _ACCEPTED for sample in samples)


def check_pairs_in_memory(pairs: Sequence[tuple[Image, Image, Map]]) -> None:
    """Report the failed checks of pairs that a user has passed as arrays. Their ground truth is 0 if they have none."""
    failed_checks, aligned = _doubts_about_views("pairs", _realigned(pairs)[0])
    with_truth = [(left, right, truth) for left, right, truth in aligned if truth.any()]
    if with_truth:
        remedy = "convert it to pixels at the size of the images, for example in the argument read"
        failed_checks += _doubts_about_truth("pairs", with_truth, remedy, "pass focal length × baseline / depth")
    report_failed_checks(*failed_checks)


def doubt_cropping(sizes: Mapping[str, tuple[int, int]], remedy: str) -> None:
    """Report a failed check if cropping all pairs to the smallest (H, W) would cut off more than half of a side."""
    for axis in (0, 1):
        smallest = min(sizes, key=lambda name: sizes[name][axis])
        largest = max(sizes, key=lambda name: sizes[name][axis])
        if 2 * sizes[smallest][axis] < sizes[largest][axis]:
            small_height, small_width = sizes[smallest]
            large_height, large_width = sizes[largest]
            text = (
                f"{smallest}: is {small_width}x{small_height} px, to which all pairs are cropped, but {largest} is "
                f"{large_width}x{large_height} px; leave it out, or {remedy}"
            )
            report_failed_checks(FailedCheck(text, is_strong=True))
            return


def doubt_gray_levels(samples: Sequence[StereoSample]) -> None:
    """Report if any pair keeps too few gray levels or has another bit depth, and suggest a common value range."""
    _report_levels(_levels_of_all(samples))


def doubt_depth_of_split(split: Sequence[StereoSample], recording: Sequence[tuple[Path, Path]]) -> None:
    """Report if a split suggests another bit depth than the left and right images of its whole recording."""
    levels = _levels_of_all(split[:1])
    if any(image.inferred_bits for image in levels):
        samples = [StereoSample(str(left), str(right)) for left, right in recording]
        report_failed_checks(*doubts_about_depths(levels + _levels_of_all(_spread(samples, _PAIRS_FOR_RANGE))))


def _report_levels(levels: Sequence[Levels]) -> None:
    report_failed_checks(*(doubts_about_levels(levels) or doubts_about_depths(levels)))


def _levels_of_all(samples: Sequence[StereoSample]) -> list[Levels]:
    levels: list[Levels] = []
    with ThreadPool(4) as pool:
        for levels_of_pair in pool.imap(_levels_of, samples):
            levels += levels_of_pair
    return levels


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


def _of_most[Finding](findings: Sequence[Finding | None]) -> Finding | None:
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


def _realigned(pairs: Sequence[tuple[Image, Image, Map]]) -> tuple[list[tuple[Image, Image, Map]], bool]:
    """Apply the function of :func:`checking_realigned` to unrectified pairs. Also return whether there were any."""
    realign = _REALIGN.get()
    results = []
    has_realigned = False
    for left, right, truth in pairs:
        if realign is None or matched_points(left, right).vertical_offset <= LARGEST_VERTICAL_OFFSET:
            results.append((left, right, truth))
        else:
            results.append((left, realign(left, right), truth))
            has_realigned = True
    return results, has_realigned


def _doubts_about_views(
    name: str, pairs: Sequence[tuple[Image, Image, Map]]
) -> tuple[list[FailedCheck], list[tuple[Image, Image, Map]]]:
    """Return the failed check that most pairs share, if any, and the pairs with :func:`_aligned` views."""
    findings = []
    offsets = []
    aligned = []
    for left, right, truth in pairs:
        matches = matched_points(left, right)
        findings.append(_problem_of_views(left, right, matches))
        offsets.append(matches.vertical_offset)
        aligned.append((*_aligned(left, right, matches), truth))
    finding = _of_most(findings)
    if finding is None:
        return [], aligned
    is_slight = finding == _NOT_RECTIFIED and float(np.median(offsets)) <= UNRECTIFIED_OFFSET
    return [FailedCheck(f"{name}: {finding}", is_strong=not is_slight)], aligned


def _problem_of_views(left: Image, right: Image, matches: Matches) -> str | None:
    """Describe why two views are not a valid stereo pair, or return None if no problem is detected."""
    if matches.vertical_offset > LARGEST_VERTICAL_OFFSET:
        return _NOT_RECTIFIED + (", and exchange them, since they seem to be swapped" if matches.are_swapped else "")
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
        text = f"{file}: the ground truth fits the images only if it is {factor_text(factor)}; {remedy}"
        return [FailedCheck(text, is_strong=True)]

    failed_checks = []
    if _of_most([not fit.fits for fit in fits]):
        text = f"{file}: the ground truth does not take the left view to the right view"
        failed_checks.append(FailedCheck(text + _cause(fits, remedy, for_depth), is_strong=True))
    impossible = _of_most([_impossible_range(truth) for _, _, truth in known])
    if impossible:
        failed_checks.append(FailedCheck(f"{file}: {impossible}; {remedy}", is_strong=True))
    return failed_checks


def _cause(fits: Sequence[Fit], remedy: str, for_depth: str) -> str:
    """Return the end of the message for ground truth that no scale factor fixes: the likely cause and the remedy."""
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
