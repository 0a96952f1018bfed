"""Load the paper's published numbers, and format our results in the text format of the paper's code.

The tables are validated before any job runs. Validation avoids pandas, which is slow to import.
"""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from types import MappingProxyType
from typing import TYPE_CHECKING

from supcore.errors import SupError
from supcore.evaluation.columns import CLEAN
from supcore.evaluation.sup_names import canonical_size, epsilon_text
from supcore.utils.files.tables import read_rows
from supcore.utils.imports import LazyModule

if TYPE_CHECKING:
    import pandas as pd
else:
    pd = LazyModule("pandas")

# The columns that identify a published number. `condition` is empty for an unmodified pretrained network without
# corruptions. Other examples are `finetuned_new`, `corruption jpeg`, `class road` and `10000 training samples`.
KEY = ["dataset", "target", "source", "size", "epsilon", "condition", "reference", "metric"]
# The dataset in config/paper.yaml with all 200 KITTI 2015 pairs, used for the per-class errors in the authors' README.
CLASS_MAPS = "kitti2015_classes"

# The text columns and the numeric columns of each published table.
TABLES = {
    "line_plots": (
        ["plot_id", "title", "file", "metric", "series", "dataset", "target", "source", "size", "condition"],
        ["y_min", "y_max", "epsilon", "mean", "std"],
    ),
    "readme_runs": (
        ["dataset", "target", "source", "size", "corruption"],
        [
            "epsilon",
            "step",
            "clean_d1_mean",
            "clean_d1_std",
            "clean_epe_mean",
            "clean_epe_std",
            "ground_truth_d1_mean",
            "ground_truth_d1_std",
            "ground_truth_epe_mean",
            "ground_truth_epe_std",
        ],
    ),
    "readme_classwise": (["class"], ["class_id", "n_images", "d1_mean", "d1_std", "epe_mean", "epe_std"]),
    "sampling_efficiency": (["network"], ["training_samples", "d1_mean", "d1_std"]),
    "corruptions": (["corruption", "network"], ["percent_change"]),
}
# The only numeric column that may have empty cells.
_MAY_BE_EMPTY = "step"


def read_published(folder: str | Path, name: str) -> list[dict[str, str | float | None]]:
    """Read the rows of the published table ``name``, which is a key of :data:`TABLES`.

    Raises:
        SupError: the table is missing, or a numeric cell is invalid. The message includes the file and the line.
    """
    path = Path(folder, f"{name}.csv")
    text, numbers = TABLES[name]
    rows: list[dict[str, str | float | None]] = []
    table = read_rows(path, [*text, *numbers])
    for line, cells in table.items():
        row: dict[str, str | float | None] = {column: cells[column] for column in text}
        for column in numbers:
            if cells[column].isdecimal():
                row[column] = int(cells[column])
            else:
                row[column] = table.number(line, column)
            if row[column] is None and column != _MAY_BE_EMPTY:
                raise SupError(f"{path}: line {line} has no {column}; add the number, or remove the line")
        if "size" in row:
            row["size"] = canonical_size(cells["size"])
        rows.append(row)
    return rows


