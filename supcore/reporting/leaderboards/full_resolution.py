"""Compare the clean error on scenes at their original size before and after a network's adversarial fine-tuning."""

from collections.abc import Sequence

from supcore.benchmark.network_names import matcher_name
from supcore.benchmark.result import BenchmarkResult

KEYS = ("whole_clean", "whole_attacked")
_MOST_COST = 5.0  # largest acceptable increase of the clean D1, in percentage points


def whole_scene_notes(rows: Sequence[BenchmarkResult]) -> list[str]:
    """Return a note that explains the columns "whole clean" and "whole attacked", if any row has these errors."""
    if not have_whole_scenes(rows):
        return []
    return [
        "'Whole clean' is the clean error on the whole scenes at their original size, including occluded pixels. "
        "'Whole attacked' is the error on the same scenes under the row's strongest perturbations. These were not "
        "optimized for the whole scenes, so 'whole attacked' is not a worst-case error."
    ]


def cost_caveat(row: BenchmarkResult, rows: Sequence[BenchmarkResult]) -> str:
    """Return a note if the clean error on full-size scenes far exceeds that of the original in ``rows``, or ""."""
    error = row.get("whole_clean")
    for other in rows:
        before = other.get("whole_clean")
        if error is None or before is None or not _is_original(other, row):
            continue
        if error > before + _MOST_COST:
            return (
                f"On whole scenes, the clean error is {error:.1f} %, compared with {before:.1f} % for the original "
                "weights."
            )
    return ""


def have_whole_scenes(rows: Sequence[BenchmarkResult]) -> bool:
    """Return whether any row has errors at the scenes' original resolution."""
    return any("whole_clean" in row for row in rows)


def _is_original(other: BenchmarkResult, row: BenchmarkResult) -> bool:
    """Return whether ``row`` was fine-tuned from ``other``, by weights hash if available and otherwise by name."""
    if "original_hash" in row:
        return row["original_hash"] == other.get("weights_hash")
    is_tuned = "recipe" in row or "made_by" in row
    return is_tuned and matcher_name(other) == name_without_weights(row)


def name_without_weights(row: BenchmarkResult) -> str:
    """Return the printed name of a row's network, without its weights."""
    return matcher_name(row | {"weights": None, "trainings": {}, "shipped": False})
