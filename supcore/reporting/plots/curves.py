"""Line plots of measured and published errors, and of the progress of SUP optimization and network training."""

import math
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

import pandas as pd
from matplotlib.axes import Axes
from matplotlib.figure import Figure
from matplotlib.lines import Line2D
from matplotlib.ticker import LogFormatter, MaxNLocator

from supcore.evaluation.columns import CLEAN
from supcore.evaluation.display_names import display_name, ordered, source_label
from supcore.evaluation.metric_registry import metric_label
from supcore.reporting.plots.style import COLUMN_WIDTH, PAGE_WIDTH, legend_below, panel_grid, series_looks, styled
from supcore.reporting.tabular.selection import (
    average_seeds,
    choose_size,
    reference_note,
    size_in_words,
    usable_rows,
    with_attacked_targets,
)

# Published values have the same style in every figure: thin dashed lines with open markers.
PUBLISHED: dict[str, Any] = {"linestyle": "--", "linewidth": 0.8, "markerfacecolor": "white"}

# Markers for the selected SUP: a step on the optimization curve, or the result of the second initialization.
_KEPT_STEP: dict[str, Any] = {"linestyle": "none", "marker": "o", "markersize": 8, "markerfacecolor": "none"}
_KEPT_START: dict[str, Any] = {"linestyle": "none", "marker": "*", "markersize": 7}

# Labels of the horizontal axis, keyed by table column.
X_LABELS = {
    "epsilon": "ε",
    "samples": "training samples",
    "steps": "attack steps",
    "disparity_from": "disparity (px)",
    "pretended": "apparent disparity (px)",
}

LineStyle = dict[str, Any]


@styled
def error_against_epsilon(
    table: pd.DataFrame,
    dataset: str,
    *,
    reference: str = "ground_truth",
    size: str | None = None,
    metric: str = "d1",
) -> Figure:
    """Plot error against epsilon, with one panel per attacked network and one line per source, averaged over seeds.

    Bands are 95 % intervals over images. The dotted line is random noise; dashed lines with open markers are the
    published values. Sources with a single epsilon are omitted if any source has several epsilons.

    Args:
        table: transfer table.
        dataset: dataset to show.
        reference: "ground_truth", or "clean" for errors against the clean prediction.
        size: the size of the perturbations, such as "tile64"; by default the size that most sources have.
        metric: a metric of the table.

    Raises:
        SupError: the table contains no errors under SUPs for the given selection.
    """
    shown = average_seeds(usable_rows(table, reference, dataset))
    size = choose_size(shown, size)
    shown = with_attacked_targets(shown[(shown["size"] == size) | (shown["source"] == CLEAN)])

    # Omit sources with a single epsilon, which would give no curve, unless no source has several epsilons.
    epsilon_counts = shown[shown["source"] != CLEAN].groupby("source")["epsilon"].nunique()
    sources = ordered(epsilon_counts.index[(epsilon_counts > 1) | (epsilon_counts.max() == 1)])

    panels = {}
    for target in ordered(shown["target"]):
        rows = shown[shown["target"] == target]
        # Clean images have epsilon 0, and provide the first point of every line.
        panels[display_name(target)] = {
            source_label(name): rows[rows["source"].isin([CLEAN, name])] for name in sources
        }
    title = f"{display_name(dataset)}, {size_in_words(size)}"
    note = reference_note(shown)
    if note:
        title += f", {note}"
    return line_panels(panels, map(source_label, sources), title, metric=metric)