@dataclass(frozen=True)
class PublishedResults:
    """The published tables.

    Attributes:
        line_plots: the 24 error-against-epsilon plots, one row per point.
        readme_runs: evaluation runs printed in the authors' README.
        readme_classwise: class-wise errors of an attacked AANet.
        sampling_efficiency: D1 by number of training samples.
        corruptions: change of the error under image corruptions, in percent.
    """

    line_plots: pd.DataFrame
    readme_runs: pd.DataFrame
    readme_classwise: pd.DataFrame
    sampling_efficiency: pd.DataFrame
    corruptions: pd.DataFrame

    @cached_property
    def cells(self) -> dict[tuple[str, str, str, str, float, str, str], float]:
        """Errors of unmodified networks, keyed by dataset, target, source, size, epsilon, reference and metric."""
        rows = published_rows(self)
        rows = rows[rows["condition"] == ""]
        names = [name for name in KEY if name != "condition"]
        cells = rows[names].itertuples(index=False, name=None)
        return dict(zip(cells, rows["published"], strict=True))

    def transfer_cell(
        self, dataset: str, target: str, source: str, size: str, epsilon: float, reference: str = "ground_truth"
    ) -> tuple[float | None, float | None]:
        """Return the published mean D1 (percent) and EPE (pixels) under one attack; None for unpublished values.

        Clean images have the source "none", an empty size, and epsilon 0.
        """
        cell = dataset, target, source, canonical_size(size), float(epsilon_text(epsilon)), reference
        return self.cells.get((*cell, "d1")), self.cells.get((*cell, "epe"))


def load_published(folder: str | Path) -> PublishedResults:
    """Read the published numbers.

    Args:
        folder: the folder with the CSV files, ``resources/published`` of the repository.

    Raises:
        SupError: a file is missing or unreadable, or two of them contradict each other.
    """
    published = PublishedResults(**{name: pd.DataFrame(read_published(folder, name)) for name in TABLES})
    numbers = published_rows(published).groupby(KEY, dropna=False, sort=False)["published"].agg(["min", "max"])
    contradictions = numbers[numbers["max"] - numbers["min"] > 5e-5]
    if len(contradictions):
        cell, low, high = next(contradictions.itertuples(name=None))
        raise SupError(f"published numbers: {cell} is given as {low} and as {high}; correct the CSV files")
    return published


def published_rows(published: PublishedResults) -> pd.DataFrame:
    """Return one row per published number, with its ``origin``, :data:`KEY`, mean and standard deviation."""
    plots = published.line_plots.rename(columns={"plot_id": "origin", "mean": "published", "std": "published_std"})

    runs = published.readme_runs
    corruption = ("corruption " + runs["corruption"]).where(runs["corruption"] != "", "")
    runs = runs.assign(origin="README", condition=corruption)
    runs = _one_per_metric(
        runs,
        {
            "clean_d1": ("clean", "d1"),
            "clean_epe": ("clean", "epe"),
            "ground_truth_d1": ("ground_truth", "d1"),
            "ground_truth_epe": ("ground_truth", "epe"),
        },
    )

    classes = published.readme_classwise
    classes = classes.assign(origin="README", dataset=CLASS_MAPS, target="aanet", condition="class " + classes["class"])
    classes = _one_per_metric(classes, {"d1": ("clean", "d1"), "epe": ("clean", "epe")})

    samples = published.sampling_efficiency
    samples = samples.assign(
        origin="sampling efficiency",
        dataset="kitti2015",
        target=samples["network"],
        source=samples["network"],
        size="tile64",
        epsilon=0.02,
        condition=samples["training_samples"].astype(str) + " training samples",
    )
    samples = _one_per_metric(samples, {"d1": ("ground_truth", "d1")})

    changes = published.corruptions.rename(columns={"network": "target", "percent_change": "published"})
    changes = changes.assign(
        origin="corruptions",
        dataset="kitti2015",
        source=CLEAN,
        epsilon=0.0,
        condition="corruption " + changes["corruption"],
        metric="percent_change",
    )

    rows = pd.concat([plots, runs, classes, samples, changes], ignore_index=True)
    rows = rows.reindex(columns=["origin", *KEY, "published", "published_std"])
    return rows.fillna({"source": "", "size": "", "reference": "ground_truth"})


def _one_per_metric(table: pd.DataFrame, errors: dict[str, tuple[str, str]]) -> pd.DataFrame:
    """Split each row of a table into one row for each of its errors.

    Args:
        table: a table with the columns ``<name>_mean`` and ``<name>_std`` for each error.
        errors: the reference and the metric of each error, by its name.
    """
    parts = []
    for name, (reference, metric) in errors.items():
        part = table.assign(reference=reference, metric=metric)
        parts.append(part.assign(published=table[f"{name}_mean"], published_std=table[f"{name}_std"]))
    return pd.concat(parts).sort_index(kind="stable")


