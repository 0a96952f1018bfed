"""The settings, jobs and figures of the study of sampling efficiency."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING

from supcore.errors import SupError
from supcore.evaluation.columns import PaperCell
from supcore.evaluation.sup_names import SupName
from supcore.studies.plans.base import COMMON_KEYS, StudyPlan

if TYPE_CHECKING:
    from supcore.workflow.planning.plan import Plan


class SamplingEfficiencyPlan(StudyPlan):
    """Errors under a SUP as a function of the number of training samples used to optimize it."""

    keys = {
        "datasets": COMMON_KEYS["datasets"],
        "sources": COMMON_KEYS["sources"],
        "networks": {
            **COMMON_KEYS["networks"],
            "description": "Networks to evaluate under the SUPs of all listed sources. By default, each network is "
            "evaluated only under the listed sources that attack that network alone",
        },
        "all_seeds": {
            "type": "boolean",
            "description": "If `true`, the strongest SUP of each source is evaluated for every seed, not only for the "
            "first",
        },
    }
    required = ("sources",)
    attack_file = "snapshots.safetensors"
    caption = (
        "D1 (%) of each network under SUPs as a function of the number of training samples. Bands are 95 % confidence "
        "intervals over images. Dashed lines with open markers are the published values."
    )

    def check(self, plan: Plan) -> None:
        super().check(plan)
        for source in self.settings["sources"]:
            if not plan.source(source).snapshots:
                key = f"studies.{self.name}.sources"
                raise SupError(f"config key {key}: {source} saves no snapshots; list their steps in sups.snapshots")

    def jobs(self, plan: Plan, dataset: str) -> list[str]:
        """Return the networks that are evaluated under at least one SUP."""
        return [network for network in self.networks(plan, dataset) if self.attacks(plan, network)]

    def attacks(self, plan: Plan, network: str) -> list[tuple[str, SupName]]:
        """Return the SUPs optimized on this network alone, or the SUPs of all sources if ``networks`` is set."""
        attacks = []
        for source, strongest in super().attacks(plan, network):
            if "networks" not in self.settings and plan.source(source).networks != (network,):
                continue
            for name in plan.sup_names(source):
                is_other_seed = (name.size, name.epsilon) == (strongest.size, strongest.epsilon)
                if name == strongest or (is_other_seed and self.settings.get("all_seeds")):
                    attacks.append((source, name))
        return attacks

    def looks(self, plan: Plan, network: str) -> int:
        """Return the number of predictions per pair: one for each snapshot of each SUP."""
        return sum(len(plan.source(source).snapshots) for source, _ in self.attacks(plan, network))

    def paper_cells(self, plan: Plan, dataset: str, network: str) -> Iterable[PaperCell]:
        for source, name in self.attacks(plan, network):
            batch = plan.source(source).attack["batch"]
            for step in plan.source(source).snapshots:
                condition = f"{step * batch} training samples"
                yield PaperCell(condition, dataset, network, source, name.size, name.epsilon)
