"""Print a table of results as a matrix, such as attacked networks by sources of SUPs.

The values of one column become rows, and those of another become columns. Markdown is written here, and LaTeX in
``latex_tables.py``. A SUP is a stereoscopic universal perturbation.
"""

import re
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field, replace
from typing import Literal

import numpy as np
import pandas as pd

from supcore.evaluation.display_names import SORT_KEYS, attacked_by, display_name, miniature_of, ordered
from supcore.evaluation.metric_registry import METRICS, metric_label
from supcore.reporting.tabular.escaping import markdown_text
from supcore.reporting.tabular.rows import Row, printed_rows
from supcore.reporting.tabular.selection import is_attack

# Rules for emphasizing cells. OWN marks white-box attacks with an asterisk, and the other rules use bold type.
OWN = "a network under its own perturbation"
LOWEST_IN_ROW = "the lowest number of a row"
HIGHEST_IN_ROW = "the highest number of a row"
LOWEST_IN_COLUMN = "the lowest number of a column"
HIGHEST_IN_COLUMN = "the highest number of a column"
_OPPOSITE = {
    LOWEST_IN_ROW: HIGHEST_IN_ROW,
    HIGHEST_IN_ROW: LOWEST_IN_ROW,
    LOWEST_IN_COLUMN: HIGHEST_IN_COLUMN,
    HIGHEST_IN_COLUMN: LOWEST_IN_COLUMN,
}

_REFERENCE = {
    "ground_truth": "ground truth",
    "ground_truth_visible": "ground truth at non-occluded pixels",
    "ground_truth_occluded": "ground truth at occluded pixels",
    "clean": "the clean prediction",
    "goal": "the target",
}
_MINIATURES = {
    "mini": "miniatures (mini)",
    "narrow": "variants with fewer channels (narrow)",
    "modified": "variants with different layers (modified)",
}
# LaTeX stops with an error if more than 52 floats wait for a page. The lower limit leaves room for the floats of the
# surrounding document.
_WAITING_FLOATS = 30
_FLOAT = r"(?m)^\\begin\{table"


@dataclass(frozen=True)
class TableLayout:
    """Rows, columns and emphasis of a printed table.

    Attributes:
        rows: column of the table whose values become rows.
        columns: column whose values become columns.
        titles: names of the rows and of the columns.
        bold: the cells to emphasize. ``OWN`` marks white-box attacks with an asterisk. The other rules print the lowest
            or highest error of a row or column in bold, if its interval overlaps no other. They are reversed for
            metrics with ``higher_is_better``.
        units: the sampling unit of the intervals: images or training seeds.
        sections: a column of display texts, each of which starts a section of rows; None for no sections.
    """

    rows: str
    columns: str
    titles: tuple[str, str]
    bold: str
    units: str = "images"
    sections: str | None = None


@dataclass(frozen=True)
class Numbers:
    """The numbers in the cells of a :class:`Matrix`, and the sentences of its caption.

    LaTeX tables are formatted from these numbers, because they use fewer decimals and a different caption.

    Attributes:
        values: ``ours``, ``low`` and ``high`` (the interval), ``spread`` (over seeds) and ``published``, each with the
            rows and columns of the matrix; NaN where missing.
        decimals: the number of decimals in a paper.
        title: what was measured. It is printed as the caption, and the other sentences as a note below the table.
        bold_note: a sentence that explains the emphasized cells; empty if no cell is emphasized.
        units: the sampling unit of the intervals: images or training seeds.
        counts: a sentence with the numbers of images and seeds, and any notes after it.
    """

    values: Mapping[str, pd.DataFrame]
    decimals: int
    title: str
    bold_note: str
    units: str
    counts: str


