"""Plot the leaderboard: bars from the clean error to the worst error, and the worst error against epsilon."""

from collections.abc import Sequence
from textwrap import fill
from typing import Any

from matplotlib.axes import Axes
from matplotlib.figure import Figure
from matplotlib.lines import Line2D
from matplotlib.patches import Patch

from supcore.benchmark.network_names import distinct_name, matcher_name
from supcore.benchmark.result import BenchmarkResult
from supcore.evaluation.display_names import display_name
from supcore.reporting.leaderboards.full_resolution import (
    name_without_weights,
)
from supcore.reporting.leaderboards.row import curve_of, earlier_protocol, gray_levels, has_seen_the_data, reservations
from supcore.reporting.leaderboards.training_runs import training_range
from supcore.reporting.plots.style import styled

# Colors of the bar segments, from the smallest epsilon to the largest. Darker segments need a weaker perturbation.
_SHADES = ("#08306b", "#3787c0", "#abd0e6")
_WITHOUT_CURVE = "0.78"  # gray, because the lightest shade alone would imply that smaller epsilons have no effect
_CONSTANT: dict[str, Any] = {"color": "#d55e00", "linestyle": "--", "linewidth": 0.9}
_RANGE: dict[str, Any] = {"color": "black", "linewidth": 0.8, "marker": ".", "markersize": 2.5}
_WHOLE: dict[str, Any] = {"color": "black", "marker": "D", "markerfacecolor": "#e7b800", "markeredgewidth": 0.5}
_NOTES = {
    "≥ may be far too low: an attack was incomplete": reservations,
    "* trained on this data": has_seen_the_data,
    "† earlier protocol with shorter attacks: no rank": earlier_protocol,
}
_NARROW = 5.0  # figure width in inches up to which the legend has a single column
_LONGEST_NAME = 24  # the maximum number of characters per line of a network's name


@styled
def bars_from_clean_to_worst(rows: Sequence[BenchmarkResult], width: float = 5.6) -> Figure:
    """Draw one bar per network, most robust first. Guarded and retrained networks are placed below their original.

    Args:
        rows: benchmark results on the same stereo pairs. Every row must have a clean error.
        width: the width of the figure in inches.
    """
    ordered = _with_originals(rows)
    names = [_short(_name(row, rows, original)) for row, original in ordered]
    line_height = 0.13 + 0.11 * max(name.count("\n") + 1 for name in names)
    figure = Figure(figsize=(width, (1.3 if width > _NARROW else 1.9) + line_height * len(rows)), layout="constrained")
    axes = figure.subplots()
    epsilons = sorted({epsilon for row in rows for epsilon in curve_of(row)}, key=float)[-len(_SHADES) :]
    for place, (row, _) in enumerate(ordered):
        _draw_bar(axes, place, row, epsilons)
    axes.set_yticks(range(len(rows)), names, parse_math=False)
    axes.set(xlim=(0, 100), ylim=(len(rows) - 0.4, -0.6), xlabel="wrong pixels (D1, %)")
    axes.tick_params(axis="y", length=0)
    axes.grid(axis="x", color="0.92", linewidth=0.5)
    axes.set_axisbelow(True)
    figure.suptitle(
        f"{display_name(rows[0]['dataset'])}, {rows[0]['n_images']} images: clean to worst error found",
        fontsize=8,
        parse_math=False,
    )

    handles: list[Patch | Line2D] = [Line2D([], [], color="black", marker="|", linestyle="none", label="clean")]
    if any(row.get("whole_clean") is not None for row in rows):
        handles.append(Line2D([], [], linestyle="none", label="clean, on whole scenes", **_WHOLE))
    for epsilon, shade in zip(epsilons, _SHADES[-len(epsilons) :], strict=True):
        handles.append(Patch(color=shade, label=f"ε = {epsilon} ({gray_levels(epsilon)})"))
    if any(len(curve_of(row)) < len(epsilons) for row in rows):
        handles.append(Patch(color=_WITHOUT_CURVE, label=f"measured at ε = {epsilons[-1]} only"))
    constant = rows[0].get("constant")
    if constant is not None:
        handles.append(axes.axvline(constant, label="best constant map", zorder=3, **_CONSTANT))
    if any(map(training_range, rows)):
        handles.append(Line2D([], [], label="range of training runs", **_RANGE))
    for note, applies in _NOTES.items():
        if any(map(applies, rows)):
            handles.append(Line2D([], [], linestyle="none", label=note))
    figure.legend(handles=handles, loc="outside lower center", ncols=2 if width > _NARROW else 1)
    return figure


