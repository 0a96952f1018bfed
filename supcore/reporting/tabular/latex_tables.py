"""Printed tables in LaTeX, as wide as one or both columns of a paper."""

from __future__ import annotations

from collections.abc import Sequence
from textwrap import wrap
from typing import TYPE_CHECKING

import pandas as pd

from supcore.evaluation.labels import label

if TYPE_CHECKING:
    from supcore.reporting.tabular.printed_tables import Matrix

# Widths of one and of both columns on a page of CVPR, in pt.
COLUMN_WIDTH = 237
PAGE_WIDTH = 497

_TYPE_SIZE = 8  # pt, of \footnotesize
_LINES_OF_A_PAGE = 46  # of rows; with the head and a caption they fill the 641 pt of a page
_GAP = 8  # pt between columns
# Characters of a name before it continues on the next line.
_ROW_NAME = 20
_COLUMN_NAME = 10

_SPECIAL = {character: f"\\{character}" for character in "&%$#_{}"}
_SPECIAL |= {"\\": "\\textbackslash{}", "~": "\\textasciitilde{}", "^": "\\textasciicircum{}"}
_SPECIAL |= {"±": "$\\pm$", "−": "$-$", "–": "--", "ε": "$\\epsilon$", "²": "$^2$"}  # not in every LaTeX

Cell = list[str]
"""The text of a cell, line by line."""


def to_latex(matrix: Matrix, *, intervals: bool = True, caption: str | None = None) -> str:
    """The matrix as a LaTeX table, which needs the package booktabs.

    It stands in one column of a paper if it fits there, and else across both. One that is wider than the page is
    scaled down, which needs the package graphicx, too. One that is longer than a page continues in further tables.

    Args:
        matrix: the table.
        intervals: whether to print the intervals, below the means. A matrix with sections has one line for each row,
            and so no intervals.
        caption: replaces the caption that says what was measured and how to read it.
    """
    corner, _, _ = matrix.corner.partition(" \\ ")
    has_sections = matrix.cells.index.nlevels > 1
    intervals = intervals and not has_sections
    head = [[str(matrix.cells.index.names[0])], [corner]] if has_sections else [[corner]]
    for column in matrix.cells.columns:
        head.append(_name(column, _COLUMN_NAME))
    rows = []
    for number, name in enumerate(matrix.cells.index):
        cells = [_cell(matrix, number, column, intervals) for column in range(matrix.cells.shape[1])]
        if has_sections:
            section, name = name
            begins = number == 0 or matrix.cells.index[number - 1][0] != section
            rows.append([[section if begins else ""], [label(name)], *([" ".join(cell)] for cell in cells)])
        else:
            rows.append([_name(name, _ROW_NAME), *cells])

    width = _width([head, *rows])
    if caption is None:
        caption = _caption(matrix, intervals)

    tables = []
    for page, numbers in enumerate(_pages(rows), start=1):
        tabular = _tabular(head, [rows[number] for number in numbers], matrix.bold.iloc[numbers])
        if page == 1:
            tables.append(_float(tabular, width, _escaped(caption), matrix.label))
        else:
            continued = f"Table~\\ref{{tab:{matrix.label}}}, continued."
            tables.append(_float(tabular, width, continued, f"{matrix.label}-part{page}"))
    return "\n".join(tables)


def _pages(rows: Sequence[Sequence[Cell]]) -> list[list[int]]:
    """The numbers of the rows on each page."""
    pages: list[list[int]] = [[]]
    lines = 0
    for number, row in enumerate(rows):
        height = max(map(len, row))
        if lines + height > _LINES_OF_A_PAGE:
            pages.append([])
            lines = 0
        pages[-1].append(number)
        lines += height
    return pages


def _tabular(head: Sequence[Cell], rows: Sequence[Sequence[Cell]], bold: pd.DataFrame) -> list[str]:
    """The lines of a tabular. ``bold`` says for each row which cells behind its name are bold."""
    names = len(head) - bold.shape[1]  # two columns if there are sections
    tabular = [f"\\begin{{tabular}}{{@{{}}{'l' * names}{'c' * bold.shape[1]}@{{}}}}", "\\toprule"]
    tabular += _lines(head, at_bottom=True)
    tabular.append("\\midrule")
    for number, row in enumerate(rows):
        if number and names > 1 and row[0] != [""]:
            tabular.append("\\midrule")
        elif number and len(max(row, key=len)) > 1:
            tabular.append("\\addlinespace[2pt]")
        tabular += _lines(row, bold=[*[False] * names, *bold.iloc[number]])
    return [*tabular, "\\bottomrule", "\\end{tabular}"]