@dataclass(frozen=True)
class Matrix:
    """One printed table.

    Attributes:
        label: identifier for cross references.
        caption: the metric and the setting, followed by legends and notes, which are printed below the table.
        corner: text of the upper left cell.
        cells: the measured values as text. Rows and columns are labeled with the raw table values. On output, the
            labels are replaced by display names, and rows with published values are added. With sections, each row
            label is a (section, value) pair.
        bold: True for each emphasized cell.
        numbers: the numeric values of the cells. If None, LaTeX tables print ``cells`` unchanged.
    """

    label: str
    caption: str
    corner: str
    cells: pd.DataFrame
    bold: pd.DataFrame
    numbers: Numbers | None = None
    # The dataset and the reference of the numbers, if they are known.
    _dataset: str = field(default="", repr=False)
    _reference: str = field(default="", repr=False)
    # Whether a final row of the table, or of each section, shows the highest or the lowest value of each column.
    _worst: Literal["highest", "lowest"] | None = field(default=None, repr=False)
    # The prefix of ``caption`` that is printed as the caption; the rest is the note. If empty, there is no note.
    _title: str = field(default="", repr=False)
    # Whether emphasized cells get an asterisk instead of bold type.
    _uses_asterisks: bool = field(default=False, repr=False)
    # Whether LaTeX prints the table in one column of a two-column page, without scaling.
    _is_compact: bool = field(default=False, repr=False)
    # Words that are printed in parentheses after the names of some rows.
    _remarks: Mapping[str, str] = field(default_factory=dict, repr=False)

    def with_note(self, note: str) -> Matrix:
        """Return the matrix with ``note`` appended to the note below the table. An empty ``note`` changes nothing."""
        if not note:
            return self
        title, _ = self._split_caption()
        numbers = self.numbers and replace(self.numbers, counts=f"{self.numbers.counts} {note}")
        return replace(self, caption=f"{self.caption} {note}", numbers=numbers, _title=title)

    def _with_title(self, title: str) -> Matrix:
        """Return the matrix with another caption and the same note."""
        _, note = self._split_caption()
        numbers = self.numbers and replace(self.numbers, title=title)
        return replace(self, caption=f"{title} {note}".strip(), numbers=numbers, _title=title)

    def _headings(self) -> list[str]:
        """Return the column headings. The headings of a compact table are used verbatim, without a name lookup."""
        return [str(name) if self._is_compact else display_name(name) for name in self.cells.columns]

    def _rows(self) -> list[Row]:
        """Return the rows formatted for a paper or an HTML page."""
        return printed_rows(self)

    def _split_caption(self) -> tuple[str, str]:
        """Return the caption and the note for the text of ``cells``."""
        if not self._title or not self.caption.startswith(self._title):  # a study may have replaced the caption
            return self.caption, ""
        return self._title, self.caption.removeprefix(self._title).strip()

    def _paper_caption(self, intervals: bool = True) -> tuple[str, str]:
        """Return the caption and the note for :meth:`_rows`, with or without their intervals."""
        numbers = self.numbers
        if numbers is None:
            return self._split_caption()
        cells = "Mean over images"
        if numbers.values["spread"].notna().any(axis=None):
            cells += " ± standard deviation over SUP seeds"
        if intervals and numbers.values["low"].notna().any(axis=None):
            cells += f"; below, [95 % interval over {numbers.units}]"
        return numbers.title, " ".join(filter(None, [f"{cells}.", numbers.bold_note, numbers.counts]))


def arrange(shown: pd.DataFrame, layout: TableLayout, name: str, what: str, metric: str = "d1") -> Matrix:
    """Arrange the rows of a results table as a printable matrix.

    Args:
        shown: rows of one dataset and reference, with one row per cell. The required columns are ``<metric>_mean`` (or
            ``<metric>``) and ``n_images``. The interval (``<metric>_ci_low`` and ``<metric>_ci_high``), the number of
            seeds (``n_seeds``), the spread over them (``<metric>_seed_std``) and the paper's number
            (``published_<metric>``) are printed if these columns exist.
        layout: rows, columns and emphasis.
        name: part of the label that distinguishes this matrix from others of its dataset, reference and metric.
        what: a description of the perturbation, for the caption.
        metric: a metric of the table, or its change over clean images ("d1_change", "epe_change").
    """
    dataset, reference = shown[["dataset", "reference"]].iloc[0]
    rule = layout.bold
    if metric in METRICS and METRICS[metric].higher_is_better:
        rule = _OPPOSITE.get(rule, rule)

    numbers = _numbers(shown, metric)
    texts = [_cell(*row) for row in numbers.drop(columns="published").itertuples(index=False)]

    # A mean without an interval is treated as unbounded, so no other mean is significantly lower or higher.
    has_no_interval = numbers["ours"].notna() & numbers["low"].isna()
    bounds = {
        "at_least": numbers["low"].mask(has_no_interval, -np.inf),
        "at_most": numbers["high"].mask(has_no_interval, np.inf),
    }
    pivoted = _pivot(shown, layout, numbers.assign(text=texts, **bounds))

    compared_with = _REFERENCE.get(reference, reference)
    row_title, column_title = layout.titles
    is_in_pixels = metric in METRICS and METRICS[metric].unit == "px"
    details = Numbers(
        values={str(column): pivoted[str(column)] for column in numbers},
        decimals=2 if is_in_pixels else 1,
        title=(
            f"{metric_label(metric)} on {display_name(dataset)} with respect to {compared_with}: "
            f"{_with_tiles_in_words(what)}; rows: {row_title}, columns: {column_title}."
        ),
        bold_note=_bold_note(numbers, rule),
        units=layout.units,
        counts=f"{_counts(shown)}{_miniatures_note(shown)}",
    )
    notes = [details.title, _cells_note(numbers, layout.units), details.bold_note, details.counts]
    identifiers = [name, dataset, reference, metric]
    return Matrix(
        label="-".join(filter(None, identifiers)).replace("_", "-"),
        caption=" ".join(filter(None, notes)),
        corner=f"{row_title} \\ {column_title}",
        cells=pivoted["text"].fillna("-"),
        bold=_bold(pivoted["at_least"], pivoted["at_most"], rule),
        numbers=details,
        _dataset=dataset,
        _reference=reference,
        _title=details.title,
        _uses_asterisks=rule == OWN,
    )