def line_panels(
    panels: Mapping[str, Mapping[str, pd.DataFrame]],
    entries: Iterable[str],
    title: str,
    *,
    x: str = "epsilon",
    metric: str = "d1",
    y: str | None = None,
    logarithmic: bool = False,
) -> Figure:
    """Plot lines of the mean error in panels with shared axes and a common legend below.

    Bands are 95 % intervals over images, and dashed lines with open markers are the published values. A line has a gap
    at each x value that is present only in other lines.

    Args:
        panels: the lines of each panel, keyed by panel title. Each line maps a legend entry to table rows that are
            averaged over seeds.
        entries: the legend entries in order, or a mapping from each entry to its line style.
        title: the title above all panels.
        x: column along the horizontal axis, usually one of :data:`X_LABELS`.
        metric: a metric of the table.
        y: label of the vertical axis; by default the metric.
        logarithmic: whether the horizontal axis is logarithmic. If so, lines are drawn without gaps.
    """
    looks = entries if isinstance(entries, Mapping) else series_looks(entries)
    rows, columns, width = panel_grid(len(panels))
    legend_rows = math.ceil((len(looks) + 1) / min(4, 2 * columns))
    figure = Figure(figsize=(width, 0.5 + 0.16 * legend_rows + 1.8 * rows), layout="constrained")
    grid = figure.subplots(rows, columns, squeeze=False, sharex=True, sharey=True).ravel()

    places: set[float] = set()  # the x values of all lines
    for series in panels.values():
        for line in series.values():
            places.update(line[x])

    with_published = []  # the titles of the panels that have published values
    for axes, (name, series) in zip(grid, panels.items(), strict=False):
        for entry, line in series.items():
            drawn = line.set_index(x).reindex(sorted(line[x] if logarithmic else places))
            if _draw_errors(axes, drawn, looks[entry], metric) and name not in with_published:
                with_published.append(name)
        axes.set(title=name, xlabel=X_LABELS.get(x, x))
        axes.xaxis.set_major_locator(MaxNLocator(4, steps=[1, 2, 5, 10]))
        if logarithmic:
            axes.set_xscale("log")
            axes.xaxis.set_major_formatter(LogFormatter())  # plain numbers, because math text may be disabled
            axes.xaxis.set_minor_formatter(LogFormatter())
        axes.tick_params(labelbottom=True, labelleft=True)
    grid[0].set_ylim(bottom=0)  # set last, because a limit turns off autoscaling of the shared axis
    for axes in grid[::columns]:
        axes.set_ylabel(y or metric_label(metric))
    for axes in grid[len(panels) :]:
        axes.remove()

    figure.suptitle(title, fontsize=8)
    handles = [Line2D([], [], label=entry, **look) for entry, look in looks.items()]
    if with_published:
        handles.append(published_handle())
    if len(with_published) == 1 < len(panels):
        handles[-1].set_label(f"published ({with_published[0]} only)")
    legend_below(figure, handles, 4)
    return figure


def published_handle() -> Line2D:
    """Return the legend entry for published values."""
    return Line2D([], [], label="published", color="0.2", marker="o", **PUBLISHED)


def _draw_errors(axes: Axes, line: pd.DataFrame, look: LineStyle, metric: str) -> bool:
    """Plot one series against its index, and return whether it has published values."""
    axes.plot(line.index, line[f"{metric}_mean"], **look)
    low = line[f"{metric}_ci_low"]
    high = line[f"{metric}_ci_high"]
    axes.fill_between(line.index, low, high, color=look["color"], alpha=0.15, linewidth=0)
    spread = line.get(f"{metric}_seed_std", pd.Series(dtype=float))
    if spread.notna().any():
        axes.errorbar(line.index, line[f"{metric}_mean"], spread, fmt="none", ecolor=look["color"], elinewidth=0.7)
    published = line.get(f"published_{metric}", pd.Series(dtype=float))
    if not published[published.index > 0].notna().any():  # do not draw a line for the clean value alone
        return False
    axes.plot(published.index, published, **look | PUBLISHED)
    return True


@styled
def sup_curves(histories: Mapping[str, pd.DataFrame]) -> Figure:
    """Plot the validation error and the percentage of clipped gradient elements during SUP optimization.

    The error is measured against ground truth if every history contains that error, because it selects the best step.
    The second panel is omitted if nothing was clipped, as with the ``spectral`` optimizer.

    Args:
        histories: the history of each optimization, keyed by legend entry, with the columns ``step``, ``d1_clean`` and
            ``clipped_fraction``, and optionally ``d1_ground_truth``. The optional column ``kept`` marks the row of the
            selected SUP. If that SUP comes from the second initialization, the row has no ``step``. If a history has
            the column ``start``, each initialization is drawn as a separate line.
    """
    column, title = "d1_clean", "D1 against clean (%)"
    if all(history.filter(["d1_ground_truth"]).notna().any(axis=None) for history in histories.values()):
        column, title = "d1_ground_truth", "D1 error (%)"
    panels = {title: [column]}
    if any(history["clipped_fraction"].any() for history in histories.values()):
        panels["clipped gradient elements (%)"] = ["clipped"]
    shown = {name: history.assign(clipped=100 * history["clipped_fraction"]) for name, history in histories.items()}
    figure, grid = _history_panels(shown, panels)
    for axes in grid:
        axes.set_ylim(0, 102)
    _mark_kept(grid[0], histories, column)
    figure.suptitle("SUP optimization: errors on validation images", fontsize=8)
    return figure


