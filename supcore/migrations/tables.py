"""Identify the columns that result tables of format 1 lack."""

from collections.abc import Collection, Sequence


def missing_intervals(stored_columns: Collection[str], columns: Sequence[str]) -> list[str]:
    """Return the confidence limits among a study's ``columns``, such as ``d1_change_ci_low``, that a table lacks."""
    return [column for column in columns if "_ci_" in column and column not in stored_columns]
