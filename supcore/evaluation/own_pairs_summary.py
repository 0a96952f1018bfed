"""Summarize the errors on a user's pairs in a table of means, with one row per condition."""

import pandas as pd

from supcore.evaluation.columns import CLEAN, NO_CORRUPTION, NOISE
from supcore.evaluation.metric_registry import METRICS, asked_metrics

# The names of conditions and references in the printed table, in their order.
CONDITIONS = {CLEAN: "clean images", NOISE: "random noise", "sup": "SUP"}
REFERENCES = {
    "clean": "clean prediction",
    "ground_truth": "ground truth",
    "ground_truth_visible": "visible pixels",
    "ground_truth_occluded": "occluded pixels",
}


def summary(records: pd.DataFrame) -> pd.DataFrame:
    """Return the mean errors with one row per condition and columns for each reference. Missing values are ignored.

    Args:
        records: the errors that :func:`~supcore.evaluation.own_pairs.evaluate_pairs` returns.
    """
    if "corruption" not in records:
        records = records.assign(corruption=NO_CORRUPTION)
    metrics = ["d1", "epe", *asked_metrics(records)]
    means = pd.DataFrame(records.groupby(["source", "corruption", "reference"])[metrics].mean().unstack("reference"))

    # Omit references that are unavailable for all pairs, because their columns would be empty.
    columns = []
    headings = []
    for reference, reference_heading in REFERENCES.items():
        for name in metrics:
            if (name, reference) in means and means[name, reference].notna().any():
                columns.append((name, reference))
                headings.append((reference_heading, f"{METRICS[name].short_label} ({METRICS[name].unit})"))

    rows = sorted(means.index, key=_row_order)
    table = means.loc[rows, columns]
    table.columns = pd.MultiIndex.from_tuples(headings)
    table.index = pd.Index([_row_heading(source, corruption) for source, corruption in rows])
    return table


def state_summary(records: pd.DataFrame) -> pd.DataFrame:
    """Return the mean state of a guard, with one row per condition. Corruptions with several severities are omitted."""
    if "corruption" not in records:
        records = records.assign(corruption=NO_CORRUPTION, severity="0")
    single = records[records.groupby("corruption")["severity"].transform("nunique") == 1]
    frames = single.drop_duplicates(["source", "corruption", "image"])
    means = frames.groupby(["source", "corruption"])[["offset", "roll", "replaced", "evidence"]].mean()
    rows = sorted(means.index, key=_row_order)
    table = means.loc[rows] * [1, 1, 100, 100]
    table.columns = pd.Index(["offset (px)", "roll (degrees)", "replaced (%)", "evidence (%)"])
    table.index = pd.Index([_row_heading(source, corruption) for source, corruption in rows])
    return table


def _row_order(row: tuple[str, str]) -> tuple[bool, int]:
    """Return the sort key of a row: uncorrupted conditions first, each group in the order of ``CONDITIONS``."""
    source, corruption = row
    return corruption != NO_CORRUPTION, list(CONDITIONS).index(source)


def _row_heading(source: str, corruption: str) -> str:
    if corruption == NO_CORRUPTION:
        return CONDITIONS[source]
    if source == CLEAN:
        return corruption
    return f"{CONDITIONS[source]}, {corruption}"
