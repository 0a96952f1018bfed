"""The leaderboard as pictures: bars from the clean to the worst error, and the worst error against epsilon."""

from collections.abc import Sequence
from textwrap import fill
from typing import Any

from matplotlib.axes import Axes
from matplotlib.figure import Figure
from matplotlib.lines import Line2D
from matplotlib.patches import Patch

from supcore.benchmark.network_names import distinct_name, matcher_name
from supcore.evaluation.labels import label
from supcore.leaderboard.row import Row, curve_of, gray_levels, has_seen_the_data, standing
from supcore.leaderboard.trainings import training_range
from supcore.leaderboard.whole_scenes import (
    _name_without_weights,
)
from supcore.reporting.plots.style import styled

# Of the part of a bar that each epsilon adds, from the smallest. Darker is worse, since it takes less.
_SHADES = ("#08306b", "#3787c0", "#abd0e6")
_WITHOUT_CURVE = "0.78"  # a light part alone would say that smaller epsilons do nothing
_CONSTANT: dict[str, Any] = {"color": "#d55e00", "linestyle": "--", "linewidth": 0.9}
_RANGE: dict[str, Any] = {"color": "black", "linewidth": 0.8, "marker": ".", "markersize": 2.5}
_WHOLE: dict[str, Any] = {"color": "black", "marker": "D", "markerfacecolor": "#e7b800", "markeredgewidth": 0.5}
_NOTES = "≥ may be far too low: no gradients, or a warning", "* trained on this data"
_NARROW = 5.0  # inches, up to which the legend has one column
_LONGEST_NAME = 24  # characters in a line


@styled
def bars_from_clean_to_worst(rows: Sequence[Row], width: float = 5.6) -> Figure:
    """A bar for each network, the most robust first. One with weights from a file stands under its original.

    Args:
        rows: results of the benchmark on the same pairs, all with a clean error.
        width: of the figure in inches.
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
        f"{label(rows[0]['dataset'])}, {rows[0]['n_images']} images: clean to worst error found",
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
    for note, applies in zip(_NOTES, (standing, has_seen_the_data), strict=True):
        if any(map(applies, rows)):
            handles.append(Line2D([], [], linestyle="none", label=note))
    figure.legend(handles=handles, loc="outside lower center", ncols=2 if width > _NARROW else 1)
    return figure


def _draw_bar(axes: Axes, place: int, row: Row, epsilons: Sequence[str]) -> None:
    """One network: a part for each epsilon that it has, and its worst error as a number beside the plot."""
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
    number = f"{'≥ ' if standing(row) else ''}{row['worst']:.0f}"
    axes.annotate(number, (100, place), (22, 0), textcoords="offset points", ha="right", va="center", fontsize=7)


@styled
def curves_against_epsilon(rows: Sequence[Row], columns: int = 4) -> Figure:
    """A panel for each network that has a curve: its worst error with the interval, before the curves of the others.

    Args:
        rows: results of the benchmark on the same pairs, all with a clean error.
        columns: of panels, at most.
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


def _points(row: Row) -> tuple[list[float], list[float]]:
    """The epsilons of a curve from 0, and the errors."""
    curve = curve_of(row)
    return [0.0, *map(float, curve)], [row["clean"] or 0.0, *(point["worst"] for point in curve.values())]


def _with_originals(rows: Sequence[Row]) -> list[tuple[Row, str]]:
    """The rows in the order of the pictures, each with the name of its original, if it stands under one."""
    by_error = sorted(rows, key=lambda row: row["worst"])
    names = [matcher_name(row) for row in by_error]
    below: dict[str, list[Row]] = {}
    originals = []
    for row, name in zip(by_error, names, strict=True):
        without_weights = _name_without_weights(row)
        if name != without_weights and names.count(without_weights) == 1:
            below.setdefault(without_weights, []).append(row)
        else:
            originals.append((row, name))

    ordered = []
    for row, name in originals:
        ordered.append((row, ""))
        ordered += [(other, name) for other in below.get(name, [])]
    return ordered


def _name(row: Row, rows: Sequence[Row], original: str = "") -> str:
    """The name of a network; under its original, only what it adds."""
    name = distinct_name(row, rows)
    if original and name.startswith(f"{original}, "):
        name = f"↳ {name.removeprefix(f'{original}, ')}"
    return f"{name} *" if has_seen_the_data(row) else name


def _short(name: str, width: int = _LONGEST_NAME) -> str:
    """A name on up to three lines, without its beginning if that is too long: paths differ at their ends."""
    if len(name) > 2 * width:
        name = f"…{name[-2 * width :]}"
    return fill(name, width)
