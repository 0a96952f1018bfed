"""Bar plots and heat maps."""

import math
from collections.abc import Mapping, Sequence
from textwrap import wrap
from typing import Any

import numpy as np
import pandas as pd
import seaborn as sns
from matplotlib.axes import Axes
from matplotlib.figure import Figure
from matplotlib.lines import Line2D
from matplotlib.patches import Rectangle

from supcore.evaluation.display_names import attacked_by, display_name, ordered, source_label
from supcore.evaluation.metric_registry import metric_label
from supcore.reporting.plots.style import COLUMN_WIDTH, PAGE_WIDTH, legend_below, panel_grid, series_colors, styled
from supcore.reporting.tabular.selection import attack_rows, only_named

_MARK: dict[str, Any] = {"linestyle": "none", "markersize": 3, "markeredgewidth": 0.7, "markeredgecolor": "0.1"}
PUBLISHED_MARK: dict[str, Any] = _MARK | {"marker": "D", "markerfacecolor": "white", "clip_on": False}
ABSENT_MARK: dict[str, Any] = _MARK | {"marker": "x", "markeredgecolor": "0.4"}  # a missing bar is not a 0
SINGLE_MARK: dict[str, Any] = _MARK | {"marker": "o", "markerfacecolor": "none"}


@styled
def transfer_bars(
    table: pd.DataFrame,
    dataset: str | Sequence[str] | None = None,
    *,
    targets: Sequence[str] | None = None,
    reference: str = "ground_truth",
    size: str | None = None,
    epsilon: float | None = None,
    metric: str = "d1",
) -> Figure:
    """Draw bars of the errors on clean images, under noise and under universal perturbations (SUPs).

    There is one panel per dataset, and one group of bars per network.

    Args:
        table: transfer table.
        dataset: one dataset or several; by default all.
        targets: attacked networks; by default all.
        reference: "ground_truth", or "clean" for errors against the clean prediction.
        size: the size of the perturbations, such as "tile64"; by default the size that most sources have.
        epsilon: bound of the perturbations; by default the largest one at this size.
        metric: a metric of the table.

    Raises:
        SupError: the table contains no errors under SUPs for the given selection.
    """
    chosen = only_named(table, "dataset", dataset)
    chosen = only_named(chosen, "target", targets)
    shown, title = attack_rows(chosen, reference, size, epsilon)

    colors = series_colors(map(source_label, ordered(shown["source"])))
    rows = shown.assign(source=shown["source"].map(source_label)).drop(columns=f"published_{metric}", errors="ignore")
    panels = {display_name(name): rows[rows["dataset"] == name] for name in ordered(shown["dataset"])}
    networks = ordered(shown["target"])
    figure = grouped_bars(panels, ("target", networks), ("source", colors), metric=metric, numbers=True)
    figure.suptitle(title, fontsize=8)
    return figure


