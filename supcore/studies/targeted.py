"""The study of targeted SUPs."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from supcore import reporting
from supcore.attack.options import Goal
from supcore.evaluation.columns import GRID
from supcore.evaluation.display_names import ordered
from supcore.evaluation.sup_names import SupName, epsilon_text
from supcore.studies.base import Study

if TYPE_CHECKING:
    import pandas as pd
    from matplotlib.figure import Figure

    from supcore.evaluation.conditions import Condition
    from supcore.evaluation.predictions import Target
    from supcore.evaluation.study_job import StudyJob
    from supcore.plan.plan import Plan


class Targeted(Study):
    """Percentage of pixels at which targeted SUPs reach their target disparity.

    A SUP source is targeted if it has the key ``target``. The study runs if such a source exists, and has no keys.

    The column ``goal``, such as "shift 5", is also the reference. ``success_…`` is the percentage of pixels within 3 px
    of it.
    """

    keys = {}
    caption = (
        "Percentage of pixels within 3 px of the target disparity on clean images, under random noise and under "
        "targeted SUPs, with one panel per target, size and epsilon. Error bars are 95 % confidence intervals over "
        "images."
    )
    labels = ("goal",)
    measures = ("success", "d1", "epe")
    reference = "goal"

    # ---- planning ----------------------------------------------------------------------------------------------------

    @classmethod
    def settings_in(cls, name: str, plan: Plan) -> Mapping[str, Any] | None:
        """Return the target disparity of each targeted source, or None to skip the study if there is no such source."""
        targets = {}
        for source in plan.sources:
            goal = plan.source(source).goal
            if goal is not None:
                targets[source] = dict(goal)
        if not targets:
            return None
        return {"targets": targets}

    def attacks(self, plan: Plan, network: str) -> list[tuple[str, SupName]]:
        """Return all SUPs of the targeted sources. Every network is evaluated under all of them."""
        attacks = []
        for source in self.settings["targets"]:
            for name in plan.sup_names(source):
                attacks.append((source, name))
        return attacks

    # ---- per-image errors --------------------------------------------------------------------------------------------

    def goals(self) -> dict[str, Goal]:
        """Return the target disparity of each targeted source."""
        return {source: Goal(**target) for source, target in self.settings["targets"].items()}

    def conditions(self, job: StudyJob) -> list[Condition]:
        """Return, for each target disparity, the conditions for clean images, noise and the SUPs with that target."""
        goal_of = self.goals()
        conditions = []
        for goal in dict.fromkeys(goal_of.values()):
            sups = [sup for sup in job.sups if goal_of[sup.source] == goal]
            for condition in replace(job, sups=sups).clean_noise_and_sups():
                conditions.append(replace(condition, labels={"goal": str(goal)}, goal=goal))
        return conditions

    def measure(self, target: Target, conditions: Sequence[Condition]) -> pd.DataFrame:
        """Compute the per-image errors against the target disparity only."""
        records = super().measure(target, conditions)
        order = ["goal", "source", "size", "epsilon", "seed", "image"]
        return records[records["reference"] == "goal"].sort_values(order, kind="stable", ignore_index=True)

    # ---- tables and figures ------------------------------------------------------------------------------------------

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
