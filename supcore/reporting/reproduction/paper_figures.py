"""Redraw the paper's plots with our results overlaid, and compare the paper's main result with ours."""

from textwrap import fill
from typing import Any

import numpy as np
import pandas as pd
from matplotlib.axes import Axes
from matplotlib.figure import Figure
from matplotlib.lines import Line2D

from supcore.errors import SupError
from supcore.evaluation.columns import CLEAN
from supcore.evaluation.display_names import display_name, published_label
from supcore.evaluation.metric_registry import metric_label
from supcore.reporting.leaderboards.ranking import leaderboard, strongest
from supcore.reporting.plots.curves import PUBLISHED, published_handle
from supcore.reporting.plots.style import COLUMN_WIDTH, panel_grid, series_colors, series_looks, styled
from supcore.reporting.reproduction.published import KEY, PublishedResults
from supcore.reporting.statistics.summary import sort_table
from supcore.reporting.tabular.printed_tables import count_range

# Size and epsilon of the SUPs in the summary figure.
SIZE = "tile64"
EPSILON = 0.02
# The dataset that the summary figure shows if the run includes none of the paper's datasets.
_HEADLINE = "kitti2015"
_THIS_RUN = "this run"
# Columns of the summary table: published and measured D1, clean and under the worst SUP, and the measured interval.
_COLUMNS = ["dataset", "target", "clean", "worst", "ours_clean", "ours_worst", "ours_low", "ours_high"]


def plot_ids(published: PublishedResults) -> list[str]:
    """Return the ids of the paper's plots, P01 to P24."""
    return list(dict.fromkeys(published.line_plots["plot_id"]))


@styled
def paper_plot(plot: str, published: PublishedResults, comparison: pd.DataFrame) -> Figure:
    """Redraw one of the paper's error-against-epsilon plots, with our results if they were measured.

    The paper's series are dashed with open markers and a band of one standard deviation over images. Ours are solid,
    with the 95 % interval over images as a bar. The title, series and axis limits follow the paper.

    Args:
        plot: "P01" to "P24".
        published: the paper's numbers.
        comparison: every published number with ours, from :func:`supcore.reporting.reproduction.comparison.compare`.

    Raises:
        SupError: there is no such plot, or the comparison was made with other published numbers.
    """
    points = published.line_plots[published.line_plots["plot_id"] == plot].reset_index(drop=True)
    if points.empty:
        raise SupError(f"no plot {plot} in the paper; choose one of {', '.join(plot_ids(published))}")
    # Both tables have the points in the same order. They cannot be matched by their keys: the series of a plot share
    # their clean images, so several points have the same key.
    ours = comparison[comparison["origin"] == plot].reset_index(drop=True)
    key = [name for name in KEY if name != "reference"]  # the plots always use ground truth as reference
    if not ours[key].equals(points[key]):
        raise SupError(f"the paper comparison does not match the points of {plot}; delete it and run again")
    points = points.join(ours[["ours", "ours_ci_low", "ours_ci_high", "n_images", "reason"]])

    figure = Figure(figsize=(COLUMN_WIDTH, 3.2), layout="constrained")
    axes = figure.subplots()
    looks = series_looks(dict.fromkeys(points["series"]))
    for name, look in looks.items():
        line = points[points["series"] == name].sort_values("epsilon")
        mean = line["mean"]
        std = line["std"]
        axes.plot(line["epsilon"], mean, **look | PUBLISHED)
        axes.fill_between(line["epsilon"], mean - std, mean + std, color=look["color"], alpha=0.07, linewidth=0)
        interval = [line["ours"] - line["ours_ci_low"], line["ours_ci_high"] - line["ours"]]
        axes.errorbar(line["epsilon"], line["ours"], interval, **look, elinewidth=0.7, zorder=3)

    first = points.iloc[0]
    axes.set(title=fill(first["title"], 48), xlabel="ε", ylabel=metric_label(first["metric"]))
    axes.set_ylim(first["y_min"], first["y_max"])
    epsilons = sorted(set(points["epsilon"]))
    axes.set_xticks(epsilons, [f"{epsilon:g}" for epsilon in epsilons])

    handles = [Line2D([], [], label=name, **look) for name, look in looks.items()]
    measured = points.loc[points["ours"].notna(), "n_images"]
    if len(measured):
        entry = f"ours, {count_range(measured.astype(int))} images"
        if points["reason"].astype(str).str.contains("(distilled)", regex=False).any():
            entry += ",\nwith distilled networks"
        handles.append(Line2D([], [], label=entry, color="0.2", marker="o"))
    handles.append(published_handle())
    figure.legend(handles=handles, loc="outside lower center", ncols=2, handlelength=1.6, columnspacing=1.2)
    return figure


