"""The study of per-image attacks, which compares them with SUPs."""

from __future__ import annotations

import math
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import partial
from typing import TYPE_CHECKING, Any, get_args

from supcore import reporting
from supcore.attack.options import PER_IMAGE_ATTACKS, Goal, Norm, PerImageOptions, per_image_options
from supcore.errors import SupError
from supcore.evaluation.columns import CLEAN, SOURCE, PaperCell
from supcore.evaluation.display_names import display_name, ordered
from supcore.evaluation.sup_names import SupName, epsilon_text
from supcore.reporting.reproduction.published import PublishedResults
from supcore.studies.base import Study
from supcore.studies.study_plan import COMMON_KEYS, Drawing
from supcore.utils.imports import LazyModule
from supcore.utils.validation.limits import MOST_STEPS
from supcore.utils.validation.options import check_names

if TYPE_CHECKING:
    import pandas as pd
    from matplotlib.figure import Figure

    from supcore.attack import PerImageAttack
    from supcore.evaluation.conditions import Batch, Condition, Perturb, Views
    from supcore.evaluation.predictions import Target
    from supcore.evaluation.study_job import StudyJob
    from supcore.plan.plan import Plan
else:
    pd = LazyModule("pandas")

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


class PerImage(Study):
    """Per-image attacks, each optimized on one network and evaluated on all networks.

    With snapshots, the results contain the additional column ``steps``. For targeted attacks, errors are measured
    against the target disparity, and the results include the percentage of pixels that reach it.

    The column ``attack`` names the attack, and ``source`` the network that it was optimized on.
    """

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
            "maximum": MOST_STEPS,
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
    labels: tuple[str, ...] = ("attack",)

    def __init__(self, name: str, settings: Mapping[str, Any]) -> None:
        super().__init__(name, settings)
        if "snapshots" in settings:
            self.labels = ("attack", "steps")
        if self.goal is not None:
            self.measures = ("success", "d1", "epe")
            self.reference = "goal"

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

    def _epsilons(self, plan: Plan) -> list[float]:
        """Return the epsilons of the attacks; by default those of the SUPs."""
        return list(self.settings.get("epsilons", plan.config["sups"]["epsilons"]))

    # ---- per-image errors --------------------------------------------------------------------------------------------

    def conditions(self, job: StudyJob) -> list[Condition]:
        """Return one condition for each attack, epsilon and measured step."""
        from supcore.attack import PerImageAttack
        from supcore.evaluation.conditions import Condition
        from supcore.utils.runtime.seeding import derived_seed

        attacked_network = job.attacked()
        against_truth = self.settings["target"] == "ground_truth"
        conditions = self._clean_images(job)
        for name in self.attacks_on(job.network):
            for bound in self.settings.get("epsilons", job.epsilons):
                epsilon = epsilon_text(bound)
                seed = derived_seed(job.seed, "per-image", name, epsilon)
                attack = PerImageAttack(attacked_network, float(epsilon), self.options(name), seed, self.goal)
                changes = per_image_snapshots(attack, self.measured_steps(name), against_truth=against_truth)
                for step, perturb in changes.items():
                    labels = self._labels(name, step)
                    conditions.append(Condition(job.network, "full", epsilon, "0", perturb, labels, self.goal))
        return conditions

    def _clean_images(self, job: StudyJob) -> list[Condition]:
        """Return the clean baseline condition of a targeted attack. Only the first source's job evaluates it."""
        from supcore.evaluation.conditions import Condition

        if self.goal is None or job.network != self.settings["sources"][0]:
            return []
        return [Condition(CLEAN, labels=self._labels(CLEAN, 0), goal=self.goal)]

    def _labels(self, attack: str, step: int) -> dict[str, str]:
        """Return the values of the :attr:`labels` columns for one attack and step."""
        labels = {"attack": attack}
        if "steps" in self.labels:
            labels["steps"] = str(step)
        return labels

    def measure(self, target: Target, conditions: Sequence[Condition]) -> pd.DataFrame:
        """Compute one network's per-image errors. For targeted attacks, keep only the errors against the target."""
        records = super().measure(target, conditions)
        if self.goal is None:
            return records
        return records[records["reference"] == "goal"]

    # ---- table -------------------------------------------------------------------------------------------------------

    def finish(self, table: pd.DataFrame) -> pd.DataFrame:
        """Order the attacks as in the configuration."""
        order = [CLEAN, *self.settings["attacks"]]
        return table.sort_values(
            "attack", key=lambda attacks: attacks.map(order.index), kind="stable", ignore_index=True
        )

    def shown(
        self, table: pd.DataFrame, tables: Mapping[str, pd.DataFrame], published: PublishedResults
    ) -> pd.DataFrame:
        """Combine the final per-image errors with the SUP errors or, for targeted attacks, with the clean errors.

        With snapshots, the errors at each measured step are appended. Only these rows have a value in ``steps``.
        """
        averaged = super().shown(table, tables, published)
        is_clean = averaged["attack"] == CLEAN
        attacks = averaged[~is_clean]
        others = tables["transfer"] if self.goal is None else averaged[is_clean]
        if "steps" not in self.labels:
            return beside_universal(attacks, others)
        is_end = attacks["steps"] == attacks.groupby("attack")["steps"].transform("max")
        ends = beside_universal(attacks[is_end].drop(columns="steps"), others.drop(columns="steps", errors="ignore"))
        return pd.concat([ends, attacks], ignore_index=True)

    def matrices(self, shown: pd.DataFrame) -> Iterator[reporting.Matrix]:
        """Yield one table of errors by attack and network for each dataset, reference, attacked network and epsilon.

        With snapshots, also yield tables of the attacked network's errors by step and attack.
        """
        compared = "per-image and universal attacks" if self.goal is None else f"attacks targeting {self.goal}"
        layout = reporting.TableLayout("attack", "target", ("attack", "network"), reporting.HIGHEST_IN_COLUMN)
        for (_, _, source, epsilon), rows in reporting.groups(_ends(shown), SOURCE):
            bound = epsilon_text(epsilon)
            caption = f"{compared} on {display_name(source)}, {self._bound(epsilon)}"
            yield reporting.arrange(rows, layout, f"per-image-{source}-{bound}", caption, self._metric)

        layout = reporting.TableLayout("steps", "attack", ("steps", "attack"), reporting.HIGHEST_IN_COLUMN)
        for (_, _, source, epsilon), rows in reporting.groups(_over_steps(shown), SOURCE):
            rows = rows.sort_values("steps", kind="stable").astype({"steps": "int64"}).astype({"steps": str})
            caption = f"per-image attacks on {display_name(source)} by number of steps, {self._bound(epsilon)}"
            name = f"per-image-steps-{source}-{epsilon_text(epsilon)}"
            yield reporting.arrange(rows, layout, name, caption, self._metric)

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

    def draw(self, shown: pd.DataFrame, tables: Mapping[str, pd.DataFrame], **options: Any) -> Figure:
        """Plot the final errors of the attacks, or the error at each step if the option ``over_steps`` is set."""
        over_steps = options.pop("over_steps", False)
        rows = _over_steps(shown) if over_steps else _ends(shown)
        return super().draw(rows, tables, **options)

    def figure(self, shown: pd.DataFrame, tables: Mapping[str, pd.DataFrame]) -> Figure:
        """Draw one panel per attacked network and epsilon: bars by attack and network, or curves over the steps."""
        norm = " (L2)" if self._is_l2 else ""
        panels = {}
        for (source, epsilon), rows in reporting.groups(shown, ["source", "epsilon"]):
            panels[f"optimized on {display_name(source)}\nε = {epsilon_text(epsilon)}{norm}"] = rows
        attacks = reporting.distinct(shown, "attack")
        if "steps" in shown:
            return self._curves(panels, attacks, display_name(shown["dataset"].iloc[0]))
        networks = ordered(shown["target"])
        return reporting.bars.grouped_bars(panels, ("attack", attacks), ("target", networks), metric=self._metric)

    def _curves(self, panels: Mapping[str, pd.DataFrame], attacks: Sequence[str], title: str) -> Figure:
        """Plot the error against the number of steps, with one line per attack."""
        lines = {}
        for name, rows in panels.items():
            lines[name] = {display_name(attack): rows[rows["attack"] == attack] for attack in attacks}
        return reporting.curves.line_panels(lines, map(display_name, attacks), title, x="steps", metric=self._metric)

    # ---- caption text ------------------------------------------------------------------------------------------------

    @property
    def _metric(self) -> str:
        """The metric that tables and figures show."""
        return "d1" if self.goal is None else "success"

    @property
    def _is_l2(self) -> bool:
        """Whether epsilon bounds the root mean square of the changes, instead of the largest change."""
        return self.settings.get("norm") == "l2"

    def _bound(self, epsilon: float) -> str:
        """Describe the perturbation bound of an attack for a caption."""
        bound = f"epsilon {epsilon_text(epsilon)}"
        if self._is_l2:
            return f"{bound}, which bounds the root mean square of a per-image attack"
        return bound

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

    def paper_rows(self, table: pd.DataFrame) -> pd.DataFrame:
        """Return the rows of the per-image attack that the paper most likely used."""
        is_published = (table["attack"] == PUBLISHED_ATTACK) & self.is_published
        return table[is_published].assign(condition="per_image", size="")


