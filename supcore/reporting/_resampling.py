"""95 % intervals of paired contrasts of errors, over images, seeds and networks.

Each of these is resampled by itself. Percentiles of a bootstrap over three seeds or five networks would be far too
narrow, so only its variances are taken, and joined to Student's interval by Satterthwaite's rule.
"""

import math
from collections import defaultdict
from collections.abc import Callable, Hashable, Sequence
from dataclasses import dataclass
from typing import Literal, NamedTuple

import numpy as np
from scipy import stats

FEWEST_NETWORKS = 5  # that are resampled
RESAMPLES = 2000

Measure = Literal["difference", "reduction", "reduction of the mean"]
_NETWORKS = "networks"


@dataclass(frozen=True)
class Comparison:
    """Two errors of one network on the same images.

    Attributes:
        more: seeds×images, which are larger if the claim holds. The seeds may be those of SUPs or of trainings.
        less: likewise. With as many seeds, these are paired, too.
        dataset: comparisons with the same one share their images.
        network: the measured one.
        source: the network of the SUPs. Comparisons with the same one share their seeds.
    """

    more: np.ndarray
    less: np.ndarray
    dataset: str
    network: str
    source: str


class Estimate(NamedTuple):
    """A contrast in points or in percent, and its 95 % interval."""

    value: float
    low: float
    high: float

    def __str__(self) -> str:
        return f"{self.value:.1f} ({self.low:.0f} to {self.high:.0f})"


def estimate(comparisons: Sequence[Comparison], measure: Measure) -> tuple[Estimate, dict[str, Estimate]]:
    """The contrast over all comparisons, and that of each network.

    With fewer than :data:`FEWEST_NETWORKS`, the first interval spans those of all networks, and holds for no others.
    """
    grouped = defaultdict(list)
    for comparison in comparisons:
        grouped[comparison.network].append(comparison)
    each = {network: _Contrast(own, measure).estimate() for network, own in grouped.items()}
    if len(each) >= FEWEST_NETWORKS:
        return _Contrast(comparisons, measure, over_networks=True).estimate(), each
    _, lows, highs = np.array(list(each.values())).T
    return Estimate(_Contrast(comparisons, measure).value(), float(lows.min()), float(highs.max())), each


def verdict_on(ours: Estimate, published: float) -> tuple[str, str]:
    """``seen``, ``not seen`` or ``inconclusive``, and what else to know; ``published`` is the paper's effect."""
    if ours.low > 0:
        is_far_smaller = ours.high < published and ours.value < published / 2
        return "seen", "less than half of the paper's effect" if is_far_smaller else ""
    if ours.high < published:
        return "not seen", ""
    if not np.isfinite([*ours, published]).all():
        return "inconclusive", ""
    # An interval shrinks with the root of the runs, until it excludes either 0 or the paper's effect.
    factors = [(ours.value - ours.low) / ours.value] if ours.value > 0 else []
    if ours.value < published:
        factors.append((ours.high - ours.value) / (published - ours.value))
    if not factors:
        return "inconclusive", ""
    return "inconclusive", f"would need about {max(2, math.ceil(min(factors) ** 2))} times the runs and images"


class _Contrast:
    """A contrast as a function of the weights of the units of one factor: of images, of seeds, or of the networks."""

    def __init__(self, comparisons: Sequence[Comparison], measure: Measure, over_networks: bool = False) -> None:
        self._comparisons = comparisons
        self._measure = measure
        self._networks = sorted({each.network for each in comparisons} | {each.source for each in comparisons})
        self._factors: dict[Hashable, int] = {_NETWORKS: len(self._networks)} if over_networks else {}
        for each in comparisons:
            for errors in (each.more, each.less):
                self._factors.update(zip(_factors_of(each, errors), errors.shape, strict=True))

    def value(self) -> float:
        return self._printed(self._statistic(None, np.ones((1, 1)))[0])

    def estimate(self) -> Estimate:
        center = self._statistic(None, np.ones((1, 1)))[0]
        variances = {}
        for factor, count in self._factors.items():
            if count > 1 and np.isfinite(center):
                variances[factor] = _variance(lambda weights, factor=factor: self._statistic(factor, weights), count)
        total = sum(variances.values())
        margin = 0.0
        if total > 0:
            freedom = total**2 / sum(part**2 / (self._factors[factor] - 1) for factor, part in variances.items())
            margin = stats.t.ppf(0.975, freedom) * total**0.5
        low, high = sorted((self._printed(center - margin), self._printed(center + margin)))
        return Estimate(self._printed(center), low, high)

    @np.errstate(divide="ignore", invalid="ignore")
    def _statistic(self, factor: Hashable, weights: np.ndarray) -> np.ndarray:
        """R values for R×n weights, whose rows add up to 1. A reduction is the logarithm of a ratio here."""
        more = np.array([_mean(each, each.more, factor, weights) for each in self._comparisons])
        less = np.array([_mean(each, each.less, factor, weights) for each in self._comparisons])
        shares = np.ones_like(more)
        if factor == _NETWORKS:
            for row, each in zip(shares, self._comparisons, strict=True):
                for network in {each.network, each.source}:
                    row *= len(self._networks) * weights[:, self._networks.index(network)]
        shares /= shares.sum(axis=0)
        if self._measure == "difference":
            return np.asarray((shares * (more - less)).sum(axis=0))
        if self._measure == "reduction":
            return np.asarray(np.log((shares * less / more).sum(axis=0)))
        return np.asarray(100 * (1 - (shares * less).sum(axis=0) / (shares * more).sum(axis=0)))

    def _printed(self, statistic: float) -> float:
        return float(100 * (1 - np.exp(statistic)) if self._measure == "reduction" else statistic)


def _factors_of(comparison: Comparison, errors: np.ndarray) -> tuple[Hashable, Hashable]:
    """What the two axes of some errors are."""
    return ("seeds", comparison.source, errors.shape[0]), ("images", comparison.dataset, errors.shape[1])


def _mean(comparison: Comparison, errors: np.ndarray, factor: Hashable, weights: np.ndarray) -> np.ndarray:
    """R means of seeds×images errors, which differ if the factor is one of these two."""
    seeds, images = _factors_of(comparison, errors)
    if factor in (seeds, images):
        return np.asarray(weights @ errors.mean(axis=1 if factor == seeds else 0))
    return np.full(len(weights), errors.mean())


def _variance(statistic: Callable[..., np.ndarray], count: int) -> float:
    """The variance of a statistic of the weights of some units, if other units were drawn."""
    # How often a bootstrap draws each unit. The seed is fixed, so that tables repeat.
    counts = stats.multinomial.rvs(count, np.full(count, 1 / count), size=RESAMPLES, random_state=0)
    values = statistic(counts / count)
    return float(values[np.isfinite(values)].var() * count / (count - 1))
