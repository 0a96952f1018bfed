"""The settings, jobs and figures of the study of robust network designs."""

from __future__ import annotations

from typing import TYPE_CHECKING

from supcore.errors import SupError
from supcore.studies.plans.base import StudyPlan
from supcore.utils.validation.options import check_names

if TYPE_CHECKING:
    from supcore.workflow.planning.plan import Plan


class RobustDesignPlan(StudyPlan):
    """Errors of network designs on clean images and under noise, white-box and transferred SUPs.

    The study is computed from the transfer table.
    """

    keys = {
        "designs": {
            "description": "Mapping from the name of each design to a list of networks of that design, trained with "
            "different seeds. Set an entry to `null` to remove the design",
            "type": "object",
            "minProperties": 1,
            "propertyNames": {"$ref": "#/$defs/name"},
            "additionalProperties": {"$ref": "#/$defs/names"},
        },
        "control": {
            "description": "Name of a design whose SUPs are reported in additional `control` rows. These rows contain "
            "the errors that its SUPs cause on the other designs, and on its own networks from other "
            "training runs. Another design resists these SUPs only if its error is lower than that of "
            "the control design",
            "type": "string",
        },
        "paired": {
            "description": "Set to `true` if the networks at the same position in each design's list share a training "
            "seed. `contrasts.csv` then compares each design with every design listed before it",
            "type": "boolean",
        },
    }
    required = ("designs",)
    evaluates = False
    reads = ("transfer",)
    caption = (
        "D1 (%) of each network design on clean images, under random noise, under white-box SUPs and under SUPs "
        "transferred from other designs. Bars are means over training seeds with 95 % Student's t intervals. Rings "
        "mark individual networks."
    )
    resists = True

    def check(self, plan: Plan) -> None:
        for networks in self.settings["designs"].values():
            check_names(f"studies.{self.name}.designs", "name", networks, plan.networks)
        if self.settings.get("paired") and len({len(networks) for networks in self.settings["designs"].values()}) > 1:
            raise SupError(f"config key studies.{self.name}.paired: all designs must have the same number of networks")
        if "control" in self.settings:
            check_names(f"studies.{self.name}.control", "design", [self.settings["control"]], self.settings["designs"])

    def drawn(self, plan: Plan) -> list[str]:
        """Return the datasets on which at least one network of the compared designs is evaluated."""
        networks: set[str] = set()
        networks.update(*self.settings["designs"].values())
        return [dataset for dataset in plan.transfer_datasets if networks & set(plan.targets(dataset))]