def per_image(attack: PerImageAttack, *, against_truth: bool) -> Perturb:
    """Return a function that attacks each pair, maximizing the error against ground truth or the clean prediction.

    The attacked images are cached in memory, so that they can be reused for other networks.
    """
    last = attack.options.steps
    return per_image_snapshots(attack, [last], against_truth=against_truth)[last]


def per_image_snapshots(attack: PerImageAttack, steps: Sequence[int], *, against_truth: bool) -> dict[int, Perturb]:
    """Like :func:`per_image`, but return one function per step in ``steps``. Each pair is attacked only once."""
    attacked: dict[tuple[int, ...], dict[int, Views]] = {}

    def apply(batch: Batch, step: int) -> Views:
        images = tuple(batch.images)
        if images not in attacked:
            truth = batch.truth if against_truth else None
            attacked[images] = attack.snapshots(steps, batch.left, batch.right, images, truth)
        return attacked[images][step]

    return {step: partial(apply, step=step) for step in steps}


def _ends(shown: pd.DataFrame) -> pd.DataFrame:
    """Select the rows with the final errors of the attacks, see :meth:`PerImage.shown`."""
    if "steps" not in shown:
        return shown
    return shown[shown["steps"].isna()].drop(columns="steps")


def _over_steps(shown: pd.DataFrame) -> pd.DataFrame:
    """Select the rows with the white-box errors at each measured attack step."""
    if "steps" not in shown:
        return shown.iloc[:0]
    return shown[shown["steps"].notna() & (shown["source"] == shown["target"])]


