"""Print the leaderboard: as text in a terminal, as tables of a page or a paper, and as a CSV file."""

from collections.abc import Callable, Collection, Sequence
from textwrap import fill

import pandas as pd

from supcore.benchmark.network_names import distinct_name
from supcore.evaluation.display_names import display_name, miniature_note, miniature_of, network_label
from supcore.evaluation.metric_registry import METRICS, metric_label
from supcore.evaluation.miniatures import Miniature, stored_miniature
from supcore.reporting.leaderboards.full_resolution import (
    KEYS,
    cost_caveat,
    have_whole_scenes,
    whole_scene_notes,
)
from supcore.reporting.leaderboards.rank_notes import WITHOUT_TRUTH, rank_notes
from supcore.reporting.leaderboards.ranking import ERRORS, BenchmarkResult, boards, standing
from supcore.reporting.leaderboards.row import (
    HEADINGS,
    curve_cells,
    curve_of,
    error_cells,
    fitted,
    in_words,
    pool_caveat,
    pool_cell,
    ranked_cells,
    repeating_command,
    reservations,
    worst_cell,
)
from supcore.reporting.leaderboards.training_runs import OF_TRAININGS, training_cells, training_range
from supcore.reporting.tabular.printed_tables import Matrix, count_range
from supcore.utils.files.tables import spreadsheet_text

# Column order in text and CSV output. Scripts select columns by position, so append new columns at the end.
_TEXT_COLUMNS = ["rank", "network", "clean", "noise", "worst", "from", "SUPs", "images"]
_TEXT_COLUMNS += ["white-box", "stripes", "transfer", "family", "year", "license", "bound"]
_CSV_COLUMNS = ["dataset", "reference", "target", "epsilon", "clean", "noise", "white_box", "transfer", "worst"]
_CSV_COLUMNS += ["worst_source", "worst_size", "n_images", "n_sups", "rank", "family", "year", "license"]
_CSV_COLUMNS += ["worst_ci_low", "worst_ci_high", "last_rank", "waves", "worst_seed", "warnings"]
# The columns of benchmark results that precede all other optional columns.
_FURTHER_CSV_COLUMNS = ["per_image", "tested_by"]
_LAST_CSV_COLUMNS = ["seed", "n_seeds", "worst_lowest"]  # these columns come last, if any row contains them
_LAST_CSV_COLUMNS += ["precision", "code_hash", "effort", "found", "found_blind", "worst_as_newcomer"]
_LAST_CSV_COLUMNS += ["clean_bad1", "worst_bad1", "constant"]
_NEWEST_CSV_COLUMNS = ["pool", "per_image_bound", "per_image_pairs", "worst_on_per_image_pairs", "made_by"]
_CSV_COLUMNS_OF_TRAININGS = ["recipe", "n_trainings", "trainings_lowest", "trainings_highest"]
# Columns that are dropped, in this order, if the terminal is too narrow.
_DISPENSABLE = ["bound", "license", "year", "images", "SUPs", "family", "constant", "pool", "from", "seeds", "transfer"]
_DISPENSABLE += ["noise", "bad-1", "trained on", "trainings", "spread", "stripes", "white-box", "found"]
_DISPENSABLE += ["whole attacked", "range", "ε = 0.01", "whole clean"]
_OF_SEEDS = (
    "For a network tested with several seeds, the largest worst error is shown. 'Spread' is the smallest and largest "
    "worst error over the seeds."
)

# Column headings of the ranking table for a paper, indexed by the corresponding row key.
_PAPER_COLUMNS = {key: HEADINGS[key] for key in ("clean", "noise", "waves", "transfer", "white_box")}
_PAPER_COLUMNS["worst"] = "worst"

WEAKER_TEST = (
    "This ranking uses only the SUPs that were evaluated in the workflow run. It is a weaker test than `supcore "
    "benchmark`, which is used for the public leaderboard, and it may rank the networks differently."
)