def _float(tabular: Sequence[str], width: float, caption: str, name: str) -> str:
    """A table for one or both columns, by the width of its tabular in pt. The caption is LaTeX."""
    if width > PAGE_WIDTH:
        tabular = ["\\resizebox{\\textwidth}{!}{%", *tabular, "}"]
    environment = "table" if width <= COLUMN_WIDTH else "table*"
    lines = [
        f"\\begin{{{environment}}}[t]",
        "\\centering",
        "\\footnotesize",
        f"\\setlength{{\\tabcolsep}}{{{_GAP / 2:g}pt}}",
        *tabular,
        f"\\caption{{{caption}}}",
        f"\\label{{tab:{name}}}",
        f"\\end{{{environment}}}",
    ]
    return "\n".join(lines) + "\n"


def _name(name: str, width: int) -> Cell:
    """A printed name on as few lines as this width allows, which are about equally long."""
    text = label(name)
    lines = wrap(text, width, break_long_words=False)
    for narrower in range(width - 1, 0, -1):
        shorter_lines = wrap(text, narrower, break_long_words=False)
        if len(shorter_lines) > len(lines):
            break
        lines = shorter_lines
    return lines


def _cell(matrix: Matrix, row: int, column: int, intervals: bool) -> Cell:
    """The mean with its spread over seeds, and below them the published number or the interval."""
    if matrix.numbers is None:
        return [str(matrix.cells.to_numpy()[row, column])]
    numbers = {name: float(values.to_numpy()[row, column]) for name, values in matrix.numbers.values.items()}
    if pd.isna(numbers["ours"]):
        return ["–"]
    printed = {}
    for name, number in numbers.items():
        printed[name] = f"{number:z.{matrix.numbers.decimals}f}".replace("-", "−")
    lines = [printed["ours"]]
    if pd.notna(numbers["spread"]):
        lines[0] += f" ± {printed['spread']}"
    if pd.notna(numbers["published"]):
        lines.append(f"({printed['published']})")
    elif intervals and pd.notna(numbers["low"]):
        lines.append(f"[{printed['low']}, {printed['high']}]")
    return lines


def _lines(cells: Sequence[Cell], *, at_bottom: bool = False, bold: Sequence[bool] = ()) -> list[str]:
    """The lines of a row; shorter cells are empty above or below. Of bold cells only the first line is bold."""
    height = max(map(len, cells))
    columns = []
    for number, cell in enumerate(cells):
        lines = [_escaped(line) for line in cell]
        if bold and bold[number]:
            lines[0] = f"\\textbf{{{lines[0]}}}"
        empty = [""] * (height - len(lines))
        columns.append([*empty, *lines] if at_bottom else [*lines, *empty])
    return [f"{' & '.join(line)} \\\\" for line in zip(*columns, strict=True)]


def _width(rows: Sequence[Sequence[Cell]]) -> float:
    """About the width of a table in pt. In Times, the type of CVPR's papers, tables are 4 to 12 % narrower."""
    total = -float(_GAP)
    for column in zip(*rows, strict=True):
        widest = 0.0
        for cell in column:
            for line in cell:
                widest = max(widest, _text_width(line))
        total += _GAP + widest
    return total


def _text_width(text: str) -> float:
    """About the width of a line in pt: half the type size for a character, less for narrow and more for wide ones."""
    narrow = sum(character in " .,:;-()[]ijlt" for character in text)
    wide = sum(character.isupper() or character in "±+mw%" for character in text)
    return _TYPE_SIZE * (0.5 * len(text) - 0.2 * narrow + 0.25 * wide)


def _caption(matrix: Matrix, intervals: bool) -> str:
    """What was measured, and how to read the cells."""
    numbers = matrix.numbers
    if numbers is None:
        return matrix.caption
    has = {name: values.notna().any(axis=None) for name, values in numbers.values.items()}
    cells = "Mean over images"
    if has["spread"]:
        cells += " ± standard deviation over SUP seeds"
    below = []
    if has["low"] and intervals:
        below.append(f"[95 % interval over {numbers.units}]")
    if has["published"]:
        below.append("(published)")
    if below and matrix.cells.index.nlevels > 1:
        cells += "; published numbers in parentheses"
    elif below:
        cells += f"; below, {' or '.join(below)}"
    return " ".join(filter(None, [numbers.title, f"{cells}.", numbers.bold_note, numbers.counts]))


def _escaped(text: str) -> str:
    """Text with LaTeX's commands for its special characters."""
    escaped = "".join(_SPECIAL.get(character, character) for character in text)
    return escaped.replace(" \\%", "\\,\\%")  # no line ends between a number and its unit
