"""The tables and figure of the study of sampling efficiency."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING

import pandas as pd

from supcore import reporting
from supcore.evaluation.columns import GRID
from supcore.evaluation.display_names import display_name, ordered
from supcore.evaluation.sup_names import epsilon_text
from supcore.studies.base import Study
from supcore.studies.plans.sampling_efficiency import SamplingEfficiencyPlan

if TYPE_CHECKING:  # import Matplotlib only for type checking, because writing tables does not need it
    from matplotlib.figure import Figure


class SamplingEfficiencyReport(SamplingEfficiencyPlan, Study):
    """The part of :class:`supcore.studies.sampling_efficiency.SamplingEfficiency` that needs no PyTorch."""

    labels = ("samples",)

    def matrices(self, shown: pd.DataFrame) -> Iterator[reporting.Matrix]:
        """Yield one table of D1 by training samples and network for each dataset, reference, size and epsilon."""
        layout = reporting.TableLayout(
            "samples", "source", ("training samples", "attacked network"), reporting.HIGHEST_IN_COLUMN
        )
        if "networks" in self.settings:
            yield from _with_transfer(shown)
            return
        for (_, _, size, epsilon), rows in reporting.groups(shown.sort_values("samples", kind="stable"), GRID):
            bound = epsilon_text(epsilon)
            caption = f"white-box {size} SUPs during optimization, epsilon {bound}"
            yield reporting.arrange(rows.astype({"samples": str}), layout, f"samples-{size}-{bound}", caption)

    def figure(self, shown: pd.DataFrame, tables: Mapping[str, pd.DataFrame]) -> Figure:
        """Plot D1 against the number of training samples, one panel per size and epsilon and one line per source."""
        if "networks" in self.settings:
            return _by_network(shown)
        panels = {}
        for (size, epsilon), rows in reporting.groups(shown, ["size", "epsilon"]):
            lines = {display_name(source): rows[rows["source"] == source] for source in ordered(rows["source"])}
            panels[f"{size} SUPs, ε = {epsilon_text(epsilon)}"] = lines
        entries = [display_name(source) for source in ordered(shown["source"])]
        return reporting.curves.line_panels(panels, entries, display_name(shown["dataset"].iloc[0]), x="samples")

    def paper_rows(self, table: pd.DataFrame) -> pd.DataFrame:
        """Return all rows, with the number of training samples as their ``condition``."""
        return table.assign(condition=[f"{samples} training samples" for samples in table["samples"]])


def _with_transfer(shown: pd.DataFrame) -> Iterator[reporting.Matrix]:
    """Yield one table of D1 by training samples and evaluated network for each source."""
    layout = reporting.TableLayout("samples", "target", ("training samples", "network"), reporting.HIGHEST_IN_COLUMN)
    for (*_, source), rows in reporting.groups(shown.sort_values("samples", kind="stable"), [*GRID, "source"]):
        caption = f"SUPs from {display_name(source)} during optimization"
        yield reporting.arrange(rows.astype({"samples": str}), layout, f"samples-{source}", caption)


def _by_network(shown: pd.DataFrame) -> Figure:
    """Plot D1 against training samples on a log axis, one panel per evaluated network and one line per source."""
    sources = ordered(shown["source"])
    panels = {}
    for target in ordered(shown["target"]):
        rows = shown[shown["target"] == target]
        panels[f"measured on {display_name(target)}"] = {
            display_name(source): rows[rows["source"] == source] for source in sources
        }
    title = display_name(shown["dataset"].iloc[0])
    return reporting.curves.line_panels(panels, list(map(display_name, sources)), title, x="samples", logarithmic=True)
