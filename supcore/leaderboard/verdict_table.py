"""The table that ``supcore benchmark`` prints: the errors of each tested network, which are its verdict.

The stored results for the same pairs stand beside them for comparison.
"""

from collections.abc import Sequence

import pandas as pd

from supcore.benchmark.network_names import distinct_name, matcher_name, retraining
from supcore.benchmark.version import PROTOCOLS, stored_table
from supcore.evaluation.labels import network_label
from supcore.evaluation.miniatures import stored_miniature
from supcore.files import read_json
from supcore.files.package_files import shipped_file
from supcore.leaderboard.row import (
    HEADINGS,
    Row,
    caveats,
    curve_cells,
    error_cells,
    fitted,
    per_image_bound,
    pool_cell,
    standing,
    worst_cell,
)
from supcore.leaderboard.trainings import merge_runs, training_cells
from supcore.leaderboard.whole_scenes import (
    _KEYS,
    _have_whole_scenes,
)
from supcore.networks._spec.architecture import Architecture

# Stored rows: the demo's networks on street scenes, and released ones on KITTI and on the open data sets.
# A new version of the benchmark needs new ones; reference_results/README.md has the commands.
STORED = "resources/benchmark_verdicts.json"
STORED_ON_KITTI = "reference_results/benchmark/kitti2015.json"
STORED_ON_OPEN_DATA = "reference_results/benchmark/open_data.json"
# The columns with errors: their headings in print, and their keys in a verdict.
ERRORS = {HEADINGS[key]: key for key in ("clean", "noise", "white_box", "transfer", "waves", "per_image")}
# What a narrow terminal leaves out, in this order.
_DISPENSABLE = (
    "variant",
    "seeds",
    "trainings",
    "SUPs",
    "pool",
    "strongest attack",
    "trained on",
    "transfer",
    "noise",
    "bad-1",
    "range",
    "whole attacked",
    "per-image",
    "stripes",
    "white-box",
    "found",
    "eps=0.01",
    "whole clean",
)


def stored_rows(verdict: Row) -> list[Row]:
    """The stored results of networks that were tested in the same way on the same pairs, with their runs merged."""
    rows = []
    for file in (STORED, STORED_ON_KITTI, STORED_ON_OPEN_DATA, stored_table(PROTOCOLS[2])):
        rows += [row for row in read_json(shipped_file(file)) if row["conditions"] == verdict["conditions"]]
    return list(merge_runs({"stored": rows})["stored"])


def printed(verdicts: Sequence[Row], others: Sequence[Row] = ()) -> pd.DataFrame:
    """One row for each network, the most robust first; errors are D1 in percent.

    Every worst error is that of the strongest attack found. Networks for which this bound is probably loose come last,
    and have "at least" before it, see :func:`is_lower_bound`.

    Args:
        verdicts: from :func:`supcore.benchmark.benchmark`. Their names get a star.
        others: rows of the same kind to compare them with.
    """
    rows = [(f"* {_name(verdict)}", verdict) for verdict in verdicts]
    rows += [(matcher_name(other) if "trained_on" in other else _name(other), other) for other in others]
    return _table(rows, verdicts)


def for_terminal(verdicts: Sequence[Row], others: Sequence[Row], width: int) -> pd.DataFrame:
    """The :func:`printed` table with the columns that fit into ``width`` characters, and with the names of weights."""
    rows = [(f"* {distinct_name(verdict, verdicts)}", verdict) for verdict in verdicts]
    rows += [(matcher_name(other), other) for other in others]
    return fitted(_table(rows, verdicts), width, _DISPENSABLE)


def _table(named_rows: Sequence[tuple[str, Row]], verdicts: Sequence[Row]) -> pd.DataFrame:
    """The rows in their order, and one for the constant map of the tested pairs."""
    rows = [row for _, row in named_rows]
    lines = []
    for name, row in sorted(named_rows, key=_place):
        lines.append(_cells(name, row, rows) | curve_cells(row, rows, "eps={}"))
        if any("pool" in other for other in rows):
            lines[-1]["pool"] = pool_cell(row)
        if any("trainings" in other for other in rows):
            lines[-1] |= training_cells(row)
        if _have_whole_scenes(rows):
            lines[-1] |= error_cells(row, _KEYS)
    if verdicts and verdicts[0].get("constant") is not None:
        constant = f"{verdicts[0]['constant']:.1f}"
        lines.append({"network": "constant map", "worst": constant, "clean": constant})
    return pd.DataFrame(lines).fillna("–")


def _place(named_row: tuple[str, Row]) -> tuple[bool, float]:
    """What the table is sorted by: loose bounds come last, and small errors come first."""
    _, row = named_row
    return is_lower_bound(row), row["worst"]


def is_lower_bound(row: Row) -> bool:
    """Whether the worst error may be far too small: after a warning, or without a SUP made on the network itself."""
    return bool(standing(row))


def _name(row: Row) -> str:
    """The printed name of a network; for one from outside the library, the name of its class, or its path."""
    architecture = Architecture(row["target"])
    if architecture.is_onnx:
        return architecture.name
    if architecture.is_imported:
        return architecture.code_name
    # Scripts take the words of a row by their places. So a later column says what is a miniature, not the name.
    miniature = stored_miniature(row["target"], row.get("options"))
    name = network_label(row["target"], miniature)
    return name.removeprefix(f"{miniature.kind} ") if miniature else name


def _cells(name: str, row: Row, rows: Sequence[Row]) -> dict[str, str]:
    """A printed row, by column."""
    cells = {"network": name, "worst": worst_cell(row)}
    cells |= error_cells(row, list(ERRORS.values()))
    if "found" in row:  # `per_image` is on a few of the pairs, and cannot stand beside errors on all of them
        cells[HEADINGS["per_image"]] = f"{per_image_bound(row):.1f}"
    cells["SUPs"] = str(row["n_sups"])
    cells["strongest attack"] = row.get("worst_attack", "–")
    cells["caveat"] = "warning" if row["warnings"] else next(iter(caveats(row, rows)), "–")
    miniature = stored_miniature(row["target"], row.get("options"))
    cells["variant"] = miniature.kind.replace("mini", "miniature") if miniature else retraining(row) or "–"
    if "trained_on" in row:  # of the open leaderboard
        cells["seeds"] = str(row.get("n_seeds", 1))
        cells["trained on"] = row["trained_on"]
    if "found" in row:
        cells |= error_cells(row, ["found", "worst_bad1"])
    return cells
