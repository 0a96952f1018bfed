"""The settings, jobs and figures of the study of per-image attacks."""

from __future__ import annotations

import math
from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING, Any, get_args

from supcore.attack.options import PER_IMAGE_ATTACKS, Goal, Norm, PerImageOptions, per_image_options
from supcore.errors import SupError
from supcore.evaluation.columns import PaperCell
from supcore.evaluation.sup_names import SupName, epsilon_text
from supcore.studies.plans.base import COMMON_KEYS, Drawing, StudyPlan
from supcore.utils.validation.options import check_names

if TYPE_CHECKING:
    from supcore.workflow.planning.plan import Plan

# The paper does not name the per-image attack of the prior work that it cites. FGSM matches the reported errors best.
PUBLISHED_ATTACK = "fgsm"
# Settings that apply only to gradient-based attacks, and not to stripes.
GRADIENT_KEYS = ("steps", "draws", "norm")
# The run time of one gradient step, in forward passes.
PREDICTIONS_OF_A_STEP = 3

_STEPS = (
    "D1 (%) of each attacked network as a function of the number of attack steps, with one panel per network and "
    "epsilon. In the stripe attack, each step tests one pattern. Bands are 95 % confidence intervals over images."
)


class PerImagePlan(StudyPlan):
    """Per-image attacks, each optimized on one network and evaluated on all networks."""

    keys = {
        **COMMON_KEYS,
        "sources": {
            **COMMON_KEYS["sources"],
            "description": "Names of the networks on which the per-image perturbations are optimized. The default is "
            "all networks that are not `target_only`",
        },
        "attacks": {
            "description": "Names of the attacks to run. The paper does not name its per-image attack. The published "
            "per-image errors are compared with the results of `fgsm`",
            "type": "array",
            "minItems": 1,
            "uniqueItems": True,
            "items": {"registry": "per-image attacks"},
        },
        "epsilons": {
            "$ref": "#/$defs/epsilons",
            "description": "Perturbation bounds of the attacks. The default is `sups.epsilons`",
        },
        "steps": {
            "description": "Number of steps of every gradient-based attack except `fgsm`. The default is the published"
            " number, 40. With fewer steps, the step size is increased",
            "type": "integer",
            "minimum": 1,
        },
        "snapshots": {
            "description": "Numbers of steps after which the errors are additionally measured and plotted, to show "
            "whether the attacks have converged",
            "type": "array",
            "minItems": 1,
            "uniqueItems": True,
            "items": {"type": "integer", "minimum": 1},
        },
        "draws": {
            "description": "Number of passes over which each gradient is averaged, such as 5. Use this for randomized "
            "networks. The default is 1",
            "type": "integer",
            "minimum": 1,
        },
        "norm": {
            "description": "Norm that epsilon bounds. `linf` (the default) bounds the change of every pixel value. "
            "`l2` bounds the root mean square of the changes in each view",
            "enum": list(get_args(Norm)),
        },
        "target": {
            "description": "With `ground_truth` or `clean`, the attacks move the prediction away from the ground truth"
            " or from the clean prediction. With `{shift: 5}` or `{scale: 0.5}`, for example, they move"
            " it toward a target disparity, as `target` does for a SUP source",
            "if": {"type": "object"},
            "then": {"$ref": "#/properties/sups/properties/sources/additionalProperties/properties/target"},
            "else": {"enum": ["ground_truth", "clean"]},
            "default": "ground_truth",
        },
    }
    required = ("attacks",)
    reads = ("transfer",)
    caption = (
        "D1 (%) on clean images, under SUPs and under per-image attacks, with one panel per attacked network and "
        "epsilon. Error bars are 95 % confidence intervals over images."
    )

    # ---- settings ----------------------------------------------------------------------------------------------------

    @classmethod
    def settings_in(cls, name: str, plan: Plan) -> Mapping[str, Any] | None:
        """Return the study's settings, plus the names of any attacked networks that provide no gradients.

        Snakemake reruns a study if its settings change. Derived entries are therefore added only where needed, so that
        other finished results remain valid.
        """
        section = super().settings_in(name, plan)
        if section is None or section.get("sources") == []:
            return None
        settings = dict(section)
        settings.setdefault("sources", [network for network in plan.networks if not plan.target_only(network)])
        without_gradients = []
        for network in settings["sources"]:
            if network in plan.networks and plan.target_only(network):
                without_gradients.append(network)
        if without_gradients:
            settings["without_gradients"] = without_gradients
        if "steps" in settings and settings["steps"] <= 40:
            # Stored results without this entry used too small a step size. Adding the entry forces their jobs to rerun.
            settings["step_length"] = "by number"
        return settings

    @property
    def goal(self) -> Goal | None:
        """The target disparity of the attacks, or None for untargeted attacks."""
        target = self.settings.get("target")
        return Goal.of(target) if isinstance(target, Mapping) else None

    def options(self, attack: str) -> PerImageOptions:
        """Return the options of an attack, with the overrides from the study's settings."""
        return per_image_options(
            attack, self.settings.get("steps"), self.settings.get("draws"), self.settings.get("norm")
        )

    def attacks_on(self, network: str) -> list[str]:
        """Return the attacks to run on a network. Gradient-based attacks are skipped if it provides no gradients."""
        names = list(self.settings["attacks"])
        if network in self.settings.get("without_gradients", ()):
            return [name for name in names if PER_IMAGE_ATTACKS[name].stripes]
        return names

    def measured_steps(self, attack: str) -> list[int]:
        """Return the step counts at which an attack is evaluated, ending with its final step.

        With snapshots, each attack is also evaluated at the final steps of shorter attacks, to allow a comparison.
        """
        last = self.options(attack).steps
        if "snapshots" not in self.settings:
            return [last]
        ends = [self.options(name).steps for name in self.settings["attacks"]]
        return sorted({step for step in (*self.settings["snapshots"], *ends) if step <= last})

    # ---- checks ------------------------------------------------------------------------------------------------------

    def check(self, plan: Plan) -> None:
        """Check that the attacked networks exist and have weights for every dataset, and reject unused settings."""
        key = f"studies.{self.name}"
        sources = self.settings["sources"]
        if not sources:
            raise SupError(
                f"config key {key}.sources: all networks are target_only; list the networks to attack, and set "
                f"{key}.attacks to stripes, which need no gradients"
            )
        check_names(f"{key}.datasets", "name", self.settings.get("datasets", []), plan.evaluated)
        check_names(f"{key}.networks", "name", self.settings.get("networks", []), plan.networks)
        check_names(f"{key}.sources", "network", sources, plan.networks)
        for dataset in self.datasets(plan):
            for network in sources:
                plan.evaluation_weights(dataset, network)  # raises if the network has no weights for the dataset

        for network in sources:
            if not self.attacks_on(network):
                raise SupError(
                    f"config key {key}.sources: network {network} is target_only; set {key}.attacks to stripes, "
                    "which need no gradients"
                )
        self._check_stripes(key)
        self._check_snapshots(key)

    def _check_stripes(self, key: str) -> None:
        """Reject a target disparity for stripe attacks, and gradient settings if all attacks are stripe attacks."""
        striped = [name for name in self.settings["attacks"] if PER_IMAGE_ATTACKS[name].stripes]
        if not striped:
            return
        if self.goal is not None:
            raise SupError(f"config key {key}.target: stripes cannot be targeted; remove them from {key}.attacks")
        if len(striped) < len(self.settings["attacks"]):
            return
        for name in GRADIENT_KEYS:
            if name in self.settings:
                raise SupError(f"config key {key}.{name}: applies only to gradient attacks; remove it or add one")

    def _check_snapshots(self, key: str) -> None:
        """Check that no snapshot step exceeds the length of the longest attack."""
        most_steps = max(self.options(name).steps for name in self.settings["attacks"])
        for step in self.settings.get("snapshots", ()):
            if step > most_steps:
                raise SupError(f"config key {key}.snapshots: no attack runs for {step} steps; use at most {most_steps}")

    # ---- evaluation jobs ---------------------------------------------------------------------------------------------

    def jobs(self, plan: Plan, dataset: str) -> list[str]:
        """Return one job per attacked network, because an attack costs more than evaluating all networks under it."""
        if not self.networks(plan, dataset):
            return []
        return list(self.settings["sources"])

    def evaluated_by(self, plan: Plan, dataset: str, network: str) -> list[str]:
        return self.networks(plan, dataset)

    def attacks(self, plan: Plan, network: str) -> list[tuple[str, SupName]]:
        """Return no SUPs, because the jobs compute their own per-image perturbations."""
        return []

    def looks(self, plan: Plan, network: str) -> int:
        looks = 0
        for name in self.attacks_on(network):
            looks += len(self.measured_steps(name))
        return looks * len(self._epsilons(plan))

    def gradients(self, plan: Plan) -> int:
        """Return the gradient steps per pair. Stripe searches are converted to gradient steps of equal run time."""
        steps = 0
        for name in self.settings["attacks"]:
            attack = self.options(name)
            if attack.stripes:
                steps += math.ceil(attack.steps / PREDICTIONS_OF_A_STEP)
            else:
                steps += attack.steps * attack.restarts * attack.draws
        return steps * len(self._epsilons(plan))

    # ---- figures -----------------------------------------------------------------------------------------------------

    def figures(self, plan: Plan) -> dict[str, Drawing]:
        """Declare a bar plot per dataset and, with snapshots, a plot of the white-box error against the steps."""
        figures = super().figures(plan)
        if "snapshots" not in self.settings:
            return figures
        for dataset in self.drawn(plan):
            if set(self.settings["sources"]) & set(self.networks(plan, dataset)):
                figures[f"{self.name}_steps_{dataset}"] = Drawing(
                    caption=_STEPS,
                    labels={"study": self.name, "shown": f"{dataset}, by attack step"},
                    options={"dataset": dataset, "over_steps": True},
                )
        return figures

    # ---- published numbers -------------------------------------------------------------------------------------------

    @property
    def is_published(self) -> bool:
        """Whether the settings match the published per-image results: untargeted attacks with an L∞ bound."""
        return self.settings.get("norm", "linf") == "linf" and self.goal is None

    def paper_cells(self, plan: Plan, dataset: str, network: str) -> Iterable[PaperCell]:
        if PUBLISHED_ATTACK not in self.settings["attacks"] or not self.is_published:
            return
        for source in self.settings["sources"]:
            for epsilon in self._epsilons(plan):
                yield PaperCell("per_image", dataset, network, source, size="", epsilon=epsilon_text(epsilon))

    def _epsilons(self, plan: Plan) -> list[float]:
        """Return the epsilons of the attacks; by default those of the SUPs."""
        return list(self.settings.get("epsilons", plan.config["sups"]["epsilons"]))
