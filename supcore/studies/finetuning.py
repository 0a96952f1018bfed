"""The tables and figure of the study of adversarial fine-tuning."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING

import pandas as pd

from supcore import reporting
from supcore.evaluation.columns import CLEAN, GRID, NOISE
from supcore.evaluation.display_names import display_name, ordered
from supcore.evaluation.sup_names import epsilon_text
from supcore.reporting.reproduction.published import PublishedResults
from supcore.studies.base import Study
from supcore.studies.plans.finetuning import FinetuningPlan

if TYPE_CHECKING:  # import Matplotlib only for type checking, because writing tables does not need it
    from matplotlib.figure import Figure


class Finetuning(FinetuningPlan, Study):
    """Errors of networks before and after adversarial fine-tuning, under original and new SUPs."""

    labels = ("condition",)

    def table(
        self, records: Sequence[str], tables: Mapping[str, pd.DataFrame], published: PublishedResults, seed: int
    ) -> pd.DataFrame:
        """Group the transfer table into three conditions, using the original network names and keeping the controls.

        ``before`` contains the original networks under their SUPs. ``finetuned_original`` contains the fine-tuned
        networks under the same SUPs. ``finetuned_new`` contains the fine-tuned networks under SUPs optimized on
        fine-tuned networks.
        """
        transfer = tables["transfer"]
        # For each condition, map its networks and sources in the transfer table to their original names.
        original_of_tuned = {tuned: original for original, tuned in self.settings["finetuned"].items()}
        unchanged = {original: original for original in original_of_tuned.values()}
        conditions = {
            "before": (unchanged, unchanged),
            "finetuned_original": (original_of_tuned, unchanged),
            "finetuned_new": (original_of_tuned, original_of_tuned),
        }

        parts = []
        for condition, (networks, sources) in conditions.items():
            rows = transfer.assign(
                condition=condition,
                target=transfer["target"].map(networks),
                source=transfer["source"].map({CLEAN: CLEAN, NOISE: NOISE, **sources}),
            )
            # `map` returns NaN for the networks and sources of other conditions.
            parts.append(rows.dropna(subset=["target", "source"]))

        # Drop the published values, because they were looked up before the networks were renamed.
        columns = [column for column in transfer if not str(column).startswith("published_")]
        return pd.concat(parts, ignore_index=True)[["condition", *columns]]

    def matrices(self, shown: pd.DataFrame) -> Iterator[reporting.Matrix]:
        """Yield tables of each network's D1 on clean images and under its white-box SUP, by condition."""
        layout = reporting.TableLayout("target", "condition", ("network", "state"), reporting.LOWEST_IN_ROW)
        white_box = shown[(shown["source"] == shown["target"]) | (shown["source"] == CLEAN)]
        for (_, _, size, epsilon), rows in reporting.groups(white_box, GRID):
            bound = epsilon_text(epsilon)
            caption = f"white-box {size} SUPs, epsilon {bound}" if size else "clean images"
            yield reporting.arrange(rows, layout, f"finetuning-{size or 'clean'}-{bound}", caption)

    def figure(self, shown: pd.DataFrame, tables: Mapping[str, pd.DataFrame]) -> Figure:
        """Plot D1 against epsilon, with one panel per network and one line per condition."""
        is_white_box = shown["source"] == shown["target"]
        # `choose_size` counts sources. Pass the conditions as sources to find the size that most conditions have.
        size = reporting.choose_size(shown[is_white_box].assign(source=shown["condition"]))
        rows = shown[(shown["source"] == CLEAN) | (is_white_box & (shown["size"] == size))]

        panels = {}
        for network in ordered(rows["target"]):
            lines = {}
            for (condition,), line in reporting.groups(rows[rows["target"] == network], ["condition"]):
                lines[display_name(condition)] = line
            panels[display_name(network)] = lines

        entries = [display_name(condition) for condition in reporting.distinct(rows, "condition")]
        title = f"{display_name(rows['dataset'].iloc[0])}, white-box {size} SUPs"
        return reporting.curves.line_panels(panels, entries, title)

    def paper_rows(self, table: pd.DataFrame) -> pd.DataFrame:
        """Return all rows, renaming the condition ``before`` to "", as in the published numbers."""
        return table.assign(condition=table["condition"].replace({"before": ""}))

    def measured(self, table: pd.DataFrame) -> pd.DataFrame:
        """Return only the rows of fine-tuned networks, because the transfer study measures the original networks."""
        return self.paper_rows(table[table["condition"] != "before"])
