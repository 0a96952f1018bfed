"""The settings, jobs and figures of the study of stripes."""

from __future__ import annotations

from typing import TYPE_CHECKING

from supcore.evaluation.sup_names import check_tile
from supcore.studies.plans.base import COMMON_KEYS, StudyPlan

if TYPE_CHECKING:
    from supcore.workflow.planning.plan import Plan

# A shift of the stripes between the two views acts as an apparent disparity. This many shifts are tested, evenly spaced
# over one period.
STEPS = 16


class StripesPlan(StudyPlan):
    """Errors under plain stripes as a function of the apparent disparity of the stripes."""

    keys = {
        "datasets": COMMON_KEYS["datasets"],
        "networks": COMMON_KEYS["networks"],
        "height": {
            "description": "Vertical period of the stripes, in pixels",
            "type": "integer",
            "minimum": 2,
            "default": 8,
        },
        "width": {
            "description": "Horizontal period of the stripes, in pixels. Shifting the stripes by one period leaves "
            "them unchanged, so set this to the largest disparity that the networks predict",
            "type": "integer",
            "minimum": 2,
            "default": 32,
        },
        "epsilons": {
            "$ref": "#/$defs/epsilons",
            "description": "Amplitudes of the stripes, as epsilons. The default is `sups.epsilons`",
        },
    }
    caption = (
        "Effect of plain stripes, with one panel per network. One line shows the percentage of pixels whose predicted "
        "disparity changes by more than 3 px and 5 %. The other shows the percentage of pixels that change this much "
        "and also end up within 3 px of the apparent disparity of the stripes. Bands are 95 % confidence intervals "
        "over images."
    )

    @property
    def size(self) -> str:
        """The size name of a tile that contains one period of the stripes, such as ``tile8x32``."""
        return f"tile{self.settings['height']}x{self.settings['width']}"

    def check(self, plan: Plan) -> None:
        """Check that a whole number of periods fits into the images."""
        super().check(plan)
        check_tile(f"studies.{self.name}", self.size, tuple(plan.config["image_size"]))

    def looks(self, plan: Plan, network: str) -> int:
        return STEPS * len(self.settings.get("epsilons", plan.config["sups"]["epsilons"]))
