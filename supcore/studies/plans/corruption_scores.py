"""The settings of the study that summarizes each network's robustness over all image corruptions."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

from supcore.studies.plans.base import Drawing, StudyPlan
from supcore.studies.plans.corruptions import CorruptionsPlan

if TYPE_CHECKING:
    from supcore.workflow.planning.plan import Plan


class CorruptionScoresPlan(StudyPlan):
    """One number per network for all corruptions: mCE, relative mCE and mean resilience.

    The scores are computed from the table of the corruption study, and are enabled together with that study.
    """

    keys = {}
    evaluates = False
    reads = ("corruptions",)
    table_labels = {"study": "corruptions", "shown": "scores"}

    @classmethod
    def settings_in(cls, name: str, plan: Plan) -> Mapping[str, Any] | None:
        """Return the settings of the corruption study, which also enable this study."""
        return CorruptionsPlan.settings_in("corruptions", plan)

    def check(self, plan: Plan) -> None:
        """Do nothing, because the corruption study already validates the shared settings."""

    def figures(self, plan: Plan) -> dict[str, Drawing]:
        """Return {}, because this study has no figure."""
        return {}