@styled
def paper_summary(comparison: pd.DataFrame, table: pd.DataFrame) -> Figure:
    """Plot the published and measured D1 of every network, on clean images and under the worst SUP.

    There is one panel for each of the paper's datasets, and one for the run's other datasets. Each row connects the
    clean error (circle) with the attacked error (square). The worst SUP is selected by published error, among the SUPs
    that the run also measured, or among all SUPs if it measured none.

    Args:
        comparison: every published number with ours, from :func:`supcore.reporting.reproduction.comparison.compare`.
        table: the transfer table of this run.
    """
    rows = summary_rows(comparison, table)
    # Datasets without a published number share one panel.
    panel_names = rows["dataset"].where(rows["worst"].notna(), _THIS_RUN)
    panels = [panel for _, panel in rows.groupby(panel_names, sort=False)]
    lines, columns, width = panel_grid(len(panels))
    tallest = max(map(len, panels))
    figure = Figure(figsize=(width, 0.6 + lines * (0.75 + 0.27 * tallest)), layout="constrained")
    grid = figure.subplots(lines, columns, squeeze=False, sharex=True).ravel()
    looks = {
        "ours": {"color": series_colors(["ours"])["ours"]},
        "published": {"color": "0.35", **PUBLISHED},
    }
    for axes, panel in zip(grid, panels, strict=False):
        _draw_panel(axes, panel, looks)
        axes.set_ylim(tallest - 0.5, -0.5)  # use common limits, so that rows are equally spaced in all panels
    largest_error = float(np.nanmax(rows[["worst", "ours_worst", "ours_high"]]))
    grid[0].set_xlim(left=0, right=1.14 * largest_error)  # leave room for the numeric label
    for axes in grid[len(panels) :]:
        axes.remove()

    handles = []
    if rows["ours_worst"].notna().any():
        handles.append(Line2D([], [], label="ours", **looks["ours"]))
    if rows["worst"].notna().any():
        handles.append(Line2D([], [], label="published", **looks["published"]))
    for entry, marker in (("clean", "o"), ("worst SUP", "s")):
        handles.append(Line2D([], [], linestyle="", color="0.35", marker=marker, label=entry))
    figure.legend(handles=handles, loc="outside lower center", ncols=4)
    return figure


def summary_rows(comparison: pd.DataFrame, table: pd.DataFrame) -> pd.DataFrame:
    """Return the data of :func:`paper_summary`: published and measured D1 (%) per dataset and network, or NaN."""
    published = _published(comparison)
    unpublished = _unpublished(table, set(published["dataset"]))
    shown_datasets = set(published.loc[published["ours_worst"].notna(), "dataset"])
    if not shown_datasets:
        shown_datasets = {_HEADLINE}
    parts = []
    for part in (published[published["dataset"].isin(shown_datasets)], unpublished):
        if len(part):
            parts.append(sort_table(part, ["dataset", "target"]))
    return pd.concat(parts, ignore_index=True)


