"""Find the rows of a run's ranking whose highest error cannot be called the worst one. These rows are not ranked."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any

from supcore import reporting
from supcore.attack.options import DECIDED_ERROR
from supcore.evaluation.display_names import ordered

if TYPE_CHECKING:
    import pandas as pd

    from supcore.benchmark.result import BenchmarkResult

# Each sentence is stored among the `warnings` of a row, and also follows "because" in the note of a table.
GROWING = "The error was still growing when the attack reached its limit."
NO_GROUND_TRUTH = "There is no ground truth, which hides the errors on clean images."
FEW_SHAPES = "The attacks lack tall tiles or stripes that follow the scene."
FIXED_STEPS = "The attacks took a fixed number of steps, and were not continued until they converged."
UNRECORDED = "The table has no metadata file, which records what the attacks were and whether they have converged."


def with_reservations(
    rows: Sequence[BenchmarkResult], table: pd.DataFrame, settings: Mapping[str, Any] | None
) -> list[BenchmarkResult]:
    """Add to the ``warnings`` of each row why its error may be far below the worst one, and rank the rows again.

    Args:
        rows: the result of :func:`~supcore.reporting.leaderboards.ranking.leaderboard`, for any metric.
        table: the transfer table that the rows were computed from.
        settings: the settings of the transfer study, with the entry ``recorded``; None if they are not stored.
    """
    from supcore.reporting.leaderboards.ranking import rank
    from supcore.reporting.leaderboards.sources import source_roles

    if settings is None:
        return rank([row | {"warnings": [*row["warnings"], UNRECORDED]} for row in rows])

    attacked, _ = source_roles(table, settings.get("searches"), None)
    errors = reporting.by_best_reference(table)
    attacks = dict(reporting.groups(errors[reporting.is_attack(errors)], ["dataset", "epsilon", "target"]))
    marked = []
    for row in rows:
        warnings = list(row["warnings"])
        if row["white_box"] is not None:  # any other network already has a mark
            of_row = attacks[row["dataset"], float(row["epsilon"]), row["target"]]
            own = of_row[[row["target"] in attacked[source] for source in of_row["source"]]]
            warnings += _reservations(row, own, of_row["d1_mean"].max(), settings)
        marked.append(row | {"warnings": warnings})
    return rank(marked)


def _reservations(row: BenchmarkResult, own: pd.DataFrame, error: float, settings: Mapping[str, Any]) -> list[str]:
    """Return the reservations of a row.

    Args:
        row: the row of the ranking.
        own: the errors of its network under the SUPs and stripes that were made for that network.
        error: its highest D1 under any perturbation, in percent.
        settings: as in :func:`with_reservations`.
    """
    methods = settings.get("methods", {})
    converges = any(float(row["epsilon"]) in methods.get(source, {}).get("converges", ()) for source in own["source"])

    reservations = []
    if len(still_growing(own, settings)):
        reservations.append(GROWING)
    if row["reference"] == "clean":
        reservations.append(NO_GROUND_TRUTH)
    if not has_all_shapes(own, settings):
        reservations.append(FEW_SHAPES)
    if not converges and error <= DECIDED_ERROR:
        reservations.append(FIXED_STEPS)
    return reservations


def has_all_shapes(attacks: pd.DataFrame, settings: Mapping[str, Any]) -> bool:
    """Return whether some rows of a transfer table include tall tiles, and stripes that follow the scene."""
    return bool(attacks["size"].str.startswith("tall").any() and scene_sources(attacks, settings))


def still_growing(rows: pd.DataFrame, settings: Mapping[str, Any]) -> pd.DataFrame:
    """Return the rows of a transfer table whose SUP was still growing stronger when its attack reached the limit."""
    growing = [tuple(sup) for sup in settings.get("recorded", {}).get("growing", ())]
    sups = rows[["source", "size", "epsilon", "seed"]].dropna()
    return rows.loc[[index for index, *sup in sups.itertuples() if tuple(sup) in growing]]


def scene_sources(rows: pd.DataFrame, settings: Mapping[str, Any]) -> list[str]:
    """Return the sources in some rows of a transfer table that search for stripes that follow the scene."""
    if "methods" not in settings:
        return [source for source in reporting.stripe_searches(rows) if source in reporting.tall_sources(rows)]
    return [source for source in ordered(rows["source"]) if settings["methods"].get(source, {}).get("is_scene")]
