"""The settings, jobs and figures of the study of targeted SUPs."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

from supcore.evaluation.sup_names import SupName
from supcore.studies.plans.base import StudyPlan

if TYPE_CHECKING:
    from supcore.workflow.planning.plan import Plan


class TargetedPlan(StudyPlan):
    """Percentage of pixels at which targeted SUPs reach their target disparity.

    A SUP source is targeted if it has the key ``target``. The study runs if such a source exists, and has no keys.
    """

    keys = {}
    caption = (
        "Percentage of pixels within 3 px of the target disparity on clean images, under random noise and under "
        "targeted SUPs, with one panel per target, size and epsilon. Error bars are 95 % confidence intervals over "
        "images."
    )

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
