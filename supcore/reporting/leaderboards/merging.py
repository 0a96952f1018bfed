"""Read leaderboards from files, and rank the networks of several runs together."""

from collections.abc import Mapping, Sequence
from itertools import combinations
from pathlib import Path
from typing import Any

import pandas as pd

from supcore.benchmark.version import SAME_TEST
from supcore.errors import SupError
from supcore.evaluation.columns import CLEAN, OWN, SEARCHED
from supcore.evaluation.display_names import print_as_recorded
from supcore.evaluation.sup_names import epsilon_text
from supcore.reporting.leaderboards.ranking import BenchmarkResult, Conditions, leaderboard, rank, standing
from supcore.reporting.leaderboards.reservations import with_reservations
from supcore.reporting.leaderboards.row import checked, is_same_network
from supcore.reporting.leaderboards.sources import check_roles, source_roles
from supcore.reporting.leaderboards.training_runs import merge_runs
from supcore.reporting.statistics.summary import read_table
from supcore.reporting.tabular.selection import groups
from supcore.reporting.tabular.stored_tables import table_settings
from supcore.utils.files import read_json


def merged_leaderboard(paths: Sequence[str | Path]) -> list[BenchmarkResult]:
    """Rank the networks of several runs together.

    Args:
        paths: ``leaderboard.json`` files, result files of ``supcore benchmark``, or transfer tables. A network may
            appear in several files if its weights, options, precision or code differ; a suffix is then added to its
            name. All benchmark runs of one network are merged into one row, as are all training runs of one recipe, see
            :func:`~supcore.reporting.leaderboards.training_runs.merge_runs`.

    Raises:
        SupError: a file is not a leaderboard, a network appears in two files, or the networks were evaluated under
            different conditions, so that their worst errors cannot be compared.
    """
    file_of: dict[tuple[str, str], str] = {}  # the file that contains each (dataset, network)
    rows: list[BenchmarkResult] = []
    rows_by_file = merge_runs({path: _read_rows(path) for path in dict.fromkeys(map(str, paths))})
    _tell_weights_apart(rows_by_file)
    for path, rows_of_file in rows_by_file.items():
        for dataset, target in dict.fromkeys((row["dataset"], row["target"]) for row in rows_of_file):
            if (dataset, target) in file_of:
                other = file_of[dataset, target]
                first, *_, last = (
                    row for row in rows + rows_of_file if (row["dataset"], row["target"]) == (dataset, target)
                )
                # Report a benchmark version mismatch first, because renaming the network would not fix it.
                if "tested_by" in first:
                    _check_alike(first, last, path)
                raise SupError(f"{path}: {target} on {dataset} is also in {other}; rename the network in one of them")
            file_of[dataset, target] = path
        rows += rows_of_file
    if not rows:
        raise SupError(
            f"{', '.join(map(str, paths))}: no errors under SUPs to rank; evaluate networks under SUPs first"
        )

    for first, second in combinations(rows, 2):
        first_file = file_of[first["dataset"], first["target"]]
        second_file = file_of[second["dataset"], second["target"]]
        is_of_other_run = first_file != second_file or "tested_by" in first
        if is_of_other_run and _are_compared(first, second):
            _check_alike(first, second, second_file)
    return rank(rows)


def _tell_weights_apart(rows_by_file: Mapping[str, Sequence[BenchmarkResult]]) -> None:
    """Append a distinguishing suffix, in place, to guarded networks, and to namesakes with other weights or options."""
    namesakes: dict[tuple[str, str, bool], list[tuple[str, BenchmarkResult]]] = {}
    for path, rows in rows_by_file.items():
        for row in rows:
            shows_guard = "guard" in row and not row["target"].endswith(("guarded", "guarded)"))
            namesakes.setdefault((row["dataset"], row["target"], shows_guard), []).append((path, row))

    for (*_, shows_guard), results in namesakes.items():
        _, first = results[0]
        are_same = all(is_same_network(first, row) for _, row in results)
        weights = [str(row.get("weights") or "no weights") for _, row in results]
        for (_, row), name, difference in zip(results, weights, _differences(results), strict=True):
            additions = []
            if not are_same:
                additions.append(name if weights.count(name) == 1 else difference)
            if shows_guard:
                additions.append("guarded")
            if additions:
                row["target"] += f" ({', '.join(additions)})"


def _differences(results: Sequence[tuple[str, BenchmarkResult]]) -> list[str]:
    """Return a distinguishing suffix for each result: its precision if all differ, otherwise its file and position."""
    precisions = [str(row.get("precision", "float32")) for _, row in results]
    if len(set(precisions)) == len(results):
        return precisions
    paths = [path for path, _ in results]
    return [path if paths.count(path) == 1 else f"{path} {number}" for number, path in enumerate(paths, start=1)]