def to_markdown(matrix: Matrix) -> str:
    """Format the matrix as a Markdown table, with its caption above and its note below."""
    has_sections = matrix.cells.index.nlevels > 1
    head = [*matrix.cells.index.names[:-1], matrix.corner]
    head += map(markdown_text, matrix._headings())
    lines = []
    for row in printed_rows(matrix, verbatim=True):
        line = [markdown_text(row.section)] if has_sections else []
        line.append(markdown_text(f"{row.name}, published" if row.kind == "published" else row.name))
        for cell in row.cells:
            text = f"{cell.text}\\*" if cell.has_asterisk else cell.text
            line.append(f"**{text}**" if cell.is_bold else text)
        lines.append(line)
    table = pd.DataFrame(lines, columns=head).to_markdown(index=False, disable_numparse=True)
    caption, note = matrix._split_caption()
    return "\n\n".join(filter(None, [markdown_text(caption), table, markdown_text(note)])) + "\n"


def document(matrices: Iterable[Matrix], write: Callable[[Matrix], str]) -> str:
    """Join all matrices into one text. Page breaks are inserted in LaTeX, which fails with too many pending floats.

    Args:
        matrices: the tables.
        write: formats one table, in LaTeX or Markdown.
    """
    texts = []
    waiting = 0
    for text in map(write, matrices):
        floats = len(re.findall(_FLOAT, text))
        if waiting and waiting + floats > _WAITING_FLOATS:
            texts.append("\\clearpage")
            waiting = 0
        texts.append(text)
        waiting += floats
    return "\n\n".join(texts) + "\n"


def is_latex(tables: str) -> bool:
    """Return whether a :func:`document` is written in LaTeX."""
    return bool(re.search(_FLOAT, tables))


def distinct(shown: pd.DataFrame, column: str) -> list[str]:
    """Return the distinct values of a column, in display order if one is defined and otherwise in table order."""
    values = list(dict.fromkeys(shown[column]))
    if column in ("source", "target"):
        return ordered(values)
    return sorted(values, key=SORT_KEYS[column]) if column in SORT_KEYS else values


def count_range(counts: pd.Series[int]) -> str:
    """Format the range of the counts, such as "10 to 20", or a single number if all counts are equal."""
    lowest = counts.min()
    highest = counts.max()
    return str(lowest) if lowest == highest else f"{lowest} to {highest}"


def _numbers(shown: pd.DataFrame, metric: str) -> pd.DataFrame:
    """Return each row's mean, interval, standard deviation over seeds and published value; NaN where missing."""
    columns = {
        "ours": f"{metric}_mean" if f"{metric}_mean" in shown else metric,
        "low": f"{metric}_ci_low",
        "high": f"{metric}_ci_high",
        "spread": f"{metric}_seed_std",
        "published": f"published_{metric}",
    }
    # `get` returns None for a column that the table does not have.
    numbers = {name: shown.get(column) for name, column in columns.items()}
    return pd.DataFrame(numbers, index=shown.index, dtype=float)


def _with_tiles_in_words(text: str) -> str:
    """Replace size identifiers, such as ``tile64``, with display names in a description of perturbations."""
    text = re.sub(r"\b(tile\d+(?:x\d+)?|tall\d+) (SUPs|perturbations)", r"\2 as \1", text)
    text = re.sub(r"\bfull (SUPs|perturbations)", r"full-image \1", text)
    return re.sub(r"\b(?:tile\d+(?:x\d+)?|tall\d+)\b", lambda size: display_name(size[0]), text)


