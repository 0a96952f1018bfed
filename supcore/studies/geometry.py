"""Measure whether SUPs make scenes appear nearer or farther."""

from __future__ import annotations

import math
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import pairwise
from typing import TYPE_CHECKING

from supcore import reporting
from supcore.evaluation.columns import CLEAN
from supcore.evaluation.display_names import display_name, ordered
from supcore.studies.lines import condition_names, lines_of
from supcore.studies.study_plan import COMMON_KEYS
from supcore.studies.under_own_sups import SOURCES, UnderOwnSups
from supcore.utils.imports import LazyModule

if TYPE_CHECKING:
    import pandas as pd
    from matplotlib.figure import Figure

    from supcore.evaluation.conditions import Condition
    from supcore.evaluation.per_image_errors import Row
    from supcore.evaluation.predictions import Prediction, Target
else:
    pd = LazyModule("pandas")

_WAYS = ("nearer", "farther")


class Geometry(UnderOwnSups):
    """Pixels that appear nearer or farther than in the clean prediction, and the distribution of disparities.

    The table has a row for each range from ``disparity_from`` to ``disparity_to`` (``distance_from`` and
    ``distance_to`` in meters), with the percentages of pixels whose ``true`` or ``predicted`` disparity is in it.
    ``nearer`` and ``farther`` count the range's pixels that have moved by more than 3 px and 5 %, relative to all
    pixels with ground truth; ``nearer_in_range`` and ``farther_in_range`` are relative to the range.
    """

    keys = {
        **COMMON_KEYS,
        "sources": SOURCES,
        "edges": {
            "description": "Boundaries, in pixels, of the disparity ranges by which the table is grouped",
            "type": "array",
            "minItems": 1,
            "uniqueItems": True,
            "items": {"type": "number", "exclusiveMinimum": 0},
            "default": [4, 8, 12, 16, 24, 32, 48, 64],
        },
        "disparity_at_one_meter": {
            "description": "Focal length in pixels (at `image_size`) multiplied by the baseline in meters. If it is "
            "set, the table also reports each disparity range as distances in meters. For KITTI at a "
            "width of 640 px, the value is about 200",
            "type": "number",
            "exclusiveMinimum": 0,
        },
    }
    caption = (
        "Percentage of pixels that appear nearer or farther than in the clean prediction, by more than 3 px and 5 % in "
        "disparity, grouped by ground-truth disparity. The last panels show the distribution of predicted disparities. "
        "Each point is drawn at the lower end of its disparity range."
    )
    labels = ("disparity_from", "disparity_to")
    measures = ("true", "predicted", *_WAYS)

    # ---- per-image errors --------------------------------------------------------------------------------------------

    def measure(self, target: Target, conditions: Sequence[Condition]) -> pd.DataFrame:
        """Compute percentages of each image's ground-truth pixels, per disparity range and over all ranges.

        ``true`` and ``predicted`` count the pixels whose true or predicted disparity is in the range. ``nearer`` and
        ``farther`` count the pixels whose true disparity is in the range and whose prediction is larger or smaller than
        the clean prediction by more than 3 px and 5 %.
        """
        from supcore.evaluation.per_image_errors import records_table
        from supcore.evaluation.predictions import predict_attacked

        rows: list[Row] = []
        for prediction in predict_attacked(replace(target, batch=1), conditions):
            rows += self._rows(prediction)
        return records_table(rows, target, ["size", "epsilon", "seed", *self.labels, "image"])

    def _rows(self, prediction: Prediction) -> Iterator[Row]:
        import torch

        from supcore.evaluation.per_image_errors import image_errors
        from supcore.metrics import valid_pixels, wrong_pixels

        (record,) = image_errors(prediction, "ground_truth", {})
        is_known = valid_pixels(prediction.references["ground_truth"])
        truth = prediction.references["ground_truth"][is_known]
        disparity = prediction.disparity[is_known].nan_to_num(0, 0, 0).clamp(min=0)
        clean = prediction.references.get("clean", prediction.disparity)[is_known].nan_to_num(0, 0, 0).clamp(min=0)
        has_moved = wrong_pixels(disparity, clean)

        edges = [0, *sorted(self.settings["edges"]), math.inf]
        for low, high in [(0, math.inf), *pairwise(edges)]:
            is_true = (low <= truth) & (truth < high)
            pixels = {
                "true": is_true,
                "predicted": (low <= disparity) & (disparity < high),
                "nearer": is_true & has_moved & (disparity > clean),
                "farther": is_true & has_moved & (disparity < clean),
            }
            row = record | {"disparity_from": low, "disparity_to": high}
            for name, chosen in pixels.items():
                row[name] = 100 * float(chosen.to(torch.float64).mean()) if len(truth) else None
            yield row

    # ---- tables and figures ------------------------------------------------------------------------------------------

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