def _are_compared(first: BenchmarkResult, second: BenchmarkResult) -> bool:
    """Return whether two rows must be comparable: same dataset and epsilon, and both or neither "transfer only"."""
    if (first["dataset"], first["epsilon"]) != (second["dataset"], second["epsilon"]):
        return False
    return (standing(first) == "transfer only") == (standing(second) == "transfer only")


def read_leaderboard(path: str | Path) -> list[BenchmarkResult]:
    """Read a ``leaderboard.json`` or a result file of ``supcore benchmark``, and recompute the ranks.

    The ranks stored in the file are ignored, because they may be based on too few images.

    Raises:
        SupError: the file is unreadable or is in neither format.
    """
    try:
        content = read_json(path)
        entries = [content] if isinstance(content, dict) else content  # a single result is stored without a list
        rows = [checked(entry) for entry in entries]
    except (OSError, ValueError, TypeError, KeyError, AttributeError) as error:
        raise SupError(
            f"{path}: not a leaderboard ({error}); choose the leaderboard.json of a run, or a file that "
            "`supcore benchmark -o` wrote"
        ) from error
    return rank(rows)


def _read_rows(path: str) -> list[BenchmarkResult]:
    """Read leaderboard rows from a benchmark's JSON file, or compute them from a transfer table."""
    if not path.endswith(".json"):
        return _rows_of_table(Path(path))
    rows = read_leaderboard(path)
    if not all(row["conditions"] for row in rows):
        raise SupError(
            f"{path}: not a benchmark result; produce it with config/benchmark.yaml, or pass tables/transfer.csv"
        )
    return rows


def _rows_of_table(file: Path) -> list[BenchmarkResult]:
    """Compute leaderboard rows from a transfer table, recording each network's SUPs as its evaluation conditions."""
    table = read_table(file)
    settings = table_settings(file)
    params = settings.get("params", {})
    check_roles(table, params, file)
    study = None
    if settings:
        print_as_recorded(settings)
        study = params.get("study", {}) | {"recorded": settings.get("recorded", {})}
    names = dict(params["names"]) if "names" in params else None
    attacked, searches = source_roles(table, names, (study or {}).get("searches"))

    conditions: dict[str, dict[str, Conditions]] = {}
    for (dataset, target), rows in groups(table, ["dataset", "target"]):
        is_search = rows["source"].isin(searches)
        own_sources = [source for source, networks in attacked.items() if list(networks) == [target]]
        conditions_of_network = {"own SUPs": _count_of_sups(rows[rows["source"].isin(own_sources) & ~is_search])}
        if is_search.any():
            conditions_of_network[SEARCHED] = _count_of_sups(rows[is_search])
        for row in rows[~is_search].to_dict("records"):
            conditions_of_network[_condition(row)] = OWN if row["source"] in own_sources else "evaluated"
        conditions.setdefault(dataset, {})[target] = conditions_of_network
    return with_reservations(leaderboard(table, attacked, conditions=conditions, stripes=searches), table, study)


def _count_of_sups(rows: pd.DataFrame) -> str:
    """Describe the number of seeds for each size and epsilon in the given rows of a transfer table."""
    counts = []
    for (size, epsilon), sups in rows.groupby(["size", "epsilon"]):
        counts.append(f"{sups['seed'].nunique()} of {size} at {epsilon}")
    return ", ".join(counts)


def _condition(row: Mapping[Any, Any]) -> str:
    """Describe the perturbation and the reference of one row of a transfer table."""
    if row["source"] == CLEAN:
        return f"{CLEAN} against {row['reference']}"
    sup = f"{row['source']} {row['size']} {epsilon_text(row['epsilon'])} seed {row['seed']}"
    return f"{sup} against {row['reference']}"


def _check_alike(first: BenchmarkResult, second: BenchmarkResult, path: str) -> None:
    """Raise an error if two networks differ in their SUPs or images, which would make the comparison unfair.

    Args:
        first: a row of the leaderboard.
        second: a row from another file.
        path: the file that contains ``second``.
    """
    first_conditions = first["conditions"] | {"images": str(first["n_images"])}
    second_conditions = second["conditions"] | {"images": str(second["n_images"])}
    names = first_conditions.keys() | second_conditions.keys()
    if first["white_box"] is None or second["white_box"] is None:
        # Do not compare white-box SUPs if a network has none; `standing` already marks that network.
        names -= {"own SUPs"}
    if {first_conditions.get("benchmark"), second_conditions.get("benchmark")} <= SAME_TEST:
        names -= {"benchmark"}  # the row of the earlier protocol is shown without a rank

    # Compare the benchmark version first, because a version mismatch can explain all other differences.
    for name in sorted(names, key=lambda name: (name != "benchmark", name)):
        value = second_conditions.get(name, "missing")
        other_value = first_conditions.get(name, "missing")
        if value != other_value and OWN not in (value, other_value):
            raise SupError(
                f"{path}: {second['target']} and {first['target']} were not evaluated on {first['dataset']} under the "
                f"same conditions ({name}: {value} and {other_value}); evaluate both with the same benchmark"
            )
