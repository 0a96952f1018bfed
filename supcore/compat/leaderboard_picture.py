"""The picture that the page of a leaderboard had before it had curves: each network's clean error against its worst."""

from collections.abc import Sequence
from typing import Any

from matplotlib.axes import Axes
from matplotlib.backends.backend_agg import FigureCanvasAgg
from matplotlib.figure import Figure
from matplotlib.lines import Line2D
from matplotlib.patches import FancyArrowPatch
from matplotlib.transforms import Bbox

from supcore.benchmark.network_names import distinct_name, matcher_name
from supcore.evaluation.display_names import display_name
from supcore.reporting.leaderboards.ranking import standing
from supcore.reporting.leaderboards.row import has_seen_the_data
from supcore.reporting.plots.style import PAGE_WIDTH, legend_below, styled

Row = Any  # of a leaderboard, with a clean error
_COLOR = "#0173b2"
# Places of a name beside its point, the best first: the offset in points, and the side of the text that is there.
_PLACES = [
    ((5, 0), "left"),
    ((-5, 0), "right"),
    ((4, 7), "left"),
    ((4, -7), "left"),
    ((-4, 7), "right"),
    ((-4, -7), "right"),
    ((4, 14), "left"),
    ((4, -14), "left"),
]


@styled
def clean_against_worst(rows: Sequence[Row]) -> Figure:
    """A point for each network, with the interval of its worst error; the best are at the bottom left.

    Args:
        rows: results of the benchmark on the same pairs, all with a clean error.
    """
    figure = Figure(figsize=(PAGE_WIDTH, 3.8), layout="constrained")
    axes = figure.subplots()
    for row in rows:
        if row["worst_ci"]:
            axes.vlines(row["clean"], *row["worst_ci"], color=_COLOR, linewidth=0.7, alpha=0.35)
        axes.plot(row["clean"], row["worst"], clip_on=False, **_looks(bool(standing(row)), has_seen_the_data(row)))
    _join_to_originals(axes, rows)
    widest = max(row["clean"] for row in rows)
    axes.set(
        xlim=(0, 1.3 * widest + 1), ylim=(0, 100), xlabel="clean D1 (%)", ylabel="D1 (%) under the worst SUP found"
    )
    axes.set_title(f"{display_name(rows[0]['dataset'])}, {rows[0]['n_images']} images, ε = {rows[0]['epsilon']}")
    axes.grid(color="0.92", linewidth=0.5)
    axes.set_axisbelow(True)

    handles = [Line2D([], [], color=_COLOR, linewidth=0.7, alpha=0.35, label="95 % interval over images")]
    if any(map(has_seen_the_data, rows)):
        handles.append(Line2D([], [], **_looks(False, True), label="trained on this data"))
    if any(map(standing, rows)):
        handles.append(Line2D([], [], **_looks(True, False), label="no gradients, or a warning"))
    constant = rows[0].get("constant")
    if constant is not None:
        handles.append(axes.axhline(constant, color="0.4", linestyle="--", linewidth=0.8, label="best constant map"))
    legend_below(figure, handles, at_most=4)
    _write_names(figure, axes, rows)
    return figure


def _join_to_originals(axes: Axes, rows: Sequence[Row]) -> None:
    """Draw an arrow from each released network to the same one with weights from a file, such as defended ones."""
    points = {matcher_name(row): (row["clean"], row["worst"]) for row in rows}
    for name, point in points.items():
        original = name.rpartition(", ")[0]
        if original in points:
            arrow: dict[str, Any] = {
                "arrowstyle": "->",
                "color": "#029e73",
                "linewidth": 0.8,
                "shrinkA": 4,
                "shrinkB": 4,
            }
            axes.add_patch(
                FancyArrowPatch(points[original], point, mutation_scale=8, connectionstyle="arc3,rad=-0.12", **arrow)
            )


def _looks(is_loose: bool, has_seen: bool) -> dict[str, Any]:
    """A triangle points up from a bound that is probably loose. A network that knows the data is hollow."""
    return {
        "linestyle": "none",
        "marker": "^" if is_loose else "o",
        "markersize": 5,
        "color": _COLOR,
        "markerfacecolor": "white" if has_seen else _COLOR,
    }


def _write_names(figure: Figure, axes: Axes, rows: Sequence[Row]) -> None:
    """Put each name in the first place where it covers no point and no other name, or else in the last."""
    FigureCanvasAgg(figure).draw()  # the layout decides where points are
    points = [(row["clean"], row["worst"]) for row in rows]
    radius = 3 * figure.dpi / 72
    taken = [Bbox([center - radius, center + radius]) for center in axes.transData.transform(points)]
    for row, point in zip(rows, points, strict=True):
        text = distinct_name(row, rows)
        name = axes.annotate(text, point, (0, 0), textcoords="offset points", va="center", fontsize=7)
        name.set(parse_math=False, in_layout=False)
        for offset, side in _PLACES:
            name.set(position=offset, horizontalalignment=side)
            extent = name.get_window_extent()
            if axes.bbox.x0 < extent.x0 and extent.x1 < axes.bbox.x1 and not extent.count_overlaps(taken):
                break
        taken.append(extent)
