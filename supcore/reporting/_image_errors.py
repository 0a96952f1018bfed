"""The errors of every image and seed behind the means that claims compare."""

import numpy as np
import pandas as pd

from supcore.evaluation.columns import CLEAN, NO_CORRUPTION
from supcore.reporting.published import KEY
from supcore.reporting.selection import by_best_reference

_CELL = [name for name in KEY if name != "metric"]


def usable(records: pd.DataFrame) -> pd.DataFrame:
    """The records against the best reference of each data set, of images with a valid pixel."""
    valid = records[records["n_valid"] > 0]
    return by_best_reference(valid.assign(n_images=1)).drop(columns="n_images")


def as_matrix(records: pd.DataFrame, column: str = "d1", rows: str = "seed") -> np.ndarray:
    """Values of the column ``rows`` × images, in the order of both."""
    return records.groupby([rows, "image"], dropna=False)[column].mean().unstack().to_numpy(np.float64)


def with_percent_changes(records: pd.DataFrame) -> pd.DataFrame:
    """Records of corrupted clean images, with a column ``percent_change`` whose mean over the images is that of D1.

    A ratio of two means has no value for each image. The delta method gives values with its mean and its variance.
    """
    image = ["dataset", "target", "image"]
    records = records[records["source"] == CLEAN]
    clean = records.loc[records["corruption"] == NO_CORRUPTION, [*image, "d1"]]
    rows = records.merge(clean, on=image, suffixes=("", "_clean"))
    means = rows.groupby(["dataset", "target", "corruption", "severity"])[["d1", "d1_clean"]].transform("mean")
    ratio = means["d1"] / means["d1_clean"]
    return rows.assign(percent_change=100 * (ratio - 1 + (rows["d1"] - ratio * rows["d1_clean"]) / means["d1_clean"]))


def with_images(numbers: pd.DataFrame, records: pd.DataFrame) -> pd.DataFrame:
    """The numbers of a study with a column ``images`` of seeds×images, from its records with their ``condition``."""
    matrices = {}
    for cell, rows in records.groupby(_CELL, dropna=False):
        for metric in rows.columns.intersection(["d1", "percent_change"]):
            matrices[(*map(str, cell), metric)] = as_matrix(rows, metric)
    images = [matrices.get(tuple(map(str, key))) for key in numbers[KEY].itertuples(index=False)]
    return numbers.assign(images=pd.Series(images, index=numbers.index, dtype=object))
