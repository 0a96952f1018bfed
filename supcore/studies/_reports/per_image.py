"""The tables and figures of the study of per-image attacks."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any

import pandas as pd

from supcore import reporting
from supcore.evaluation.columns import CLEAN, SOURCE
from supcore.evaluation.display_names import display_name, ordered
from supcore.evaluation.sup_names import epsilon_text
from supcore.reporting.reproduction.published import PublishedResults
from supcore.studies.base import Study
from supcore.studies.plans.per_image import PUBLISHED_ATTACK, PerImagePlan

if TYPE_CHECKING:  # import Matplotlib only for type checking, because writing tables does not need it
    from matplotlib.figure import Figure


class PerImageReport(PerImagePlan, Study):
    """The part of :class:`supcore.studies.per_image.PerImage` that needs no PyTorch."""

    labels: tuple[str, ...] = ("attack",)

    def __init__(self, name: str, settings: Mapping[str, Any]) -> None:
        super().__init__(name, settings)
        if "snapshots" in settings:
            self.labels = ("attack", "steps")
        if self.goal is not None:
            self.measures = ("success", "d1", "epe")
            self.reference = "goal"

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

    def paper_rows(self, table: pd.DataFrame) -> pd.DataFrame:
        """Return the rows of the per-image attack that the paper most likely used."""
        is_published = (table["attack"] == PUBLISHED_ATTACK) & self.is_published
        return table[is_published].assign(condition="per_image", size="")


def _ends(shown: pd.DataFrame) -> pd.DataFrame:
    """Select the rows with the final errors of the attacks, see :meth:`PerImageReport.shown`."""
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
