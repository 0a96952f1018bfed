"""Format the table that ``supcore benchmark`` prints, with the errors of each tested network.

Stored results for the same stereo pairs are included for comparison.
"""

from collections.abc import Sequence

import pandas as pd

from supcore.benchmark.network_names import distinct_name, matcher_name, retraining, with_guard
from supcore.evaluation.display_names import network_label
from supcore.evaluation.miniatures import stored_miniature
from supcore.networks.spec.architecture import Architecture
from supcore.reporting.leaderboards.full_resolution import (
    KEYS,
    have_whole_scenes,
)
from supcore.reporting.leaderboards.row import (
    HEADINGS,
    STANDINGS,
    BenchmarkResult,
    caveats,
    curve_cells,
    error_cells,
    fitted,
    is_same_test,
    per_image_bound,
    pool_cell,
    ranked_cells,
    ranked_error,
    standing,
    worst_cell,
)
from supcore.reporting.leaderboards.training_runs import merge_runs, training_cells
from supcore.utils.files import read_json
from supcore.utils.files.package_files import shipped_file

# Stored results: the demo's networks on street scenes, and pretrained networks on the open datasets. Each row
# records the command that measures it again, which a new version of the protocol requires for a rank.
STORED = "resources/benchmark_verdicts.json"
STORED_ON_OPEN_DATA = "reference_results/benchmark/open_data.json"
# Maps the heading of each error column to its key in a benchmark result.
ERRORS = {HEADINGS[key]: key for key in ("clean", "noise", "white_box", "transfer", "waves", "per_image")}
# Columns that are dropped, in this order, if the terminal is too narrow.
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


def stored_rows(verdict: BenchmarkResult) -> list[BenchmarkResult]:
    """Return the stored results that were measured on the same pairs as ``verdict``, with runs merged."""
    rows = []
    for file in (STORED, STORED_ON_OPEN_DATA):
        rows += [row for row in read_json(shipped_file(file)) if is_same_test(row, verdict)]
    return list(merge_runs({"stored": rows})["stored"])


def printed(verdicts: Sequence[BenchmarkResult], others: Sequence[BenchmarkResult] = ()) -> pd.DataFrame:
    """Return a display table with one row per network, most robust first. Errors are D1 in percent.

    The worst error comes from the strongest attack found, so it is a lower bound. Networks that are not ranked are
    listed last, and marked "at least" if this bound is probably loose.

    Args:
        verdicts: results of :func:`supcore.benchmark.benchmark`. Their names are marked with an asterisk.
        others: benchmark results to show for comparison.
    """
    rows = [(f"* {with_guard(_name(result), result)}", result) for result in verdicts]
    for other in others:
        rows.append((matcher_name(other) if "trained_on" in other else with_guard(_name(other), other), other))
    return _table(rows, verdicts)


def for_terminal(verdicts: Sequence[BenchmarkResult], others: Sequence[BenchmarkResult], width: int) -> pd.DataFrame:
    """Return the :func:`printed` table with weight names added, dropping columns to fit into ``width`` characters."""
    rows = [(f"* {distinct_name(result, verdicts)}", result) for result in verdicts]
    rows += [(matcher_name(other), other) for other in others]
    return fitted(_table(rows, verdicts), width, _DISPENSABLE)


def _table(named_rows: Sequence[tuple[str, BenchmarkResult]], results: Sequence[BenchmarkResult]) -> pd.DataFrame:
    """Sort and format the rows, and append the baseline that predicts one constant disparity for all test pairs."""
    rows = [row for _, row in named_rows]
    lines = []
    for name, row in sorted(named_rows, key=_place):
        lines.append(_cells(name, row, rows) | curve_cells(row, rows, "eps={}"))
        if any("pool" in other for other in rows):
            lines[-1]["pool"] = pool_cell(row)
        if any("trainings" in other for other in rows):
            lines[-1] |= training_cells(row)
        if have_whole_scenes(rows):
            lines[-1] |= error_cells(row, KEYS)
        lines[-1] |= ranked_cells(row, rows)
    if results and results[0].get("constant") is not None:
        constant = f"{results[0]['constant']:.1f}"
        lines.append({"network": "constant map", "worst": constant, "clean": constant})
    return pd.DataFrame(lines).fillna("–")


def _place(named_row: tuple[str, BenchmarkResult]) -> tuple[int, float]:
    """Return the sort key of a row: increasing error, with the rows that are not ranked last."""
    _, row = named_row
    return STANDINGS.index(standing(row)), ranked_error(row)[0]


def _name(row: BenchmarkResult) -> str:
    """Return the display name of a network. External networks use their class name or file path."""
    architecture = Architecture(row["target"])
    if architecture.is_onnx:
        return architecture.name
    if architecture.is_imported:
        return architecture.code_name
    # Scripts select fields by position, so a miniature is marked in a later column instead of by a name prefix.
    miniature = stored_miniature(row["target"], row.get("options"))
    name = network_label(row["target"], miniature)
    return name.removeprefix(f"{miniature.kind} ") if miniature else name


def _cells(name: str, row: BenchmarkResult, rows: Sequence[BenchmarkResult]) -> dict[str, str]:
    """Format a row as cells keyed by column heading."""
    cells = {"network": name, "worst": worst_cell(row)}
    cells |= error_cells(row, list(ERRORS.values()))
    if "found" in row:  # show the bound for all pairs, because `per_image` covers only a few pairs
        cells[HEADINGS["per_image"]] = f"{per_image_bound(row):.1f}"
    cells["SUPs"] = str(row["n_sups"])
    cells["strongest attack"] = row.get("worst_attack", "–")
    cells["caveat"] = "warning" if row["warnings"] else next(iter(caveats(row, rows)), "–")
    miniature = stored_miniature(row["target"], row.get("options"))
    cells["variant"] = miniature.kind.replace("mini", "miniature") if miniature else retraining(row) or "–"
    if "trained_on" in row:  # only rows of the public leaderboard have this key
        cells["seeds"] = str(row.get("n_seeds", 1))
        cells["trained on"] = row["trained_on"]
    if "found" in row:
        cells |= error_cells(row, ["found", "worst_bad1"])
    return cells
