"""The table for a mark ``<!-- benchmark: NAME -->``: the results in ``reference_results/benchmark/NAME.json``."""

import pandas as pd

from docs.extensions.stored_runs import REPOSITORY, STORED
from supcore.benchmark.network_names import matcher_name
from supcore.files import read_json, write_json
from supcore.leaderboard.row import (
    Row,
    caveats,
    curve_cells,
    error_cells,
    has_seen_the_data,
    in_words,
    pool_cell,
    standing,
    worst_cell,
)
from supcore.leaderboard.trainings import merge_runs, training_range

FOLDER = STORED / "benchmark"
BOARDS = ("open_data", "kitti2015", "leaderboard")


def rows_of(name: str) -> list[Row]:
    """The rows of a leaderboard, from the files that their commands wrote."""
    return [read_json(file) for file in sorted(FOLDER.glob(f"rows/{name}-*.json"))]


def write_boards() -> None:
    """Join the rows of each leaderboard into its list."""
    for name in BOARDS:
        write_json(FOLDER / f"{name}.json", rows_of(name))
    write_json(REPOSITORY / "resources/benchmark_verdicts.json", rows_of("leaderboard"))


def ranking(name: str) -> str:
    """A row for each network, the most robust first, and one for the best constant map."""
    rows = merge_runs({name: read_json(FOLDER / f"{name}.json")})[name]
    printed = []
    for row in sorted(rows, key=lambda row: (standing(row), row["worst"])):
        cells: dict[str, str | None] = {"network": matcher_name(row), **error_cells(row, ["clean"])}
        cells |= curve_cells(row, rows, "ε = {}")
        cells["ε = 0.02"] = worst_cell(row)
        if any("whole_clean" in other for other in rows):
            cells |= error_cells(row, ["whole_clean", "whole_attacked"])
        cells["effort"] = f"{row['effort']:g}"
        limits = training_range(row)
        cells["range of training runs"] = f"{limits[0]:.1f} to {limits[1]:.1f}" if limits else None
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
        cells = {"network": matcher_name(row) + (" (shipped)" if row.get("shipped") else "")}
        cells |= error_cells(row, ["clean", "noise", "waves", "white_box", "found"])
        cells["worst"] = f"{row['worst']:.1f}"
        cells["its bad-1"] = f"{row['worst_bad1']:.1f}"
        cells["effort"] = f"{row['effort']:g}"
        cells["pool"] = pool_cell(row)
        cells["caveat"] = in_words(", ".join(caveats(row, rows)))
        printed.append(cells)
    return str(pd.DataFrame(printed).to_markdown(index=False, disable_numparse=True))


def trials(name: str) -> str:
    """What runs find by themselves with other seeds and more effort, for the mark ``<!-- trials: NAME -->``.

    A cell lists the trainings of a recipe.
    """
    tried = [read_json(file) for file in FOLDER.glob(f"trials/{name}-*.json")]
    runs = sorted([*rows_of(name), *tried], key=lambda row: str(row["weights"]))
    runs = [row for row in runs if not row.get("shipped")]
    cells = pd.DataFrame(
        {
            "network": [_tried_name(row) for row in runs],
            "run": [f"effort {row['effort']:g}, seed {row['seed']}" for row in runs],
            "found": [f"{row['found']:.1f}" for row in runs],
        }
    )
    cells = cells[cells["network"].isin(map(_tried_name, tried))]
    table = cells.pivot_table(index="network", columns="run", values="found", aggfunc=" / ".join, fill_value="")
    return str(table.to_markdown(disable_numparse=True))


def _tried_name(row: Row) -> str:
    """The name that all trainings of a recipe share, with the gradient if that is not the one of the ranked row."""
    name = matcher_name(row).rstrip("0123456789") if "recipe" in row else matcher_name(row)
    is_cut = row["target"] == "raft_small" and row["options"].get("detach_flow", True)
    return f"{name}, cut gradient" if is_cut else name
