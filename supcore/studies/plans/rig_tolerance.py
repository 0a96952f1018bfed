"""The settings and figures of the tolerance table, which summarizes the rig faults of the corruption study."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

from supcore.corruptions._rig_faults import DEFAULT_TOLERANCE, is_rig
from supcore.studies.plans.base import StudyPlan
from supcore.studies.plans.corruptions import CorruptionsPlan

if TYPE_CHECKING:
    from supcore.workflow.planning.plan import Plan

_CORRUPTION_STUDY = r"corruptions|supcore\.studies\..*:Corruptions"  # its name, or the import path of its class


class RigTolerancePlan(StudyPlan):
    """The largest fault of the right camera that each network tolerates.

    The table is computed from the table of the corruption study, whenever that study includes a fault of the rig.
    """

    keys = {}
    evaluates = False
    reads = ("corruptions",)
    table_labels = {"study": "corruptions", "shown": "tolerance of rig faults"}
    caption = (
        "D1 (%) of each network as a function of the signed magnitude of five simulated faults of the right camera. "
        "The magnitude 0 is the pair without a fault."
    )

    def __init__(self, name: str, settings: Mapping[str, Any]) -> None:
        super().__init__(name, settings)
        # A configuration may contain corruption studies under other names.
        self.reads = tuple(settings.get("reads", self.reads))  # type: ignore[misc]

    @classmethod
    def settings_in(cls, name: str, plan: Plan) -> Mapping[str, Any] | None:
        """Return the studies with rig faults (``reads``), their ``datasets`` and image sizes, and the ``tolerance``."""
        studies = []
        for study_name, settings in plan.config.get("studies", {}).items():
            is_of_corruptions = re.fullmatch(_CORRUPTION_STUDY, settings.get("study", study_name))
            study = CorruptionsPlan(study_name, settings)
            if is_of_corruptions and _has_rig_faults(study, plan):
                studies.append(study)
        if not studies:
            return None

        sizes: dict[str, list[int]] = {}
        for study in studies:
            sizes |= {dataset: plan.image_size(dataset) for dataset in study.drawn(plan)}
        tolerances = [study.settings["tolerance"] for study in studies if "tolerance" in study.settings]
        tolerance = min(tolerances, default=DEFAULT_TOLERANCE)
        return {
            "reads": [study.name for study in studies],
            "datasets": list(sizes),
            "sizes": sizes,
            "tolerance": tolerance,
        }


def _has_rig_faults(study: CorruptionsPlan, plan: Plan) -> bool:
    study.check(plan)  # the study may come later in the configuration, and not have been checked yet
    return any(is_rig(name) for name, _ in study.chosen())
