"""Compute 95 % intervals of paired error contrasts, over images, seeds, training runs and networks.

The variance due to each factor is estimated with the leave-one-out jackknife. The jackknife is deterministic, and for a
plain mean it equals the usual squared standard error. The variances are combined into a Student's t interval with
Satterthwaite's degrees of freedom.
"""

from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property, partial
from typing import Literal, NamedTuple

import numpy as np

from supcore.evaluation.intervals import margin_of_sum, ratio_interval

FEWEST_NETWORKS = 5  # minimum number of networks for an interval over networks
FEWEST_TRAININGS = 3  # minimum number of training runs for a verdict on a training method

Measure = Literal["difference", "reduction", "reduction of the mean"]
# A resampled factor: its kind (such as `seeds`), the network or dataset that it belongs to, and its number of units.
Factor = tuple[str, str, int]
_NETWORKS = "networks"


@dataclass(frozen=True)
class Comparison:
    """Two paired sets of per-image errors, measured on the same images.

    Attributes:
        more: the errors that are larger if the claim holds, with shape seeds×images or training runs×seeds×images.
        less: the errors that ``more`` is compared with. Seeds and training runs are paired if their numbers match.
        dataset: the evaluated dataset. Comparisons on the same dataset share their images.
        network: the evaluated network. Comparisons of the same network share their training runs.
        source: the network that the SUPs were optimized on. Comparisons with the same source share their seeds.
    """

    more: np.ndarray
    less: np.ndarray
    dataset: str
    network: str
    source: str


class Estimate(NamedTuple):
    """An error difference in percentage points, or a relative reduction in percent, with its 95 % interval."""

    value: float
    low: float
    high: float

    def __str__(self) -> str:
        return f"{self.value:.1f} ({self.low:.0f} to {self.high:.0f})"


def estimate(comparisons: Sequence[Comparison], measure: Measure) -> tuple[Estimate, dict[str, Estimate]]:
    """Estimate the error difference or reduction over all comparisons, and separately for each network.

    With fewer than :data:`FEWEST_NETWORKS` networks, the overall interval is the envelope of the per-network intervals,
    and does not generalize to other networks. The interval of a "reduction of the mean" is NaN unless the baseline mean
    is clearly above 0.
    """
    each = {network: contrast.estimate() for network, contrast in _by_network(comparisons, measure).items()}
    if len(each) >= FEWEST_NETWORKS:
        return _Contrast(comparisons, measure, over_networks=True).estimate(), each
    _, lows, highs = np.array(list(each.values())).T
    return Estimate(_Contrast(comparisons, measure).value(), float(lows.min()), float(highs.max())), each


def limiting_factor(comparisons: Sequence[Comparison], measure: Measure) -> str:
    """Return the factor that most limits the precision of :func:`estimate`: networks, trainings, seeds or images."""
    contrasts = _by_network(comparisons, measure)
    if len(contrasts) >= FEWEST_NETWORKS:
        return _Contrast(comparisons, measure, over_networks=True).limiting_factor()

    # The overall interval encloses all per-network intervals, so it is at least as wide as the range of their values.
    widths = {}
    for contrast in contrasts.values():
        _, low, high = contrast.estimate()
        widths[contrast] = high - low
    widest = max(widths, key=widths.__getitem__)
    distance = np.ptp([contrast.value() for contrast in contrasts.values()])
    return _NETWORKS if distance >= widths[widest] else widest.limiting_factor()


def verdict_on(ours: Estimate, published: float) -> tuple[str, str]:
    """Return the verdict on a claim, and a remark if the effect is reproduced but smaller than ``published``.

    The verdict depends only on the sign: ``seen`` if the interval lies above 0, ``not seen`` if it lies below 0, and
    ``inconclusive`` otherwise.
    """
    if ours.low > 0 and ours.high < published:
        return "seen", f"{'less than half of' if ours.value < published / 2 else 'smaller than'} the paper's effect"
    if ours.low > 0:
        return "seen", ""
    if ours.high < 0:
        return "not seen", ""
    return "inconclusive", ""


def _by_network(comparisons: Sequence[Comparison], measure: Measure) -> dict[str, _Contrast]:
    """Group the comparisons by evaluated network, and return one contrast per network."""
    grouped = defaultdict(list)
    for comparison in comparisons:
        grouped[comparison.network].append(comparison)
    return {network: _Contrast(own, measure) for network, own in grouped.items()}


