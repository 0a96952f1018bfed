"""The settings, jobs and figures of the study of features."""

from supcore.checking.options import check_names
from supcore.studies.plans._under_own_sups import SOURCES, UnderOwnSups
from supcore.studies.plans.base import COMMON_KEYS
from supcore.workflow.planning.plan import Plan


class FeaturesPlan(UnderOwnSups):
    """Correlations of features in each stage of an encoder: with the clean ones, and between the views."""

    keys = {
        **COMMON_KEYS,
        "sources": SOURCES,
        "stages": {
            "description": "for a network, the submodules that both views pass through, first to last, such as "
            "`{mine: [encoder.layer1, encoder]}`. The library's networks name their own",
            "type": "object",
            "additionalProperties": {"type": "array", "minItems": 1, "uniqueItems": True, "items": {"type": "string"}},
        },
    }
    caption = (
        "Correlation of features by the stage of the encoder: between the two views at the points that ground truth "
        "matches, and with the features of clean images. Bands are 95 % intervals over images."
    )

    def check(self, plan: Plan) -> None:
        """Check that the networks with stages exist."""
        super().check(plan)
        check_names(f"studies.{self.name}.stages", "name", list(self.settings.get("stages", {})), plan.networks)
