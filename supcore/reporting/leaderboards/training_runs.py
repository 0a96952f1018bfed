"""Merge the training runs of one recipe into a single row: the median run, plus the worst errors of all runs."""

from collections.abc import Mapping, Sequence

from supcore.benchmark.network_names import split_target
from supcore.benchmark.result import BenchmarkResult
from supcore.errors import SupError
from supcore.reporting.leaderboards.row import merge_seeds, sentences_of, without_path

OF_TRAININGS = (
    "For a recipe with several training runs, the run with the median worst error is shown. 'Range' is the smallest "
    "and largest worst error of these runs."
)


def merge_runs(rows_by_file: Mapping[str, Sequence[BenchmarkResult]]) -> dict[str, list[BenchmarkResult]]:
    """Merge the benchmark runs of each network, and then merge the networks trained with the same ``recipe``.

    The first step is :func:`~supcore.reporting.leaderboards.row.merge_seeds`. In the second step, the training run with
    the median worst error is kept (the worse of the two middle runs), so that its commands and saved perturbations
    still confirm the row. The row receives the warnings of all runs, and ``trainings``, which maps each run's weights
    hash to its worst D1 (%). If the library ships the weights of one run, that run is kept instead, because anyone can
    verify it.

    Raises:
        SupError: an already merged row is combined with additional training runs, but the rows of its original runs are
            missing, or a training run appears twice.
    """
    merged = merge_seeds(rows_by_file)
    recipes: list[tuple[dict[str, object], list[tuple[str, BenchmarkResult]]]] = []
    for path, rows in merged.items():
        for row in rows:
            if "recipe" not in row:
                continue
            shared = _what_trainings_share(row)
            members = next((members for other, members in recipes if other == shared), None)
            if members is None:
                recipes.append((shared, [(path, row)]))
            else:
                members.append((path, row))

    for _, members in recipes:
        if len(members) > 1:
            for path, row in members:
                merged[path].remove(row)
            merged[members[0][0]].append(_median_training(members))
    return merged


def _what_trainings_share(row: BenchmarkResult) -> dict[str, object]:
    """Return the values shared by all runs of a recipe. File hashes are excluded: ONNX files contain the weights."""
    options = {name: value for name, value in (row.get("options") or {}).items() if name not in ("path", "sha256")}
    shared = {key: row.get(key) for key in ("recipe", "dataset", "epsilon", "conditions", "precision", "code_hash")}
    shared["is_guarded"] = "guard" in row
    return shared | {"network": without_path(row | {"target": split_target(row)[0]}), "options": options}


def _median_training(members: Sequence[tuple[str, BenchmarkResult]]) -> BenchmarkResult:
    """Merge the (file, row) pairs of a recipe's training runs into one row."""
    rows = sorted((row for _, row in members), key=lambda row: (row["worst"], str(row.get("weights_hash"))))
    trainings: dict[str, float] = {}
    for row in rows:
        trainings[str(row.get("weights_hash"))] = row["worst"]
    for path, row in members:
        if len(trainings) < len(rows):
            raise SupError(
                f"{path}: the recipe {row['recipe']} contains the same training run twice; pass only one result for "
                "that run"
            )
        if not row.get("trainings", {}).keys() <= trainings.keys():
            raise SupError(
                f"{path}: contains only the median training run of the recipe {row['recipe']}; pass the results of "
                "all training runs"
            )

    shipped = [row for row in rows if row.get("shipped")]
    shown = shipped[-1] if shipped else rows[len(rows) // 2]
    median = shown | {"trainings": trainings}
    median["target"] = split_target(median)[0]
    # A weak attack on any training run may have shifted the median, so keep the warnings of all runs.
    median["warnings"] = sentences_of(rows, "warnings")
    median["effort"] = min(row.get("effort", 1) for row in rows)
    if any(row.get("convergence") == "growing" for row in rows):
        median["convergence"] = "growing"
    doubts = sentences_of(rows, "doubts")
    if doubts:
        median["doubts"] = doubts
    return median


def training_range(row: BenchmarkResult) -> tuple[float, float] | None:
    """Return the minimum and maximum worst D1 (%) over a row's training runs, or None for a single run."""
    errors = row.get("trainings", {}).values()
    return (min(errors), max(errors)) if len(errors) > 1 else None


def training_cells(row: BenchmarkResult) -> dict[str, str]:
    """Format the number of training runs in a row and their error range as cells without spaces."""
    limits = training_range(row)
    if limits is None:
        return {"trainings": "1" if "recipe" in row else "-", "range": "-"}
    return {"trainings": str(len(row["trainings"])), "range": f"{limits[0]:.1f}-{limits[1]:.1f}"}
