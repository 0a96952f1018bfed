"""Summarize per-image errors in a table, and read and write such tables."""

import math
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd

from supcore.errors import SupError
from supcore.evaluation.columns import CONDITION
from supcore.evaluation.display_names import SORT_KEYS
from supcore.evaluation.intervals import mean_interval
from supcore.evaluation.metric_registry import METRICS as KNOWN_METRICS
from supcore.evaluation.metric_registry import asked_metrics
from supcore.evaluation.sup_names import epsilon_text
from supcore.utils.files import atomic_path
from supcore.utils.files.tables import read_rows

METRICS = ["d1", "epe"]

# The text columns of all per-image and summary tables. All other columns are numeric, with empty cells read as NaN.
TEXT_COLUMNS = ["dataset", "target", "source", "size", "reference", "image", "corruption", "attack", "class"]
TEXT_COLUMNS += ["design", "goal", "condition", "network", "verdict", "reason", "claim", "formula", "unit"]
TEXT_COLUMNS += ["number", "epsilons", "evidence", "stage"]


def statistics(metrics: Sequence[str] = METRICS) -> list[str]:
    """Return the names of the mean, standard deviation and interval columns of each metric."""
    columns = []
    for metric in metrics:
        columns += [f"{metric}_mean", f"{metric}_std", f"{metric}_ci_low", f"{metric}_ci_high"]
    return columns


def key_columns(labels: Sequence[str] = ()) -> list[str]:
    """Return the columns that identify a row: the condition, the study's label columns and the reference."""
    return [*CONDITION, *labels, "reference"]


TRANSFER_COLUMNS = [*key_columns(), "n_images", *statistics(), "published_d1", "published_epe"]


def summarize(records: pd.DataFrame, labels: Sequence[str] = (), metrics: Sequence[str] = METRICS) -> pd.DataFrame:
    """Summarize per-image errors in one row per condition and reference.

    All images have the same weight. Images without valid pixels are excluded, and ``n_images`` counts the remaining
    images. The standard deviation uses ddof 0, and the interval comes from
    :func:`~supcore.evaluation.intervals.mean_interval`. The result is independent of the row order.

    Args:
        records: the errors of every image, from :func:`~supcore.reporting.tabular.stored_tables.read_records`.
        labels: additional key columns of the study.
        metrics: the columns to summarize. Optional metrics are added if ``records`` contains them.

    Returns:
        Sorted table of the key columns, ``n_images`` and the :func:`statistics`.

    Raises:
        SupError: an image occurs twice in a group.
    """
    key = key_columns(labels)
    metrics = [*metrics, *asked_metrics(records)]
    repeated = records[records.duplicated([*key, "image"])]
    if len(repeated):
        first = repeated.iloc[0][[*key, "image"]]
        description = " ".join(map(str, first))
        raise SupError(f"an image is recorded twice ({description}); pass every record file once")

    rows = []
    conditions = records.astype({"epsilon": "float64", "seed": "Int64"}).groupby(key, dropna=False, sort=False)
    for values, images in conditions:
        usable = images[images["n_valid"] > 0].sort_values("image")
        row: dict[str, Any] = dict(zip(key, values, strict=True))
        row["n_images"] = len(usable)
        if len(usable):
            row |= _statistics_over_images(usable, metrics)
        rows.append(row)

    columns = statistics(metrics)
    types = dict.fromkeys(columns, "float64") | {"seed": "Int64", "n_images": "int64"}
    return sort_table(pd.DataFrame(rows, columns=[*key, "n_images", *columns]).astype(types), key)


def _statistics_over_images(images: pd.DataFrame, metrics: Sequence[str]) -> dict[str, float]:
    """Compute the mean, standard deviation and interval of each metric over the images of one condition."""
    errors = images[list(metrics)].to_numpy(dtype=np.float64)
    mean = errors.mean(axis=0)
    std = errors.std(axis=0, ddof=0)
    low, high = mean_interval(mean, std, len(errors), [_highest(metric) for metric in metrics])
    by_metric = np.stack([mean, std, low, high], axis=1)
    return dict(zip(statistics(metrics), by_metric.ravel(), strict=True))


def _highest(metric: str) -> float:
    """Return the largest possible value of a metric, or infinity for a study-specific metric."""
    if metric in KNOWN_METRICS:
        return KNOWN_METRICS[metric].highest
    return math.inf


def sort_table(table: pd.DataFrame, key: Sequence[str]) -> pd.DataFrame:
    """Sort a table by the key columns. Columns with names, such as networks, are sorted in display order."""

    def ranks(column: pd.Series[Any]) -> pd.Series[Any]:
        if column.name not in SORT_KEYS:
            return column
        values = sorted(set(column), key=SORT_KEYS[str(column.name)])
        return column.map({value: rank for rank, value in enumerate(values)})

    return table.sort_values(list(key), key=ranks, kind="stable", ignore_index=True)


def write_csv(table: pd.DataFrame, path: str | Path) -> None:
    """Write a table: six decimals, epsilon in its shortest form, missing values empty."""
    if "epsilon" in table:
        table = table.assign(epsilon=[epsilon_text(epsilon) for epsilon in table["epsilon"]])
    with atomic_path(path) as temporary:
        table.to_csv(temporary, index=False, float_format="%.6f", lineterminator="\n")


def read_table(path: str | Path) -> pd.DataFrame:
    """Read a transfer table, including one that was saved by a spreadsheet program.

    Raises:
        SupError: the file is missing, lacks a column, or has a cell that is not a number.
    """
    table = read_rows(path, TRANSFER_COLUMNS)
    rows = []
    for line, cells in table.items():
        row = {}
        for column in TRANSFER_COLUMNS:
            row[column] = cells[column] if column in TEXT_COLUMNS else table.number(line, column)
        if row["epsilon"] is None or row["n_images"] is None:
            raise SupError(f"{path}: line {line} has no epsilon or n_images; add the number, or remove the line")
        rows.append(row)

    types = {column: "float64" for column in TRANSFER_COLUMNS if column not in TEXT_COLUMNS}
    types |= {"seed": "Int64", "n_images": "int64"}
    return pd.DataFrame(rows, columns=TRANSFER_COLUMNS).astype(types)