def is_benchmark(rows: Sequence[BenchmarkResult]) -> bool:
    """Return whether all rows are results of ``supcore benchmark`` rather than of a workflow run."""
    return all("tested_by" in row for row in rows)


def rank_text(row: BenchmarkResult) -> str:
    """Format the rank or rank range of a network, such as ``2`` or ``1–3``, or a dash if it is not ranked."""
    if row["rank"] is None:
        return "–"
    if row["rank"] == row["last_rank"]:
        return str(row["rank"])
    return f"{row['rank']}–{row['last_rank']}"


def printed(rows: Sequence[BenchmarkResult]) -> dict[str, pd.DataFrame]:
    """Return one display table per ranking, keyed by title. Errors are D1 (%), by default against ground truth."""
    tables = {}
    for board in _sorted_boards(rows):
        table = pd.DataFrame([_cells(row) for row in board])
        if is_benchmark(board):
            table["network"] = [distinct_name(row, rows) for row in board]
        if any("trained_on" in row for row in board):
            # Drop these columns to make room for the additional columns of the public leaderboard.
            table = table.drop(columns=["SUPs", "images", "year", "license", "bound"])
        table = _with_seeds_and_data(table, board, rows)
        table = _with_trainings(_with_curve(table, board, rows, "ε = {}"), board, rows)
        tables[_title(board[0])] = _with_ranked_error(_with_whole_scenes(table, board, rows), board)
    return tables


def ranking_matrices(
    rows: Sequence[BenchmarkResult],
    metric: str = "d1",
    failed: Collection[tuple[str, float, str]] = (),
    objective: str = "D1",
    second_datasets: Collection[str] = (),
) -> dict[tuple[str, float], Matrix]:
    """Format a ranking as compact tables for a paper, with one row per network.

    Args:
        rows: the result of :func:`~supcore.reporting.leaderboards.ranking.leaderboard`.
        metric: the metric of the errors in ``rows``.
        failed: the dataset, epsilon and network of each white-box attack that another perturbation clearly beats.
        objective: what the SUPs maximize, in words, or empty if it is unknown.
        second_datasets: the datasets on which a weak SUP is a poor transfer from another dataset, not a failed attack.

    Returns:
        One table for each dataset and epsilon, in the order of the rows.
    """
    rows_by_place: dict[tuple[str, float], list[BenchmarkResult]] = {}
    for row in rows:
        rows_by_place.setdefault((row["dataset"], float(row["epsilon"])), []).append(row)
    matrices = {}
    for place, board in rows_by_place.items():
        unmarked = [row["target"] for row in board if standing(row) in ("", "no ground truth")]
        beaten = [target for target in unmarked if (*place, target) in failed]
        matrices[place] = _ranking_matrix(board, metric, beaten, objective, place[0] in second_datasets)
    return matrices


