"""The settings, jobs and figures of the transfer study, the paper's main experiment."""

from collections.abc import Iterable, Mapping
from typing import Any

from supcore.evaluation.columns import PaperCell
from supcore.studies.plans.base import Drawing, StudyPlan
from supcore.workflow.planning.plan import Plan
from supcore.workflow.planning.stand_ins import stand_ins

_BARS = (
    "D1 (%) of each attacked network on clean images, under random noise and under SUPs of the same size and epsilon. "
    "Error bars are 95 % intervals of the mean over images."
)
_HEATMAP = (
    "D1 (%) of each attacked network (column) under perturbations from each source (row), mean over images, at the "
    "largest epsilon. The first rows are clean images and random noise; outlined cells are white-box attacks."
)
_EPSILON = (
    "D1 (%) of each attacked network against epsilon, one line per source with SUPs of several epsilons. "
    "Bands are 95 % intervals of the mean over images; the dotted line is random noise."
)


class TransferPlan(StudyPlan):
    """Errors of every network under the SUPs of every source: the transfer table.

    It has no evaluation jobs. The workflow evaluates all networks under all SUPs anyway, with rules of their own.
    """

    keys = {}
    evaluates = False
    category = "Transfer"
    table_labels = {"figure": "table (Markdown)"}  # the report lists figures and tables in one column

    @classmethod
    def settings_in(cls, name: str, plan: Plan) -> Mapping[str, Any] | None:
        """Every configuration has it. Its settings are what the names in its table do not tell.

        ``other_attacks`` are the sources that are no white-box attack on their network, since they have a target or
        search among stripes. ``two_starts`` are the networks whose own SUPs have a second start. ``stand_ins`` has the
        paper's network for each student that takes its place. In an experiment, ``other_pairs`` has the data set of
        each source that is optimized on another one than ``sups.training``.
        """
        sources = [plan.source(source) for source in sorted(plan.sources)]
        settings: dict[str, Any] = {
            "other_attacks": [source.name for source in sources if source.stripes or source.goal],
            "two_starts": [source.networks[0] for source in sources if source.second_start and not source.networks[1:]],
            "stand_ins": stand_ins(plan),
        }
        if plan.config.get("experiment"):
            usual = plan.config["sups"]["training"]["dataset"]
            datasets = {source.name: source.training["dataset"] for source in sources if source.sees_pairs}
            settings["other_pairs"] = {name: dataset for name, dataset in datasets.items() if dataset != usual}
        return {key: value for key, value in settings.items() if value}

    def figures(self, plan: Plan) -> dict[str, Drawing]:
        """Bars, a heat map against each reference, and error against epsilon if there are several."""
        figures = {"transfer_bars": Drawing(_BARS, labels={"figure": "bars"}, options={"kind": "bars"})}

        for reference in ("ground_truth", "clean"):
            figures[f"transfer_heatmap_{reference}"] = Drawing(
                _HEATMAP,
                labels={"figure": f"heat map against {reference}"},
                options={"kind": "heatmap", "reference": reference},
            )

        if len(plan.config["sups"]["epsilons"]) > 1:
            for dataset in plan.transfer_datasets:
                figures[f"error_against_epsilon_{dataset}"] = Drawing(
                    _EPSILON,
                    labels={"figure": f"error against epsilon, {dataset}"},
                    options={"kind": "epsilon", "dataset": dataset},
                    resists=True,
                )
        return figures

    def paper_cells(self, plan: Plan, dataset: str, network: str) -> Iterable[PaperCell]:
        paper_names = self.settings.get("stand_ins", {})
        target = paper_names.get(network, network)
        yield PaperCell(condition="", dataset=dataset, target=target)
        for source in plan.attacking(dataset, network):
            for name in plan._applied_sups(source, dataset, network):
                yield PaperCell("", dataset, target, paper_names.get(source, source), name.size, name.epsilon)
