"""Printed tables in LaTeX, which fit on the page of a paper with one or two columns."""

from __future__ import annotations

import math
import re
from collections.abc import Sequence
from dataclasses import dataclass, replace
from itertools import groupby
from textwrap import wrap
from typing import TYPE_CHECKING

from supcore.reporting.tabular.escaping import latex_text
from supcore.reporting.tabular.rows import Row, printed_rows

if TYPE_CHECKING:
    from supcore.reporting.tabular.printed_tables import Matrix

# The width of one column on a page of CVPR, in pt.
COLUMN_WIDTH = 237

# The text area of a small page with one column, such as ECCV's, in pt.
_TEXT_WIDTH = 347
_TEXT_HEIGHT = 549
# A table that would have to shrink more than this to fit on such a page is split instead.
_SMALLEST_SCALE = 0.7

_TYPE_SIZE = 8  # font size of \footnotesize, in pt
_LINE_HEIGHT = 9.5  # line height of \footnotesize, in pt
_GAP = 8  # pt between columns
_SHORT_CAPTION = 24  # pt, the height of a caption of one line
# Maximum number of characters per line in row and column names.
_ROW_NAME = 20
_COLUMN_NAME = 10

# A compact table fits a column of LaTeX's class `article`, which is narrower than that of CVPR, with a margin for the
# error of `_text_width`.
_COMPACT_WIDTH = 222  # pt
_SMALLER_TYPE_GAIN = 11  # pt that a font size of 7 pt saves; small sizes of Computer Modern are relatively wide
_COMPACT_GAP = 4  # pt between columns, used if the names are too wide for `_GAP`
_COMPACT_LINES = 32  # maximum number of text lines per float

Cell = list[str]
"""The text of a cell, line by line."""


@dataclass(frozen=True)
class _Part:
    """The rows and columns of a matrix that share one float.

    Attributes:
        titles: the headings of the label columns: the section column, if there is one, and the row name column.
        columns: the printed names of the columns with numbers.
        rows: the rows, each with one cell for each of ``columns``.
        intervals: whether intervals are printed.
    """

    titles: list[str]
    columns: list[str]
    rows: list[Row]
    intervals: bool

    @property
    def has_sections(self) -> bool:
        return len(self.titles) > 1

    def head(self) -> list[Cell]:
        """Return the cells of the heading."""
        return [[title] for title in self.titles] + [_wrapped(name, _COLUMN_NAME) for name in self.columns]

    def cells(self, row: Row) -> list[Cell]:
        """Return the cells of a row, beginning with its section and name."""
        name = "published" if row.kind == "published" else row.name
        cells = [[row.section], [name]] if self.has_sections else [_wrapped(name, _ROW_NAME)]
        for cell in row.cells:
            cells.append([cell.text, cell.interval] if self.intervals and cell.interval else [cell.text])
        return cells

    def only(self, columns: slice) -> _Part:
        """Return a copy that contains only the given slice of the numeric columns."""
        rows = [replace(row, cells=row.cells[columns]) for row in self.rows]
        return replace(self, columns=self.columns[columns], rows=rows)

    def width(self) -> float:
        """Estimate the width in pt. In Times, the typeface of CVPR, tables are 4 to 12 % narrower."""
        total = -float(_GAP)
        for column in zip(self.head(), *map(self.cells, self.rows), strict=True):
            total += _GAP + max(max(map(_text_width, cell)) for cell in column)
        return total

    def height(self) -> float:
        """Estimate the height in pt, including rules and the space between rows."""
        total = 16 + _LINE_HEIGHT * max(map(len, self.head()))
        for row in self.rows:
            lines = max(map(len, self.cells(row)))
            total += _LINE_HEIGHT * lines + (2 if lines > 1 else 0) + (11 if row.kind == "worst" else 0)
        return total