def _mark_kept(axes: Axes, histories: Mapping[str, pd.DataFrame], column: str) -> None:
    """Circle each history's selected step, or draw a star at the right if the second initialization was selected."""
    looks = series_looks(histories)
    last_step = max(history["step"].max() for history in histories.values())
    marks: dict[str, dict[str, Any]] = {}
    for name, history in histories.items():
        if "kept" not in history:
            continue
        for step, error in history.loc[history["kept"].eq(True), ["step", column]].dropna(subset=column).to_numpy():
            entry, mark, place = "selected step", _KEPT_STEP, step
            if math.isnan(step):
                entry, mark, place = "selected second initialization", _KEPT_START, 1.08 * last_step
            axes.plot(place, error, color=looks[name]["color"], **mark)
            marks[entry] = mark
    if marks:
        handles = [Line2D([], [], color="0.3", label=entry, **mark) for entry, mark in marks.items()]
        axes.legend(handles=handles, loc="lower right", bbox_to_anchor=(1, 1), ncols=2, borderaxespad=0)


@styled
def training_curves(histories: Mapping[str, pd.DataFrame]) -> Figure:
    """Plot the training loss of networks and, for adversarial fine-tuning, the error on validation images.

    Args:
        histories: the history of each training run, keyed by legend entry, with the columns ``step`` and ``loss``, and
            for fine-tuning ``d1_clean`` and ``d1_perturbed``.
    """
    panels = {"training loss": ["loss"]}
    if any("d1_clean" in history for history in histories.values()):
        panels["D1 error (%)"] = ["d1_clean", "d1_perturbed"]
    figure, (loss, *errors) = _history_panels(histories, panels)

    loss.set_yscale("log")
    for set_formatter in (loss.yaxis.set_major_formatter, loss.yaxis.set_minor_formatter):
        # Also label minor ticks: some if the axis spans at most one decade, and all if it spans at most 0.4 decades.
        set_formatter(LogFormatter(minor_thresholds=(1.0, 0.4)))
    for axes in errors:
        axes.set_ylim(bottom=0)
        clean = Line2D([], [], color="0.3", label="clean images", linestyle="-")
        attacked = Line2D([], [], color="0.3", label="under the SUP", linestyle="--")
        axes.legend(handles=[clean, attacked])
    figure.suptitle("Network training", fontsize=8)
    return figure


def _history_panels(
    histories: Mapping[str, pd.DataFrame], panels: Mapping[str, Sequence[str]]
) -> tuple[Figure, list[Axes]]:
    """Plot histories against their steps, with one line per history and column, and return the figure and its axes.

    Args:
        histories: the histories by their legend entries, each with the column ``step``.
        panels: the columns to plot in each panel, keyed by the label of its vertical axis. The first column is drawn
            with solid lines, and the second with dashed lines.
    """
    looks = series_looks(histories)
    legend_columns = min(3, len(histories))
    legend_rows = math.ceil(len(histories) / legend_columns)
    is_wide = len(panels) > 1 or legend_rows > 1  # several panels or legend rows need the full page width
    width = PAGE_WIDTH if is_wide else COLUMN_WIDTH
    figure = Figure(figsize=(width, 2.3 + 0.16 * legend_rows), layout="constrained")
    grid = list(figure.subplots(1, len(panels), squeeze=False).ravel())

    for axes, (title, drawn_columns) in zip(grid, panels.items(), strict=True):
        for column, linestyle in zip(drawn_columns, ("-", "--"), strict=False):
            for name, history in histories.items():
                if column not in history:
                    continue
                lines = [rows for _, rows in history.groupby("start")] if "start" in history else [history]
                look = looks[name] | {"linestyle": linestyle}
                if len(lines) > 1:
                    look["linewidth"] = 0.6
                for rows in lines:
                    every = math.ceil(len(rows) / 12)  # at most 12 markers per line
                    axes.plot(rows["step"], rows[column], **look, markevery=every)
        axes.set(xlabel="step", ylabel=title)
        axes.xaxis.set_major_locator(MaxNLocator(6, integer=True))
    handles = [Line2D([], [], label=name, **look) for name, look in looks.items()]
    legend_below(figure, handles, legend_columns)
    return figure, grid
