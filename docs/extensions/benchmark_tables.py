"""The table for a mark ``<!-- benchmark: NAME -->``: the results in ``reference_results/benchmark/NAME.json``."""

import pandas as pd

from docs.extensions.stored_runs import REPOSITORY, STORED
from supcore.benchmark.network_names import matcher_name
from supcore.benchmark.result import BenchmarkResult
from supcore.reporting.leaderboards.row import (
    STANDINGS,
    caveats,
    curve_cells,
    error_cells,
    has_seen_the_data,
    in_words,
    pool_cell,
    ranked_cells,
    ranked_error,
    standing,
    worst_cell,
)
from supcore.reporting.leaderboards.training_runs import merge_runs, training_range
from supcore.utils.files import read_json, write_json

FOLDER = STORED / "benchmark"
BOARDS = ("open_data", "leaderboard")
# The printed term for each stored value of `pool`.
POOL_TERMS = {"raced": "screened", "measured": "exhaustive"}


def rows_of(name: str) -> list[BenchmarkResult]:
    """The rows of a leaderboard, from the files that their commands wrote."""
    return [read_json(file) for file in sorted(FOLDER.glob(f"rows/{name}-*.json"))]


def write_boards() -> None:
    """Join the rows of each leaderboard into its list."""
    for name in BOARDS:
        write_json(FOLDER / f"{name}.json", rows_of(name))
    write_json(REPOSITORY / "resources/benchmark_verdicts.json", rows_of("leaderboard"))


def ranking(name: str) -> str:
    """A row for each network, the most robust first, and one for the best constant map."""
    runs = read_json(FOLDER / f"{name}.json")
    rows = merge_runs({name: runs})[name]
    # A merged row has the lowest effort of all training runs. The table reports that of the run whose errors it shows.
    efforts = {run["command"]: run["effort"] for run in runs}
    printed = []
    for row in sorted(rows, key=lambda row: (STANDINGS.index(standing(row)), ranked_error(row)[0])):
        cells: dict[str, str | None] = {"network": matcher_name(row), **error_cells(row, ["clean"])}
        cells |= curve_cells(row, rows, "ε = {}")
        cells["ε = 0.02"] = worst_cell(row)
        cells |= ranked_cells(row, rows)
        if any("whole_clean" in other for other in rows):
            cells |= error_cells(row, ["whole_clean", "whole_attacked"])
        cells["effort"] = f"{efforts[row['command']]:g}"
        limits = training_range(row)
        cells["range over training runs"] = f"{limits[0]:.1f} to {limits[1]:.1f}" if limits else None
        seen = ["trained on ETH3D"] if has_seen_the_data(row) else []
        cells["caveat"] = in_words(", ".join([*caveats(row, rows), *seen])) or None
        printed.append(cells)
    constant = f"{rows[0]['constant']:.1f}"
    printed.append({"network": "*constant map*", "ε = 0.02": constant, "clean": constant})
    table = pd.DataFrame(printed).dropna(axis="columns", how="all").fillna("")
    return str(table.to_markdown(index=False, disable_numparse=True))


def details(name: str) -> str:
    """Further errors of every run in a file, without merging, for the mark ``<!-- details: NAME -->``."""
    printed = []
    rows = read_json(FOLDER / f"{name}.json")
    for row in rows:
        cells = {"network": matcher_name(row)}
        cells |= error_cells(row, ["clean", "noise", "waves", "white_box", "found"])
        cells["worst"] = f"{row['worst']:.1f}"
        cells["worst bad-1"] = f"{row['worst_bad1']:.1f}"
        cells["effort"] = f"{row['effort']:g}"
        cells["pool"] = POOL_TERMS[pool_cell(row)]
        cells["caveat"] = in_words(", ".join(caveats(row, rows)))
        printed.append(cells)
    return str(pd.DataFrame(printed).to_markdown(index=False, disable_numparse=True))
