"""Read leaderboards from files, and rank the networks of several runs together."""

import re
from collections.abc import Mapping, Sequence
from itertools import combinations
from pathlib import Path
from typing import Any

import pandas as pd

from supcore.benchmark.version import stored_table
from supcore.errors import SupError
from supcore.evaluation.columns import CLEAN, OWN, SEARCHED
from supcore.files import read_json
from supcore.files.package_files import SHIPPED
from supcore.leaderboard.ranking import Conditions, Row, leaderboard, rank, standing
from supcore.leaderboard.row import checked, is_same_network
from supcore.leaderboard.trainings import merge_runs
from supcore.reporting.statistics.summary import read_table
from supcore.reporting.tabular.selection import groups, stripe_searches
from supcore.sup_names import epsilon_text


def merged_leaderboard(paths: Sequence[str | Path]) -> list[Row]:
    """Rank the networks of several runs together.

    Args:
        paths: ``leaderboard.json`` of runs, verdicts of ``supcore benchmark``, or transfer tables. A network may be
            in several of them if its weights, options, precision or code differ; its name then says so. All runs of the
            benchmark on one network become one row, and so do all trainings of one recipe, see
            :func:`~supcore.leaderboard.trainings.merge_runs`.

    Raises:
        SupError: a file is no leaderboard, a network is in two of them, or networks were not evaluated under the same
            conditions, so that their worst errors cannot be compared.
    """
    file_of: dict[tuple[str, str], str] = {}  # by data set and network
    rows: list[Row] = []
    rows_by_file = merge_runs({path: _read_rows(path) for path in dict.fromkeys(map(str, paths))})
    _tell_weights_apart(rows_by_file)
    for path, rows_of_file in rows_by_file.items():
        for dataset, target in dict.fromkeys((row["dataset"], row["target"]) for row in rows_of_file):
            if (dataset, target) in file_of:
                other = file_of[dataset, target]
                first, *_, last = (
                    row for row in rows + rows_of_file if (row["dataset"], row["target"]) == (dataset, target)
                )
                if "tested_by" in first:  # renaming would not help a result of another version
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


def _tell_weights_apart(rows_by_file: Mapping[str, Sequence[Row]]) -> None:
    """Where several results are of one network with other weights or options, add these to its names, in place."""
    namesakes: dict[tuple[str, str], list[tuple[str, Row]]] = {}
    for path, rows in rows_by_file.items():
        for row in rows:
            namesakes.setdefault((row["dataset"], row["target"]), []).append((path, row))

    for results in namesakes.values():
        _, first = results[0]
        if all(is_same_network(first, row) for _, row in results):
            continue
        weights = [str(row.get("weights") or "no weights") for _, row in results]
        for (_, row), name, addition in zip(results, weights, _differences(results), strict=True):
            row["target"] += f" ({name if weights.count(name) == 1 else addition})"


def _differences(results: Sequence[tuple[str, Row]]) -> list[str]:
    """What tells results with equally named weights apart: their precisions, or else their files and places."""
    precisions = [str(row.get("precision", "float32")) for _, row in results]
    if len(set(precisions)) == len(results):
        return precisions
    paths = [path for path, _ in results]
    return [path if paths.count(path) == 1 else f"{path} {number}" for number, path in enumerate(paths, start=1)]


def _are_compared(first: Row, second: Row) -> bool:
    """Whether readers compare the errors of two networks. Networks without SUPs of their own stand apart."""
    if (first["dataset"], first["epsilon"]) != (second["dataset"], second["epsilon"]):
        return False
    return (standing(first) == "transfer only") == (standing(second) == "transfer only")


def read_leaderboard(path: str | Path) -> list[Row]:
    """The rows of a ``leaderboard.json``, whoever wrote it, or the verdicts of ``supcore benchmark``, ranked anew.

    The file's own ranks are ignored, because it may rank networks that have too few images.

    Raises:
        SupError: the file has neither.
    """
    try:
        content = read_json(path)
        entries = [content] if isinstance(content, dict) else content  # a single verdict stands alone
        rows = [checked(entry) for entry in entries]
    except (OSError, ValueError, TypeError, KeyError, AttributeError) as error:
        raise SupError(
            f"{path}: not a leaderboard ({error}); choose the leaderboard.json of a run, or a file that "
            "`supcore benchmark -o` wrote"
        ) from error
    return rank(rows)


