"""The settings and the figure of the study of transfer across datasets."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

from supcore.studies.plans.base import COMMON_KEYS, Drawing, StudyPlan

if TYPE_CHECKING:
    from supcore.workflow.planning.plan import Plan


class AcrossDatasetsPlan(StudyPlan):
    """Errors of each network on each dataset under white-box SUPs, by the dataset used to optimize the SUPs.

    The study is computed from the transfer table.
    """

    keys = {
        "sources": COMMON_KEYS["sources"]
        | {
            "description": "Sources to compare. The default is all sources. Only untargeted, gradient-based sources "
            "that attack a single network are used. If several of them share a network and a training dataset, the "
            "first one is used"
        }
    }
    evaluates = False
    reads = ("transfer",)
    caption = (
        "D1 (%) of each network (column) under its white-box SUPs, by the dataset on which the SUPs were optimized "
        "(row). Each panel shows one evaluation dataset."
    )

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