def _published(comparison: pd.DataFrame) -> pd.DataFrame:
    """Return one summary row for each network and dataset with published errors."""
    plain = comparison.query("condition == '' and reference == 'ground_truth' and metric == 'd1'")
    key = ["dataset", "target"]

    # Select the SUP with the largest published error, preferring SUPs that the run also measured.
    attacked = plain[(plain["size"] == SIZE) & (plain["epsilon"] == EPSILON)]
    attacked = attacked.assign(measured=attacked["ours"].notna())
    worst = attacked.sort_values(["measured", "published"], kind="stable").drop_duplicates(key, keep="last")
    names = {"published": "worst", "ours": "ours_worst", "ours_ci_low": "ours_low", "ours_ci_high": "ours_high"}
    worst = worst.rename(columns=names)

    clean = plain[plain["source"] == CLEAN].drop_duplicates(key).set_index(key)[["published", "ours"]]
    clean = clean.rename(columns={"published": "clean", "ours": "ours_clean"})
    return worst.join(clean, on=key)[_COLUMNS]


def _unpublished(table: pd.DataFrame, published: set[str]) -> pd.DataFrame:
    """Return summary rows for the run's datasets that have no published errors, at the largest epsilon."""
    rows = []
    for row in strongest(leaderboard(table)):
        if row["dataset"] not in published:
            low, high = row["worst_ci"] or (None, None)
            rows.append(
                {
                    "dataset": row["dataset"],
                    "target": row["target"],
                    "ours_clean": row["clean"],
                    "ours_worst": row["worst"],
                    "ours_low": low,
                    "ours_high": high,
                }
            )
    return pd.DataFrame(rows, columns=_COLUMNS).astype(dict.fromkeys(_COLUMNS[2:], "float64"))


def _draw_panel(axes: Axes, panel: pd.DataFrame, looks: dict[str, dict[str, Any]]) -> None:
    """Draw one row for each network, with our errors above the published ones if there are both."""
    for position, row in enumerate(panel.to_dict("records")):
        has_published = pd.notna(row["worst"])
        has_ours = pd.notna(row["ours_worst"])
        offset = 0.16 if has_published and has_ours else 0.0
        if has_published:
            height = position + offset  # the y axis points downward
            _dumbbell(axes, height, row["clean"], row["worst"], looks["published"], number_at=row["worst"])
        if has_ours:
            height = position - offset
            right_end = np.fmax(row["ours_worst"], row["ours_high"])  # NaN interval if there are few images
            _dumbbell(axes, height, row["ours_clean"], row["ours_worst"], looks["ours"], number_at=right_end)
            axes.plot([row["ours_low"], row["ours_high"]], [height, height], color="0.15", linewidth=0.8, zorder=4)
    _label_panel(axes, panel)


def _label_panel(axes: Axes, panel: pd.DataFrame) -> None:
    """Write the title of a panel, the names of its networks, and the label of the horizontal axis."""
    # A panel with a single dataset shows its name in the title; otherwise, each network label includes the dataset.
    datasets = panel["dataset"].unique()
    # Rows without a measurement use the paper's network name, because the run's label may denote a miniature.
    names = panel["target"].map(display_name).where(panel["ours_worst"].notna(), panel["target"].map(published_label))
    title = []
    if len(datasets) == 1:
        title.append(display_name(datasets[0]))
    else:
        names += ", " + panel["dataset"].map(display_name)
    if panel["ours_worst"].isna().all():
        title.append("published")
    elif panel["worst"].isna().all():
        title.append(_THIS_RUN)
    axes.set_title(", ".join(title))
    axes.set_yticks(range(len(panel)), names)
    axes.tick_params(axis="y", length=0)
    axes.tick_params(axis="x", labelbottom=True)
    axes.set_xlabel(metric_label("d1"))


def _dumbbell(
    axes: Axes, height: float, clean: float, attacked: float, look: dict[str, Any], *, number_at: float
) -> None:
    """Connect the clean error (circle) with the attacked error (square), and label the latter at ``number_at``."""
    axes.plot([clean, attacked], [height, height], **look)
    for value, marker in ((clean, "o"), (attacked, "s")):
        axes.plot([value], [height], **look | dict[str, Any](linestyle="", marker=marker))
    place = (number_at, height)
    axes.annotate(f"{attacked:.1f}", place, (5, 0), textcoords="offset points", va="center", fontsize=6.5)
