"""The rows of a printed table, which are the same in LaTeX, Markdown and HTML.

Each measured row is followed by a row of published numbers, if there are any. A transfer table ends with the worst
value of each column.
"""

from __future__ import annotations

from dataclasses import dataclass
from itertools import groupby
from typing import TYPE_CHECKING, Literal

import pandas as pd

from supcore.evaluation.columns import CLEAN
from supcore.evaluation.display_names import display_name

if TYPE_CHECKING:
    from supcore.reporting.tabular.printed_tables import Matrix


@dataclass(frozen=True)
class Cell:
    """One cell as plain text.

    Attributes:
        text: the number, with its standard deviation over seeds; a dash if it is missing.
        interval: the 95 % interval in brackets, or empty.
        is_bold: whether ``text`` is bold.
        has_asterisk: whether an asterisk follows ``text``, to mark a white-box attack.
    """

    text: str
    interval: str = ""
    is_bold: bool = False
    has_asterisk: bool = False


@dataclass(frozen=True)
class Row:
    """One row as plain text.

    Attributes:
        section: the title of its section; empty in a table without sections.
        name: its printed name. A row of published numbers has the name of the measured row above it.
        kind: whether the cells contain measured values, published values or the worst value of each column.
        cells: one cell for each column of the matrix.
    """

    section: str
    name: str
    kind: Literal["measured", "published", "worst"]
    cells: list[Cell]


def printed_rows(matrix: Matrix, *, verbatim: bool = False) -> list[Row]:
    """Return the rows of a matrix from top to bottom.

    Args:
        matrix: the table.
        verbatim: use the text of ``matrix.cells`` and two decimals, instead of the shorter cells for a paper.
    """
    index = matrix.cells.index
    sections = [str(key[0]) if index.nlevels > 1 else "" for key in index]
    names = list(index.get_level_values(-1))
    decimals = 2 if verbatim or matrix.numbers is None else matrix.numbers.decimals

    rows = []
    for section, group in groupby(range(len(index)), key=sections.__getitem__):
        positions = list(group)
        for position in positions:
            name = display_name(names[position])
            if names[position] in matrix._remarks:
                name += f" ({matrix._remarks[names[position]]})"
            rows.append(Row(section, name, "measured", _measured_cells(matrix, position, verbatim)))
            if matrix.numbers is None:
                continue
            published = matrix.numbers.values["published"].iloc[position]
            if published.notna().any():
                rows.append(Row(section, name, "published", _plain_cells(published, decimals)))

        perturbed = [position for position in positions if names[position] != CLEAN]
        if matrix._worst and matrix.numbers is not None and perturbed:
            means = matrix.numbers.values["ours"].iloc[perturbed]
            worst = means.max() if matrix._worst == "highest" else means.min()
            rows.append(Row(section, matrix._worst, "worst", _plain_cells(worst, decimals)))
    return rows


def _measured_cells(matrix: Matrix, position: int, verbatim: bool) -> list[Cell]:
    """Return the cells with the measured values in one row of the matrix."""
    cells = []
    for column in range(matrix.cells.shape[1]):
        text = str(matrix.cells.iloc[position, column])
        interval = ""
        is_emphasized = bool(matrix.bold.iloc[position, column])
        if matrix.numbers is not None:
            numbers = {name: float(table.to_numpy()[position, column]) for name, table in matrix.numbers.values.items()}
            is_emphasized &= pd.notna(numbers["ours"])
            if not verbatim:
                text, interval = _short_cell(numbers, matrix.numbers.decimals)
        has_asterisk = is_emphasized and matrix._uses_asterisks
        cells.append(Cell(text, interval, is_bold=is_emphasized and not has_asterisk, has_asterisk=has_asterisk))
    return cells


def _short_cell(numbers: dict[str, float], decimals: int) -> tuple[str, str]:
    """Return the text and the interval of a cell for a paper."""
    printed = {name: _number(value, decimals) for name, value in numbers.items()}
    text = printed["ours"]
    if pd.notna(numbers["spread"]):
        text += f" ± {printed['spread']}"
    interval = f"[{printed['low']}, {printed['high']}]" if pd.notna(numbers["low"]) else ""
    return text, interval


def _plain_cells(values: pd.Series[float], decimals: int) -> list[Cell]:
    """Return cells that contain a single number each."""
    return [Cell(_number(value, decimals)) for value in values]


def _number(value: float, decimals: int) -> str:
    """Return a number with a typographic minus sign, or a dash for NaN."""
    if pd.isna(value):
        return "–"
    return f"{value:z.{decimals}f}".replace("-", "−")