def grouped_bars(
    panels: Mapping[str, pd.DataFrame] | Sequence[tuple[str, pd.DataFrame]],
    groups: tuple[str, Sequence[str]],
    series: tuple[str, Sequence[str] | Mapping[str, Any]],
    *,
    metric: str = "d1",
    numbers: bool = False,
    rings: Mapping[str, pd.DataFrame] | None = None,
    absent: str = "",
    first: Sequence[str] = (),
) -> Figure:
    """Draw groups of horizontal bars with 95 % confidence intervals, in panels with a common scale.

    Args:
        panels: the title and the table rows of each panel, with at most one row per group and series.
        groups: the column that defines the groups, and its values from top to bottom.
        series: the column that defines the bars within a group, and its values, optionally mapped to colors.
        metric: a metric of the table.
        numbers: whether to print each bar's value at its end.
        rings: for bars that are means over networks, the per-network rows of each panel, which are drawn as rings.
        absent: the legend entry for missing bars. If it is given, missing bars are marked with a cross.
        first: metrics that replace ``metric`` in the first panels, such as ``d1_change``. Each of these panels has its
            own scale.
    """
    shown = list(panels.items()) if isinstance(panels, Mapping) else list(panels)
    other_panels = len(shown) - len(first)
    metrics = [*first, *[metric] * other_panels]
    series_column, names = series
    colors = names if isinstance(names, Mapping) else series_colors(names)
    marks = {}  # additional legend entries and their marker styles
    if rings is not None:
        marks["one network"] = SINGLE_MARK
    if absent:
        marks[absent] = ABSENT_MARK

    # The height of the figure, in inches: a title, the panels, and a legend.
    lines, columns, width = panel_grid(len(shown), at_most=4)
    _, first_rows = shown[0]
    legend_entries = len(colors) + len(marks)
    if any(f"published_{name}" in first_rows for name in metrics):
        legend_entries += 1  # reserve a legend entry for published values
    legend_height = 0.16 * math.ceil(legend_entries / (2 * columns))
    _, group_names = groups
    panel_height = 0.6 + len(group_names) * (0.08 + 0.08 * len(colors))
    figure = Figure(figsize=(width, 0.5 + legend_height + lines * panel_height), layout="constrained")
    grid = figure.subplots(lines, columns, squeeze=False, sharey=True).ravel()

    for number, (title, rows) in enumerate(shown):
        axes = grid[number]
        single = None if rings is None else rings[title]
        draw_bars(axes, rows, groups, (series_column, colors), metrics[number], numbers, single, absent)
        if _has_published(rows, metrics[number]):
            marks["published"] = PUBLISHED_MARK
        axes.set_title(title)
    for axes in grid[len(shown) :]:
        axes.remove()

    # Panels that show the same metric share one axis limit.
    alike = grid[len(first) : len(shown)]
    limit = max((axes.get_xlim()[1] for axes in alike), default=0)
    for axes in alike:
        axes.set_xlim(0, limit)

    if "dataset" in first_rows:
        figure.suptitle(display_name(first_rows["dataset"].iloc[0]), fontsize=8)
    handles: list[Any] = [
        Rectangle((0, 0), 1, 1, color=color, label=display_name(name)) for name, color in colors.items()
    ]
    handles += [Line2D([], [], label=name, **look) for name, look in marks.items()]
    legend_below(figure, handles, 4)
    return figure


def draw_bars(
    axes: Axes,
    shown: pd.DataFrame,
    groups: tuple[str, Sequence[str]],
    series: tuple[str, Mapping[str, Any]],
    metric: str,
    numbers: bool = False,
    single: pd.DataFrame | None = None,
    absent: str = "",
) -> None:
    """Draw the bars of :func:`grouped_bars` in one panel.

    Args:
        axes: the panel to draw in.
        shown: the rows of the table for this panel.
        groups: the column that defines the groups, and its values from top to bottom.
        series: the column that defines the bars within a group, and its values mapped to colors.
        metric: a metric of the table, or its change.
        numbers: whether to print each bar's value at its end.
        single: rows of single networks, drawn as rings on the bars.
        absent: if not empty, missing bars are marked with a cross.
    """
    group_column, names = groups
    series_column, colors = series
    thickness = 0.82 / len(colors)
    for number, (name, color) in enumerate(colors.items()):
        rows = shown[shown[series_column] == name].set_index(group_column).reindex(list(names))
        offset = (number - (len(colors) - 1) / 2) * thickness
        positions = pd.Series(np.arange(len(names)) + offset, index=list(names))
        _draw_series(axes, rows, positions, metric, numbers, height=0.93 * thickness, color=color)
        if single is not None:
            rings = single[single[series_column] == name]
            axes.plot(rings[f"{metric}_mean"], rings[group_column].map(positions), **SINGLE_MARK)
        if absent:
            missing = positions[rows[f"{metric}_mean"].isna()]
            axes.plot(np.full(len(missing), 0.035), missing, transform=axes.get_yaxis_transform(), **ABSENT_MARK)

    axes.set_yticks(range(len(names)), list(map(display_name, names)))
    axes.set_ylim(len(names) - 0.4, -0.6)
    axes.tick_params(axis="y", length=0)
    axes.set_xlabel(metric_label(metric))
    axes.axvline(0, color="0.15", linewidth=0.6)

    # Leave room for the numeric labels at the ends of the bars.
    if not numbers:
        axes.margins(x=0.05)
    elif _has_published(shown, metric):
        axes.margins(x=0.25)
    else:
        axes.margins(x=0.12)