def _cell(ours: float, low: float, high: float, spread: float) -> str:
    """Format a mean, its standard deviation over seeds and its interval as a Markdown cell."""
    mean = f"{ours:.2f}" if pd.isna(spread) else f"{ours:.2f} ± {spread:.2f}"
    return mean if pd.isna(low) else f"{mean} [{low:.2f}, {high:.2f}]"


def _pivot(shown: pd.DataFrame, layout: TableLayout, values: pd.DataFrame) -> dict[str, pd.DataFrame]:
    """Pivot each column of ``values``, which is aligned with ``shown``, into the rows and columns of the layout."""
    rows = distinct(shown, layout.rows)
    columns = distinct(shown, layout.columns)
    if layout.sections is not None:
        sections = {}
        for section, part in shown.groupby(layout.sections, sort=False):
            sections[section] = _pivot(part, replace(layout, sections=None), values.loc[part.index])
        stacked = {}
        for name in map(str, values):
            parts = {section: cells[name].reindex(columns=columns) for section, cells in sections.items()}
            stacked[name] = pd.concat(parts, names=[layout.sections, None])
        return stacked

    by_cell = values.set_axis(pd.MultiIndex.from_frame(shown[[layout.rows, layout.columns]]))
    in_order = by_cell.reindex(pd.MultiIndex.from_product([rows, columns]))
    return {
        str(name): pd.DataFrame(cells.to_numpy().reshape(len(rows), len(columns)), index=rows, columns=columns)
        for name, cells in in_order.items()
    }


def _bold(low: pd.DataFrame, high: pd.DataFrame, rule: str) -> pd.DataFrame:
    """Return a mask of the cells to emphasize: white-box attacks, or extremes whose interval overlaps no other."""
    if rule == OWN:
        own = [low.columns.isin([row, *attacked_by(row)]) for row in low.index.get_level_values(-1)]
        return pd.DataFrame(own, index=low.index, columns=low.columns)

    # Reduce all other rules to LOWEST_IN_COLUMN: negate the values for "highest", and transpose the table for "row".
    if "highest" in rule:
        low, high = -high, -low
    if "row" in rule:
        return _bold(low.T, high.T, LOWEST_IN_COLUMN).T
    lowest_of_others = [low.drop(index=name).min() for name in low.index]
    return high < pd.DataFrame(lowest_of_others, index=high.index, columns=high.columns)


def _cells_note(numbers: pd.DataFrame, units: str) -> str:
    """Return a sentence that explains the contents of the cells of a Markdown table."""
    has = numbers.notna().any()
    note = "Cells: mean"
    if has["spread"]:
        note += " ± standard deviation over SUP seeds"
    if has["low"]:
        note += f" [95 % interval over {units}]"
    return f"{note}."


def _miniatures_note(shown: pd.DataFrame) -> str:
    """Return a sentence for the table note if any network differs from its published architecture, or ""."""
    names = shown.filter(["target", "source", "design"]).to_numpy().ravel()
    kinds = {miniature.kind for miniature in map(miniature_of, names) if miniature is not None}
    if not kinds:
        return ""
    return f" These networks differ from the published ones: {', '.join(_MINIATURES[kind] for kind in sorted(kinds))}."


def _bold_note(numbers: pd.DataFrame, rule: str) -> str:
    """Return a sentence that explains the emphasized cells, or "" if no cell can be emphasized."""
    if rule == OWN:
        return "An asterisk marks a white-box attack, optimized on the same network."
    if numbers["low"].notna().any():
        return f"Bold: {rule}, if its interval does not overlap any other."
    return ""


def _counts(shown: pd.DataFrame) -> str:
    """Return a sentence with the numbers of images and seeds."""
    counted = shown
    if "source" in shown and is_attack(shown).any():
        counted = shown[is_attack(shown)]  # clean images and noise always have one seed
    images = count_range(shown["n_images"])
    note = f"n = {images} image{'' if images == '1' else 's'}"
    if "n_seeds" in shown:  # a table without `n_seeds` lists each seed separately, and needs no seed count
        seeds = count_range(counted["n_seeds"])
        note += f", {seeds} seed{'' if seeds == '1' else 's'}"
    return f"{note}."
