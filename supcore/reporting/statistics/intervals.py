"""How certain a mean over images is: the 95 % intervals of all tables, and which means have none.

``tests/benchmarks/intervals.py`` measures how often these intervals contain the true mean.
"""

from collections.abc import Callable, Iterable, Sequence

import numpy as np
import pandas as pd
from numpy.typing import ArrayLike
from scipy.special import stdtrit

# Means over fewer images have no interval, no rank of their own, and no verdict.
FEWEST_IMAGES = 10


def student_margin(standard_error: ArrayLike, freedom: ArrayLike, level: float = 0.95) -> np.ndarray:
    """Half the width of Student's two-sided interval, in the unit of the standard error.

    Args:
        standard_error: of one estimate or of several, from 0 up.
        freedom: their degrees of freedom. The margin is NaN for 0, as for the mean of a single value.
        level: how often the interval contains the true value, between 0 and 1.

    Examples:
        >>> student_margin(1.0, [0, 2, 1000]).round(2)
        array([ nan, 4.3 , 1.96])
    """
    quantile = stdtrit(np.asarray(freedom, np.float64), (1 + level) / 2)
    return np.asarray(quantile * np.asarray(standard_error, np.float64))


def margin_of_sum(variances: Iterable[tuple[float, float]], level: float = 0.95) -> float:
    """The :func:`student_margin` of a sum of independent estimates, with Satterthwaite's degrees of freedom.

    Args:
        variances: the squared standard error of each estimate, with its degrees of freedom.
        level: as for :func:`student_margin`.

    Examples:
        >>> round(margin_of_sum([(0.5, 1), (0.5, 1)]), 2)
        4.3
    """
    parts = [(variance, freedom) for variance, freedom in variances if variance != 0]
    if not parts:
        return 0.0
    total = sum(variance for variance, _ in parts)
    freedom_of_total = total**2 / sum(variance**2 / freedom for variance, freedom in parts)
    return float(student_margin(total**0.5, freedom_of_total, level))


def ratio_interval(
    numerator: float, denominator: float, margin: Callable[[float, float], float]
) -> tuple[float, float]:
    """Fieller's interval of a ratio: every r for which ``numerator - r * denominator`` may be 0.

    A symmetric interval would be far too certain whenever the denominator is large by chance.

    Args:
        numerator: an estimate.
        denominator: another one, in the same unit.
        margin: for two factors a and b, half of the interval of ``a * numerator - b * denominator``.

    Returns:
        Both ends; NaN unless the denominator's own interval lies above 0, since the ratio then has no bounds.

    Examples:
        >>> [round(end, 3) for end in ratio_interval(6, 4, lambda a, b: 2 * abs(b))]
        [1.0, 3.0]
    """
    from scipy.optimize import brentq  # slow to import, and few tables need it

    if not (denominator > margin(0, 1) and np.isfinite(margin(1, 0))):
        return np.nan, np.nan
    center = numerator / denominator

    def excess(ratio: float) -> float:
        return abs(numerator - ratio * denominator) - margin(1, ratio)

    def end(step: float) -> float:
        while excess(center + step) < 0:
            step *= 2
        return float(brentq(excess, center, center + step))

    if excess(center) >= 0:  # nothing varies
        return center, center
    return end(-1), end(1)


def mean_interval(
    mean: np.ndarray, std: np.ndarray, count: int, highest: float | Sequence[float] = np.inf
) -> np.ndarray:
    """95 % intervals of means over images.

    Errors are skewed: few images have large ones. So this is Student's interval of the logarithm of
    ``mean / (highest - mean)``, whose upper limit is further from the mean than the lower one. The limits stay between
    0 and ``highest``.

    Args:
        mean: k means over the same images, from 0 up.
        std: k standard deviations over these images (ddof 0), as tables have them.
        count: number of images.
        highest: largest possible value, of all metrics or of each of the k.

    Returns:
        2×k, lower and upper limits; NaN for fewer than :data:`FEWEST_IMAGES` images.

    Examples:
        >>> mean_interval(np.array([20.0, 80.0]), np.array([8.0, 8.0]), 10, highest=100).round(1)
        array([[14.6, 73.3],
               [26.7, 85.4]])
    """
    if count < FEWEST_IMAGES:
        return np.full((2, len(mean)), np.nan)

    error = std / (count - 1) ** 0.5
    share = mean / highest
    with np.errstate(divide="ignore", invalid="ignore"):  # where all images have the value 0 or the highest one
        factor = np.exp(student_margin(error, count - 1) / (mean * (1 - share)))
        limits = mean / (share + (1 - share) * np.stack([factor, 1 / factor]))
    return np.where(error == 0, mean, limits)


def without_few_images(table: pd.DataFrame) -> pd.DataFrame:
    """The table without the intervals over fewer than :data:`FEWEST_IMAGES` images, which a file may have."""
    has_enough = table["n_images"] >= FEWEST_IMAGES
    limits = [column for column in map(str, table) if "_ci_" in column]
    return table.assign(**{column: table[column].where(has_enough) for column in limits})
