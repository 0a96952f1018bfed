"""The tables and figure of the geometry study, which measures whether SUPs make scenes appear nearer or farther."""

from __future__ import annotations

import math
from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING

import pandas as pd

from supcore import reporting
from supcore.evaluation.columns import CLEAN
from supcore.evaluation.display_names import display_name, ordered
from supcore.studies._reports.lines import condition_names, lines_of
from supcore.studies.base import Study
from supcore.studies.plans.geometry import GeometryPlan

if TYPE_CHECKING:  # import Matplotlib only for type checking, because writing tables does not need it
    from matplotlib.figure import Figure

_WAYS = ("nearer", "farther")


class GeometryReport(GeometryPlan, Study):
    """The part of :class:`supcore.studies.geometry.Geometry` that needs no PyTorch."""

    labels = ("disparity_from", "disparity_to")
    measures = ("true", "predicted", *_WAYS)

    def finish(self, table: pd.DataFrame) -> pd.DataFrame:
        """Add distances in meters, if known, and the percentage of pixels per range that appear nearer or farther."""
        at_one_meter = self.settings.get("disparity_at_one_meter", math.nan)
        table["distance_from"] = at_one_meter / table["disparity_to"]
        table["distance_to"] = at_one_meter / table["disparity_from"].astype(float)
        for way in _WAYS:
            table[f"{way}_in_range"] = 100 * table[f"{way}_mean"] / table["true_mean"]
        return table

    def columns(self) -> list[str]:
        return [*super().columns(), "distance_from", "distance_to", "nearer_in_range", "farther_in_range"]

    def numbers(self, table: pd.DataFrame) -> pd.DataFrame:
        """Return an empty table, because there are no published numbers to compare with."""
        return pd.DataFrame()

    def matrices(self, shown: pd.DataFrame) -> Iterator[reporting.Matrix]:
        """Yield two tables per dataset and network: pixels that appear nearer or farther, and a disparity histogram."""
        for (dataset, network), rows in reporting.groups(shown, ["dataset", "target"]):
            rows = rows.assign(condition=condition_names(rows), range=rows.apply(_range_in_words, axis=1))
            place = f"{display_name(network)} on {display_name(dataset)}. n = {rows['n_images'].min()} images."
            name = f"{dataset}-{network}".replace("_", "-")

            moved = rows[(rows["source"] != CLEAN) & (rows["true_mean"] > 0)]
            texts = moved["nearer_in_range"].map("{:.0f}".format) + moved["farther_in_range"].map(" / {:.0f}".format)
            if len(moved):
                caption = "Pixels (%) that appear nearer / farther than in the clean prediction, "
                caption += f"by ground-truth disparity, for {place}"
                yield _matrix(moved.assign(text=texts), f"geometry-{name}", caption)

            ranges = rows[~_is_whole(rows)]
            truth = ranges[ranges["source"] == CLEAN]
            ranges = pd.concat([truth.assign(condition="ground truth", predicted_mean=truth["true_mean"]), ranges])
            caption = f"Pixels (%) in each disparity range, for {place}"
            yield _matrix(ranges.assign(text=ranges["predicted_mean"].map("{:.1f}".format)), f"ranges-{name}", caption)

    def figure(self, shown: pd.DataFrame, tables: Mapping[str, pd.DataFrame]) -> Figure:
        """Draw three panels per network: pixels that appear nearer, pixels that appear farther, and the histogram."""
        ranges = shown[~_is_whole(shown)]
        ranges = ranges.assign(**{f"{way}_in_range_mean": ranges[f"{way}_in_range"] for way in _WAYS})
        titles = {"nearer_in_range": "nearer", "farther_in_range": "farther", "predicted": "distribution"}
        panels = {}
        for measure, title in titles.items():
            for network in ordered(ranges["target"]):
                panels[f"{display_name(network)}\n{title}"] = lines_of(ranges[ranges["target"] == network], measure)
        entries = list(lines_of(ranges, "predicted"))
        title = display_name(shown["dataset"].iloc[0])
        return reporting.curves.line_panels(panels, entries, title, x="disparity_from", y="pixels (%)")


def _is_whole(rows: pd.DataFrame) -> pd.Series[bool]:
    return (rows["disparity_from"] == 0) & (rows["disparity_to"] == math.inf)


def _range_in_words(row: pd.Series[float]) -> str:
    """Describe the disparity range of a row, such as ``8 to 16 px (13 to 25 m)``."""
    if row["disparity_from"] == 0 and row["disparity_to"] == math.inf:
        return "all"
    words = _span(row["disparity_from"], row["disparity_to"], "px")
    if math.isnan(row["distance_from"]):
        return words
    return f"{words} ({_span(row['distance_from'], row['distance_to'], 'm')})"


def _span(low: float, high: float, unit: str) -> str:
    return f"over {low:.3g} {unit}" if high == math.inf else f"{low:.3g} to {high:.3g} {unit}"


def _matrix(rows: pd.DataFrame, name: str, caption: str) -> reporting.Matrix:
    """Arrange the column ``text`` as a matrix of disparity ranges by conditions."""
    order = rows.sort_values(["disparity_to", "disparity_from"], ascending=[True, False])["range"].unique()
    cells = rows.pivot(index="range", columns="condition", values="text").loc[order, rows["condition"].unique()]
    bold = pd.DataFrame(False, index=cells.index, columns=cells.columns)
    return reporting.Matrix(label=name, caption=caption, corner="disparity \\ images", cells=cells, bold=bold)