def _ranking_matrix(
    board: Sequence[BenchmarkResult], metric: str, beaten: Collection[str], objective: str, is_second_dataset: bool
) -> Matrix:
    """Format the rows of one dataset and epsilon. ``beaten`` lists the networks whose white-box attack has failed."""
    decimals = 2 if METRICS[metric].unit == "px" else 1
    errors = pd.DataFrame(board, index=[row["target"] for row in board])[list(_PAPER_COLUMNS)].astype(float)
    cells = errors.map(lambda error: "–" if pd.isna(error) else f"{error:.{decimals}f}")
    cells.loc[list(beaten), "white_box"] += "†"
    cells.loc[[standing(row) == "at least" for row in board], "worst"] = "at least " + cells["worst"]

    # Equal printed errors are all bold. A marked error may be too low, so it is never bold, even if it is the lowest.
    printed = errors.map(lambda error: round(error, decimals))
    bold = (printed == printed.min()) & (len(board) > 1)
    bold.loc[[bool(standing(row)) for row in board], bold.columns != "clean"] = False
    bold.loc[list(beaten), "white_box"] = False
    bold["transfer"] = False  # each network faces other SUPs

    if _has_ranks(board):
        cells["rank"] = ["–" if standing(row) else rank_text(row) for row in board]
        bold["rank"] = False

    first = board[0]
    reference = ", against the clean prediction," if first["reference"] == "clean" else ""
    order = "sorted" if reference else "ranked"
    title = (
        f"{metric_label(metric)} on {display_name(first['dataset'])}{reference} under universal perturbations with "
        f"an L∞ bound of ε = {first['epsilon']} on intensities in [0, 1]. Networks are {order} by their worst error."
    )
    matrix = Matrix(
        label=f"ranking-{first['epsilon']}-{first['dataset']}-{first['reference']}-{metric}".replace("_", "-"),
        caption=title,
        corner="network",
        cells=cells.rename(columns=_PAPER_COLUMNS),
        bold=bold.rename(columns=_PAPER_COLUMNS),
        _dataset=first["dataset"],
        _reference=first["reference"],
        _is_compact=True,
        _remarks={row["target"]: "transfer only" for row in board if standing(row) == "transfer only"},
    )
    return matrix.with_note(_ranking_note(board, beaten, metric, objective, is_second_dataset))


def _has_ranks(board: Sequence[BenchmarkResult]) -> bool:
    """Return whether several networks are ranked together."""
    return sum(not standing(row) for row in board) > 1


def _ranking_note(
    board: Sequence[BenchmarkResult], beaten: Collection[str], metric: str, objective: str, is_second_dataset: bool
) -> str:
    """Explain the columns and marks of a :func:`_ranking_matrix`."""
    images = count_range(pd.Series([row["n_images"] for row in board]))
    sentences = [f"Means over {images} image{'' if images == '1' else 's'}."]
    if any(row["waves"] is not None for row in board):
        sentences.append("Stripes: searched for each network.")
    sentences.append("Transfer: mean over other networks' SUPs.")
    if _has_ranks(board) and all(row["worst_ci"] for row in board):
        sentences.append("Rank: networks share ranks if the 95 % intervals of their worst errors overlap.")
    elif _has_ranks(board):
        sentences.append("Rank: there are too few images to tell the networks apart.")
    if metric != "d1":
        clauses = [f"The SUPs maximize {objective}"] if objective else []
        if beaten:
            clauses.append("† is decided on D1")
        if clauses:
            sentences.append(f"{', and '.join(clauses)}.")
    if len(board) > 1 and board[0]["reference"] == "clean":
        sentences.append(WITHOUT_TRUTH)
    elif len(board) > 1:
        has_marks = beaten or any(map(standing, board))
        sentences.append(f"Bold: lowest error{' unless it is marked' if has_marks else ''}, except for transfer.")
    if beaten:
        cause = "the SUPs transfer poorly to this dataset, and are" if is_second_dataset else "failed attack,"
        sentences.append(f"†: {cause} clearly weaker than another perturbation.")

    networks_by_reason: dict[str, list[str]] = {}
    for row in board:
        if standing(row) == "at least":
            reason = "no white-box SUP was tested"
            if row["warnings"]:
                reason = in_words(row["warnings"][0]).partition(".")[0]
            if reason[1:2].islower():  # the reason continues a sentence, but "SUPs" keeps its capitals
                reason = reason[0].lower() + reason[1:]
            networks_by_reason.setdefault(reason, []).append(display_name(row["target"]))
    for reason, networks in networks_by_reason.items():
        sentences.append(f"At least (≥): the error may be far too low for {', '.join(networks)}, because {reason}.")
    if any(standing(row) == "transfer only" for row in board):
        sentences.append("Transfer only: not attacked directly, so the worst error may be far too low.")
    if any(_miniature(row) for row in board):
        sentences.append("Networks marked mini, narrow or modified differ from the published ones.")
    return " ".join(sentences)


