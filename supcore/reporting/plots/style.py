"""The common style of all figures, and saving them reproducibly."""

import math
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import matplotlib
from matplotlib.artist import Artist
from matplotlib.figure import Figure

from supcore.errors import SupError
from supcore.evaluation.columns import CLEAN, NOISE
from supcore.evaluation.labels import label, run_labels, source_label
from supcore.files import atomic_path

# Widths of figures in one column of a paper, and across the page, in inches.
COLUMN_WIDTH = 3.5
PAGE_WIDTH = 7.16

# What differs from Matplotlib's own style. Notebooks may change it, such as STYLE["font.family"] = "Times New Roman".
STYLE: dict[Any, Any] = {
    "font.family": "DejaVu Sans",  # comes with matplotlib, so figures are the same everywhere
    "font.size": 8,
    "axes.titlesize": 8,
    "axes.labelsize": 8,
    "xtick.labelsize": 7,
    "ytick.labelsize": 7,
    "legend.fontsize": 7,
    "legend.frameon": False,
    "axes.linewidth": 0.6,
    "xtick.major.width": 0.6,
    "ytick.major.width": 0.6,
    "xtick.major.size": 2.5,
    "ytick.major.size": 2.5,
    "axes.spines.top": False,
    "axes.spines.right": False,
    "lines.linewidth": 1.3,
    "lines.markersize": 3.5,
    "savefig.dpi": 300,
    "pdf.fonttype": 42,
    "svg.hashsalt": "supcore",
}

# Ordered such that the least difference between the first ones is large, also for color-blind people.
_COLORS = [
    "#0173b2", "#56b4e9", "#e7b800", "#332288", "#d55e00", "#8b1a1a", "#cc78bc", "#117733", "#222222", "#eb9b81",
    "#8c4d8c", "#00a37a", "#8c5823", "#5d8c4d", "#bf3054", "#008c8c", "#999933", "#59314f", "#164959", "#bf7f69",
]  # fmt: skip
_MARKERS = "os^DvPX"
# Controls are gray, under their names in tables and in legends.
_CONTROLS = {CLEAN: "0.75", source_label(CLEAN): "0.75", NOISE: "0.45", source_label(NOISE): "0.45"}


@contextmanager
def figure_style() -> Iterator[None]:
    """Draw in the style of this file, without a change of global settings.

    A ``matplotlibrc`` of the user does not count, nor what a notebook has set. Some of their settings break figures:
    ``text.usetex`` needs LaTeX and reads % as a comment, ``image.origin`` turns pictures upside down, and margins or
    larger type move what was placed with care.
    """
    with matplotlib.rc_context():
        matplotlib.rcdefaults()
        matplotlib.rcParams.update(STYLE)
        if any("$" in name for name in run_labels()):  # a user's name is text, and may be no valid formula
            matplotlib.rcParams["text.parse_math"] = False
        yield


# Decorator: draws the figure of a function in this style.
styled = figure_style()

# What Matplotlib shall leave out of the files, because it differs from one day or version to the next.
_METADATA: dict[str, dict[str, Any]] = {
    ".pdf": {"CreationDate": None},
    ".png": {"Software": None},
    ".svg": {"Date": None},
}


def panel_grid(panels: int, at_most: int = 3) -> tuple[int, int, float]:
    """Rows and columns for a number of panels, and the width of the figure in inches."""
    rows = math.ceil(panels / at_most)
    columns = math.ceil(panels / rows)
    width = COLUMN_WIDTH if columns == 1 else PAGE_WIDTH
    return rows, columns, width


def legend_below(figure: Figure, handles: Sequence[Artist], at_most: int) -> None:
    """Draw one legend below all panels, with at most so many columns, and fewer if its entries are long."""
    longest = max(len(str(handle.get_label())) for handle in handles)
    entry_width = 0.47 + 0.055 * longest  # in inches, for text of 7 points
    columns = max(1, min(at_most, len(handles), int(figure.get_figwidth() / entry_width)))
    figure.legend(handles=handles, loc="outside lower center", ncols=columns)


def series_looks(names: Iterable[str]) -> dict[str, dict[str, Any]]:
    """Color and marker of each series: for networks and sources the same in all figures, gray and dotted for controls.

    Color-blind people can tell the first six colors apart; the markers do without color.
    """
    names = list(names)
    numbers = _series_numbers(names)
    looks = {}
    for name in names:
        if name in _CONTROLS:
            looks[name] = {"color": _CONTROLS[name], "marker": ".", "linestyle": ":"}
        else:
            color = _COLORS[numbers[name] % len(_COLORS)]
            marker = _MARKERS[numbers[name] % len(_MARKERS)]
            looks[name] = {"color": color, "marker": marker}
    return looks


def _series_numbers(names: Sequence[str]) -> dict[str, int]:
    """The place of each series in the lists of colors and markers; controls have none."""
    in_run = run_labels()
    numbers = {}
    for name in names:
        printed = label(name.removeprefix("SUP from "))  # the legend entry of a source
        if printed in in_run:
            numbers[name] = in_run.index(printed)

    # Other series, such as sizes of SUPs, have the first places that are left.
    taken = set(numbers.values())
    next_free = 0
    for name in names:
        if name in numbers or name in _CONTROLS:
            continue
        while next_free in taken:
            next_free += 1
        numbers[name] = next_free
        next_free += 1
    return numbers


def series_colors(names: Iterable[str]) -> dict[str, str]:
    """The colors of :func:`series_looks`."""
    return {name: look["color"] for name, look in series_looks(names).items()}


@styled
def save_figure(figure: Figure, paths: Iterable[str | Path]) -> None:
    """Write a figure to each path, in the format of its suffix (.pdf, .png or .svg).

    The files have no date, so the same figure always gives the same bytes.

    Raises:
        SupError: another suffix, or the file cannot be written.
    """
    for path in map(Path, paths):
        if path.suffix not in _METADATA:
            raise SupError(f"{path}: figures are written as .pdf, .png or .svg; choose one of these suffixes")
        with atomic_path(path) as temporary:
            figure.savefig(temporary, metadata=_METADATA[path.suffix])
