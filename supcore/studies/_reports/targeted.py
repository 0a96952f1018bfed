"""The tables and figure of the study of targeted SUPs."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING

import pandas as pd

from supcore import reporting
from supcore.evaluation.columns import GRID
from supcore.evaluation.display_names import ordered
from supcore.evaluation.sup_names import epsilon_text
from supcore.studies.base import Study
from supcore.studies.plans.targeted import TargetedPlan

if TYPE_CHECKING:  # import Matplotlib only for type checking, because writing tables does not need it
    from matplotlib.figure import Figure


class TargetedReport(TargetedPlan, Study):
    """The part of :class:`supcore.studies.targeted.Targeted` that needs no PyTorch."""

    labels = ("goal",)
    measures = ("success", "d1", "epe")
    reference = "goal"

    def matrices(self, shown: pd.DataFrame) -> Iterator[reporting.Matrix]:
        """Yield one table of success rates by source and network per dataset, target disparity, size and epsilon."""
        layout = reporting.TableLayout("source", "target", ("source", "attacked network"), reporting.HIGHEST_IN_COLUMN)
        attacks = shown[reporting.is_attack(shown)]
        for (dataset, _, size, epsilon, goal), _ in reporting.groups(attacks, [*GRID, "goal"]):
            rows = shown[(shown["dataset"] == dataset) & (shown["goal"] == goal)]
            rows = reporting.at_attack(rows, size, epsilon)
            bound = epsilon_text(epsilon)
            name = f"targeted-{goal.replace(' ', '-')}-{size}-{bound}"
            caption = f"{size} SUPs targeting {goal}, epsilon {bound}"
            yield reporting.arrange(rows, layout, name, caption, "success")

    def figure(self, shown: pd.DataFrame, tables: Mapping[str, pd.DataFrame]) -> Figure:
        """Plot the success rate by network and source, one panel per target disparity, size and epsilon."""
        attacks = shown[reporting.is_attack(shown)]
        panels = {}
        for (goal, size, epsilon), _ in reporting.groups(attacks, ["goal", "size", "epsilon"]):
            rows = reporting.at_attack(shown[shown["goal"] == goal], size, epsilon)
            panels[f"{goal}\n{size}, ε = {epsilon_text(epsilon)}"] = rows
        networks = ordered(shown["target"])
        sources = ordered(shown["source"])
        return reporting.bars.grouped_bars(panels, ("target", networks), ("source", sources), metric="success")
