"""The base of the studies that ask why a network fails, under its own SUP and beside controls."""

from typing import Any

from supcore.studies.plans.base import COMMON_KEYS, StudyPlan
from supcore.sup_names import SupName
from supcore.workflow.planning.plan import Plan

SOURCES = COMMON_KEYS["sources"] | {
    "description": "Sources whose strongest SUP is applied to every network. Each network is also evaluated under the "
    "strongest SUP of the source that has the network's name, if there is such a source"
}


class UnderOwnSups(StudyPlan):
    """A study of each network under the strongest SUP of the source with its name, and those of further ``sources``."""

    def attacks(self, plan: Plan, network: str) -> list[tuple[str, SupName]]:
        own = [network] if network in plan.sources else []
        sources = dict.fromkeys([*own, *self.settings.get("sources", [])])
        return [(source, plan.strongest(source)) for source in sources]

    def job_settings(self, network: str) -> dict[str, Any]:
        """The settings without those of other jobs, so that a further network makes no finished job stale."""
        settings = {key: value for key, value in self.settings.items() if key not in COMMON_KEYS}
        if network in settings.pop("stages", {}):
            settings["stages"] = {network: self.settings["stages"][network]}
        return settings
