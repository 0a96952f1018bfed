"""The base class of the diagnostic studies, which evaluate each network under its white-box SUP and under controls."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from supcore.evaluation.sup_names import SupName
from supcore.studies.base import Study
from supcore.studies.study_plan import COMMON_KEYS

if TYPE_CHECKING:
    from supcore.plan.plan import Plan

SOURCES = COMMON_KEYS["sources"] | {
    "description": "Sources whose strongest SUP is applied to every network. Each network is also evaluated under the "
    "strongest SUP of the source that has the network's name, if there is such a source"
}


class UnderOwnSups(Study):
    """A study that evaluates each network under its strongest white-box SUP and the SUPs of additional ``sources``."""

    def attacks(self, plan: Plan, network: str) -> list[tuple[str, SupName]]:
        own = [network] if network in plan.sources else []
        sources = dict.fromkeys([*own, *self.settings.get("sources", [])])
        return [(source, plan.strongest(source)) for source in sources]

    def job_settings(self, network: str) -> dict[str, Any]:
        """Return only the settings that affect this job, so that adding a network does not invalidate finished jobs."""
        settings = {key: value for key, value in self.settings.items() if key not in COMMON_KEYS}
        if network in settings.pop("stages", {}):
            settings["stages"] = {network: self.settings["stages"][network]}
        return settings
