"""The settings of the ranking study, which prints one row per network."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

from supcore.studies.plans.base import StudyPlan
from supcore.studies.plans.transfer import TransferPlan

if TYPE_CHECKING:
    from supcore.workflow.planning.plan import Plan


class RankingPlan(StudyPlan):
    """One row per network, ranked by its error under the strongest perturbation of the run.

    The study is computed from the transfer table. Every configuration includes it, and it has no keys and no figures.
    """

    keys = {}
    evaluates = False
    reads = ("transfer",)
    category = "Transfer"
    table_labels = {"figure": "ranking (Markdown)"}

    @classmethod
    def settings_in(cls, name: str, plan: Plan) -> Mapping[str, Any] | None:
        """Return the settings of the transfer study, which describe the same run."""
        return TransferPlan.settings_in(name, plan)

    def drawn(self, plan: Plan) -> list[str]:
        return []