def _draw_bar(axes: Axes, place: int, row: BenchmarkResult, epsilons: Sequence[str]) -> None:
    """Draw one network's bar, with a segment per measured epsilon, and print its worst error next to the plot."""
    curve = curve_of(row)
    clean = start = row["clean"] or 0.0
    for epsilon, shade in zip(epsilons, _SHADES[-len(epsilons) :], strict=True):
        if epsilon in curve and curve[epsilon]["worst"] > start:
            color = shade if len(curve) >= len(epsilons) else _WITHOUT_CURVE
            axes.barh(place, curve[epsilon]["worst"] - start, height=0.62, left=start, color=color, linewidth=0)
            start = curve[epsilon]["worst"]
    axes.vlines(clean, place - 0.42, place + 0.42, color="black", linewidth=1, clip_on=False)
    whole_clean = row.get("whole_clean")
    if whole_clean is not None:
        axes.plot(whole_clean, place, zorder=5, clip_on=False, **_WHOLE)
    if limits := training_range(row):
        axes.plot(limits, (place, place), zorder=4, **_RANGE)
    number = f"{'≥ ' if reservations(row) else ''}{row['worst']:.0f}"
    axes.annotate(number, (100, place), (22, 0), textcoords="offset points", ha="right", va="center", fontsize=7)


@styled
def curves_against_epsilon(rows: Sequence[BenchmarkResult], columns: int = 4) -> Figure:
    """Plot worst error against epsilon, with intervals: one panel per network, with the other networks in gray.

    Args:
        rows: benchmark results on the same stereo pairs. Every row must have a clean error.
        columns: the maximum number of panels per row.
    """
    shown = [row for row, _ in _with_originals(rows) if "curve" in row]
    columns = min(columns, len(shown))
    lines = -(-len(shown) // columns)
    figure = Figure(figsize=(max(3.0, 0.4 + 1.45 * columns), 0.6 + 1.4 * lines), layout="constrained")
    panels = figure.subplots(lines, columns, sharey=True, squeeze=False).ravel()
    for axes, row in zip(panels, shown, strict=False):
        for other in shown:
            axes.plot(*_points(other), color="0.85", linewidth=0.6)
        epsilons, errors = _points(row)
        axes.plot(epsilons, errors, color=_SHADES[0], marker="o", clip_on=False)
        for epsilon, point in curve_of(row).items():
            if point["worst_ci"]:
                low, high = point["worst_ci"]
                axes.vlines(float(epsilon), low, high, color=_SHADES[1], linewidth=1, clip_on=False)
        constant = row.get("constant")
        if constant is not None:
            axes.axhline(constant, **_CONSTANT)
        axes.set_xticks(epsilons, [f"{epsilon:g}".lstrip("0") or "0" for epsilon in epsilons])
        axes.set(xlim=(0, 1.05 * epsilons[-1]), ylim=(0, 100))
        axes.set_title(_short(_name(row, rows), _LONGEST_NAME - 4), parse_math=False)
    for axes in panels[len(shown) :]:
        axes.remove()
    figure.supxlabel("epsilon", fontsize=8)
    figure.supylabel("worst D1 found (%)", fontsize=8)
    return figure


def _points(row: BenchmarkResult) -> tuple[list[float], list[float]]:
    """Return the epsilons and the worst errors of a row, starting with the clean error at epsilon 0."""
    curve = curve_of(row)
    return [0.0, *map(float, curve)], [row["clean"] or 0.0, *(point["worst"] for point in curve.values())]


def _with_originals(rows: Sequence[BenchmarkResult]) -> list[tuple[BenchmarkResult, str]]:
    """Return the rows in plotting order, each with the name of the original network it is listed under, or ""."""
    by_error = sorted(rows, key=lambda row: row["worst"])
    names = [matcher_name(row) for row in by_error]
    below: dict[str, list[BenchmarkResult]] = {}
    originals = []
    for row, name in zip(by_error, names, strict=True):
        without_weights = name_without_weights(row).removesuffix(", guarded")
        if name != without_weights and names.count(without_weights) == 1:
            below.setdefault(without_weights, []).append(row)
        else:
            originals.append((row, name))

    ordered = []
    for row, name in originals:
        ordered.append((row, ""))
        ordered += [(other, name) for other in below.get(name, [])]
    return ordered


def _name(row: BenchmarkResult, rows: Sequence[BenchmarkResult], original: str = "") -> str:
    """Return the label of a network. If it is listed under ``original``, omit the common prefix."""
    name = distinct_name(row, rows)
    if original and name.startswith(f"{original}, "):
        name = f"↳ {name.removeprefix(f'{original}, ')}"
    if earlier_protocol(row):
        name += " †"
    return f"{name} *" if has_seen_the_data(row) else name


def _short(name: str, width: int = _LONGEST_NAME) -> str:
    """Wrap a name to about three lines. Long names lose their beginning, because paths usually differ at the end."""
    if len(name) > 2 * width:
        name = f"…{name[-2 * width :]}"
    return fill(name, width)
