"""Collect the errors per image and seed in one table, from which the paper's claims are tested."""

from collections.abc import Iterable, Mapping
from typing import Any

import numpy as np
import pandas as pd

from supcore.evaluation.columns import CLEAN, NO_CORRUPTION
from supcore.reporting.tabular.selection import by_best_reference

COLUMNS = ["dataset", "target", "source", "size", "epsilon", "seed", "image", "d1", "reference"]
# Special values of the column `source`. They cannot collide with source names, which contain no spaces.
WORST = "worst error of the benchmark"
CORRUPTION = "corruption "  # prefix, followed by the paper's name of the corruption
UNCORRUPTED = CORRUPTION + NO_CORRUPTION


def usable(records: pd.DataFrame) -> pd.DataFrame:
    """Select the errors of images with valid pixels, against ground truth where a dataset provides it."""
    valid = records[records["n_valid"] > 0]
    return by_best_reference(valid.assign(n_images=1)).drop(columns="n_images")


def as_matrix(records: pd.DataFrame) -> np.ndarray:
    """Pivot D1 into a matrix with one row per seed and one column per image, both sorted."""
    return records.groupby(["seed", "image"], dropna=False)["d1"].mean().unstack().to_numpy(np.float64)


def image_errors(
    transfer: pd.DataFrame,
    corruptions: pd.DataFrame | None,
    rows: Iterable[Mapping[str, Any]],
    published_names: Mapping[tuple[str, int], str],
) -> pd.DataFrame:
    """Return a table with the :data:`COLUMNS` that contains the D1 of every image, in percent.

    Args:
        transfer: the per-image errors of the transfer study, filtered by :func:`usable`.
        corruptions: the per-image errors of the corruption study, or None. Only the paper's corruptions are used.
        rows: benchmark results. Their images are numbered by position among the benchmark's test images.
        published_names: the paper's name for each corruption, keyed by our name and severity.
    """
    parts = [transfer]
    if corruptions is not None:
        names = {(NO_CORRUPTION, 0): UNCORRUPTED, **published_names}
        unattacked = corruptions[corruptions["source"] == CLEAN]
        sources = [names.get(key, "") for key in zip(unattacked["corruption"], unattacked["severity"], strict=True)]
        parts.append(unattacked.assign(source=sources).query("source != ''"))
    for row in rows:
        errors = pd.DataFrame({"d1": row.get("worst_by_image", [])})
        labels = {key: row[key] for key in ("dataset", "target", "reference")}
        parts.append(errors.assign(**labels, source=WORST, size="", epsilon=float(row["epsilon"]), image=errors.index))
    joined = pd.concat([part.reindex(columns=COLUMNS) for part in parts if len(part)], ignore_index=True)
    return joined.astype({"seed": "Int64", "image": "str"})


def percent_changes(corrupted: np.ndarray, clean: np.ndarray) -> np.ndarray:
    """Convert 1×images corrupted and clean D1 to per-image values whose mean is the percent change of the mean D1.

    A ratio of two means has no per-image values. The delta method yields values with the ratio's mean and variance.
    """
    ratio = corrupted.mean() / clean.mean()
    return np.asarray(100 * (ratio - 1 + (corrupted - ratio * clean) / clean.mean()))
