"""The study of adversarial fine-tuning."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING

from supcore import reporting
from supcore.evaluation.columns import CLEAN, GRID, NOISE, PaperCell
from supcore.evaluation.display_names import display_name, ordered
from supcore.evaluation.sup_names import epsilon_text
from supcore.reporting.reproduction.published import PublishedResults
from supcore.studies.base import Study
from supcore.studies.transfer import Transfer
from supcore.utils.imports import LazyModule
from supcore.utils.validation.options import check_names

if TYPE_CHECKING:
    import pandas as pd
    from matplotlib.figure import Figure

    from supcore.plan.plan import Plan
else:
    pd = LazyModule("pandas")


class Finetuning(Study):
    """Errors of networks before and after adversarial fine-tuning, under original and new SUPs.

    The study is computed from the transfer table, in which both versions of a network are targets and sources.

    The column ``condition`` has three values:

    - "before": the original network.
    - "finetuned_original": the fine-tuned network under the original SUPs.
    - "finetuned_new": the fine-tuned network under new SUPs.
    """

    keys = {
        "finetuned": {
            "description": "Mapping from the name of each original network to the name of its fine-tuned version",
            "type": "object",
            "minProperties": 1,
            "additionalProperties": {"$ref": "#/$defs/name"},
        }
    }
    required = ("finetuned",)
    evaluates = False
    reads = ("transfer",)
    caption = (
        "D1 (%) of each network under its white-box SUP as a function of epsilon: before adversarial fine-tuning, "
        "after fine-tuning under the original SUP, and after fine-tuning under a newly optimized SUP. Dashed lines "
        "with open markers are the published values."
    )
    resists = True
    labels = ("condition",)

    # ---- planning ----------------------------------------------------------------------------------------------------

    def check(self, plan: Plan) -> None:
        for original, finetuned in self.settings["finetuned"].items():
            check_names(f"studies.{self.name}.finetuned", "name", [original, finetuned], plan.networks)

    def drawn(self, plan: Plan) -> list[str]:
        """Return the datasets on which at least one original network is evaluated."""
        originals = set(self.settings["finetuned"])
        return [dataset for dataset in plan.transfer_datasets if originals & set(plan.targets(dataset))]

    def asked(self, plan: Plan) -> Iterator[PaperCell]:
        """Yield the transfer study's cells for the fine-tuned networks, renamed to the original networks."""
        original_of = {finetuned: original for original, finetuned in self.settings["finetuned"].items()}
        originals = set(original_of.values())
        for transfer_cell in Transfer("transfer", {}).asked(plan):
            if transfer_cell.target not in original_of:
                continue
            cell = transfer_cell._replace(target=original_of[transfer_cell.target])
            if cell.source == CLEAN:  # clean errors are needed for both fine-tuned conditions
                yield cell._replace(condition="finetuned_original")
                yield cell._replace(condition="finetuned_new")
            if cell.source in originals:
                yield cell._replace(condition="finetuned_original")
            if cell.source in original_of:
                yield cell._replace(condition="finetuned_new", source=original_of[cell.source])

    # ---- tables and figures ------------------------------------------------------------------------------------------

    def table(
        self, records: Sequence[str], tables: Mapping[str, pd.DataFrame], published: PublishedResults, seed: int
    ) -> pd.DataFrame:
        """Group the transfer table into three conditions, using the original network names and keeping the controls.

        ``before`` contains the original networks under their SUPs. ``finetuned_original`` contains the fine-tuned
        networks under the same SUPs. ``finetuned_new`` contains the fine-tuned networks under SUPs optimized on
        fine-tuned networks.
        """
        transfer = tables["transfer"]
        # For each condition, map its networks and sources in the transfer table to their original names.
        original_of_tuned = {tuned: original for original, tuned in self.settings["finetuned"].items()}
        unchanged = {original: original for original in original_of_tuned.values()}
        conditions = {
            "before": (unchanged, unchanged),
            "finetuned_original": (original_of_tuned, unchanged),
            "finetuned_new": (original_of_tuned, original_of_tuned),
        }

        parts = []
        for condition, (networks, sources) in conditions.items():
            rows = transfer.assign(
                condition=condition,
                target=transfer["target"].map(networks),
                source=transfer["source"].map({CLEAN: CLEAN, NOISE: NOISE, **sources}),
            )
            # `map` returns NaN for the networks and sources of other conditions.
            parts.append(rows.dropna(subset=["target", "source"]))

        # Drop the published values, because they were looked up before the networks were renamed.
        columns = [column for column in transfer if not str(column).startswith("published_")]
        return pd.concat(parts, ignore_index=True)[["condition", *columns]]

    def matrices(self, shown: pd.DataFrame) -> Iterator[reporting.Matrix]:
        """Yield tables of each network's D1 on clean images and under its white-box SUP, by condition."""
        layout = reporting.TableLayout("target", "condition", ("network", "state"), reporting.LOWEST_IN_ROW)
        white_box = shown[(shown["source"] == shown["target"]) | (shown["source"] == CLEAN)]
        for (_, _, size, epsilon), rows in reporting.groups(white_box, GRID):
            bound = epsilon_text(epsilon)
            caption = f"white-box {size} SUPs, epsilon {bound}" if size else "clean images"
            yield reporting.arrange(rows, layout, f"finetuning-{size or 'clean'}-{bound}", caption)

    def figure(self, shown: pd.DataFrame, tables: Mapping[str, pd.DataFrame]) -> Figure:
        """Plot D1 against epsilon, with one panel per network and one line per condition."""
        is_white_box = shown["source"] == shown["target"]
        # `choose_size` counts sources. Pass the conditions as sources to find the size that most conditions have.
        size = reporting.choose_size(shown[is_white_box].assign(source=shown["condition"]))
        rows = shown[(shown["source"] == CLEAN) | (is_white_box & (shown["size"] == size))]

        panels = {}
        for network in ordered(rows["target"]):
            lines = {}
            for (condition,), line in reporting.groups(rows[rows["target"] == network], ["condition"]):
                lines[display_name(condition)] = line
            panels[display_name(network)] = lines

        entries = [display_name(condition) for condition in reporting.distinct(rows, "condition")]
        title = f"{display_name(rows['dataset'].iloc[0])}, white-box {size} SUPs"
        return reporting.curves.line_panels(panels, entries, title)

    def paper_rows(self, table: pd.DataFrame) -> pd.DataFrame:
        """Return all rows, renaming the condition ``before`` to "", as in the published numbers."""
        return table.assign(condition=table["condition"].replace({"before": ""}))

    def measured(self, table: pd.DataFrame) -> pd.DataFrame:
        """Return only the rows of fine-tuned networks, because the transfer study measures the original networks."""
        return self.paper_rows(table[table["condition"] != "before"])
