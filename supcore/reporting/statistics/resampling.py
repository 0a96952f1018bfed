"""95 % intervals of paired contrasts of errors, over images, seeds, trainings and networks.

Each of these gives a variance by the jackknife, which leaves out one unit at a time. That takes no random numbers, so
anyone can compute it again, and for a plain mean it is the usual squared standard error. The variances are joined to
Student's interval by Satterthwaite's rule.
"""

from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property, partial
from typing import Literal, NamedTuple

import numpy as np

from supcore.reporting.statistics.intervals import margin_of_sum, ratio_interval

FEWEST_NETWORKS = 5  # that are resampled
FEWEST_TRAININGS = 3  # behind a verdict on a way to train

Measure = Literal["difference", "reduction", "reduction of the mean"]
# What is resampled: its kind, such as `seeds`, whose they are, and their number.
Factor = tuple[str, str, int]
_NETWORKS = "networks"


@dataclass(frozen=True)
class Comparison:
    """Two errors of one network on the same images.

    Attributes:
        more: seeds×images or trainings×seeds×images, which are larger if the claim holds.
        less: likewise. With as many seeds or trainings, these are paired, too.
        dataset: comparisons with the same one share their images.
        network: the measured one. Comparisons with the same one share their trainings.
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
    The reduction of a mean that is not clearly above 0 has no interval, and its ends are NaN.
    """
    each = {network: contrast.estimate() for network, contrast in _by_network(comparisons, measure).items()}
    if len(each) >= FEWEST_NETWORKS:
        return _Contrast(comparisons, measure, over_networks=True).estimate(), each
    _, lows, highs = np.array(list(each.values())).T
    return Estimate(_Contrast(comparisons, measure).value(), float(lows.min()), float(highs.max())), each


def limiting_factor(comparisons: Sequence[Comparison], measure: Measure) -> str:
    """Of what more would narrow the interval of :func:`estimate` most: networks, trainings, seeds or images."""
    contrasts = _by_network(comparisons, measure)
    if len(contrasts) >= FEWEST_NETWORKS:
        return _Contrast(comparisons, measure, over_networks=True).limiting_factor()

    # The interval spans those of all networks, so it is never narrower than the distance of their values.
    widths = {}
    for contrast in contrasts.values():
        _, low, high = contrast.estimate()
        widths[contrast] = high - low
    widest = max(widths, key=widths.__getitem__)
    distance = np.ptp([contrast.value() for contrast in contrasts.values()])
    return _NETWORKS if distance >= widths[widest] else widest.limiting_factor()


def verdict_on(ours: Estimate, published: float) -> tuple[str, str]:
    """The verdict on a claim, and a remark if a seen effect is smaller than the paper's, ``published``.

    The sign alone decides: ``seen`` for an interval above 0, ``not seen`` for one below 0, else ``inconclusive``.
    """
    if ours.low > 0 and ours.high < published:
        return "seen", f"{'less than half of' if ours.value < published / 2 else 'smaller than'} the paper's effect"
    if ours.low > 0:
        return "seen", ""
    if ours.high < 0:
        return "not seen", ""
    return "inconclusive", ""


def _by_network(comparisons: Sequence[Comparison], measure: Measure) -> dict[str, "_Contrast"]:
    """The contrast of each measured network."""
    grouped = defaultdict(list)
    for comparison in comparisons:
        grouped[comparison.network].append(comparison)
    return {network: _Contrast(own, measure) for network, own in grouped.items()}


class _Contrast:
    """A contrast as a function of the weights of the units of one factor, such as the images of a data set."""

    def __init__(self, comparisons: Sequence[Comparison], measure: Measure, over_networks: bool = False) -> None:
        self._comparisons = comparisons
        self._measure = measure
        self._over_networks = over_networks
        # A network that is part of every comparison, such as the only source, cannot be left out.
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
        """The reduction of a mean that may lie near 0, as the rise of an error does."""

        def margin(of_less: float, of_more: float) -> float:
            scaled = [replace(each, more=of_more * each.more, less=of_less * each.less) for each in self._comparisons]
            return _margin(_Contrast(scaled, "difference", self._over_networks)._variances)

        more = float(np.mean([each.more.mean() for each in self._comparisons]))
        less = float(np.mean([each.less.mean() for each in self._comparisons]))
        smallest, largest = ratio_interval(less, more, margin)
        return Estimate(self.value(), 100 * (1 - largest), 100 * (1 - smallest))

    def limiting_factor(self) -> str:
        """The kind of factor without whose variance the interval would be narrowest."""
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
        """R values for R×n weights, whose rows add up to 1. A reduction is the logarithm of a ratio here."""
        more = np.array([_mean(each, each.more, factor, weights) for each in self._comparisons])
        less = np.array([_mean(each, each.less, factor, weights) for each in self._comparisons])
        shares = np.ones_like(more)
        if factor is not None and factor[0] == _NETWORKS:
            for row, each in zip(shares, self._comparisons, strict=True):
                for network in {each.network, each.source}.intersection(self._networks):
                    row *= weights[:, self._networks.index(network)] > 0  # own SUPs weigh no more than others
        shares /= shares.sum(axis=0)
        if self._measure == "difference":
            return np.asarray((shares * (more - less)).sum(axis=0))
        if self._measure == "reduction":
            return np.asarray(np.log((shares * less / more).sum(axis=0)))
        return np.asarray(100 * (1 - (shares * less).sum(axis=0) / (shares * more).sum(axis=0)))

    def _printed(self, statistic: float) -> float:
        return float(100 * (1 - np.exp(statistic)) if self._measure == "reduction" else statistic)


def _factors_of(comparison: Comparison, errors: np.ndarray) -> list[Factor]:
    """What the axes of some errors are."""
    axes = [("trainings", comparison.network), ("seeds", comparison.source), ("images", comparison.dataset)]
    return [(*axis, count) for axis, count in zip(axes[-errors.ndim :], errors.shape, strict=True)]


def _mean(comparison: Comparison, errors: np.ndarray, factor: Factor | None, weights: np.ndarray) -> np.ndarray:
    """R means of some errors, which differ if the factor is one of their axes."""
    factors = _factors_of(comparison, errors)
    if factor not in factors:
        return np.full(len(weights), errors.mean())
    other_axes = tuple(axis for axis, other in enumerate(factors) if other != factor)
    return np.asarray(weights @ errors.mean(axis=other_axes))


def _margin(variances: Mapping[Factor, float]) -> float:
    """Half of Student's 95 % interval for the sum of these variances, with Satterthwaite's degrees of freedom."""
    return margin_of_sum((variance, count - 1) for (_, _, count), variance in variances.items())


def _variance(statistic: Callable[..., np.ndarray], count: int) -> float:
    """The jackknife's variance of a statistic of the weights of some units."""
    values = statistic((1 - np.eye(count)) / (count - 1))
    return float(values[np.isfinite(values)].var() * (count - 1))
