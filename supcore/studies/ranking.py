"""The ranking study, which condenses the transfer table to one row per network."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from supcore import reporting
from supcore.attack.options import optimizer_named
from supcore.evaluation.display_names import attacked_by, display_name
from supcore.reporting.leaderboards.reservations import FEW_SHAPES, has_all_shapes, with_reservations
from supcore.reporting.reproduction.published import PublishedResults
from supcore.studies.base import DerivedStudy
from supcore.studies.captions import listed, shapes_in_words, with_images
from supcore.studies.transfer import Transfer
from supcore.utils.imports import LazyModule

if TYPE_CHECKING:
    import pandas as pd

    from supcore.plan.plan import Plan
    from supcore.reporting.leaderboards.row import BenchmarkResult
    from supcore.reporting.tabular.printed_protocol import Protocol
else:
    pd = LazyModule("pandas")

_OPTIONAL_METRICS = ("bad1", "bad2")  # the metrics that ETH3D and Middlebury report
_SEEDS = "White-box and {} take the strongest seed, whereas the transfer table shows means over seeds."
_COLUMNS = ["dataset", "reference", "epsilon", "metric", "target", "rank", "last_rank"]
_COLUMNS += ["clean", "noise", "stripes", "transfer", "white_box", "worst", "worst_ci_low", "worst_ci_high"]
_COLUMNS += ["worst_source", "worst_size", "worst_seed", "n_images", "mark"]
_EFFORT = ["steps", "starts", "batch"]  # of the strongest white-box SUP, if `multistart` has made it


class Ranking(DerivedStudy):
    """One row per network, ranked by its error under the strongest perturbation of the run.

    The study is computed from the transfer table. Every configuration includes it, and it has no keys and no figures.
    """

    keys = {}
    category = "Transfer"
    table_labels = {"figure": "ranking (Markdown)"}

    # ---- planning ----------------------------------------------------------------------------------------------------

    @classmethod
    def settings_in(cls, name: str, plan: Plan) -> Mapping[str, Any] | None:
        """Return the settings of the transfer study, which describe the same run."""
        return Transfer.settings_in(name, plan)

    def drawn(self, plan: Plan) -> list[str]:
        return []

    # ---- table -------------------------------------------------------------------------------------------------------

    def derive(self, tables: Mapping[str, pd.DataFrame]) -> pd.DataFrame:
        """Return one row per metric, dataset, epsilon and network."""
        from supcore.reporting.leaderboards.row import standing

        rows = []
        for metric in _metrics(tables["transfer"]):
            for row in self._ranked(tables["transfer"], metric):
                low, high = row["worst_ci"] or (None, None)
                cells = {**row, "metric": metric, "stripes": row["waves"], "worst_ci_low": low, "worst_ci_high": high}
                cells["epsilon"] = float(row["epsilon"])
                cells["mark"] = standing(row)
                if cells["mark"]:
                    # Omit the rank if the worst error may be underestimated: such networks are ranked separately.
                    cells |= {"rank": None, "last_rank": None}
                rows.append(cells | self._effort(tables["transfer"], row, metric))
        integers = dict.fromkeys(["rank", "last_rank", "worst_seed", *_EFFORT], "Int64")
        return pd.DataFrame(rows, columns=self.columns()).astype(integers)

    def columns(self) -> list[str]:
        return [*_COLUMNS, *_EFFORT]

    def shown(
        self, table: pd.DataFrame, tables: Mapping[str, pd.DataFrame], published: PublishedResults
    ) -> pd.DataFrame:
        """Return the transfer table, so that ``supcore table`` can rank a selection of its networks and sources."""
        return tables["transfer"]

    def matrices(self, shown: pd.DataFrame) -> Iterator[reporting.Matrix]:
        """Yield one table per dataset and epsilon, by decreasing epsilon, for one metric after the other."""
        for metric in _metrics(shown):
            for _, matrix in self._matrices(shown, metric):
                yield matrix

    def _overview(self, shown: pd.DataFrame) -> list[reporting.Matrix]:
        """Return the tables for the overview page: D1 on each dataset, at its largest epsilon."""
        first_of_dataset: dict[str, reporting.Matrix] = {}
        for dataset, matrix in self._matrices(shown, "d1"):
            first_of_dataset.setdefault(dataset, matrix)
        return list(first_of_dataset.values())

    def _protocol(self, shown: pd.DataFrame) -> Protocol | None:
        return self._transfer._protocol(shown)

    @property
    def _transfer(self) -> Transfer:
        return Transfer("transfer", self.settings)

    def _ranked(self, table: pd.DataFrame, metric: str) -> list[BenchmarkResult]:
        """Rank the networks of a transfer table, and sort the rows by dataset and decreasing epsilon."""
        from supcore.reporting.leaderboards.ranking import leaderboard

        searches = self.settings.get("searches")
        rows = leaderboard(table, attacked=searches, stripes=searches, metric=metric)
        rows = with_reservations(rows, table, self.settings)
        datasets = list(dict.fromkeys(table["dataset"]))
        return sorted(rows, key=lambda row: (datasets.index(row["dataset"]), -float(row["epsilon"])))

    def _matrices(self, table: pd.DataFrame, metric: str) -> Iterator[tuple[str, reporting.Matrix]]:
        """Yield (dataset, table) pairs for one metric, with the notes added to each table."""
        from supcore.reporting.leaderboards.printing import ranking_matrices

        failures = self._transfer._failures(table)
        failed = {(failure.dataset, failure.epsilon, failure.target) for failure in failures}
        ranked = self._ranked(table, metric)
        matrices = ranking_matrices(ranked, metric, failed, self._objective(table), self._transfer._second_datasets())
        for (dataset, epsilon), matrix in matrices.items():
            rows = table[(table["dataset"] == dataset) & (table["epsilon"] == epsilon)]
            matrix = with_images(matrix, self.settings.get("images", {}))
            attacks = rows[reporting.is_attack(rows)]

            # Other shapes can cause much higher errors, so the highest error is the worst one only if all were tried.
            board = [row for row in ranked if (row["dataset"], float(row["epsilon"])) == (dataset, epsilon)]
            lacks_shapes = any(FEW_SHAPES in row["warnings"] for row in board)
            heading = "worst" if has_all_shapes(attacks, self.settings) and not lacks_shapes else "highest"
            matrix = _with_heading(matrix, heading).with_note(self._shapes_note(attacks, heading))
            if attacks["seed"].nunique() > 1:
                matrix = matrix.with_note(_SEEDS.format(heading))
            matrix = matrix.with_note(self._effort_note(table, board, metric))
            yield dataset, matrix.with_note(self._transfer._sups_note(rows))

    def _effort(self, table: pd.DataFrame, row: BenchmarkResult, metric: str) -> dict[str, int]:
        """Return the effort of the SUP behind a row's white-box error, or {} if it is not recorded."""
        efforts = {tuple(sup): effort for *sup, effort in self.settings.get("recorded", {}).get("efforts", ())}
        is_of_row = (table["dataset"] == row["dataset"]) & (table["target"] == row["target"])
        is_of_row &= (table["epsilon"] == float(row["epsilon"])) & (table[f"{metric}_mean"] == row["white_box"])
        for sup in table.loc[is_of_row, ["source", "size", "epsilon", "seed"]].dropna().itertuples(index=False):
            if tuple(sup) in efforts and row["target"] in attacked_by(str(sup.source)):
                return dict(efforts[tuple(sup)])
        return {}

    def _effort_note(self, table: pd.DataFrame, board: Sequence[BenchmarkResult], metric: str) -> str:
        """State the steps behind the white-box errors of one table, once for all networks with the same effort."""
        networks = defaultdict(list)
        for row in board:
            effort = self._effort(table, row, metric)
            if effort:
                words = "{steps} steps with batch size {batch} from {starts} starts".format(**effort)
                networks[words].append(row["target"])
        parts = [f"{effort} for {listed(map(display_name, names))}" for effort, names in networks.items()]
        return f"The white-box attacks took {'; '.join(parts)}." if parts else ""

    def _objective(self, table: pd.DataFrame) -> str:
        """State what the SUPs of a transfer table maximize. Return "" if any of them has an unknown or other goal."""
        objectives = set()
        for source, method in self.settings.get("methods", {}).items():
            if source not in set(table["source"]):
                continue
            if method.get("made_by") in ("release", "function"):
                return ""
            if "step_rule" not in method:  # stripes or a fixed pattern
                continue
            if source in self.settings.get("other_attacks", ()):
                return ""
            objectives.add("the networks' training losses" if optimizer_named(method["step_rule"]).uses_alpha else "D1")
        return listed(sorted(objectives), "or") if objectives else "D1"

    def _shapes_note(self, attacks: pd.DataFrame, heading: str) -> str:
        """State which shapes the attacks of one dataset and epsilon cover. ``heading`` names their highest error."""
        shapes = shapes_in_words(attacks, self.settings)
        if len(shapes) > 1:
            return f"Stripes, white-box and {heading} take the strongest shape: {listed(shapes, 'or')}."
        return f"The attacks use only {shapes[0]}."


def _with_heading(matrix: reporting.Matrix, heading: str) -> reporting.Matrix:
    """Rename the column "worst" of a ranking, also in its caption."""
    if heading == "worst":
        return matrix
    title, _ = matrix._split_caption()
    matrix = matrix._with_title(title.replace("ranked by their worst", f"sorted by their {heading}"))
    names = {"worst": heading}
    return replace(matrix, cells=matrix.cells.rename(columns=names), bold=matrix.bold.rename(columns=names))


def _metrics(table: pd.DataFrame) -> list[str]:
    """Return the metrics of a transfer table for which a ranking is written."""
    return ["d1", "epe", *(metric for metric in _OPTIONAL_METRICS if f"{metric}_mean" in table)]
