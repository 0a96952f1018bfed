"""Rank networks by their robustness to SUPs, within one run or across several runs."""

import math
from collections.abc import Collection, Mapping, Sequence
from typing import Any

import pandas as pd

from supcore.benchmark.result import BenchmarkResult
from supcore.evaluation.columns import CLEAN, NOISE
from supcore.evaluation.intervals import without_few_images
from supcore.evaluation.sup_names import epsilon_text
from supcore.reporting.leaderboards.row import HEADINGS, STANDINGS, has_rank, ranked_error, standing
from supcore.reporting.leaderboards.sources import source_roles
from supcore.reporting.tabular.selection import average_seeds, by_best_reference, groups, is_attack

# The networks that the SUPs of each source were optimized on.
Attacked = Mapping[str, Sequence[str]]
# The evaluation conditions by name: the benchmark version, its frames and each SUP. Networks are ranked together only
# if their conditions are equal. SUPs with the value OWN (white-box) are exempt: other networks need not have been
# evaluated under them.
Conditions = Mapping[str, str]

# The errors that every row contains in addition to the worst error, with their column headings.
ERRORS = {key: HEADINGS[key] for key in ("clean", "noise", "white_box", "waves", "transfer")}

# Minimum D1 difference, in percentage points, between a SUP and random noise. On the demo's networks, two noise seeds
# differ by up to 0.3 points, and the weakest SUP with half the epsilon exceeds the noise by 2.8 points.
LEAST_ABOVE_NOISE = 0.5


def leaderboard(
    table: pd.DataFrame,
    attacked: Attacked | None = None,
    about: Mapping[str, BenchmarkResult] | None = None,
    conditions: Mapping[str, Mapping[str, Conditions]] | None = None,
    stripes: Collection[str] | None = None,
    *,
    metric: str = "d1",
) -> list[BenchmarkResult]:
    """Compute one leaderboard row per dataset, epsilon and network, ranked by :func:`rank`.

    Errors are measured against ground truth, or against the clean prediction if a dataset has no ground truth.

    Args:
        table: transfer table.
        attacked: the networks that each source attacks. By default, ``<network>``, ``<network>_tall`` and the stripe
            searches attack the network in their name, and ``horizontal_stripes`` is a fixed pattern.
        about: the ``family`` (matching approach), ``year`` and ``license`` of each network, where known.
        conditions: the evaluation conditions by dataset and network, see :data:`Conditions`.
        stripes: the sources that search for stripes, which needs no gradient; by default ``<network>_stripes`` and
            ``<network>_scene_stripes``.
        metric: a metric of the table for which lower is better, such as ``d1``, ``epe`` or ``bad1``. Each metric has
            its own worst SUP, but ``warnings`` are always based on D1.

    Returns:
        Rows of plain values:

        - dataset, ``reference``, target, ``family``, ``year`` and ``license`` (or None), epsilon, rank, ``last_rank``;
        - ``worst``: the largest error under any single SUP (seeds are not averaged), with that SUP's ``worst_source``,
          ``worst_size``, ``worst_seed`` and confidence interval ``worst_ci`` (None if there are too few images).
          If every SUP lowers the error, this is the clean error, and the source is ``none``;
        - ``clean`` (None if the reference is the clean prediction) and ``noise``, the largest error over noise sizes;
        - ``white_box``: the largest error under a SUP optimized with the network's gradients, or None;
        - ``waves``: the largest error under stripes that were searched for the network, or None;
        - ``transfer``: the mean over the other sources of each source's largest error, or None;
        - ``warnings``: reasons why the worst error may be underestimated, see :func:`_warnings`;
        - n_images, ``n_sups``, the number of SUPs, and ``conditions``.
    """
    attacked, stripes = source_roles(table, attacked, stripes)
    errors = by_best_reference(table)
    errors = errors[errors[f"{metric}_mean"].notna()]  # a metric may be measured on only some datasets
    errors = without_few_images(errors[errors["n_images"] > 0])
    rows = []
    for (dataset, _, target), attacks in groups(errors[is_attack(errors)], ["dataset", "epsilon", "target"]):
        row: BenchmarkResult = {"family": None, "year": None, "license": None}
        if about is not None:
            row |= about.get(target, {})
        all_errors = errors[(errors["dataset"] == dataset) & (errors["target"] == target)]
        row |= _errors(all_errors, attacks, attacked, stripes, metric)
        row["conditions"] = {}
        if conditions is not None:
            row["conditions"] |= conditions.get(dataset, {}).get(target, {})
        rows.append(row)
    return rank(rows)