def beside_universal(table: pd.DataFrame, transfer: pd.DataFrame) -> pd.DataFrame:
    """Combine the rows of per-image attacks with those of clean images and of SUPs with equal source and epsilon.

    Args:
        table: the rows of the per-image attacks.
        transfer: the transfer table, or other rows with clean images.

    Returns:
        The combined rows. The column ``attack`` describes the perturbation that was applied to the images.
    """
    transfer = reporting.average_seeds(transfer)
    parts = []
    for (dataset, reference, source, epsilon), rows in reporting.groups(table, SOURCE):
        comparable = transfer[
            (transfer["dataset"] == dataset)
            & (transfer["reference"] == reference)
            & transfer["target"].isin(rows["target"])
        ]
        clean = comparable[comparable["source"] == CLEAN]
        sups = comparable[(comparable["source"] == source) & (comparable["epsilon"] == epsilon)]

        # Give the clean rows the attacks' source and epsilon, because tables and panels are grouped by both.
        parts.append(clean.assign(attack=CLEAN, source=source, epsilon=epsilon))
        parts.append(sups.assign(attack="SUP, " + sups["size"].map(display_name)))
        parts.append(rows.assign(attack="per image, " + rows["attack"].map(display_name)))
    if not parts:
        return table
    return pd.concat(parts, ignore_index=True)