class _Contrast:
    """An error difference or reduction that can be recomputed with reweighted images, seeds, runs or networks."""

    def __init__(self, comparisons: Sequence[Comparison], measure: Measure, over_networks: bool = False) -> None:
        self._comparisons = comparisons
        self._measure = measure
        self._over_networks = over_networks
        # The jackknife cannot leave out a network that occurs in every comparison, such as the only SUP source.
        involved = [{each.network, each.source} for each in comparisons]
        in_all = set.intersection(*involved)
        self._networks = sorted(set.union(*involved) - in_all)
        self._factors: list[Factor] = [(_NETWORKS, "", len(self._networks))] if over_networks else []
        for each in comparisons:
            self._factors += _factors_of(each, each.more) + _factors_of(each, each.less)
        self._center = float(self._statistic(None, np.ones((1, 1)))[0])

    def value(self) -> float:
        return self._printed(self._center)

    def estimate(self) -> Estimate:
        if self._measure == "reduction of the mean":
            return self._by_fieller()
        margin = _margin(self._variances)
        low, high = sorted((self._printed(self._center - margin), self._printed(self._center + margin)))
        return Estimate(self.value(), low, high)

    def _by_fieller(self) -> Estimate:
        """Estimate the relative reduction with Fieller's interval, which allows for a baseline mean near 0."""

        def margin(of_less: float, of_more: float) -> float:
            scaled = [replace(each, more=of_more * each.more, less=of_less * each.less) for each in self._comparisons]
            return _margin(_Contrast(scaled, "difference", self._over_networks)._variances)

        more = float(np.mean([each.more.mean() for each in self._comparisons]))
        less = float(np.mean([each.less.mean() for each in self._comparisons]))
        smallest, largest = ratio_interval(less, more, margin)
        return Estimate(self.value(), 100 * (1 - largest), 100 * (1 - smallest))

    def limiting_factor(self) -> str:
        """Return the kind of factor, such as seeds, whose variance contributes most to the interval width."""
        margins = {}
        for kind, _, _ in self._variances:
            others = {factor: variance for factor, variance in self._variances.items() if factor[0] != kind}
            margins[kind] = _margin(others)
        return min(margins, key=margins.__getitem__, default="")

    @cached_property
    def _variances(self) -> dict[Factor, float]:
        variances = {}
        for factor in dict.fromkeys(self._factors):
            _, _, count = factor
            if count > 1 and np.isfinite(self._center):
                variances[factor] = _variance(partial(self._statistic, factor), count)
        return variances

    @np.errstate(divide="ignore", invalid="ignore")
    def _statistic(self, factor: Factor | None, weights: np.ndarray) -> np.ndarray:
        """Compute the contrast for each row of R×n weights that sum to 1. A "reduction" is returned as a log ratio."""
        more = np.array([_mean(each, each.more, factor, weights) for each in self._comparisons])
        less = np.array([_mean(each, each.less, factor, weights) for each in self._comparisons])
        shares = np.ones_like(more)
        if factor is not None and factor[0] == _NETWORKS:
            for row, each in zip(shares, self._comparisons, strict=True):
                for network in {each.network, each.source}.intersection(self._networks):
                    # Drop the comparisons that involve the omitted network. The others keep equal weights.
                    row *= weights[:, self._networks.index(network)] > 0
        shares /= shares.sum(axis=0)
        if self._measure == "difference":
            return np.asarray((shares * (more - less)).sum(axis=0))
        if self._measure == "reduction":
            return np.asarray(np.log((shares * less / more).sum(axis=0)))
        return np.asarray(100 * (1 - (shares * less).sum(axis=0) / (shares * more).sum(axis=0)))

    def _printed(self, statistic: float) -> float:
        return float(100 * (1 - np.exp(statistic)) if self._measure == "reduction" else statistic)


def _factors_of(comparison: Comparison, errors: np.ndarray) -> list[Factor]:
    """Return the factor (training runs, seeds or images) that corresponds to each axis of ``errors``."""
    axes = [("trainings", comparison.network), ("seeds", comparison.source), ("images", comparison.dataset)]
    return [(*axis, count) for axis, count in zip(axes[-errors.ndim :], errors.shape, strict=True)]


def _mean(comparison: Comparison, errors: np.ndarray, factor: Factor | None, weights: np.ndarray) -> np.ndarray:
    """Return one mean of ``errors`` per row of ``weights``, which are applied along the axis of ``factor``, if any."""
    factors = _factors_of(comparison, errors)
    if factor not in factors:
        return np.full(len(weights), errors.mean())
    other_axes = tuple(axis for axis, other in enumerate(factors) if other != factor)
    return np.asarray(weights @ errors.mean(axis=other_axes))


def _margin(variances: Mapping[Factor, float]) -> float:
    """Return the half-width of the 95 % t interval for the summed variances (Satterthwaite's degrees of freedom)."""
    return margin_of_sum((variance, count - 1) for (_, _, count), variance in variances.items())


def _variance(statistic: Callable[..., np.ndarray], count: int) -> float:
    """Return the jackknife variance of ``statistic``, a function of the weights of ``count`` units."""
    values = statistic((1 - np.eye(count)) / (count - 1))
    return float(values[np.isfinite(values)].var() * (count - 1))
