"""The settings, jobs and figures of the study of image corruptions."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from supcore.corruptions._rig_faults import is_rig
from supcore.errors import SupError
from supcore.evaluation.columns import NO_CORRUPTION, PaperCell
from supcore.studies.plans.base import COMMON_KEYS, Drawing, StudyPlan
from supcore.utils.imports import is_import_path
from supcore.utils.runtime.stage_versions import VERSIONS
from supcore.utils.validation.options import check_names

if TYPE_CHECKING:
    from supcore.workflow.planning.plan import Plan

# supcore.corruptions is imported where it is needed: it loads SciPy, and most runs have no study of corruptions.

# `registry` is a custom schema keyword: the value must be a name in the specified registry of the library.
_NAME = {"registry": "corruptions and groups"}
_SEVERITIES = {"type": "array", "uniqueItems": True, "items": {"type": "integer", "minimum": 1}}


class CorruptionsPlan(StudyPlan):
    """Errors under image corruptions, and their percentage change relative to the clean errors."""

    keys = {
        **COMMON_KEYS,
        "corruptions": {
            "description": "Name of a group of corruptions, or a list of corruptions and groups. The groups are "
            "`published` (the nine in the paper), `release` (the ten in the paper's code), `common` (the fifteen of "
            "ImageNet-C), `sensor` (five sensor faults), `sensor_waves` (sensor interference at 29 frequencies) and "
            "`rig` (five faults of the right camera). Some names can include parameters: `gaussian_k9_s2.5` is a "
            "Gaussian blur with a 9×9 kernel and sigma 2.5, `sensor_ripple_y8_x32` is a wave with a vertical period "
            "of 8 px and a horizontal period of 32 px, and `rig_offset_down_0.75` shifts the right image down by "
            "0.75 px",
            "oneOf": [
                {"type": "string", "registry": "corruption groups"},
                {"type": "array", "minItems": 1, "uniqueItems": True, "items": _NAME},
            ],
        },
        "severities": {
            "description": "List of severity levels, numbered from 1, or a mapping from names of corruptions or groups "
            "to such lists. Levels that a corruption does not define are skipped. `[]` selects all levels of the `rig` "
            "faults, and the default severity of every other corruption, which is the paper's severity for the "
            "corruptions that the paper uses",
            "oneOf": [
                _SEVERITIES,
                {"type": "object", "propertyNames": _NAME, "additionalProperties": _SEVERITIES},
            ],
            "default": [],
        },
        "shared_draws": {
            "description": "If `true`, random corruptions use the same random numbers for both views. The paper draws "
            "them independently",
            "type": "boolean",
            "default": False,
        },
        "draws": {
            "description": "Number of random draws over which the errors of each image are averaged. The default is 1",
            "type": "integer",
            "minimum": 1,
        },
        "tolerance": {
            "description": "Largest increase of D1, in percentage points, at which a network still tolerates a `rig` "
            "fault. The default is 1",
            "type": "number",
            "minimum": 0,
            "maximum": 100,
        },
        "baseline": {
            "description": "Baseline network by whose errors the mean corruption error (mCE) is normalized. The "
            "default is the first network in the study's table",
            "type": "string",
        },
    }
    required = ("corruptions",)
    caption = (
        "Errors under image corruptions, with one bar per network. The first two panels show D1 and EPE without an "
        "attack. Their axes state whether a bar is the error itself, or its change relative to clean images (%). Any "
        "other panels show D1 under random noise and SUPs. Error bars are 95 % confidence intervals over images, and "
        "diamonds mark published values."
    )
    resists = True

    def figures(self, plan: Plan) -> dict[str, Drawing]:
        """Declare one figure per dataset. The caption states whether its bars average several severities."""
        names = [name for name, _ in self.chosen()]
        figures = super().figures(plan)
        if len(set(names)) == len(names) or isinstance(self.settings.get("severities"), dict):
            return figures
        caption = f"{self.caption} Each bar is the mean over the severities of its corruption."
        return {name: replace(drawing, caption=caption) for name, drawing in figures.items()}

    def chosen(self) -> list[tuple[str, int]]:
        """Return each selected (corruption, severity) pair, preceded by the uncorrupted case with severity 0."""
        from supcore.corruptions import chosen_corruptions, find_corruption
        from supcore.corruptions.registry import _default_severities

        chosen = [(NO_CORRUPTION, 0)]
        for name in chosen_corruptions(self.settings["corruptions"]):
            corruption = find_corruption(name)
            for severity in self._given_severities(name) or _default_severities(name):
                if 1 <= severity <= len(corruption.severities):
                    chosen.append((name, severity))
        return chosen

    def _given_severities(self, name: str) -> list[int]:
        """Return the severities that the settings list for a corruption, or else for a group that contains it."""
        from supcore.corruptions import GROUPS

        given = self.settings.get("severities", ())
        if not isinstance(given, dict):
            return list(given)
        groups = [group for group in sorted(given) if name in GROUPS.get(group, ())]
        for key in (name, *groups):
            if key in given:
                return list(given[key])
        return []

    def job_settings(self, network: str) -> dict[str, Any]:
        """Return the settings without ``tolerance``, so that changing the threshold repeats no evaluation."""
        settings = {key: value for key, value in self.settings.items() if key != "tolerance"}
        if any(is_rig(name) for name, _ in self.chosen()):  # the results of other corruptions do not depend on it
            settings["rig_version"] = VERSIONS["rig"]
        return settings

    def check(self, plan: Plan) -> None:
        """Check that the corruptions exist, and that the baseline is evaluated on every dataset."""
        from supcore.corruptions import chosen_corruptions

        super().check(plan)
        try:
            chosen_corruptions(self.settings["corruptions"])
        except SupError as error:
            raise SupError(f"config key studies.{self.name}.corruptions: {error}") from None
        if "baseline" in self.settings:
            key = f"studies.{self.name}.baseline"
            for dataset in self.drawn(plan):
                check_names(key, f"network on {dataset}", [self.settings["baseline"]], self.networks(plan, dataset))

    def modules(self) -> list[str]:
        names = self.settings["corruptions"]
        if isinstance(names, str):  # a group name refers only to built-in corruptions
            return []
        return [name for name in names if is_import_path(name)]

    def looks(self, plan: Plan, network: str) -> int:
        """Count the predictions per pair: clean and attacked images, with and without each corruption, in all draws."""
        conditions = 1 + super().looks(plan, network)
        noises = super().looks(plan, network) - len(self.attacks(plan, network))
        redrawn = (conditions if is_random(name) else noises for name, _ in self.chosen())
        further_draws = int(self.settings.get("draws", 1)) - 1
        # Subtract the clean prediction, because it is cached.
        first_draw = conditions * len(self.chosen()) - 1
        return first_draw + (further_draws and further_draws * sum(redrawn))

    def paper_cells(self, plan: Plan, dataset: str, network: str) -> Iterable[PaperCell]:
        published = published_conditions()
        for corruption in self.chosen():
            if corruption in published:
                yield PaperCell(published[corruption], dataset, network)


def is_random(corruption: str) -> bool:
    """Return whether a corruption uses random numbers."""
    from supcore.corruptions import find_corruption

    return corruption != NO_CORRUPTION and find_corruption(corruption).random


def published_conditions() -> dict[tuple[str, int], str]:
    """Return the condition name of each published result, keyed by corruption and severity."""
    from supcore.corruptions import CORRUPTIONS, GROUPS

    conditions = {}
    for name in GROUPS["published"]:
        severity = CORRUPTIONS[name].default_severity
        published_name = "gaussian_blur" if name == "gaussian" else name
        conditions[name, severity] = f"corruption {published_name}"
    return conditions
