"""Explain why a run has no measurement for a published number."""

from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Any

import pandas as pd

from supcore.evaluation.columns import CLEAN, PaperCell
from supcore.evaluation.display_names import display_name, published_label
from supcore.evaluation.sup_names import epsilon_text

# Networks of the paper that cannot be run.
UNAVAILABLE = {"aanet_without_deform": "neither the weights nor the definition of this network were released"}
# Maps the prefix of a condition name to the study that measures the condition.
_STUDIES = {"finetuned": "finetuning", "per_image": "per_image", "corruption": "corruptions", "class": "classes"}


def missing_reason(row: Mapping[Any, Any], known: Collection[tuple[str, ...]]) -> str:
    """Return the reason why a configuration does not measure a published number.

    Args:
        row: a row of the comparison with the paper.
        known: all prefixes of the cell keys that the configuration measures, see :func:`cell_beginnings`.
    """
    if row["target"] in UNAVAILABLE:
        return UNAVAILABLE[row["target"]]
    if row["condition"] == "per_image" and row["source"] == CLEAN:
        return "not comparable: the predecessor measured its clean images in a setting of its own"

    cell = PaperCell(
        condition=row["condition"],
        dataset=row["dataset"],
        target=row["target"],
        source=row["source"],
        size=row["size"],
        epsilon="" if pd.isna(row["epsilon"]) else epsilon_text(row["epsilon"]),
    )
    missing = _first_missing(cell, known)
    if missing is None:
        return "asked for, but not in the table: no image shows the class, or the run ended before so many samples"
    if missing == "condition":
        return f"not asked for here: set studies.{_study_of(cell.condition)}"

    source = published_label(cell.source)
    sups = f"{cell.size} SUPs of {source}" if cell.size else f"attacks on {source}"
    reasons = {
        "dataset": f"not asked for here: needs the data set {cell.dataset}",
        "target": f"not asked for here: {published_label(cell.target)} on {display_name(cell.dataset)}",
        "source": f"not asked for here: SUPs of {source}",
        "size": f"not in the grid here: {sups}",
        "epsilon": f"not in the grid here: {sups} with epsilon {cell.epsilon}",
    }
    reason = reasons[missing]
    return f"{reason} ({cell.condition})" if cell.condition else reason


def _first_missing(cell: PaperCell, known: Collection[tuple[str, ...]]) -> str | None:
    """Return the first key field in which a cell differs from all measured cells, or None if the cell is measured.

    For example, the result is ``size`` if some measured cells have the same condition, dataset, target and source, but
    none of them has the same size.
    """
    for length, name in enumerate(PaperCell._fields, start=1):
        if cell[:length] not in known:
            return name
    return None


def _study_of(condition: str) -> str:
    """Return the study that measures a condition."""
    for beginning, study in _STUDIES.items():
        if condition.startswith(beginning):
            return study
    return "sampling_efficiency"  # this study's condition names begin with the number of samples


def cell_beginnings(cells: Iterable[Sequence[str]]) -> set[tuple[str, ...]]:
    """Return all prefixes of the cells' key tuples: the first field, the first two fields, and so on.

    The prefixes are used to find the first field in which another cell differs from all of these cells.
    """
    beginnings = set()
    for cell in cells:
        for length in range(1, len(PaperCell._fields) + 1):
            beginnings.add(tuple(cell[:length]))
    return beginnings
