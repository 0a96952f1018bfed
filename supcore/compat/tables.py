"""Tables of format 1, which lack the intervals of some changes, such as ``d1_change_ci_low``."""

from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

import pandas as pd

from supcore.reporting.tabular.stored_tables import read_csv


def read_earlier_table(todays: Callable[[Any, str | Path], pd.DataFrame], study: Any, path: str | Path) -> pd.DataFrame:
    """Adapts :func:`supcore.workflow.jobs.tables.read_table`. Intervals that a table lacks are unknown."""
    columns = study.columns()
    missing_intervals = _missing_intervals(Path(path), columns)
    if not missing_intervals:
        return todays(study, path)

    stored_columns = [column for column in columns if column not in missing_intervals]
    table = read_csv(path, stored_columns, further=True)
    for column in missing_intervals:
        table[column] = float("nan")
    return table


def _missing_intervals(file: Path, columns: Sequence[str]) -> list[str]:
    """The columns of intervals that a table does not have."""
    if not file.is_file():
        return []  # today's function refuses the missing file
    header, _, _ = file.read_text(encoding="utf-8").partition("\n")
    stored = header.split(",")
    return [column for column in columns if "_ci_" in column and column not in stored]
