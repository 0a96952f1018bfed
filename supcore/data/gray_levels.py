"""Detect images that lose too many gray levels in the conversion to 8 bits, and suggest a better value range."""

from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np

from supcore.data.encodings import range_text
from supcore.utils.validation.plausibility import FailedCheck

TOPIC = "gray levels"  # identifies this plausibility check; must also occur in the check's messages
# Images with too few gray levels are refused. This threshold is the number of levels that remain in a 14-bit image
# with one hot pixel.
FEW_LEVELS = 64
FEW_STATED_LEVELS = 32  # threshold for a user-specified range or bit depth, where dark scenes may have few levels
MOST_PIXELS = 0.95  # the fraction of pixels whose gray levels are counted
MOST_CLIPPED = 0.2  # the fraction of pixels that may lie outside a user-specified range
_JUDGED_SIDE = 128  # images are subsampled to at least this many rows and columns, and at most twice as many


@dataclass(frozen=True)
class Levels:
    """Statistics of the gray levels that remain after one image is converted to 8 bits.

    Attributes:
        file: the path of the image.
        loss: a description of the lost information; empty if enough gray levels remain.
        band: the lowest and the highest stored value, excluding outliers.
        quantiles: 256 quantiles of the stored values, used to test other ranges; empty if ``loss`` is empty.
        is_stated: whether the user has specified the value range.
        inferred_bits: the bit depth that was inferred from the largest value of its pair; None if it was stated.
    """

    file: str
    loss: str
    band: tuple[float, float]
    quantiles: np.ndarray
    is_stated: bool
    inferred_bits: int | None = None


def stretched(stored: np.ndarray, value_range: Sequence[float]) -> np.ndarray:
    """Map ``value_range`` linearly to 0..255 as uint8. Values outside the range are clipped, and NaN becomes 0."""
    low, high = value_range
    shares = (np.clip(stored.astype(np.float64), low, high) - low) / (high - low)
    return np.rint(255 * np.nan_to_num(shares)).astype(np.uint8)


def measure_levels(
    file: str, stored: np.ndarray, read: np.ndarray, bits: int | None, value_range: Sequence[float] | None
) -> Levels | None:
    """Measure the gray levels lost in the 8-bit conversion of an image. Return None if the image is blank.

    Args:
        file: the path of the image.
        stored: the values in the file, H×W×3.
        read: the image after conversion to uint8.
        bits: the bit depth that the user specified, if any.
        value_range: the value range that the user specified, if any.
    """
    rows, columns = (slice(None, None, max(1, side // _JUDGED_SIDE)) for side in stored.shape[:2])
    is_finite = np.isfinite(stored[rows, columns])
    values = stored[rows, columns][is_finite].astype(np.float64)
    if not values.size:
        return None

    # Ignore the minimum and the maximum, which come from rectification borders, saturation, and dead or hot pixels.
    is_inner = (values > values.min()) & (values < values.max())
    inner = values[is_inner]
    if not inner.size:
        return None
    count = _count_levels(read[rows, columns][is_finite][is_inner])
    clipped = np.mean((inner < value_range[0]) | (inner > value_range[1])) if value_range else 0
    few = FEW_STATED_LEVELS if bits or value_range else FEW_LEVELS

    loss = ""
    if value_range and clipped > MOST_CLIPPED:
        loss = f"the range {range_text(value_range)} leaves no gray levels for {100 * clipped:.0f} % of its values"
    elif count <= few and _count_levels(inner) >= 2 * count:
        loss = f"reading it in 8 bits leaves only {count} of 256 gray levels for most pixels"
    quantiles = np.quantile(inner, np.linspace(0, 1, 256)) if loss else np.empty(0)
    return Levels(file, loss, _band(values, inner), quantiles, is_stated=bool(value_range))


def _count_levels(values: np.ndarray) -> int:
    """Return the smallest number of distinct values that covers the fraction ``MOST_PIXELS`` of the pixels."""
    _, counts = np.unique(values, return_counts=True)
    covered = np.cumsum(np.sort(counts)[::-1])
    return int(np.searchsorted(covered, MOST_PIXELS * values.size)) + 1


def _band(values: np.ndarray, inner: np.ndarray) -> tuple[float, float]:
    """Return the minimum and maximum of ``values``, ignoring outliers far from the central quantiles of ``inner``."""
    tail = (1 - MOST_PIXELS) / 2
    low, high = np.quantile(inner, [tail, 1 - tail], method="nearest")
    margin = (high - low) / 2
    close = values[(values >= low - margin) & (values <= high + margin)]
    return float(close.min()), float(close.max())


def doubts_about_levels(images: Sequence[Levels]) -> list[FailedCheck]:
    """Return one failed plausibility check if any image lost too many gray levels, and an empty list otherwise.

    The message suggests a value range that suits all images, if such a range exists. The range defines epsilon, so
    the check is severe until the user has specified one.
    """
    poor = [image for image in images if image.loss]
    if not poor:
        return []
    text = f"{poor[0].file}: {poor[0].loss}"
    if len(poor) > 1:
        text += f", and {len(poor) - 1} more of {len(images)} checked images lose their content, too"

    lowest = min(image.band[0] for image in images)
    highest = max(image.band[1] for image in images)
    proposal = range_text((_short(lowest), _short(highest)))
    is_of_use = lowest < highest and all(_keeps_enough(image, (lowest, highest)) for image in poor)
    if is_of_use:
        remedy = (
            f"specify the black and white levels with --value-range {proposal} (value_range: "
            f"[{proposal.replace(':', ', ')}] in a configuration's dataset, or in Python)"
        )
    else:
        remedy = "no --value-range suits all images, so leave such pairs out, or specify the camera's whole range"
    return [FailedCheck(f"{text}; {remedy}", is_strong=not all(image.is_stated for image in poor), topic=TOPIC)]


def doubts_about_depths(images: Sequence[Levels]) -> list[FailedCheck]:
    """Return one failed plausibility check if the images of one recording appear to have different bit depths.

    Its dim pairs would be brightened, which weakens every perturbation on them.
    """
    files = {image.inferred_bits: image.file for image in reversed(images) if image.inferred_bits}
    if len(files) < 2:
        return []
    fewest, most = min(files), max(files)
    text = (
        f"{files[fewest]}: uses only {fewest} bits, but {files[most]} uses {most}, so their brightness is ambiguous; "
        f"specify the camera's range, such as --value-range 0:{2**most - 1} (value_range: [0, {2**most - 1}] in a "
        "configuration's dataset, or in Python)"
    )
    return [FailedCheck(text, is_strong=True)]


def _keeps_enough(image: Levels, value_range: tuple[float, float]) -> bool:
    """Return whether a value range preserves enough gray levels of an image, or more than half of its levels."""
    count = _count_levels(stretched(image.quantiles, value_range))
    return count > FEW_STATED_LEVELS or 2 * count > _count_levels(image.quantiles)


def _short(value: float) -> float:
    """Round a non-integer pixel value to six significant digits, the precision of floating-point images."""
    return value if value.is_integer() else float(f"{value:.6g}")