def to_text(rows: Sequence[BenchmarkResult]) -> str:
    """Format the rankings and their notes as plain text, using the names that appear in commands and files.

    Except for names, the text is pure ASCII, because some terminals cannot display other characters.

    Args:
        rows: rows of the leaderboard.
    """
    blocks = []
    for board in _sorted_boards(rows):
        first = board[0]
        reference = "ground truth" if first["reference"] == "ground_truth" else "the clean prediction"
        title = f"{first['dataset']}, epsilon {first['epsilon']}, D1 (%) against {reference}"
        if standing(first):
            title += f": {standing(first)}"
        cells = pd.DataFrame([_cells(row, name=str) for row in board]).replace("–", "-", regex=True)
        # Remove the commas, so that scripts can split the cell at spaces.
        cells["from"] = cells["from"].str.replace(",", "")
        table = cells.rename(columns={"worst SUP": "worst"})[list(_TEXT_COLUMNS)]
        table = _with_curve(_with_seeds_and_data(table, board, rows), board, rows, "eps={}")
        table = table.replace({column: {"–": "-"} for column in table if str(column).startswith("eps=")})
        table = _with_whole_scenes(_with_trainings(table, board, rows), board, rows, missing="-")
        blocks.append(f"{title}\n{_with_ranked_error(table, board).to_string(index=False)}")
    explained = [*miniature_notes(rows, name=str), *notes(rows, name=str), *merging_notes(rows)]
    if explained:
        blocks.append("\n".join(explained))
    return "\n\n".join(blocks)


def for_terminal(rows: Sequence[BenchmarkResult], width: int) -> str:
    """Format the :func:`printed` tables and their notes, dropping columns to fit into ``width`` characters."""
    blocks = []
    for title, table in printed(rows).items():
        blocks.append(f"D1 (%) on {title}\n{fitted(table, width, _DISPENSABLE).to_string(index=False)}")
    explained = [*miniature_notes(rows), *notes(rows), *merging_notes(rows)]
    explained.append("Every worst error is a lower bound: a stronger attack may exist.")
    return "\n\n".join([*blocks, "\n".join(fill(line, width) for line in explained)])


def _with_seeds_and_data(
    table: pd.DataFrame, board: Sequence[BenchmarkResult], rows: Sequence[BenchmarkResult]
) -> pd.DataFrame:
    """Add columns for seeds, training data and additional errors, if any of ``rows`` provides these values."""
    if any("n_seeds" in row for row in rows):
        table = table.assign(seeds=[row.get("n_seeds", 1) for row in board], spread=list(map(_spread, board)))
    if any("trained_on" in row for row in rows):
        table = table.assign(**{"trained on": [row.get("trained_on", "unknown") for row in board]})
    if any("found" in row for row in rows):
        table = table.join(pd.DataFrame([error_cells(row, ["found", "worst_bad1", "constant"]) for row in board]))
    return table


def _with_curve(
    table: pd.DataFrame, board: Sequence[BenchmarkResult], rows: Sequence[BenchmarkResult], heading: str
) -> pd.DataFrame:
    """Add columns for the smaller epsilons and the perturbation pool, if any of ``rows`` has several epsilons."""
    smaller = pd.DataFrame([curve_cells(row, rows, heading) for row in board])
    if smaller.empty:
        return table
    return table.join(smaller).assign(pool=list(map(pool_cell, board)))


def _with_trainings(
    table: pd.DataFrame, board: Sequence[BenchmarkResult], rows: Sequence[BenchmarkResult]
) -> pd.DataFrame:
    """Add columns for the number of training runs and their error range, if any of ``rows`` merges several runs."""
    if not any("trainings" in row for row in rows):
        return table
    return table.join(pd.DataFrame(map(training_cells, board)))