def to_latex(matrix: Matrix, *, intervals: bool = True, caption: str | None = None) -> str:
    """Format the matrix as a LaTeX table, which requires the packages booktabs and graphicx.

    In a paper with two columns, a narrow table occupies one column, and a wide table spans both. A table that is wider
    than the line or higher than the page shrinks to fit. If it would become illegible, it continues in additional
    tables. Legends and warnings are printed in a note below the table.

    Args:
        matrix: the table.
        intervals: whether to print the intervals below the means. A matrix with sections uses one line per row, so its
            intervals are never printed.
        caption: replaces the default caption, which describes the measurement.
    """
    titles = [matrix.corner.partition(" \\ ")[0]]
    if matrix.cells.index.nlevels > 1:
        titles.insert(0, str(matrix.cells.index.names[0]))
        intervals = False
    whole = _Part(titles, matrix._headings(), printed_rows(matrix), intervals)
    title, note = matrix._paper_caption(intervals)
    if caption is None:
        caption = title
    name = re.sub(r"[^A-Za-z0-9.+-]", "-", matrix.label)
    if matrix._is_compact:
        return _floats("table", _compact_bodies(whole), caption, note, name)

    # Cap the caption height, so that the first page always has room for some rows.
    caption_height = min(_caption_height(caption, note, _TEXT_WIDTH), _TEXT_HEIGHT - 150)
    parts: list[_Part] = []
    for columns in _split_columns(whole):
        parts += _split_rows(columns, caption_height if not parts else _SHORT_CAPTION)
    fits_column = whole.width() <= COLUMN_WIDTH
    fits_column &= parts[0].height() + _caption_height(caption, note, COLUMN_WIDTH) <= _TEXT_HEIGHT
    environment = "table" if fits_column else "table*"

    bodies = [_fitted(parts[0], caption_height)]
    bodies += [_fitted(part, _SHORT_CAPTION) for part in parts[1:]]
    return _floats(environment, bodies, caption, note, name)


def _split_columns(whole: _Part) -> list[_Part]:
    """Split the columns into the fewest equal parts that fit the page without shrinking to an illegible size."""
    total = len(whole.columns)
    parts = [whole]
    for count in range(2, total + 1):
        if all(_SMALLEST_SCALE * part.width() <= _TEXT_WIDTH for part in parts):
            break
        size = math.ceil(total / count)
        parts = [whole.only(slice(first, first + size)) for first in range(0, total, size)]
    return parts


def _split_rows(whole: _Part, caption_height: int) -> list[_Part]:
    """Split a table into parts that fit on a page, the first with its caption. Sections stay whole where possible."""
    height = (_TEXT_HEIGHT - caption_height) / _SMALLEST_SCALE
    if whole.height() <= height:
        return [whole]
    blocks: list[list[Row]] = []  # each block contains rows that must stay on the same page
    for _, group in groupby(whole.rows, key=lambda row: row.section):
        section = list(group)
        if replace(whole, rows=section).height() <= height:
            blocks.append(section)
            continue
        for row in section:
            if row.kind == "measured":
                blocks.append([])
            blocks[-1].append(row)

    parts = [replace(whole, rows=[])]
    for block in blocks:
        extended = replace(whole, rows=parts[-1].rows + block)
        if parts[-1].rows and extended.height() > height:
            parts.append(replace(whole, rows=block))
            height = _TEXT_HEIGHT - _SHORT_CAPTION
        else:
            parts[-1] = extended
    return parts


def _fitted(part: _Part, caption_height: int) -> list[str]:
    """Return the lines of a tabular that LaTeX shrinks, if necessary, to the line and to the page with its caption."""
    boxes = [r"\resizebox{\ifdim\width>\linewidth\linewidth\else\width\fi}{!}{%"]
    if part.height() + caption_height > _TEXT_HEIGHT:
        limit = f"\\dimexpr(\\textheight-{caption_height}pt)/2\\relax"  # half of a tabular is below the baseline
        boxes.insert(0, f"\\resizebox{{!}}{{\\ifdim\\height>{limit}{limit}\\else\\height\\fi}}{{%")
    fallback = r"\providecommand{\resizebox}[3]{#3}%"  # without graphicx, the table is not scaled
    return [_column_gap(_GAP), fallback, *boxes, *_tabular(part), "}" * len(boxes)]