def _has_published(rows: pd.DataFrame, metric: str) -> bool:
    """Return whether any of the rows has a published value."""
    return f"published_{metric}" in rows and bool(rows[f"published_{metric}"].notna().any())


def _draw_series(
    axes: Axes, rows: pd.DataFrame, positions: pd.Series[float], metric: str, numbers: bool, **look: Any
) -> None:
    """Draw one bar per group, with its interval, its spread over seeds, the published value and any label."""
    mean = rows[f"{metric}_mean"] if f"{metric}_mean" in rows else rows[metric]
    axes.barh(positions, mean, **look)
    right_end = mean
    if f"{metric}_ci_low" in rows and rows[f"{metric}_ci_low"].notna().any():
        # Rounding can move an interval limit past the mean, so clip the error bar lengths at 0.
        below = (mean - rows[f"{metric}_ci_low"]).clip(lower=0)
        above = (rows[f"{metric}_ci_high"] - mean).clip(lower=0)
        axes.errorbar(mean, positions, xerr=[below, above], fmt="none", ecolor="0.15", elinewidth=0.7)
        right_end = rows[f"{metric}_ci_high"].fillna(mean)
    spread = rows.get(f"{metric}_seed_std", pd.Series(dtype=float))
    if spread.notna().any():
        for ends in (mean - spread, mean + spread):
            axes.plot(ends.clip(lower=0), positions, linestyle="none", marker="|", markersize=4, color="0.15")
        right_end = right_end.combine(mean + spread, np.fmax)

    published = rows.get(f"published_{metric}", pd.Series(dtype=float)).reindex(rows.index)
    if published.notna().any():
        axes.plot(published, positions, **PUBLISHED_MARK)
        right_end = right_end.combine(published, np.fmax)
    if numbers:
        for value, paper, end, position in zip(mean, published, right_end, positions, strict=True):
            if np.isfinite(value):
                _print_number(axes, value, paper, (max(end, 0), position))


def _print_number(axes: Axes, value: float, published: float, place: tuple[float, float]) -> None:
    """Print a value to the right of ``place``, followed by the published value in parentheses."""
    text = f"{value:z.1f}"
    distance = 2  # the gap before the label, in typographic points
    if not np.isnan(published):
        text += f" ({published:z.1f})"
        distance = 4  # leave room for the marker of the published value
    axes.annotate(text, place, (distance, 0), textcoords="offset points", va="center", fontsize=5.5)


# Outline color of white-box attacks in heat maps. It does not occur in the color scale.
_OWN_COLOR = "#56B4E9"


