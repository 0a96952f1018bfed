"""Compute paired comparisons beyond the paper's claims: tiled versus full-image SUPs, and between architectures.

These results are not compared with the paper; only :mod:`supcore.reporting.reproduction.claims` does that.
"""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from itertools import combinations
from typing import Any

import numpy as np
import pandas as pd

from supcore.evaluation.columns import CLEAN, NO_CORRUPTION
from supcore.evaluation.intervals import FEWEST_IMAGES
from supcore.reporting.reproduction.image_errors import WORST, as_matrix
from supcore.reporting.statistics.resampling import FEWEST_TRAININGS, Comparison, Estimate, estimate

COLUMNS = ["contrast", "condition", "network", "d1", "d1_baseline", "unit", "effect", "effect_ci_low", "effect_ci_high"]
COLUMNS += ["n_seeds", "n_images", "verdict", "reason"]
MOST_CLEAN_DIFFERENCE = 0.5  # percentage points of D1

Row = dict[str, Any]


def tile_contrasts(records: pd.DataFrame, sources: Mapping[str, Sequence[Any]]) -> Iterator[Row]:
    """Yield D1 under each tile size minus D1 under full-image SUPs, grouped by step count and type of transfer.

    Args:
        records: the per-image errors of the transfer study.
        sources: for each source, the attacked network, the number of steps, and the datasets used for optimization.
    """
    groups = defaultdict(list)
    attacked = records[records["source"].isin(list(sources))]
    for (dataset, target, source, epsilon), rows in attacked.groupby(["dataset", "target", "source", "epsilon"]):
        by_size = {size: as_matrix(part) for size, part in rows.groupby("size")}
        whole = by_size.pop("full", None)
        if whole is None:
            continue
        network, steps, seen = sources[str(source)]
        place = "the same data set" if dataset in seen else "other data sets"
        condition = f"{place if target == network else 'other networks'}, {steps} steps, epsilon {epsilon}"
        for size, tiled in by_size.items():
            groups[size, condition].append(Comparison(tiled, whole, str(dataset), str(target), network))

    for (size, condition), comparisons in groups.items():
        overall, each = estimate(comparisons, "difference")
        for network, effect in {"all": overall, **each}.items():
            own = [one for one in comparisons if network in ("all", one.network)]
            row = {"contrast": f"{size!s} against full", "condition": condition, "network": network, "unit": "points"}
            yield row | _numbers(effect, [one.more for one in own], [one.less for one in own])


def design_contrasts(
    records: pd.DataFrame, designs: Mapping[str, Sequence[str]], architectures: Mapping[str, str]
) -> Iterator[Row]:
    """Yield the relative D1 reduction, in percent, of each network design compared with each earlier design.

    Args:
        records: per-image errors with the columns dataset, target, condition, image and d1; see :func:`design_records`.
        designs: the networks of each design, ordered by their shared training seeds.
        architectures: the architecture of each network.
    """
    for dataset, rows in records.groupby("dataset"):
        for baseline, design in combinations(designs, 2):
            compared = _by_condition(rows, designs[baseline], designs[design])
            if CLEAN not in compared:
                continue
            clean_gap = abs(compared[CLEAN][0].mean() - compared[CLEAN][1].mean())
            network = architectures[designs[baseline][0]]
            for condition, (more, less) in compared.items():
                effect, _ = estimate([Comparison(more, less, str(dataset), network, network)], "reduction")
                row = {"contrast": f"{design} against {baseline}", "network": network, "unit": "%"}
                row["condition"] = f"{dataset}, {'clean' if condition == CLEAN else condition}"
                if condition != CLEAN:
                    row["verdict"], row["reason"] = _verdict(clean_gap, *more.shape)
                yield row | _numbers(effect, [less], [more])


def design_records(transfer: pd.DataFrame, corruptions: pd.DataFrame | None, rows: Sequence[Row]) -> pd.DataFrame:
    """Collect per-image D1 from the transfer study, the corruption study and the benchmark, to compare designs."""
    parts = [transfer[transfer["source"] == CLEAN].assign(condition=CLEAN)]
    for row in rows:
        errors = pd.DataFrame({"d1": row.get("worst_by_image", [])}).rename_axis("image").reset_index()
        parts.append(errors.assign(dataset=row["dataset"], target=row["target"], condition=WORST))
    own = transfer[transfer["source"] == transfer["target"]]
    parts.append(own.assign(condition="own SUP, epsilon " + own["epsilon"].astype(str)))
    if corruptions is not None:
        is_corrupted = (corruptions["source"] == CLEAN) & (corruptions["corruption"] != NO_CORRUPTION)
        parts.append(corruptions[is_corrupted].assign(condition="corruptions"))
    joined = pd.concat([part[["dataset", "target", "condition", "image", "d1"]] for part in parts if len(part)])
    return joined.groupby(["dataset", "target", "condition", "image"], sort=False).mean().reset_index()


def _by_condition(records: pd.DataFrame, *designs: Sequence[str]) -> dict[str, list[np.ndarray]]:
    """Return a training runs×images error matrix per design, for each condition measured on all their networks."""
    compared = {}
    for condition, rows in records.groupby("condition", sort=False):
        errors = rows.pivot(index="target", columns="image", values="d1")
        if all(set(networks) <= set(errors.index) for networks in designs):
            compared[str(condition)] = [errors.loc[list(networks)].to_numpy(np.float64) for networks in designs]
    return compared


def unequal_arms(clean_gap: float) -> str:
    """Return a reason if two designs differ too much in clean D1 to be compared, and "" otherwise."""
    return f"clean errors differ by {clean_gap:.1f} points" if clean_gap > MOST_CLEAN_DIFFERENCE else ""


def _verdict(clean_gap: float, trainings: int, images: int) -> tuple[str, str]:
    """Return the verdict ``finding`` if a comparison of designs is valid, otherwise ``not tested`` with a reason."""
    if images < FEWEST_IMAGES:
        return "not tested", f"fewer than {FEWEST_IMAGES} images"
    if trainings < FEWEST_TRAININGS:
        return "not tested", f"fewer than {FEWEST_TRAININGS} trainings"
    if unequal_arms(clean_gap):
        return "not tested", unequal_arms(clean_gap)
    return "finding", ""


def _numbers(effect: Estimate, errors: Sequence[np.ndarray], baselines: Sequence[np.ndarray]) -> Row:
    seeds, images = np.min([part.shape for part in errors], axis=0)
    row: Row = {"effect": effect.value, "n_seeds": seeds, "n_images": images}
    row["d1"] = np.mean([part.mean() for part in errors])
    row["d1_baseline"] = np.mean([part.mean() for part in baselines])
    if images >= FEWEST_IMAGES:
        row |= {"effect_ci_low": effect.low, "effect_ci_high": effect.high}
    return row
