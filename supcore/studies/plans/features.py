"""The settings, jobs and figures of the study of encoder feature correlations."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

from supcore.studies.plans._under_own_sups import SOURCES, UnderOwnSups
from supcore.studies.plans.base import COMMON_KEYS
from supcore.utils.validation.options import check_names

if TYPE_CHECKING:
    from supcore.workflow.planning.plan import Plan

# Increase this version if the feature measurement of user-defined networks changes. Only their jobs are then rerun.
_VERSION_FOR_MODULES = 2
_MODULES = "_modules"  # internal settings entry that lists the user-defined networks; not a configuration key


class FeaturesPlan(UnderOwnSups):
    """Feature correlations at each encoder stage: between perturbed and clean images, and between the two views."""

    keys = {
        **COMMON_KEYS,
        "sources": SOURCES,
        "stages": {
            "description": "Mapping from a network name to the submodules whose outputs are analyzed, in order of "
            "execution, such as `{mine: [encoder.layer1, encoder]}`. Both views must pass through these"
            " submodules. The library's networks have built-in defaults",
            "type": "object",
            "additionalProperties": {"type": "array", "minItems": 1, "uniqueItems": True, "items": {"type": "string"}},
        },
    }
    caption = (
        "Feature correlation at each encoder stage: between the two views at points that correspond according to the "
        "ground truth, and between perturbed and clean images. Bands are 95 % confidence intervals over images."
    )

    @classmethod
    def settings_in(cls, name: str, plan: Plan) -> Mapping[str, Any] | None:
        """Return the study's settings, plus the names of any networks that are implemented in user code."""
        settings = super().settings_in(name, plan)
        if settings is None:
            return None
        chosen = [network for network in plan.networks if network in settings.get("networks", plan.networks)]
        modules = [network for network in chosen if plan._architecture(network).runs_user_code]
        if not modules:
            return settings
        return {**settings, _MODULES: modules}

    def job_settings(self, network: str) -> dict[str, Any]:
        """Return the settings of one job. For a user-defined network, they include the version of the measurement."""
        settings = super().job_settings(network)
        if network in settings.pop(_MODULES, []):
            settings["version"] = _VERSION_FOR_MODULES
        return settings

    def check(self, plan: Plan) -> None:
        """Check that the networks listed in ``stages`` exist."""
        super().check(plan)
        check_names(f"studies.{self.name}.stages", "name", list(self.settings.get("stages", {})), plan.networks)
