"""The settings, jobs and figures of the study of adversarial fine-tuning."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

from supcore.evaluation.columns import CLEAN, PaperCell
from supcore.studies.plans.base import StudyPlan
from supcore.studies.plans.transfer import TransferPlan
from supcore.utils.validation.options import check_names

if TYPE_CHECKING:
    from supcore.workflow.planning.plan import Plan


class FinetuningPlan(StudyPlan):
    """Errors of networks before and after adversarial fine-tuning, under original and new SUPs.

    The study is computed from the transfer table, in which both versions of a network are targets and sources.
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
        for transfer_cell in TransferPlan("transfer", {}).asked(plan):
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
