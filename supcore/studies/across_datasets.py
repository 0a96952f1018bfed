"""The table and figure of the study of transfer across datasets."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, Any

import pandas as pd

from supcore import reporting
from supcore.evaluation.metric_registry import asked_metrics
from supcore.studies.base import DerivedStudy
from supcore.studies.plans.across_datasets import AcrossDatasetsPlan
from supcore.studies.transfer import transfer_matrices

if TYPE_CHECKING:  # import Matplotlib only for type checking, because writing tables does not need it
    from matplotlib.figure import Figure


class AcrossDatasets(AcrossDatasetsPlan, DerivedStudy):
    """Errors of each network on each dataset under white-box SUPs, by the dataset used to optimize the SUPs."""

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