def _with_whole_scenes(
    table: pd.DataFrame, board: Sequence[BenchmarkResult], rows: Sequence[BenchmarkResult], missing: str = "–"
) -> pd.DataFrame:
    """Add columns for the errors on scenes at their original size, if any of ``rows`` provides these errors."""
    if not have_whole_scenes(rows):
        return table
    return table.join(pd.DataFrame([error_cells(row, KEYS) for row in board]).replace("–", missing))


def _with_ranked_error(table: pd.DataFrame, board: Sequence[BenchmarkResult]) -> pd.DataFrame:
    """Add a column for the error by which the rows are ranked, if it differs from the worst error."""
    return table.join(pd.DataFrame([ranked_cells(row, board) for row in board]))


def merging_notes(rows: Sequence[BenchmarkResult]) -> list[str]:
    """Return notes that explain the reported errors of rows that merge several seeds or training runs."""
    sentences = []
    if any("n_seeds" in row for row in rows):
        sentences.append(_OF_SEEDS)
    if any("trainings" in row for row in rows):
        sentences.append(OF_TRAININGS)
    if any("trainings" in row and row.get("shipped") for row in rows):
        sentences.append(
            "If supcore includes the weights of one training run, the row shows that run instead of the median."
        )
    return sentences


def _spread(row: BenchmarkResult) -> str:
    """Format the range of the worst error over the benchmark seeds, without spaces."""
    if "worst_lowest" not in row:
        return "-"
    return f"{row['worst_lowest']:.1f}-{row['worst']:.1f}"


def _sorted_boards(rows: Sequence[BenchmarkResult]) -> list[list[BenchmarkResult]]:
    """Group the rows into rankings, sorted by dataset and then by decreasing epsilon."""
    return sorted(boards(rows), key=lambda board: (board[0]["dataset"], -float(board[0]["epsilon"])))


def notes(rows: Sequence[BenchmarkResult], name: Callable[[str], str] = display_name) -> list[str]:
    """Return the notes below the rankings: reasons for an "at least" mark, advice, and failed plausibility checks.

    Args:
        rows: rows of the leaderboard.
        name: a function that returns the display name of a network.
    """
    lines = []
    for row in rows:
        if standing(row) == "at least":
            reasons = map(in_words, reservations(row)) if name is display_name else reservations(row)
            lines += [f"{_network(row, name, rows)}: {reason}" for reason in reasons]
    if lines:
        lines.append(
            "The true worst-case error of these networks may be far above the reported error: see "
            "docs/how-to/defense.md."
        )
    failure = " failed a plausibility check" if name is display_name else ", in doubt"
    for row in rows:
        doubts = map(in_words, row.get("doubts", [])) if name is display_name else row.get("doubts", [])
        lines += [f"{_network(row, name, rows)}{failure}: {doubt}." for doubt in doubts]
        for caveat in filter(None, [cost_caveat(row, rows), pool_caveat(row)]):
            lines.append(f"{_network(row, name, rows)}: {caveat}")
    lines += rank_notes(rows, lambda row: _network(row, name, rows))
    lines += whole_scene_notes(rows)
    return list(dict.fromkeys(lines))  # remove notes that repeat across datasets


def miniature_notes(rows: Sequence[BenchmarkResult], name: Callable[[str], str] = display_name) -> list[str]:
    """Return a note for each network that differs from its published architecture. ``name`` returns display names."""
    lines = []
    for row in rows:
        miniature = _miniature(row)
        if miniature is not None:
            lines.append(miniature_note(_network(row, name, rows), miniature))
    return list(dict.fromkeys(lines))


def _miniature(row: BenchmarkResult) -> Miniature | None:
    """Return how a row's network differs from the published architecture, or None. Benchmark rows store the options."""
    architecture, _, _ = row["target"].partition(" (")  # merged leaderboards may add the weights to a name
    return miniature_of(row["target"]) or stored_miniature(architecture, row.get("options"))


