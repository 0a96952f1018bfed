"""The table and figure of the study of encoder feature correlations."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, Any

import pandas as pd

from supcore import reporting
from supcore.evaluation.columns import CLEAN
from supcore.evaluation.display_names import display_name, ordered
from supcore.reporting.reproduction.published import PublishedResults
from supcore.studies._reports.lines import condition_names, lines_of
from supcore.studies.base import Study
from supcore.studies.plans.features import FeaturesPlan

if TYPE_CHECKING:  # import Matplotlib only for type checking, because writing tables does not need it
    from matplotlib.figure import Figure

_TITLES = {"between_views": "between the views", "with_clean": "with clean features"}


class FeaturesReport(FeaturesPlan, Study):
    """The part of :class:`supcore.studies.features.Features` that needs no PyTorch."""

    labels = ("layer", "stage", "reason")
    measures = tuple(_TITLES)

    def finish(self, table: pd.DataFrame) -> pd.DataFrame:
        """Clip the interval limits to [-1, 1], the range of a correlation."""
        ends = [column for column in table.columns if column.endswith(("_ci_low", "_ci_high"))]
        table[ends] = table[ends].clip(-1, 1)
        return table

    def shown(
        self, table: pd.DataFrame, tables: Mapping[str, pd.DataFrame], published: PublishedResults
    ) -> pd.DataFrame:
        """Return the table unchanged: each source has one seed, and rows without images explain missing results."""
        return table

    def numbers(self, table: pd.DataFrame) -> pd.DataFrame:
        """Return an empty table, because there are no published numbers to compare with."""
        return pd.DataFrame()

    def matrices(self, shown: pd.DataFrame) -> Iterator[reporting.Matrix]:
        """Yield one table of both correlations by condition and encoder stage, for each dataset and network."""
        for (dataset, network), rows in reporting.groups(shown, ["dataset", "target"]):
            caption = f"Feature correlation of {display_name(network)} on {display_name(dataset)}"
            if rows["n_images"].any():
                caption += ": between the views at corresponding points / with the clean features. "
                caption += f"n = {rows['n_images'].max()} images."
                texts = rows["between_views_mean"].map("{:.2f}".format) + rows["with_clean_mean"].map(
                    " / {:.2f}".format
                )
                rows = rows.assign(text=texts, condition=condition_names(rows))
                cells = rows.pivot(index="condition", columns="stage", values="text")
                cells = cells.loc[rows["condition"].unique(), rows["stage"].unique()]
            else:
                caption += " was not measured."
                reason = rows["reason"].iloc[0] or "the pairs have no ground truth"
                cells = pd.DataFrame({"reason": [reason]}, index=[CLEAN])
            yield reporting.Matrix(
                label=f"features-{dataset}-{network}".replace("_", "-"),
                caption=caption,
                corner="images \\ stage",
                cells=cells,
                bold=pd.DataFrame(False, index=cells.index, columns=cells.columns),
            )

    def draw(self, shown: pd.DataFrame, tables: Mapping[str, pd.DataFrame], **options: Any) -> Figure:
        """Draw the figure of one dataset, even if no network could be measured."""
        with reporting.style.figure_style():
            return self.figure(shown[shown["dataset"] == options["dataset"]], tables)

    def figure(self, shown: pd.DataFrame, tables: Mapping[str, pd.DataFrame]) -> Figure:
        """Draw one panel per correlation and network, with one line per condition."""
        examined = shown[shown["n_images"] > 0]
        panels = {}
        for measure, title in _TITLES.items():
            for network in ordered(examined["target"]):
                panels[f"{display_name(network)}\n{title}"] = lines_of(examined[examined["target"] == network], measure)
        entries = list(lines_of(shown, "with_clean"))
        title = display_name(shown["dataset"].iloc[0])
        panels = panels or {"no network could be measured": {}}
        return reporting.curves.line_panels(panels, entries, title, x="layer", y="correlation")
