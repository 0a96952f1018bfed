"""Explain by which error rows are ranked, and why rows without ground truth or of an earlier protocol are not."""

from collections.abc import Callable, Sequence

from supcore.benchmark.clean_sample import changed_pixels
from supcore.benchmark.result import BenchmarkResult
from supcore.reporting.leaderboards.row import earlier_protocol, is_same_test, ranked_cells

WITHOUT_TRUTH = (
    "Without ground truth, a network that is always wrong may look robust, so these networks are not ranked."
)


def rank_notes(rows: Sequence[BenchmarkResult], name: Callable[[BenchmarkResult], str]) -> list[str]:
    """Return the notes that apply to a table of these rows. ``name`` returns the name of a row's network."""
    lines = []
    if rows and ranked_cells(rows[0], rows):
        lines.append(
            "'Ranked by' is the worst error without the stored perturbations for a row's own weights, because a new "
            "network has none."
        )
    for protocol in sorted(set(filter(None, map(earlier_protocol, rows)))):
        lines.append(
            f"Rows of protocol {protocol} were measured with shorter attacks. They are not ranked until they are "
            "measured again."
        )
    if any(row["reference"] == "clean" for row in rows):
        lines.append(WITHOUT_TRUTH)

    sampled = [row for row in rows if "clean_sample" in row]
    for row in sampled:
        original = _original(row, [other for other in sampled if is_same_test(row, other)])
        if original is not row:
            changed = changed_pixels(row["clean_sample"], original["clean_sample"])
            lines.append(
                f"{name(row)}: Its clean predictions differ from those of {name(original)} in about {changed:.0f} % "
                "of the pixels (D1)."
            )
    return lines


def _original(row: BenchmarkResult, rows: Sequence[BenchmarkResult]) -> BenchmarkResult:
    """Return the row that ``row`` was fine-tuned from, or else the least robust row that is not known to be tuned."""
    for other in rows:
        if "original_hash" in row and row["original_hash"] == other.get("weights_hash"):
            return other
    return max(rows, key=lambda other: ("original_hash" not in other, other["worst"]))