def _network(row: BenchmarkResult, name: Callable[[str], str], rows: Sequence[BenchmarkResult] = ()) -> str:
    """Return the display name of a row's network, made unique among ``rows``."""
    if name is not display_name:
        return name(row["target"])
    return distinct_name(row, rows) if is_benchmark([row]) else network_label(row["target"], _miniature(row))


def _title(row: BenchmarkResult) -> str:
    """Return the page title of the ranking that contains ``row``."""
    title = f"{display_name(row['dataset'])}, ε = {row['epsilon']}"
    if row["reference"] == "clean":
        title += ", against the clean prediction"
    if standing(row):
        title += f": {standing(row)}"
    return title


def _cells(row: BenchmarkResult, name: Callable[[str], str] = display_name) -> dict[str, str]:
    """Format a row as cells keyed by column heading. ``name`` returns the display names of networks and sources."""
    origin = ", ".join(name(part) for part in (row["worst_source"], row["worst_size"]) if part)
    if row["worst_seed"] is not None:
        origin += f", seed {row['worst_seed']}"
    if "proofs" in row and name is display_name:
        origin = row.get("worst_attack", origin)

    cells = {
        "rank": rank_text(row),
        "network": _network(row, name),
        "worst SUP": worst_cell(row),
        "from": origin,
        "family": row.get("family") or "–",
    }
    cells |= error_cells(row, list(ERRORS))
    cells["SUPs"] = str(row["n_sups"])
    cells["images"] = str(row["n_images"])
    for fact in ("year", "license"):
        cells[fact] = str(row.get(fact) or "–")
    cells["bound"] = "lower"  # an attack stronger than those tried may exist
    return cells


def to_table(rows: Sequence[BenchmarkResult]) -> pd.DataFrame:
    """Return the leaderboard as a flat table for CSV export.

    Text cells are escaped, because a spreadsheet could execute a name from a third-party leaderboard as a formula.
    """
    table_rows = []
    newest = list(_NEWEST_CSV_COLUMNS)
    for row in rows:
        low, high = row["worst_ci"] or (None, None)
        cells = {**row, "worst_ci_low": low, "worst_ci_high": high, "warnings": " ".join(row["warnings"])}
        for epsilon, point in list(curve_of(row).items())[:-1]:
            low, high = point["worst_ci"] or (None, None)
            names = [f"worst_{epsilon}{end}" for end in ("", "_ci_low", "_ci_high")]
            cells |= dict(zip(names, (point["worst"], low, high), strict=True))
            newest += names
        if limits := training_range(row):
            cells |= dict(zip(_CSV_COLUMNS_OF_TRAININGS[1:], (len(row["trainings"]), *limits), strict=True))
        if "command" in row:
            cells["command"] = repeating_command(row)
        if "doubts" in row:
            cells["doubts"] = ". ".join(row["doubts"])
        for column, value in cells.items():
            if isinstance(value, str):
                cells[column] = spreadsheet_text(value)
        table_rows.append(cells)
    nested = ["worst_ci", "conditions", "checks", "options", "proofs", "curve", "trainings", "shipped", "original_hash"]
    nested += ["worst_as_newcomer_ci", "clean_sample", "ascent"]
    table = pd.DataFrame(table_rows).drop(columns=nested, errors="ignore")
    # Keep column positions stable: `command` precedes the newer columns only on the public leaderboard.
    last = _LAST_CSV_COLUMNS if "trained_on" in table else [*_LAST_CSV_COLUMNS, "command"]
    last = [*last, *newest, *_CSV_COLUMNS_OF_TRAININGS, "worst_by_image", *KEYS, "scene_stripes", "convergence"]
    last += ["device", "breadth", "reported_precision"]
    further = [column for column in _FURTHER_CSV_COLUMNS if column in table]
    further += [column for column in table.columns if column not in last]
    further += [column for column in last if column in table]
    table = table.reindex(columns=list(dict.fromkeys([*_CSV_COLUMNS, *further])))
    return table.astype({"rank": "Int64", "last_rank": "Int64"})