def with_published(table: pd.DataFrame, rows: pd.DataFrame, published: PublishedResults) -> pd.DataFrame:
    """Add the published values to a table, as ``published_d1``, ``published_epe`` and ``published_d1_change``.

    Args:
        table: the table of a study, averaged over seeds.
        rows: the rows of ``table`` that may have published values, renamed to the paper's names.
        published: the paper's numbers.
    """
    keyed = rows.rename_axis("row").reset_index()
    numbers = published_rows(published).drop_duplicates(KEY)
    joined = table.copy()
    columns = {"d1": "published_d1", "epe": "published_epe", "percent_change": "published_d1_change"}
    for metric, column in columns.items():
        matched = keyed.assign(metric=metric).merge(numbers, on=KEY, how="left", validate="many_to_one")
        joined[column] = matched.set_index("row")["published"]
    return joined


# ---- the text format of the paper's code -----------------------------------------------------------------------------
_TITLES = {"clean": "Error w.r.t. clean images", "ground_truth": "Error w.r.t. ground truth"}


def validation_text(records: pd.DataFrame, steps: Mapping[tuple[str, str, float, int], int | None]) -> str:
    """Format one result block per perturbation, each below a line with its source, size, epsilon and seed.

    Args:
        records: per-image errors, from :func:`~supcore.reporting.tabular.stored_tables.read_records`.
        steps: the optimization steps of each perturbation, by its source, size, epsilon and seed.
    """
    records_of = dict(iter(records.groupby(["source", "size", "epsilon", "seed"], sort=False)))
    blocks = []
    for name, train_step in steps.items():
        source, size, epsilon, seed = name
        title = f"{source}, {size}, epsilon {epsilon_text(epsilon)}, seed {seed}"
        blocks.append(f"{title}\n{validation_block(records_of[name], train_step)}")
    return "\n".join(blocks)


def validation_block(
    records: pd.DataFrame, train_step: int | None, published: Mapping[str, Sequence[float]] = MappingProxyType({})
) -> str:
    """Format the mean and population standard deviation over images for one condition and both references.

    Args:
        records: per-image errors for one source, size, epsilon and seed; D1 in percent, EPE in pixels.
        train_step: optimization steps of the perturbation; None prints N/A, as for clean images.
        published: the published D1 and EPE means and standard deviations per reference; NaN where missing.
    """
    if set(records.get("source", ())) == {CLEAN} and "clean" not in set(records["reference"]):
        # The paper's code also compares clean images with their own predictions, and prints zeros.
        records = pd.concat([records.assign(reference="clean", d1=0.0, epe=0.0), records])

    step = "N/A" if train_step is None else train_step
    lines = [f"Validation results @ step={step}:"]
    for reference, title in _TITLES.items():
        rows = records[(records["reference"] == reference) & (records["n_valid"] > 0)]
        if rows.empty:
            continue
        d1 = rows["d1"]
        epe = rows["epe"]
        lines.append(title)
        lines.append(_line("D1-Error", "+/-", "EPE", "+/-"))
        lines.append(_line(d1.mean(), d1.std(ddof=0), epe.mean(), epe.std(ddof=0)))
        if reference in published:
            lines.append(f"{_line(*published[reference])}  published")
    return "\n".join(lines) + "\n"


def _line(*cells: str | float) -> str:
    """Format titles or numbers in columns of ten characters. NaN is printed as a dash."""
    columns = []
    for cell in cells:
        if isinstance(cell, str):
            text = cell
        elif math.isnan(cell):
            text = "-"
        else:
            text = f"{cell:.4f}"
        columns.append(f"{text:>10}")
    return "  ".join(columns)
