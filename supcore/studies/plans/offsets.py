"""The settings, jobs and figures of the study of the offsets of deformable convolutions."""

from __future__ import annotations

from typing import TYPE_CHECKING

from supcore.studies.plans.base import COMMON_KEYS, StudyPlan

if TYPE_CHECKING:
    from supcore.workflow.planning.plan import Plan


class OffsetsPlan(StudyPlan):
    """Mean length of the sampling offsets of each deformable convolution on clean images."""

    keys = {"datasets": COMMON_KEYS["datasets"], "networks": COMMON_KEYS["networks"]}
    caption = (
        "Mean length of the sampling offsets of each deformable convolution on clean images, in feature-map cells. A "
        "layer with offsets near zero samples the same positions as an ordinary convolution. Bands are 95 % confidence "
        "intervals over images."
    )

    def looks(self, plan: Plan, network: str) -> int:
        return 1
