"""The settings, jobs and figures of the study of image corruptions."""

from collections.abc import Iterable

from supcore.checking.options import check_names
from supcore.errors import SupError
from supcore.evaluation.columns import NO_CORRUPTION, PaperCell
from supcore.imports import is_import_path
from supcore.studies.plans.base import COMMON_KEYS, StudyPlan
from supcore.workflow.planning.plan import Plan

# supcore.corruptions is imported where it is needed: it loads SciPy, and most runs have no study of corruptions.

# The word `registry` in the keys below is our own: a value must be a name that the library has there.
_SEVERITIES = {"type": "array", "uniqueItems": True, "items": {"type": "integer", "minimum": 1}}


class CorruptionsPlan(StudyPlan):
    """Errors under image corruptions, and their change from clean images in percent."""

    keys = {
        **COMMON_KEYS,
        "corruptions": {
            "description": "a group (published: the paper's nine; release: the ten of its code; common: ImageNet-C's "
            "fifteen; sensor: five faults of a sensor; sensor_waves: its interference at 29 frequencies) or a list of "
            "names; gaussian_k9_s2.5 is a Gaussian blur with a 9×9 kernel and sigma 2.5, and sensor_ripple_y8_x32 a "
            "wave with periods of 8 px down and 32 px across",
            "oneOf": [
                {"type": "string", "registry": "corruption groups"},
                {"type": "array", "minItems": 1, "uniqueItems": True, "items": {"registry": "corruptions"}},
            ],
        },
        "severities": {
            "description": "a list of severities, from 1, or one list per corruption; a corruption skips those that it "
            "does not have. [] takes the default severity of each, which is the paper's if it has the corruption",
            "oneOf": [
                _SEVERITIES,
                {"type": "object", "propertyNames": {"registry": "corruptions"}, "additionalProperties": _SEVERITIES},
            ],
            "default": [],
        },
        "shared_draws": {
            "description": "use the same random numbers for both views; the paper draws them independently",
            "type": "boolean",
            "default": False,
        },
        "draws": {
            "description": "average the errors of each image over so many draws of the random numbers; by default 1",
            "type": "integer",
            "minimum": 1,
        },
        "baseline": {
            "description": "network that corruption errors (mCE) are relative to; by default the first",
            "type": "string",
        },
    }
    required = ("corruptions",)
    caption = (
        "Image corruptions, one bar per network: change of D1 and EPE from clean images (%), then D1 under noise and "
        "SUPs with 95 % intervals over images. Diamonds are the published changes."
    )
    resists = True

    def chosen(self) -> list[tuple[str, int]]:
        """Every chosen corruption with each of its severities; before them, no corruption with severity 0."""
        from supcore.corruptions import chosen_corruptions, find_corruption

        chosen = [(NO_CORRUPTION, 0)]
        given = self.settings["severities"]
        for name in chosen_corruptions(self.settings["corruptions"]):
            corruption = find_corruption(name)
            severities = given.get(name, []) if isinstance(given, dict) else given
            if not severities:
                severities = [corruption.default_severity]
            for severity in severities:
                if 1 <= severity <= len(corruption.severities):
                    chosen.append((name, severity))
        return chosen

    def check(self, plan: Plan) -> None:
        """Check that the corruptions exist, and that the baseline is evaluated on every data set."""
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
        if isinstance(names, str):  # a group of the library's corruptions
            return []
        return [name for name in names if is_import_path(name)]

    def looks(self, plan: Plan, network: str) -> int:
        """One prediction for clean images and one for every attack, each with every corruption and without."""
        conditions = 1 + super().looks(plan, network)
        noises = super().looks(plan, network) - len(self.attacks(plan, network))
        redrawn = (conditions if is_random(name) else noises for name, _ in self.chosen())
        further_draws = int(self.settings.get("draws", 1)) - 1
        first_draw = conditions * len(self.chosen()) - 1  # the clean predictions are read from their file
        return first_draw + (further_draws and further_draws * sum(redrawn))

    def paper_cells(self, plan: Plan, dataset: str, network: str) -> Iterable[PaperCell]:
        published = published_conditions()
        for corruption in self.chosen():
            if corruption in published:
                yield PaperCell(published[corruption], dataset, network)


def is_random(corruption: str) -> bool:
    """Whether another draw gives other images."""
    from supcore.corruptions import find_corruption

    return corruption != NO_CORRUPTION and find_corruption(corruption).random


def published_conditions() -> dict[tuple[str, int], str]:
    """What the paper's numbers are called, by corruption and severity."""
    from supcore.corruptions import CORRUPTIONS, GROUPS

    conditions = {}
    for name in GROUPS["published"]:
        severity = CORRUPTIONS[name].default_severity
        published_name = "gaussian_blur" if name == "gaussian" else name
        conditions[name, severity] = f"corruption {published_name}"
    return conditions
