"""The study of sampling efficiency: how many training samples a SUP needs."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import TYPE_CHECKING

from supcore import reporting
from supcore.errors import SupError
from supcore.evaluation.columns import GRID, PaperCell
from supcore.evaluation.display_names import display_name, ordered
from supcore.evaluation.sup_names import SupName, epsilon_text
from supcore.studies.base import Study
from supcore.studies.study_plan import COMMON_KEYS

if TYPE_CHECKING:
    import pandas as pd
    from matplotlib.figure import Figure

    from supcore.evaluation.conditions import Condition
    from supcore.evaluation.study_job import StudyJob
    from supcore.plan.plan import Plan


class SamplingEfficiency(Study):
    """Errors under a SUP as a function of the number of training samples used to optimize it.

    The column ``samples`` is the number of steps of a snapshot times the batch size.
    """

    keys = {
        "datasets": COMMON_KEYS["datasets"],
        "sources": COMMON_KEYS["sources"],
        "networks": {
            **COMMON_KEYS["networks"],
            "description": "Networks to evaluate under the SUPs of all listed sources. By default, each network is "
            "evaluated only under the listed sources that attack that network alone",
        },
        "all_seeds": {
            "type": "boolean",
            "description": "If `true`, the strongest SUP of each source is evaluated for every seed, not only for the "
            "first",
        },
    }
    required = ("sources",)
    attack_file = "snapshots.safetensors"
    caption = (
        "D1 (%) of each network under SUPs as a function of the number of training samples. Bands are 95 % confidence "
        "intervals over images. Dashed lines with open markers are the published values."
    )
    labels = ("samples",)

    # ---- planning ----------------------------------------------------------------------------------------------------

    def check(self, plan: Plan) -> None:
        super().check(plan)
        for source in self.settings["sources"]:
            if not plan.source(source).snapshots:
                key = f"studies.{self.name}.sources"
                raise SupError(f"config key {key}: {source} saves no snapshots; list their steps in sups.snapshots")

    def jobs(self, plan: Plan, dataset: str) -> list[str]:
        """Return the networks that are evaluated under at least one SUP."""
        return [network for network in self.networks(plan, dataset) if self.attacks(plan, network)]

    def attacks(self, plan: Plan, network: str) -> list[tuple[str, SupName]]:
        """Return the SUPs optimized on this network alone, or the SUPs of all sources if ``networks`` is set."""
        attacks = []
        for source, strongest in super().attacks(plan, network):
            if "networks" not in self.settings and plan.source(source).networks != (network,):
                continue
            for name in plan.sup_names(source):
                is_other_seed = (name.size, name.epsilon) == (strongest.size, strongest.epsilon)
                if name == strongest or (is_other_seed and self.settings.get("all_seeds")):
                    attacks.append((source, name))
        return attacks

    def looks(self, plan: Plan, network: str) -> int:
        """Return the number of predictions per pair: one for each snapshot of each SUP."""
        return sum(len(plan.source(source).snapshots) for source, _ in self.attacks(plan, network))

    def paper_cells(self, plan: Plan, dataset: str, network: str) -> Iterable[PaperCell]:
        for source, name in self.attacks(plan, network):
            batch = plan.source(source).attack["batch"]
            for step in plan.source(source).snapshots:
                condition = f"{step * batch} training samples"
                yield PaperCell(condition, dataset, network, source, name.size, name.epsilon)

    # ---- per-image errors --------------------------------------------------------------------------------------------

    def conditions(self, job: StudyJob) -> list[Condition]:
        """Return one condition per SUP snapshot, labeled with the number of training samples used up to that step."""
        from supcore.attack.sup.snapshots import load_snapshots
        from supcore.evaluation.conditions import Condition, universal

        conditions = []
        for sup in job.sups:
            for step, snapshot in load_snapshots(sup.file).items():
                perturb = universal(snapshot.to(job.device))
                labels = {"samples": str(step * sup.batch)}
                conditions.append(Condition(sup.source, sup.size, sup.epsilon, str(sup.seed), perturb, labels))
        return conditions

    # ---- tables and figures ------------------------------------------------------------------------------------------

    def matrices(self, shown: pd.DataFrame) -> Iterator[reporting.Matrix]:
        """Yield one table of D1 by training samples and network for each dataset, reference, size and epsilon."""
        layout = reporting.TableLayout(
            "samples", "source", ("training samples", "attacked network"), reporting.HIGHEST_IN_COLUMN
        )
        if "networks" in self.settings:
            yield from _with_transfer(shown)
            return
        for (_, _, size, epsilon), rows in reporting.groups(shown.sort_values("samples", kind="stable"), GRID):
            bound = epsilon_text(epsilon)
            caption = f"white-box {size} SUPs during optimization, epsilon {bound}"
            yield reporting.arrange(rows.astype({"samples": str}), layout, f"samples-{size}-{bound}", caption)

    def figure(self, shown: pd.DataFrame, tables: Mapping[str, pd.DataFrame]) -> Figure:
        """Plot D1 against the number of training samples, one panel per size and epsilon and one line per source."""
        if "networks" in self.settings:
            return _by_network(shown)
        panels = {}
        for (size, epsilon), rows in reporting.groups(shown, ["size", "epsilon"]):
            lines = {display_name(source): rows[rows["source"] == source] for source in ordered(rows["source"])}
            panels[f"{size} SUPs, ε = {epsilon_text(epsilon)}"] = lines
        entries = [display_name(source) for source in ordered(shown["source"])]
        return reporting.curves.line_panels(panels, entries, display_name(shown["dataset"].iloc[0]), x="samples")

    def paper_rows(self, table: pd.DataFrame) -> pd.DataFrame:
        """Return all rows, with the number of training samples as their ``condition``."""
        return table.assign(condition=[f"{samples} training samples" for samples in table["samples"]])


def _with_transfer(shown: pd.DataFrame) -> Iterator[reporting.Matrix]:
    """Yield one table of D1 by training samples and evaluated network for each source."""
    layout = reporting.TableLayout("samples", "target", ("training samples", "network"), reporting.HIGHEST_IN_COLUMN)
    for (*_, source), rows in reporting.groups(shown.sort_values("samples", kind="stable"), [*GRID, "source"]):
        caption = f"SUPs from {display_name(source)} during optimization"
        yield reporting.arrange(rows.astype({"samples": str}), layout, f"samples-{source}", caption)


def _by_network(shown: pd.DataFrame) -> Figure:
    """Plot D1 against training samples on a log axis, one panel per evaluated network and one line per source."""
    sources = ordered(shown["source"])
    panels = {}
    for target in ordered(shown["target"]):
        rows = shown[shown["target"] == target]
        panels[f"measured on {display_name(target)}"] = {
            display_name(source): rows[rows["source"] == source] for source in sources
        }
    title = display_name(shown["dataset"].iloc[0])
    return reporting.curves.line_panels(panels, list(map(display_name, sources)), title, x="samples", logarithmic=True)