@styled
def transfer_heatmap(
    table: pd.DataFrame,
    reference: str = "ground_truth",
    *,
    size: str | None = None,
    epsilon: float | None = None,
    metric: str = "d1",
) -> Figure:
    """Draw one heat map per dataset of the error by source and attacked network, averaged over seeds.

    White-box attacks are outlined. Below the mean are its standard deviation over seeds, if there are several, and the
    published value in parentheses. A note below the panels explains these marks.

    Args:
        table: transfer table.
        reference: "ground_truth", or "clean" for errors against the clean prediction.
        size: the size of the perturbations, such as "tile64"; by default the size that most sources have.
        epsilon: bound of the perturbations; by default the largest one at this size.
        metric: a metric of the table.

    Raises:
        SupError: the table contains no errors under SUPs for the given selection.
    """
    shown, title = attack_rows(table, reference, size, epsilon)
    mean_column = f"{metric}_mean"
    shown = shown.assign(text=_cell_texts(shown, metric))
    panels = {name: shown[shown["dataset"] == name] for name in ordered(shown["dataset"])}

    # To stay legible, reserve the full length of the labels and about half an inch per cell.
    longest_label = max(len(display_name(source)) for source in ordered(shown["source"]))
    most_targets = max(rows["target"].nunique() for rows in panels.values())
    most_sources = max(rows["source"].nunique() for rows in panels.values())
    panel_width = max(1.0, 0.1 + 0.075 * longest_label) + 0.45 * most_targets
    columns = max(1, min(len(panels), int(PAGE_WIDTH // panel_width)))
    lines = math.ceil(len(panels) / columns)
    width = COLUMN_WIDTH if columns == 1 and panel_width < COLUMN_WIDTH else PAGE_WIDTH
    # The row height in inches depends on whether the cells contain three lines of text, or fewer.
    row_height = 0.44 if shown["text"].str.count("\n").max() > 1 else 0.32
    note = wrap(_heatmap_note(shown, metric), int(18 * width))  # about 18 characters per inch in 6.5 pt type
    height = 0.25 + lines * (0.85 + row_height * most_sources) + 0.12 * len(note)
    figure = Figure(figsize=(width, height), layout="constrained")
    grid = figure.subplots(lines, columns, squeeze=False).ravel()

    for number, (axes, (dataset, rows)) in enumerate(zip(grid, panels.items(), strict=False)):
        _draw_heatmap(axes, rows, mean_column, shown[mean_column].max())
        axes.set(title=display_name(dataset), xlabel="attacked network")
        is_leftmost = number % columns == 0
        axes.set_ylabel("perturbation from" if is_leftmost else "")
    for axes in grid[len(panels) :]:
        axes.remove()

    scale = figure.colorbar(grid[0].collections[0], ax=list(grid[: len(panels)]), fraction=0.05, aspect=25)
    scale.set_label(metric_label(metric))
    scale.outline.set_visible(False)
    figure.suptitle(title, fontsize=8)
    if note:
        figure.supxlabel("\n".join(note), fontsize=6.5)
    return figure


def _heatmap_note(rows: pd.DataFrame, metric: str) -> str:
    """Explain the marks that occur in the heat maps of these rows."""
    sentences = []
    if any(target in attacked_by(source) for source, target in zip(rows["source"], rows["target"], strict=True)):
        sentences.append("Outlined: white-box attack.")
    if rows[f"{metric}_seed_std"].notna().any():
        sentences.append("±: standard deviation over seeds.")
    if _has_published(rows, metric):
        sentences.append("In parentheses: published value.")
    return " ".join(sentences)


def _cell_texts(rows: pd.DataFrame, metric: str) -> pd.Series[str]:
    """Format each row's mean, followed by its standard deviation over seeds and published value, where available."""
    texts = rows[f"{metric}_mean"].map("{:.1f}".format)
    further_lines = {f"{metric}_seed_std": "\n±{:.1f}", f"published_{metric}": "\n({:.1f})"}
    for column, line in further_lines.items():
        if column in rows:
            texts += rows[column].map(line.format).where(rows[column].notna(), "")
    return texts


def _draw_heatmap(axes: Axes, rows: pd.DataFrame, column: str, limit: float) -> None:
    """Draw ``column`` as a heat map, annotated with the ``text`` column, on a color scale from 0 to ``limit``."""
    sources = ordered(rows["source"])
    targets = ordered(rows["target"])
    means = rows.pivot(index="source", columns="target", values=column).loc[sources, targets]
    text = rows.pivot(index="source", columns="target", values="text").loc[sources, targets]
    sns.heatmap(
        means.rename(index=display_name, columns=display_name),
        annot=text.fillna("").to_numpy(),
        fmt="",
        annot_kws={"fontsize": 6.5},
        cmap="rocket_r",
        vmin=0,
        vmax=limit,
        cbar=False,
        linewidths=0.8,
        ax=axes,
    )
    for y, source in enumerate(sources):
        for x, target in enumerate(targets):
            if target in attacked_by(source):
                inset = (x + 0.05, y + 0.06)
                axes.add_patch(Rectangle(inset, 0.9, 0.88, fill=False, edgecolor=_OWN_COLOR, linewidth=1.0))
    axes.tick_params(length=0)
    axes.tick_params(axis="y", rotation=0)
    for name in axes.get_xticklabels():
        name.set(rotation=30, ha="right", rotation_mode="anchor")
