"""Define the common style of all figures, and save figures reproducibly."""

import math
import textwrap
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import matplotlib
from matplotlib.artist import Artist
from matplotlib.backends.backend_agg import RendererAgg
from matplotlib.figure import Figure

from supcore.errors import SupError
from supcore.evaluation.columns import CLEAN, NOISE
from supcore.evaluation.display_names import display_name, run_labels, source_label
from supcore.utils.files import atomic_path

# Widths of figures in one column of a paper, and across the page, in inches.
COLUMN_WIDTH = 3.5
PAGE_WIDTH = 7.16

# Overrides of Matplotlib's default style. Notebooks may edit them, as in STYLE["font.family"] = "Times New Roman".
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

# Ordered so that the first colors are easy to distinguish, also for color-blind readers.
_COLORS = [
    "#0173b2", "#56b4e9", "#e7b800", "#332288", "#d55e00", "#8b1a1a", "#cc78bc", "#117733", "#222222", "#eb9b81",
    "#8c4d8c", "#00a37a", "#8c5823", "#5d8c4d", "#bf3054", "#008c8c", "#999933", "#59314f", "#164959", "#bf7f69",
]  # fmt: skip
_MARKERS = "os^DvPX"
# Clean images and noise are drawn in gray. Both their table names and their legend labels are keys.
_CONTROLS = {CLEAN: "0.75", source_label(CLEAN): "0.75", NOISE: "0.45", source_label(NOISE): "0.45"}


@contextmanager
def figure_style() -> Iterator[None]:
    """Apply ``STYLE`` within a context, without changing Matplotlib's global settings.

    The user's ``matplotlibrc`` and any notebook settings are ignored, because some settings break the figures:
    ``text.usetex`` requires LaTeX and treats % as a comment, ``image.origin`` flips images, and different margins or
    font sizes disturb the layout.
    """
    with matplotlib.rc_context():
        matplotlib.rcdefaults()
        matplotlib.rcParams.update(STYLE)
        # Prevent Matplotlib from parsing a dollar sign in a user-defined name as math text.
        if any("$" in name for name in run_labels()):
            matplotlib.rcParams["text.parse_math"] = False
        yield


# Decorator that runs a plotting function inside `figure_style`.
styled = figure_style()

# Metadata that is omitted from saved figures, because it changes with the date or the Matplotlib version.
_METADATA: dict[str, dict[str, Any]] = {
    ".pdf": {"CreationDate": None},
    ".png": {"Software": None},
    ".svg": {"Date": None},
}


def panel_grid(panels: int, at_most: int = 3) -> tuple[int, int, float]:
    """Return the numbers of rows and columns of a grid for ``panels`` panels, and the figure width in inches."""
    rows = math.ceil(panels / at_most)
    columns = math.ceil(panels / rows)
    width = COLUMN_WIDTH if columns == 1 else PAGE_WIDTH
    return rows, columns, width


def legend_below(figure: Figure, handles: Sequence[Artist], at_most: int) -> None:
    """Draw one legend below all panels, with up to ``at_most`` columns, or fewer if the entries are long."""
    longest = max(len(str(handle.get_label())) for handle in handles)
    entry_width = 0.47 + 0.055 * longest  # the estimated width in inches of a legend entry in 7 pt type
    columns = max(1, min(at_most, len(handles), int(figure.get_figwidth() / entry_width)))
    figure.legend(handles=handles, loc="outside lower center", ncols=columns)


def series_looks(names: Iterable[str]) -> dict[str, dict[str, Any]]:
    """Return each series' color and marker. Networks keep their style across figures; controls are gray and dotted.

    Color-blind readers can distinguish the first six colors, and the markers identify a series without color.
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
    """Return each series' index into the lists of colors and markers. Clean images and noise have no index."""
    in_run = run_labels()
    numbers = {}
    for name in names:
        printed = display_name(name.removeprefix("SUP from "))  # legend entries of sources have this prefix
        if printed in in_run:
            numbers[name] = in_run.index(printed)

    # Other series, such as SUP sizes, receive the lowest unused indices.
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
    """Return the color that :func:`series_looks` assigns to each series."""
    return {name: look["color"] for name, look in series_looks(names).items()}


def _wrap_titles(figure: Figure) -> None:
    """Break titles that are wider than the figure. Matplotlib's own wrapping parses dollar signs as math text."""
    renderer = RendererAgg(1, 1, figure.dpi)  # a saved figure remembers a renderer of another resolution
    for title in figure.texts:
        lines = title.get_text().splitlines()
        width = max(map(len, lines), default=0)  # in characters
        while width > 1 and title.get_window_extent(renderer).width > 0.97 * figure.bbox.width:
            width -= 1
            title.set_text("\n".join(textwrap.fill(line, width) for line in lines))


@styled
def save_figure(figure: Figure, paths: Iterable[str | Path]) -> None:
    """Write a figure to each path, in the format of its suffix (.pdf, .png or .svg).

    The files contain no date, so saving the same figure always produces the same bytes.

    Raises:
        SupError: the suffix is not supported, or the file cannot be written.
    """
    _wrap_titles(figure)
    for path in map(Path, paths):
        if path.suffix not in _METADATA:
            raise SupError(f"{path}: figures are written as .pdf, .png or .svg; choose one of these suffixes")
        with atomic_path(path) as temporary:
            figure.savefig(temporary, metadata=_METADATA[path.suffix])
