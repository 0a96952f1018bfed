"""The study of robust network designs."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING

from supcore import reporting
from supcore.errors import SupError
from supcore.evaluation.columns import CLEAN, GRID, NOISE
from supcore.evaluation.sup_names import epsilon_text
from supcore.studies.base import DerivedStudy
from supcore.utils.imports import LazyModule
from supcore.utils.validation.options import check_names

if TYPE_CHECKING:
    import pandas as pd
    from matplotlib.figure import Figure

    from supcore.plan.plan import Plan
else:
    pd = LazyModule("pandas")

# The columns that identify a row of the table.
_CONDITION = ["dataset", "design", "attack", "size", "epsilon", "reference"]

# The attacks, in the order of the figure. The first two are values of the column `source` of the transfer table.
_ATTACKS = [CLEAN, NOISE, "white_box", "transfer", "control"]


class RobustDesign(DerivedStudy):
    """Errors of network designs on clean images and under noise, white-box and transferred SUPs.

    The study is computed from the transfer table.

    The mean, standard deviation and t interval are computed over the networks of one design, which differ in their
    training seed. Variation between training seeds is larger than variation between images.

    The column ``n_networks`` counts the training runs of each ``design``. ``attack`` is "none", "noise", "white_box",
    "transfer" or "control". In ``contrasts.csv``, the ``verdict`` on two designs is "finding" if there are at least ten
    images and three training runs each, and their clean D1 is within 0.5 points. It does not imply significance, so
    check ``effect_ci_low`` and ``effect_ci_high``.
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
    caption = (
        "D1 (%) of each network design on clean images, under random noise, under white-box SUPs and under SUPs "
        "transferred from other designs. Bars are means over training seeds with 95 % Student's t intervals. Rings "
        "mark individual networks."
    )
    resists = True

    # ---- planning ----------------------------------------------------------------------------------------------------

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

    # ---- tables and figures ------------------------------------------------------------------------------------------

    def derive(self, tables: Mapping[str, pd.DataFrame]) -> pd.DataFrame:
        """Compute the mean, population standard deviation and 95 % t interval (NaN for one network) over networks."""
        from supcore.evaluation.intervals import student_margin

        networks = by_network(tables["transfer"], self.settings["designs"], self.settings.get("control"))
        designs = networks.groupby(_CONDITION, sort=False)
        table = designs.agg(n_networks=("target", "size"), n_images=("n_images", "min"))

        for column in _means(networks):
            metric = column.removesuffix("_mean")
            mean = designs[column].mean()
            half_width = student_margin(designs[column].sem(), table["n_networks"] - 1)
            table[f"{metric}_mean"] = mean
            table[f"{metric}_std"] = designs[column].std(ddof=0)
            table[f"{metric}_ci_low"] = mean - half_width
            table[f"{metric}_ci_high"] = mean + half_width
        return table.reset_index()

    def columns(self) -> list[str]:
        return [*_CONDITION, "n_networks", "n_images", *reporting.summary.statistics()]

    def matrices(self, shown: pd.DataFrame) -> Iterator[reporting.Matrix]:
        """Yield one table of D1 by design and attack for each dataset, reference, size and epsilon."""
        layout = reporting.TableLayout(
            "design", "attack", ("design", "attack"), reporting.LOWEST_IN_COLUMN, units="training seeds"
        )
        table = shown.assign(n_seeds=shown["n_networks"])
        perturbed = table[table["attack"] != CLEAN]
        for (dataset, reference, size, epsilon), _ in reporting.groups(perturbed, GRID):
            rows = table[(table["dataset"] == dataset) & (table["reference"] == reference)]
            rows = reporting.at_attack(rows, size, epsilon, "attack")
            bound = epsilon_text(epsilon)
            caption = f"{size} perturbations, epsilon {bound}"
            yield reporting.arrange(rows, layout, f"designs-{size}-{bound}", caption)

    def figure(self, shown: pd.DataFrame, tables: Mapping[str, pd.DataFrame]) -> Figure:
        """Plot D1 by attack and design, with one panel per size and epsilon and a ring marker for each network."""
        networks = by_network(tables["transfer"], self.settings["designs"], self.settings.get("control"))
        networks = reporting.by_best_reference(networks[networks["dataset"] == shown["dataset"].iloc[0]])

        panels = {}
        rings = {}
        for (size, epsilon), _ in reporting.groups(shown[shown["attack"] != CLEAN], ["size", "epsilon"]):
            title = f"{size} perturbations, ε = {epsilon_text(epsilon)}"
            panels[title] = reporting.at_attack(shown, size, epsilon, "attack")
            rings[title] = reporting.at_attack(networks, size, epsilon, "attack")

        found = set(shown["attack"])
        attacks = [attack for attack in _ATTACKS if attack in found]
        designs = reporting.distinct(shown, "design")
        return reporting.bars.grouped_bars(panels, ("attack", attacks), ("design", designs), rings=rings)


def by_network(
    transfer: pd.DataFrame, designs: Mapping[str, Sequence[str]], control: str | None = None
) -> pd.DataFrame:
    """Return each network's mean errors under its ``white_box`` SUPs and under other designs' SUPs (``transfer``).

    If ``control`` is the name of a design, also return the errors under that design's SUPs, excluding white-box SUPs.
    Any retrained network partly resists the SUPs of another training run, and the control design's rows show by how
    much.
    """
    design_of = {}
    for design, networks in designs.items():
        for network in networks:
            design_of[network] = design

    rows = transfer[transfer["target"].isin(design_of) & (transfer["n_images"] > 0)]
    own_design = rows["target"].map(design_of)
    design_of_source = rows["source"].map(design_of)

    # Clean images and noise keep their names. SUPs of other networks of the same design are neither white-box nor
    # transferred; their rows receive no attack label and are dropped.
    is_white_box = rows["source"] == rows["target"]
    is_transferred = design_of_source.notna() & (design_of_source != own_design)
    attack = rows["source"].where(~reporting.is_attack(rows))
    attack = attack.mask(is_white_box, "white_box").mask(is_transferred, "transfer")
    attacked = rows.assign(design=own_design, attack=attack).dropna(subset="attack")
    if control is not None:
        is_control = (design_of_source == control) & ~is_white_box
        attacked = pd.concat([attacked, rows.assign(design=own_design, attack="control")[is_control]])

    statistics = dict.fromkeys(_means(transfer), "mean")
    statistics["n_images"] = "min"
    return attacked.groupby([*_CONDITION, "target"], sort=False).agg(statistics).reset_index()


def _means(table: pd.DataFrame) -> list[str]:
    """Return the names of the columns that contain the mean of a metric."""
    return [column for column in map(str, table) if column.endswith("_mean")]
