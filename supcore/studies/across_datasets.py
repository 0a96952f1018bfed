"""The study of transfer across datasets."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, Any

from supcore import reporting
from supcore.evaluation.metric_registry import asked_metrics
from supcore.studies.base import DerivedStudy
from supcore.studies.study_plan import COMMON_KEYS, Drawing
from supcore.studies.transfer import transfer_matrices
from supcore.utils.imports import LazyModule

if TYPE_CHECKING:
    import pandas as pd
    from matplotlib.figure import Figure

    from supcore.plan.plan import Plan
else:
    pd = LazyModule("pandas")


class AcrossDatasets(DerivedStudy):
    """Errors of each network on each dataset under white-box SUPs, by the dataset used to optimize the SUPs.

    The study is computed from the transfer table.

    The column ``source`` is the dataset that the white-box SUP was optimized on.
    """

    keys = {
        "sources": COMMON_KEYS["sources"]
        | {
            "description": "Sources to compare. The default is all sources. Only untargeted, gradient-based sources "
            "that attack a single network are used. If several of them share a network and a training dataset, the "
            "first one is used"
        }
    }
    caption = (
        "D1 (%) of each network (column) under its white-box SUPs, by the dataset on which the SUPs were optimized "
        "(row). Each panel shows one evaluation dataset."
    )

    # ---- planning ----------------------------------------------------------------------------------------------------

    @classmethod
    def settings_in(cls, name: str, plan: Plan) -> Mapping[str, Any] | None:
        """Return the settings, plus each compared source's network and training dataset; None if not configured.

        If several gradient-based sources share a network and a training dataset, only the first source is used.
        """
        settings = super().settings_in(name, plan)
        if settings is None:
            return None
        made_on: dict[str, list[str]] = {}
        for source in map(plan.source, plan.sources_made_by("gradients")):
            if source.name not in settings.get("sources", plan.sources):
                continue
            origin = [*source.networks, source.training["dataset"]]
            if len(source.networks) == 1 and source.goal is None and origin not in made_on.values():
                made_on[source.name] = origin
        return {**settings, "made_on": made_on}

    def figures(self, plan: Plan) -> dict[str, Drawing]:
        """Declare a single figure with the heat maps of all datasets."""
        return {self.name: Drawing(self.caption, labels={"study": self.name, "shown": "all datasets"})}

    # ---- tables and figures ------------------------------------------------------------------------------------------

    def derive(self, tables: Mapping[str, pd.DataFrame]) -> pd.DataFrame:
        """Select the white-box rows and their controls, and set ``source`` to the dataset used to optimize the SUP."""
        transfer = tables["transfer"]
        networks = {source: network for source, (network, _) in self.settings["made_on"].items()}
        datasets = {source: dataset for source, (_, dataset) in self.settings["made_on"].items()}

        is_white_box = transfer["source"].map(networks) == transfer["target"]
        attacks = transfer[is_white_box]
        attacks = attacks.assign(source=attacks["source"].map(datasets))
        attacked = attacks[["dataset", "target"]].drop_duplicates()
        controls = transfer[~reporting.is_attack(transfer)].merge(attacked)

        # The published values refer to the original source names, so remove them.
        table = pd.concat([controls, attacks]).assign(published_d1=float("nan"), published_epe=float("nan"))
        return reporting.summary.sort_table(table, reporting.summary.key_columns())

    def columns(self) -> list[str]:
        return reporting.summary.TRANSFER_COLUMNS

    def matrices(self, shown: pd.DataFrame) -> Iterator[reporting.Matrix]:
        for metric in ("d1", *asked_metrics(shown, "_mean")):
            yield from transfer_matrices(shown, metric)

    def draw(self, shown: pd.DataFrame, tables: Mapping[str, pd.DataFrame], **options: Any) -> Figure:
        """Draw one heat map per dataset."""
        return reporting.bars.transfer_heatmap(shown)