def _read_rows(path: str) -> list[Row]:
    """The rows of a benchmark's ``leaderboard.json``, or those that a transfer table gives."""
    if not path.endswith(".json"):
        return _rows_of_table(read_table(path))
    rows = read_leaderboard(path)
    if not all(row["conditions"] for row in rows):
        raise SupError(
            f"{path}: not a benchmark result; produce it with config/benchmark.yaml, or pass tables/transfer.csv"
        )
    return rows


def _rows_of_table(table: pd.DataFrame) -> list[Row]:
    """The rows of a transfer table. The conditions that it tells are its SUPs and its numbers of images."""
    searches = stripe_searches(table)
    conditions: dict[str, dict[str, Conditions]] = {}
    for (dataset, target), rows in groups(table, ["dataset", "target"]):
        conditions_of_network = {"own SUPs": _count_of_sups(rows[rows["source"] == target])}
        is_search = rows["source"].isin(list(searches))
        if is_search.any():
            conditions_of_network[SEARCHED] = _count_of_sups(rows[is_search])
        for row in rows[~is_search].to_dict("records"):
            conditions_of_network[_condition(row)] = OWN if row["source"] == target else "evaluated"
        conditions.setdefault(dataset, {})[target] = conditions_of_network
    attacked = {source: [network] for source, network in searches.items()}
    return leaderboard(table, attacked, conditions=conditions, stripes=searches)


def _count_of_sups(rows: pd.DataFrame) -> str:
    """How many seeds each size and epsilon has in these rows of a transfer table, in words."""
    counts = []
    for (size, epsilon), sups in rows.groupby(["size", "epsilon"]):
        counts.append(f"{sups['seed'].nunique()} of {size} at {epsilon}")
    return ", ".join(counts)


def _condition(row: Mapping[Any, Any]) -> str:
    """What a row of a transfer table is the error under, in words."""
    if row["source"] == CLEAN:
        return f"{CLEAN} against {row['reference']}"
    sup = f"{row['source']} {row['size']} {epsilon_text(row['epsilon'])} seed {row['seed']}"
    return f"{sup} against {row['reference']}"


def _check_alike(first: Row, second: Row, path: str) -> None:
    """Refuse two networks under different conditions. With fewer SUPs, or on other images, one would look better.

    Args:
        first: a row of the leaderboard.
        second: a row from another file.
        path: this other file.
    """
    first_conditions = first["conditions"] | {"images": str(first["n_images"])}
    second_conditions = second["conditions"] | {"images": str(second["n_images"])}
    names = first_conditions.keys() | second_conditions.keys()
    if first["white_box"] is None or second["white_box"] is None:
        names -= {"own SUPs"}  # one network has no SUP made by its gradients; `standing` tells readers

    # The name of the benchmark first: if that differs, everything may.
    for name in sorted(names, key=lambda name: (name != "benchmark", name)):
        value = second_conditions.get(name, "missing")
        other_value = first_conditions.get(name, "missing")
        if value != other_value and OWN not in (value, other_value):
            tables = _stored_tables(value, other_value) if name == "benchmark" else ""
            raise SupError(
                f"{path}: {second['target']} and {first['target']} were not evaluated on {first['dataset']} under the "
                f"same conditions ({name}: {value} and {other_value}); evaluate both with the same benchmark{tables}"
            )


def _stored_tables(*versions: str) -> str:
    """The end of a message, which names the stored results of earlier versions of the benchmark."""
    tables = [stored_table(version) for version in versions if re.fullmatch(r"[\w ]{1,50}", version)]
    existing = [table for table in tables if (SHIPPED / table).is_file()]
    return f", or rank your result together with {' or '.join(existing)}" if existing else ""