def _errors(
    all_errors: pd.DataFrame, attacks: pd.DataFrame, attacked: Attacked, stripes: Collection[str], metric: str
) -> BenchmarkResult:
    """Compute the error entries of one leaderboard row.

    Args:
        all_errors: the errors of one network on one dataset, on clean images and under all perturbations.
        attacks: the subset of ``all_errors`` measured under SUPs with the row's epsilon.
        attacked: the networks that each source attacks.
        stripes: the sources that search for stripes.
        metric: as in :func:`leaderboard`.
    """
    mean = f"{metric}_mean"
    target = str(attacks["target"].iloc[0])
    epsilon = float(attacks["epsilon"].iloc[0])
    own_sources = [source for source in set(attacks["source"]) if target in attacked[source]]

    # Errors under controls and transferred SUPs are averaged over seeds.
    averaged = average_seeds(all_errors)
    has_epsilon = averaged["epsilon"] == epsilon
    clean = averaged[averaged["source"] == CLEAN]
    noise = averaged[(averaged["source"] == NOISE) & has_epsilon]
    patterns = [source for source, networks in attacked.items() if not networks]  # network-independent sources
    transferred = averaged[is_attack(averaged) & has_epsilon & ~averaged["source"].isin([*own_sources, *patterns])]
    worst_of_each_source = transferred.groupby("source")[mean].max()

    # For SUPs optimized on this network, use the strongest seed instead of the mean over seeds.
    made_on_network = attacks[attacks["source"].isin(own_sources)]
    is_stripes = made_on_network["source"].isin(list(stripes))
    white_box = made_on_network[~is_stripes]
    waves = made_on_network[is_stripes]
    # An attacker can leave the images unchanged, so the worst error is at least the clean one.
    worst = _strongest(pd.concat([all_errors[all_errors["source"] == CLEAN], attacks]), metric)
    return {
        "dataset": str(worst["dataset"]),
        "reference": str(worst["reference"]),
        "target": target,
        "epsilon": epsilon_text(epsilon),
        "clean": _largest(clean[mean]),
        "noise": _largest(noise[mean]),
        "white_box": _largest(white_box[mean]),
        "waves": _largest(waves[mean]),
        "transfer": float(worst_of_each_source.mean()) if len(worst_of_each_source) else None,
        "worst": float(worst[mean]),
        "worst_ci": _interval(worst, metric),
        "worst_source": str(worst["source"]),
        "worst_size": str(worst["size"]),
        "worst_seed": None if pd.isna(worst["seed"]) else int(worst["seed"]),
        "warnings": _warnings(white_box, waves, noise["d1_mean"]),
        "n_images": int(worst["n_images"]),
        "n_sups": len(attacks),
    }


def _largest(errors: pd.Series[float]) -> float | None:
    """Return the largest error, or None if ``errors`` is empty."""
    return float(errors.max()) if len(errors) else None


def _strongest(sups: pd.DataFrame, metric: str = "d1") -> pd.Series[Any]:
    """Return the row of the SUP with the largest error."""
    return sups.sort_values(f"{metric}_mean", kind="stable").iloc[-1]


def _interval(sup: pd.Series[Any], metric: str = "d1") -> list[float] | None:
    """Return the confidence interval of a SUP's error, or None if there are too few images."""
    ends = sup[[f"{metric}_ci_low", f"{metric}_ci_high"]]
    if ends.isna().any():
        return None
    return [float(end) for end in ends]


def _warnings(white_box: pd.DataFrame, waves: pd.DataFrame, noise: pd.Series[float]) -> list[str]:
    """Return a warning if the white-box SUPs barely beat noise or lose to stripes, which suggests gradient masking.

    Args:
        white_box: rows of the SUPs optimized with the network's gradients.
        waves: rows of the stripes that were searched for the network.
        noise: the errors under random noise of ±epsilon.
    """
    if white_box.empty:
        return []
    strongest_sup = _strongest(white_box)
    if len(noise) and strongest_sup["d1_mean"] < noise.max() + LEAST_ABOVE_NOISE:
        return ["SUPs made on it do no more than random noise. Its gradient may be hidden."]
    if waves.empty:
        return []
    sup_interval = _interval(strongest_sup)
    stripes_interval = _interval(_strongest(waves))
    if sup_interval and stripes_interval and sup_interval[1] < stripes_interval[0]:
        return ["SUPs made on it do less than plain stripes. Its gradient may mislead."]
    return []


def boards(rows: Sequence[BenchmarkResult]) -> list[list[BenchmarkResult]]:
    """Split the rows into groups that are ranked separately: one per dataset, epsilon and :func:`standing`.

    A network appears more robust than it is if attacks cannot use its gradient, if they were too short, or if
    there is no ground truth. Networks with these problems form separate groups, which follow the main group.
    """
    by_place: dict[tuple[str, str], dict[str, list[BenchmarkResult]]] = {}
    for row in rows:
        place = (row["dataset"], row["epsilon"])
        if place not in by_place:
            by_place[place] = {name: [] for name in STANDINGS}
        by_place[place][standing(row)].append(row)

    ranked_together = []
    for boards_of_place in by_place.values():
        for board in boards_of_place.values():
            if board:
                ranked_together.append(board)
    return ranked_together


def rank(rows: Sequence[BenchmarkResult]) -> list[BenchmarkResult]:
    """Rank networks by their :func:`~supcore.reporting.leaderboards.row.ranked_error`, the most robust one first.

    A network is better than another if its entire confidence interval lies below the other's. Each network receives a
    rank range: ``rank`` is one plus the number of better networks, and ``last_rank`` is the number of networks that are
    not worse. Overlapping intervals therefore yield shared ranks, and a network without an interval spans all ranks.
    Both entries are None for a network that is not ranked.
    """
    ranked = []
    for board in boards(rows):
        for row in sorted(board, key=lambda row: (ranked_error(row)[0], row["target"])):
            if not has_rank(row):
                ranked.append(row | {"rank": None, "last_rank": None})
                continue
            low, high = _limits(row)
            better = sum(_limits(other)[1] < low for other in board)
            worse = sum(_limits(other)[0] > high for other in board)
            ranked.append(row | {"rank": better + 1, "last_rank": len(board) - worse})
    return ranked


def _limits(row: BenchmarkResult) -> Sequence[float]:
    """Return the confidence interval of the ranked error, or (0, inf) if the row has no interval."""
    _, interval = ranked_error(row)
    return interval or (0.0, math.inf)


def strongest(rows: Sequence[BenchmarkResult]) -> list[BenchmarkResult]:
    """Return the rows at the largest epsilon of each dataset."""
    largest = {}
    for row in sorted(rows, key=lambda row: float(row["epsilon"])):
        largest[row["dataset"]] = row["epsilon"]  # the rows are sorted, so the largest epsilon is assigned last
    return [row for row in rows if row["epsilon"] == largest[row["dataset"]]]
