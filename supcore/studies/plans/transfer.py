"""The settings, jobs and figures of the transfer study, the paper's main experiment."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING, Any

from supcore.evaluation.columns import PaperCell
from supcore.studies.plans._protocol import (
    describe_images,
    describe_networks,
    describe_source,
    describe_training,
    networks_in_mode,
)
from supcore.studies.plans.base import Drawing, StudyPlan

if TYPE_CHECKING:
    from supcore.workflow.planning.plan import Plan
    from supcore.workflow.planning.sup_sources import Source

_BARS = (
    "D1 (%) of each attacked network on clean images, under random noise and under SUPs of the same size and epsilon. "
    "Error bars are 95 % confidence intervals of the mean over images."
)
_HEATMAP = (
    "Mean D1 (%) of each attacked network (column) under perturbations from each source (row), at the largest epsilon. "
    "The first rows show clean images and random noise. Outlined cells are white-box attacks, and numbers in "
    "parentheses are published values."
)
_EPSILON = (
    "D1 (%) of each attacked network as a function of epsilon, with one line for each source that has SUPs at several "
    "epsilons. Bands are 95 % confidence intervals of the mean over images. The dotted line shows random noise."
)
_NO_BASELINES = (
    "Do not use the distilled networks as baselines: their errors under attack are far higher than those in the paper, "
    "and we do not know whether the cause is our weights or our attack."
)


class TransferPlan(StudyPlan):
    """Errors of every network under the SUPs of every source: the transfer table.

    The study has no evaluation jobs, because separate workflow rules evaluate all networks under all SUPs.
    """

    keys = {}
    evaluates = False
    category = "Transfer"
    # Use the label key `figure`, so that the report lists this table in the same column as the figures.
    table_labels = {"figure": "table (Markdown)"}

    @classmethod
    def settings_in(cls, name: str, plan: Plan) -> Mapping[str, Any] | None:
        """Return the facts needed to interpret the transfer table. The study is part of every configuration.

        - ``other_attacks``: the targeted and stripe-search sources, which are not treated as white-box attacks.
        - ``searches``: the networks of each stripe-search source.
        - ``merged``: the stripe-search sources that share the table row "searched stripes".
        - ``tall``: the networks of each source of tall SUPs that appear only in the ranking.
        - ``multistarts``: the networks whose white-box SUPs come from the optimizer ``multistart``.
        - ``stand_ins``: maps each distilled substitute to the paper's network that it replaces.

        The remaining settings describe the protocol, see ``_protocol.py``.
        """
        sources = [plan.source(source) for source in sorted(plan.sources)]
        optimized = [source for source in sources if source.made_by == "gradients" and len(source.networks) == 1]
        settings: dict[str, Any] = {
            "other_attacks": [source.name for source in sources if source.stripes or source.goal],
            "searches": {source.name: list(source.networks) for source in sources if source.made_by == "stripes"},
            "merged": _merged_searches(sources),
            "tall": {source.name: list(source.networks) for source in sources if source._is_for_ranking},
            "multistarts": [source.networks[0] for source in optimized if source._optimizer.rounds],
            "stand_ins": plan.stand_ins(),
        }
        settings |= cls._evaluation(plan) | describe_networks(plan)
        settings["training"] = {name: describe_training(plan, name) for name in sorted(plan.transfer_datasets)}
        settings["methods"] = {source.name: describe_source(plan, source) for source in sources}
        # Keep `searches` and `merged` even if empty. Otherwise, stripe searches would be guessed from the source names.
        return {key: value for key, value in settings.items() if value or key in ("searches", "merged", "in_mode")}

    @staticmethod
    def _evaluation(plan: Plan) -> dict[str, Any]:
        """Return ``mode``, the networks that it describes, and ``images``. The other studies state these facts, too."""
        images = {dataset: describe_images(plan, dataset) for dataset in sorted(plan.evaluated)}
        return {"mode": plan.config["mode"], "in_mode": networks_in_mode(plan), "images": images}

    @staticmethod
    def _caveat(plan: Plan) -> str:
        """Return a warning for tables and pages if the run uses distilled weights from the registry, or ""."""
        for network, weights in plan.used_weights:
            is_listed = "registry" in plan.config["networks"][network]["weights"][weights]
            if is_listed and plan.released_weights(network, weights).student:
                return _NO_BASELINES
        return ""

    def figures(self, plan: Plan) -> dict[str, Drawing]:
        """Declare a bar plot, a heat map per reference and, with several epsilons, plots of error against epsilon."""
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


def _merged_searches(sources: Iterable[Source]) -> list[str]:
    """Select for each network one stripe search that is evaluated on no other network.

    If a network has several such searches, ``<network>_stripes`` is preferred, and the others keep their own rows.
    """
    by_network: dict[str, str] = {}
    for source in sources:
        if source.made_by != "stripes" or source.transfer or len(source.networks) > 1 or source._is_for_ranking:
            continue
        (network,) = source.networks
        if network not in by_network or source.name == f"{network}_stripes":
            by_network[network] = source.name
    return sorted(by_network.values())
