"""Compute the 95 % confidence intervals of means over images, as reported in all tables.

``tests/benchmarks/intervals.py`` measures how often these intervals contain the true mean.
"""

from collections.abc import Callable, Iterable, Sequence

import numpy as np
import pandas as pd
from numpy.typing import ArrayLike
from scipy.special import stdtrit

# Minimum number of images for a confidence interval, a distinct rank, or a verdict on one of the paper's claims.
FEWEST_IMAGES = 10


def student_margin(standard_error: ArrayLike, freedom: ArrayLike, level: float = 0.95) -> np.ndarray:
    """Return the half-width of the two-sided Student's t interval, in the unit of the standard error.

    Args:
        standard_error: the non-negative standard error of one or more estimates.
        freedom: the degrees of freedom. For 0, as for the mean of a single value, the result is NaN.
        level: the confidence level, between 0 and 1.

    Examples:
        >>> student_margin(1.0, [0, 2, 1000]).round(2)
        array([ nan, 4.3 , 1.96])
    """
    quantile = stdtrit(np.asarray(freedom, np.float64), (1 + level) / 2)
    return np.asarray(quantile * np.asarray(standard_error, np.float64))


def margin_of_sum(variances: Iterable[tuple[float, float]], level: float = 0.95) -> float:
    """Return the interval half-width of a sum of independent estimates, using Satterthwaite's degrees of freedom.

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
    """Compute Fieller's interval of a ratio: all r for which ``numerator - r * denominator`` is compatible with 0.

    A symmetric interval would be far too narrow whenever the denominator is large by chance.

    Args:
        numerator: the estimate of the numerator.
        denominator: the estimate of the denominator, in the same unit.
        margin: a function of a and b that returns the interval half-width of ``a * numerator - b * denominator``.

    Returns:
        Both limits; NaN if the denominator's interval does not lie above 0, because the ratio is then unbounded.

    Examples:
        >>> [round(end, 3) for end in ratio_interval(6, 4, lambda a, b: 2 * abs(b))]
        [1.0, 3.0]
    """
    from scipy.optimize import brentq  # imported lazily, because SciPy is slow to load and few tables need it

    if not (denominator > margin(0, 1) and np.isfinite(margin(1, 0))):
        return np.nan, np.nan
    center = numerator / denominator

    def excess(ratio: float) -> float:
        return abs(numerator - ratio * denominator) - margin(1, ratio)

    def end(step: float) -> float:
        while excess(center + step) < 0:
            step *= 2
        return float(brentq(excess, center, center + step))

    if excess(center) >= 0:  # with zero variance, the interval is a single point
        return center, center
    return end(-1), end(1)


def mean_interval(
    mean: np.ndarray, std: np.ndarray, count: int, highest: float | Sequence[float] = np.inf
) -> np.ndarray:
    """Compute 95 % confidence intervals of means over images.

    Per-image errors are skewed: a few images have large errors. The Student's t interval is therefore computed for the
    logarithm of ``mean / (highest - mean)`` and transformed back. For small means, the upper limit is then farther from
    the mean than the lower limit. Both limits stay between 0 and ``highest``.

    Args:
        mean: k non-negative means over the same images.
        std: k standard deviations over these images (ddof 0), as stored in the tables.
        count: number of images.
        highest: the largest possible value, either one for all k means or one per mean.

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
    # A division by zero occurs if all images have the value 0, or all have the value `highest`.
    with np.errstate(divide="ignore", invalid="ignore"):
        factor = np.exp(student_margin(error, count - 1) / (mean * (1 - share)))
        limits = mean / (share + (1 - share) * np.stack([factor, 1 / factor]))
    return np.where(error == 0, mean, limits)


def without_few_images(table: pd.DataFrame) -> pd.DataFrame:
    """Return the table with NaN intervals in rows that have fewer than :data:`FEWEST_IMAGES` images."""
    has_enough = table["n_images"] >= FEWEST_IMAGES
    limits = [column for column in map(str, table) if "_ci_" in column]
    return table.assign(**{column: table[column].where(has_enough) for column in limits})