def _compact_bodies(whole: _Part) -> list[list[str]]:
    """Return the tabulars of a table that fits one column at its natural size, because long names are wrapped."""
    head = [[whole.titles[0]], *(re.split(r"(?<=-)| (?=\()", name) for name in whole.columns)]
    name_width = float(_COMPACT_WIDTH)
    for number, heading in enumerate(head[1:]):
        widths = list(map(_text_width, heading))
        for row in whole.rows:
            cell = row.cells[number]
            widths.append(_text_width(cell.text.replace("at least ", "+")) * (1.2 if cell.is_bold else 1))
        name_width -= max(widths)
    widest_name = max(_text_width(row.name) for row in whole.rows)
    gap = _GAP if widest_name + _GAP * len(whole.columns) <= name_width else _COMPACT_GAP
    name_width -= gap * len(whole.columns)
    type_size = _TYPE_SIZE
    if widest_name > name_width:
        type_size -= 1
        name_width += _SMALLER_TYPE_GAIN

    blocks: list[list[str]] = [[]]
    printed_lines = 0
    for row in whole.rows:
        name, name_lines = _name_box(row.name, name_width)
        printed_lines += name_lines
        if blocks[-1] and printed_lines > _COMPACT_LINES:
            blocks.append([])
            printed_lines = name_lines
        cells = [[name]]
        for cell in row.cells:
            text = latex_text(cell.text).replace("at least ", r"$\geq$").replace(r"$\dagger$", r"\rlap{$^\dagger$}")
            cells.append([f"\\textbf{{{text}}}" if cell.is_bold else text])
        blocks[-1] += _lines(cells)

    # Set an absolute font size, so that the table's width does not depend on the document's font size.
    opening = [f"\\fontsize{{{type_size}}}{{{_LINE_HEIGHT}}}\\selectfont", _column_gap(gap)]
    opening += [f"\\begin{{tabular}}{{@{{}}l{'r' * len(whole.columns)}@{{}}}}", "\\toprule"]
    opening += [*_lines(_escaped(head), at_bottom=True), "\\midrule"]
    return [[*opening, *block, "\\bottomrule", "\\end{tabular}"] for block in blocks]


def _name_box(name: str, width: float) -> tuple[str, int]:
    """Return the LaTeX source of a name that takes at most ``width`` pt, and the estimated number of its lines."""
    if _text_width(name) <= width:
        return latex_text(name), 1
    words = []
    for word in name.split():
        pieces = []  # LaTeX may break the line between the pieces of a word
        for part in re.split(r"(?<=[a-z])(?=[A-Z])|(?<=[_/])", word):
            pieces += [part] if _text_width(part) <= width - _TYPE_SIZE / 2 else list(part)
        words.append(r"\hspace{0pt}".join(map(latex_text, pieces)))
    box = f"\\parbox[t]{{{width / _TYPE_SIZE:.1f}em}}{{\\raggedright\\hangindent=0.5em {' '.join(words)}\\strut}}"
    return box, math.ceil(1.3 * _text_width(name) / width)


def _column_gap(gap: int) -> str:
    """Return the command that sets the distance between columns to ``gap`` pt."""
    return f"\\setlength{{\\tabcolsep}}{{{gap / 2:g}pt}}"


def _floats(environment: str, bodies: Sequence[Sequence[str]], caption: str, note: str, name: str) -> str:
    """Return one table environment for each part of a table. The first has the caption and the note, as plain text."""
    tables = []
    for number, body in enumerate(bodies, start=1):
        lines = [f"\\begin{{{environment}}}[tp] % requires \\usepackage{{booktabs,graphicx}}"]
        lines += ["\\centering", "\\footnotesize", *body]
        if number == 1 and note:
            lines += ["\\par\\smallskip", f"\\parbox{{\\linewidth}}{{\\scriptsize\\raggedright {latex_text(note)}}}"]
        if number == 1:
            lines += [f"\\caption{{{latex_text(caption)}}}", f"\\label{{tab:{name}}}"]
        else:
            lines += [f"\\caption{{Table~\\ref{{tab:{name}}}, continued.}}", f"\\label{{tab:{name}-part{number}}}"]
        tables.append("\n".join([*lines, f"\\end{{{environment}}}"]) + "\n")
    return "\n".join(tables)


