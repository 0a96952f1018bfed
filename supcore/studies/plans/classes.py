"""The settings, jobs and figures of the study of semantic classes."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING

from supcore.errors import SupError
from supcore.evaluation.columns import CLASSES, PaperCell
from supcore.studies.plans.base import COMMON_KEYS, StudyPlan

if TYPE_CHECKING:
    from supcore.workflow.planning.plan import Plan

_COUNT = {"type": "integer", "minimum": 1}


class ClassesPlan(StudyPlan):
    """Errors by semantic class, for datasets with class maps."""

    keys = {
        **COMMON_KEYS,
        "datasets": {
            **COMMON_KEYS["datasets"],
            "description": "Datasets to evaluate. They must provide semantic class maps",
        },
        "min_pixels": {
            **_COUNT,
            "default": 25,
            "description": "An image contributes to a class only if it contains at least this many pixels of that "
            "class",
        },
        "min_images": {
            **_COUNT,
            "default": 5,
            "description": "Minimum number of images in which a class must occur to be reported",
        },
        "as_published": {
            "type": "boolean",
            "default": False,
            "description": "If `true`, follow the paper's code. The table then also lists classes that occur in fewer "
            "than `min_images` images. For each network and attack, the figure omits the five classes with the "
            "lowest D1. In this ranking, a class with too few images is assigned a D1 of 0. EPE against the clean "
            "prediction is computed over all pixels of a class, including those where that prediction is 0",
        },
    }
    required = ("datasets",)
    caption = (
        "D1 (%) by semantic class, with one bar per network and one panel per attack. Classes are sorted by mean "
        "error. Error bars are 95 % confidence intervals over images."
    )

    def check(self, plan: Plan) -> None:
        """Check that the study's datasets provide semantic class maps."""
        super().check(plan)
        for dataset in self.settings.get("datasets", []):
            entry = plan.config["datasets"][dataset]
            if entry["layout"] != "synthetic" and "segmentation" not in entry.get("layout_options", {}):
                raise SupError(
                    f"config key studies.{self.name}.datasets: {dataset} has no class maps; set "
                    f"datasets.{dataset}.layout_options.segmentation"
                )

    def paper_cells(self, plan: Plan, dataset: str, network: str) -> Iterable[PaperCell]:
        """Yield one cell per class. The paper does not specify its SUP, so the white-box SUP is assumed."""
        if network in self.settings.get("sources", []):
            for name in CLASSES:
                yield PaperCell(f"class {name}", dataset, network, source="", size="", epsilon="")
