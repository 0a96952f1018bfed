"""The settings, jobs and figures of the study of tile sizes."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING, Any

from supcore.studies.plans.base import StudyPlan

if TYPE_CHECKING:
    from supcore.workflow.planning.plan import Plan


class TileSizesPlan(StudyPlan):
    """Errors under SUPs of small tiles, compared with full-image SUPs.

    The study is computed from the transfer table. It runs whenever a source has SUPs of several sizes, and has no keys.

    """

    keys = {}
    evaluates = False
    reads = ("transfer",)
    caption = (
        "D1 (%) as a function of epsilon under SUPs of several sizes, with one panel per source and attacked network. "
        "Bands are 95 % confidence intervals over images. Dashed lines with open markers are the published values."
    )

    @classmethod
    def settings_in(cls, name: str, plan: Plan) -> Mapping[str, Any] | None:
        """Return empty settings if any source has SUPs of several sizes, or None to skip the study."""
        if not _have_several_sizes(plan, plan.sources):
            return None
        return {}

    def drawn(self, plan: Plan) -> list[str]:
        """Return the datasets on which a network is attacked with SUPs of several sizes."""
        return [dataset for dataset in plan.transfer_datasets if _have_several_sizes(plan, plan.attacking(dataset))]


def _have_several_sizes(plan: Plan, sources: Iterable[str]) -> bool:
    """Return whether one of the sources has SUPs of several sizes."""
    for source in sources:
        sizes = {name.size for name in plan.sup_names(source)}
        if len(sizes) > 1:
            return True
    return False