def _tabular(part: _Part) -> list[str]:
    """Return the lines of the tabular environment."""
    lines = [f"\\begin{{tabular}}{{@{{}}{'l' * len(part.titles)}{'c' * len(part.columns)}@{{}}}}", "\\toprule"]
    lines += _lines(_escaped(part.head()), at_bottom=True)
    section = None
    for row in part.rows:
        cells = _escaped(part.cells(row))
        if row.section != section:
            lines.append("\\midrule")
        elif row.kind == "worst":
            lines.append(f"\\cmidrule{{{len(part.titles)}-{len(cells)}}}")
        elif row.kind == "measured" and max(map(len, cells)) > 1:
            lines.append("\\addlinespace[2pt]")

        if part.has_sections and row.section == section:
            cells[0] = [""]
        if row.kind == "published":
            cells[len(part.titles) - 1] = ["\\quad published"]
        for cell, source in zip(cells[len(part.titles) :], row.cells, strict=True):
            if source.is_bold:
                cell[0] = f"\\textbf{{{cell[0]}}}"
            if source.has_asterisk:
                cell[0] += "$^*$"
        lines += _lines(cells)
        section = row.section
    return [*lines, "\\bottomrule", "\\end{tabular}%"]


def _escaped(cells: Sequence[Cell]) -> list[Cell]:
    """Return cells of plain text as LaTeX source."""
    return [list(map(latex_text, cell)) for cell in cells]


def _lines(cells: Sequence[Cell], *, at_bottom: bool = False) -> list[str]:
    """Return the lines of a row of LaTeX source. Shorter cells are padded below, or above with ``at_bottom``."""
    height = max(map(len, cells))
    columns = []
    for cell in cells:
        empty = [""] * (height - len(cell))
        columns.append([*empty, *cell] if at_bottom else [*cell, *empty])

    lines = []
    for line in zip(*columns, strict=True):
        # The preceding line break or rule would parse these characters as its optional argument.
        guard = "{}" if line[0].startswith(("[", "*", "(")) else ""
        lines.append(f"{guard}{' & '.join(line)} \\\\")
    return lines


def _wrapped(text: str, width: int) -> Cell:
    """Break a name into as few lines as ``width`` characters allow, of about equal length."""
    lines = wrap(text, width, break_long_words=False)
    for narrower in range(width - 1, 0, -1):
        shorter_lines = wrap(text, narrower, break_long_words=False)
        if len(shorter_lines) > len(lines):
            break
        lines = shorter_lines
    return lines or [""]


def _text_width(text: str) -> float:
    """Estimate the text width in pt: half the font size per character, adjusted for narrow and wide characters."""
    # `latex_text` prints most characters outside these Unicode ranges as code points, so measure them in that form.
    text = re.sub(r"[^\x00-\u03ff\u2000-\u22ff]", "[U+FFFF]", text)
    narrow = sum(character in " .,:;-()[]ijlt" for character in text)
    wide = sum(character.isupper() or character in "±+mw%&#@" for character in text)
    widest = sum(character in "MW" for character in text)
    return _TYPE_SIZE * (0.5 * len(text) - 0.2 * narrow + 0.25 * (wide + widest))


def _caption_height(caption: str, note: str, width: float) -> int:
    """Estimate the height in pt of a caption in 10 pt type and a note in 7 pt type, on lines of ``width`` pt."""
    caption_lines = math.ceil(4.7 * (len(caption) + 10) / width)
    note_lines = math.ceil(3.9 * len(note) / width)
    return 16 + 12 * caption_lines + 8 * note_lines
