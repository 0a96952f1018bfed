"""The study of tile sizes."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import TYPE_CHECKING, Any

from supcore import reporting
from supcore.evaluation.columns import CLEAN
from supcore.evaluation.display_names import display_name, ordered
from supcore.evaluation.sup_names import epsilon_text
from supcore.reporting.reproduction.published import PublishedResults
from supcore.studies.base import DerivedStudy

if TYPE_CHECKING:
    import pandas as pd
    from matplotlib.figure import Figure

    from supcore.plan.plan import Plan


class TileSizes(DerivedStudy):
    """Errors under SUPs of small tiles, compared with full-image SUPs.

    The study is computed from the transfer table. It runs whenever a source has SUPs of several sizes, and has no keys.
    """

    keys = {}
    caption = (
        "D1 (%) as a function of epsilon under SUPs of several sizes, with one panel per source and attacked network. "
        "Bands are 95 % confidence intervals over images. Dashed lines with open markers are the published values."
    )

    # ---- planning ----------------------------------------------------------------------------------------------------

    @classmethod
    def settings_in(cls, name: str, plan: Plan) -> Mapping[str, Any] | None:
        """Return empty settings if any source has SUPs of several sizes, or None to skip the study."""
        if not _have_several_sizes(plan, plan.sources):
            return None
        return {}

    def drawn(self, plan: Plan) -> list[str]:
        """Return the datasets on which a network is attacked with SUPs of several sizes."""
        return [dataset for dataset in plan.transfer_datasets if _have_several_sizes(plan, plan.attacking(dataset))]

    # ---- tables and figures ------------------------------------------------------------------------------------------

    def derive(self, tables: Mapping[str, pd.DataFrame]) -> pd.DataFrame:
        """Select the transfer table rows of clean images and of sources with SUPs of several sizes."""
        transfer = tables["transfer"]
        has_several_sizes = transfer.groupby("source")["size"].transform("nunique") > 1
        is_compared = has_several_sizes & reporting.is_attack(transfer)
        is_clean = transfer["source"] == CLEAN
        return transfer[is_compared | is_clean].reset_index(drop=True)

    def columns(self) -> list[str]:
        return reporting.summary.TRANSFER_COLUMNS

    def shown(
        self, table: pd.DataFrame, tables: Mapping[str, pd.DataFrame], published: PublishedResults
    ) -> pd.DataFrame:
        """Average the table over seeds. It already contains the published values from the transfer table."""
        return reporting.average_seeds(table)

    def matrices(self, shown: pd.DataFrame) -> Iterator[reporting.Matrix]:
        """Yield one table of D1 by SUP size and network for each dataset, source, epsilon and reference."""
        layout = reporting.TableLayout("size", "target", ("size", "attacked network"), reporting.HIGHEST_IN_COLUMN)
        attacks = shown[reporting.is_attack(shown)]
        for (_, source, epsilon, _), rows in reporting.groups(attacks, ["dataset", "source", "epsilon", "reference"]):
            if rows["size"].nunique() > 1:
                bound = epsilon_text(epsilon)
                caption = f"SUPs from {display_name(source)} in several sizes, epsilon {bound}"
                # `arrange` adds the dataset and the reference to this name.
                yield reporting.arrange(rows, layout, f"sizes-{source}-{bound}", caption)

    def figure(self, shown: pd.DataFrame, tables: Mapping[str, pd.DataFrame]) -> Figure:
        """Plot D1 against epsilon on one dataset: one panel per source and attacked network, one line per size."""
        attacks = shown[reporting.is_attack(shown)]
        panels = {}
        for source in ordered(attacks["source"]):
            sizes = reporting.distinct(attacks[attacks["source"] == source], "size")
            for target in ordered(shown["target"]):
                is_shown = (shown["source"] == source) | (shown["source"] == CLEAN)
                rows = shown[is_shown & (shown["target"] == target)]
                # Clean rows have an empty size, and provide the first point of every line.
                lines = {display_name(size): rows[rows["size"].isin(["", size])] for size in sizes}
                panels[f"{display_name(source)} → {display_name(target)}"] = lines

        entries = [display_name(size) for size in reporting.distinct(attacks, "size")]
        title = f"{display_name(shown['dataset'].iloc[0])}, SUPs of several sizes: source → attacked network"
        return reporting.curves.line_panels(panels, entries, title)


def _have_several_sizes(plan: Plan, sources: Iterable[str]) -> bool:
    """Return whether one of the sources has SUPs of several sizes."""
    for source in sources:
        sizes = {name.size for name in plan.sup_names(source)}
        if len(sizes) > 1:
            return True
    return False
