"""Read per-image errors and summary tables from the workflow's CSV files."""

from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd

from supcore.errors import SupError
from supcore.evaluation.metric_registry import asked_metrics, optional_metrics
from supcore.reporting.statistics.summary import METRICS, TEXT_COLUMNS, key_columns, statistics
from supcore.utils.files import lookup, read_json


def read_records(
    paths: Iterable[str | Path], labels: Sequence[str] = (), metrics: Sequence[str] = METRICS
) -> pd.DataFrame:
    """Read and concatenate per-image errors: one row per image and reference, D1 in percent, EPE in pixels.

    Args:
        paths: CSV files.
        labels: additional key columns of the study.
        metrics: the required metric columns. Optional metrics are read if a file contains them.

    Raises:
        SupError: a file is missing, lacks a column, or has no error value for an image with valid pixels.
    """
    columns = [*key_columns(labels), "image", *metrics, "n_valid"]
    frames = [read_csv(path, columns, further=True) for path in paths]
    if not frames:
        raise SupError("no record files given; run the evaluation first")
    return pd.concat(frames, ignore_index=True)


def read_csv(path: str | Path, columns: Sequence[str], *, further: bool = False) -> pd.DataFrame:
    """Read the named columns of a table.

    Args:
        path: the CSV file.
        columns: the required columns.
        further: whether to also read the optional metrics that the file contains.

    Raises:
        SupError: the file is missing, lacks a column, or has no error value for an image with valid pixels.
    """
    further_columns = []
    if further:
        further_columns = [*optional_metrics(), *statistics(optional_metrics())]
    frame = _read_frame(path, [*columns, *further_columns])

    missing = [column for column in columns if column not in frame]
    if missing:
        raise SupError(f"{path}: has no column {', '.join(missing)}; choose another file, or create it again")
    found = [column for column in further_columns if column in frame]
    errors = [metric for metric in METRICS if metric in frame]  # a study's table may lack D1 or EPE
    if "n_valid" in columns and not _has_all_errors(frame, [*errors, *asked_metrics(found)]):
        raise SupError(f"{path}: an image with valid pixels has no error value; evaluate this network again")
    return frame[[*columns, *found]]


def table_settings(table: Path) -> dict[str, Any]:
    """Return the ``settings`` in the metadata file next to a study's table; empty if there is no such file.

    Raises:
        SupError: the file cannot be read, or is not the metadata file of a table.
    """
    file = table.with_suffix(".json")
    try:
        with lookup.reading(file):
            if not lookup.exists(file):
                return {}
            settings = read_json(file)["settings"]
        dict(settings["params"].get("names", {}))
        dict(settings["params"].get("study", {}))
    except (ValueError, KeyError, TypeError, AttributeError) as error:
        raise SupError(
            f"{file}: is not the metadata file of a table; restore it, or run the workflow again to write it"
        ) from error
    return dict(settings)


def _read_frame(path: str | Path, columns: Sequence[str]) -> pd.DataFrame:
    """Read a CSV file. Empty cells in the numeric ``columns`` become NaN.

    Raises:
        SupError: the file is missing or not readable.
    """
    types = dict.fromkeys(TEXT_COLUMNS, "str")
    types |= dict.fromkeys(["epsilon", *METRICS, *optional_metrics()], "float64")
    types |= dict.fromkeys(["seed", "severity"], "Int64")
    missing_values = {column: [""] for column in columns if column not in TEXT_COLUMNS}
    try:
        return pd.read_csv(path, dtype=types, keep_default_na=False, na_values=missing_values)
    except FileNotFoundError as error:
        raise SupError(f"{path}: file not found; check the path") from error
    except (OSError, ValueError, TypeError, OverflowError) as error:  # TypeError: a float in an integer column
        reason = " ".join(str(error).split())
        raise SupError(
            f"{path}: not readable as a table ({reason}); choose another file, or create it again"
        ) from error


def _has_all_errors(records: pd.DataFrame, metrics: Sequence[str]) -> bool:
    """Return whether every image has a valid-pixel count and, if it is positive, finite non-negative errors."""
    errors = records[list(metrics)]
    valid_pixels = pd.to_numeric(records["n_valid"], errors="coerce")
    is_wrong = (errors < 0) | ~np.isfinite(errors.to_numpy(float))
    return bool((valid_pixels >= 0).all()) and not is_wrong[valid_pixels > 0].any(axis=None)
