"""Inner parts that the reference of releases up to 0.2.0 showed: of tables, figures and the page of a run.

As in ``functions.py``, the docstring of each is what to write now.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
from matplotlib.figure import Figure
from matplotlib.lines import Line2D
from matplotlib.patches import Rectangle

from supcore.evaluation.columns import CLEAN, NOISE
from supcore.evaluation.display_names import display_name
from supcore.evaluation.sup_names import epsilon_text
from supcore.reporting.html import rendering
from supcore.reporting.leaderboards.ranking import Attacked, leaderboard, strongest
from supcore.reporting.plots.bars import ABSENT_MARK
from supcore.reporting.plots.style import legend_below, panel_grid
from supcore.reporting.reproduction.claims import CLAIM_COLUMNS
from supcore.reporting.reproduction.published import KEY, with_published
from supcore.reporting.statistics.summary import key_columns, summarize
from supcore.reporting.tabular import selection
from supcore.reporting.tabular.stored_tables import read_csv
from supcore.studies import make_study
from supcore.studies.corruptions import with_changes
from supcore.utils.files import write_text

_Facts = dict[str, Any]
_Estimate = tuple[float, float, float]

_UNPUBLISHED: Any = None  # in place of the paper's numbers, where a study does not read them
# What 0.1.0 called the kinds of SUPs.
_FIRST_NAMES = {"white_box": "own", "transfer": "foreign", "n_transfer": "n_foreign"}


# ---- tables and figures of studies -----------------------------------------------------------------------------------
def read_study(study: str, path: str | Path) -> pd.DataFrame:
    """Now ``supcore.reporting.tabular.stored_tables.read_csv(path, make_study(study, {}).columns())``."""
    header = pd.read_csv(path, nrows=0).columns
    return read_csv(path, [column for column in make_study(study, {}).columns() if column in header])


def with_published_numbers(study: str, table: pd.DataFrame, published: Any) -> pd.DataFrame:
    """Now ``supcore.studies.make_study(study, {}).shown(table, tables, published)``."""
    return with_published(table, make_study(study, {}).paper_rows(table), published)


def _shown(study: str, table: pd.DataFrame | None, transfer: pd.DataFrame, published: Any, settings: Any) -> Any:
    """A study, and its table as it is printed and drawn. Without a table, it is that of the sizes of tiles."""
    tables = {"transfer": transfer}
    today = make_study("tile_sizes" if table is None else study, settings)
    if table is None:
        table = today.table([], tables, published, 0)
    return today, today.shown(table, tables, published)


def study_figure(
    study: str, table: pd.DataFrame | None, transfer: pd.DataFrame, published: Any, dataset: str, settings: Any
) -> Figure:
    """Now ``supcore.studies.make_study(study, settings).draw(shown, tables, dataset=dataset)``."""
    today, shown = _shown(study, table, transfer, published, settings)
    figure: Figure = today.draw(shown, {"transfer": transfer}, dataset=dataset)
    return figure


def study_matrices(study: str, table: pd.DataFrame | None, transfer: pd.DataFrame, published: Any) -> list[Any]:
    """Now ``supcore.studies.make_study(study, {}).matrices(shown)``."""
    today, shown = _shown(study, table, transfer, published, {})
    return list(today.matrices(shown))


def size_curves(table: pd.DataFrame, dataset: str, *, reference: str = "ground_truth", metric: str = "d1") -> Figure:
    """Now ``supcore.studies.make_study("tile_sizes", {}).draw(shown, tables, dataset=dataset)``."""
    if metric != "d1":
        raise ValueError(f"the tile-size figure shows only D1; draw {metric} with error_against_epsilon")
    return study_figure("tile_sizes", None, table[table["reference"] == reference], _UNPUBLISHED, dataset, {})


def size_matrices(table: pd.DataFrame, metric: str = "d1") -> list[Any]:
    """Now ``supcore.studies.make_study("tile_sizes", {}).matrices(shown)``."""
    if metric != "d1":
        raise ValueError(f"the tile-size tables contain only D1; print {metric} with supcore table")
    return study_matrices("tile_sizes", None, table, _UNPUBLISHED)


def sizes_of_sources(table: pd.DataFrame) -> Iterator[pd.DataFrame]:
    """Now ``supcore.studies.make_study("tile_sizes", {}).derive({"transfer": table})``."""
    sups = selection.average_seeds(table[selection.is_attack(table)])
    groups = selection.groups(sups, ["dataset", "source", "epsilon", "reference"])
    return (rows for _, rows in groups if rows["size"].nunique() > 1)


def shown_classes(table: pd.DataFrame, min_images: int, *, as_published: bool = False) -> pd.DataFrame:
    """Now ``supcore.studies.make_study("classes", settings).finish(table)``."""
    is_frequent = table["n_images"] >= min_images
    if not as_published:
        return table[is_frequent].reset_index(drop=True)
    ranked = table.assign(rank=table["d1_mean"].where(is_frequent, 0.0))
    groups = ranked.groupby([name for name in key_columns() if name in ranked], dropna=False, sort=False)
    kept = [rows.sort_values(["rank", "class_id"], ascending=[False, True]).iloc[:-5] for _, rows in groups]
    return pd.concat(kept, ignore_index=True).drop(columns="rank")


def drawn_classes(table: pd.DataFrame, min_images: int) -> pd.DataFrame:
    """Now ``supcore.studies.make_study("classes", settings).draw(shown, tables, dataset=dataset)``."""
    return shown_classes(table, min_images, as_published=True)


def with_change(table: pd.DataFrame) -> pd.DataFrame:
    """Now ``supcore.studies.corruptions.with_changes(table, records)``, with intervals."""
    truth = table[table["reference"] == "ground_truth"]
    is_clean = (truth["corruption"] == "none") & (truth["source"] == CLEAN)
    changes = {}
    for metric in ("d1", "epe"):
        errors = truth[f"{metric}_mean"]
        clean = errors.where(is_clean).groupby([truth["dataset"], truth["target"]]).transform("first")
        changes[f"{metric}_change"] = 100 * (errors / clean - 1)
    return table.assign(**changes)


def change_intervals(records: pd.DataFrame, labels: Sequence[str], *, seed: int) -> pd.DataFrame:
    """Now ``supcore.studies.corruptions.with_changes(table, records)``."""
    truth = records[records["reference"] == "ground_truth"]
    table = with_changes(summarize(truth, labels), truth, seed=seed)
    return table[[*key_columns(labels), *table.filter(like="_change_ci_")]]


def by_metric(rows: pd.DataFrame, metrics: Mapping[str, str]) -> pd.DataFrame:
    """Now ``supcore.studies.make_study(study, {}).numbers(table)``."""
    tables = []
    for metric, column in metrics.items():
        names = {f"{column}_mean": "ours", f"{column}_ci_low": "ours_ci_low", f"{column}_ci_high": "ours_ci_high"}
        if column in rows:
            names = {column: "ours"}
        ours = rows[[*KEY[:-1], "n_images", *names]].rename(columns=names)
        tables.append(ours.dropna(subset="ours").assign(metric=metric))
    return pd.concat(tables, ignore_index=True)


def _estimate(values: Any, pairs: pd.DataFrame, first_slope: Any = 1, second_slope: Any = 1) -> _Estimate:
    """The mean of values that follow from pairs of errors with these slopes, and its interval."""
    first = first_slope * (pairs["high"] - pairs["low"]) / 2
    second = second_slope * (pairs["high_less"] - pairs["low_less"]) / 2
    mean = float(values.mean())
    half = float(np.hypot(first, second).mean())
    return mean, mean - half, mean + half


def mean_difference(pairs: pd.DataFrame) -> _Estimate:
    """Now ``supcore.reporting.reproduction.claims.claims_table(paper, ours)``."""
    return _estimate(pairs["mean"] - pairs["mean_less"], pairs)


def mean_reduction(pairs: pd.DataFrame) -> _Estimate:
    """Now ``supcore.reporting.reproduction.claims.claims_table(paper, ours)``."""
    pairs = pairs[pairs["mean"] > 0]
    ratio = pairs["mean_less"] / pairs["mean"]
    return _estimate(100 * (1 - ratio), pairs, 100 * ratio / pairs["mean"], 100 / pairs["mean"])


def reduction_of_mean(pairs: pd.DataFrame) -> _Estimate:
    """Now ``supcore.reporting.reproduction.claims.claims_table(paper, ours)``."""
    return mean_reduction(pairs.mean(numeric_only=True).to_frame().T)


# ---- parts of figures ------------------------------------------------------------------------------------------------
def attack_note(rows: pd.DataFrame, size: str, epsilon: float) -> str:
    """Now ``supcore.reporting.tabular.selection.attack_rows(table, reference)[1]``."""
    lines = [f"{size} perturbations, ε = {epsilon_text(epsilon)}", selection.reference_note(rows)]
    return ",\n".join(filter(None, lines))


def bar_panels(panels: int, groups: int, series: int, legend: int) -> tuple[Figure, list[Any]]:
    """Now ``supcore.reporting.plots.bars.grouped_bars(…)``."""
    rows, columns, width = panel_grid(panels, at_most=4)
    legend_rows = -(-legend // (2 * columns))
    height = 0.5 + 0.16 * legend_rows + rows * (0.6 + 0.08 * groups * (1 + series))
    figure = Figure(figsize=(width, height), layout="constrained")
    grid = list(figure.subplots(rows, columns, squeeze=False, sharey=True).flat)
    for axes in grid[panels:]:
        axes.remove()
    return figure, grid[:panels]


def bar_legend(figure: Figure, colors: Mapping[str, Any], columns: int, **marks: dict[str, Any]) -> None:
    """Now ``supcore.reporting.plots.bars.grouped_bars(…)``."""
    bars = [Rectangle((0, 0), 1, 1, color=color, label=display_name(name)) for name, color in colors.items()]
    lines = [Line2D([], [], label=name.replace("_", " "), **look) for name, look in marks.items()]
    legend_below(figure, [*bars, *lines], columns)


def share_limits(grid: Sequence[Any]) -> None:
    """Now ``supcore.reporting.plots.bars.grouped_bars(…)``."""
    limit = max((axes.get_xlim()[1] for axes in grid), default=0)
    for axes in grid:
        axes.set_xlim(0, limit)


def mark_absent(axes: Any) -> None:
    """Now ``supcore.reporting.plots.bars.grouped_bars(…, absent=entry)``."""
    bars = [bar for bar in axes.patches if isinstance(bar, Rectangle) and np.isnan(bar.get_width())]
    places = [bar.get_y() + bar.get_height() / 2 for bar in bars]
    axes.plot([0.035] * len(places), places, transform=axes.get_yaxis_transform(), **ABSENT_MARK)


# ---- run times -------------------------------------------------------------------------------------------------------
def stage_times(folder: str | Path, stages: Iterable[str]) -> pd.DataFrame:
    """Now ``snakemake --report results/report.html``, which has the run time of every job."""
    rows = []
    for stage in sorted(set(stages)):
        files = sorted(Path(folder, stage).rglob("*.tsv"))
        if files:
            jobs = pd.concat([pd.read_csv(file, sep="\t", na_values=["-", "NA"]) for file in files])
            seconds = jobs["s"].agg(["sum", "median", "max"])
            rows.append([stage, len(jobs), *seconds, jobs["cpu_time"].sum(min_count=1), jobs["max_rss"].max()])
    columns = ["stage", "jobs", "seconds", "median_seconds", "longest_seconds", "cpu_seconds", "peak_memory_mb"]
    return pd.DataFrame(rows, columns=columns).sort_values("seconds", ascending=False, kind="stable", ignore_index=True)


def write_run_times(table: pd.DataFrame, path: str | Path) -> None:
    """Now ``table.to_csv(path)``."""
    write_text(path, table.to_csv(index=False, float_format="%.2f", lineterminator="\n"))


def run_time_bars(table: pd.DataFrame) -> Figure:
    """Now ``snakemake --report results/report.html``, which draws the run times."""
    figure, (axes,) = bar_panels(1, len(table), 1, 0)
    axes.barh(table["stage"], table["seconds"])
    axes.invert_yaxis()
    axes.set_xlabel("wall time of all jobs together (seconds)")
    return figure


# ---- the page of a run -----------------------------------------------------------------------------------------------
@dataclass(frozen=True)
class Featured:
    """Now a mapping with the same keys, and ``network``."""

    source: str
    dataset: str
    size: str
    epsilon: float
    sup: str
    records: str
    worst: str


@dataclass(frozen=True)
class Pictures:
    """Now a mapping with the same keys; ``resists`` is an argument of its own."""

    sup: Path | None
    scene: Path | None
    heatmap: Path
    resists: Sequence[tuple[Any, ...]]
    paper: Path


def page_of_table(
    table: pd.DataFrame,
    comparison: pd.DataFrame,
    claims: pd.DataFrame | None = None,
    *,
    attacked: Attacked,
    featured: Featured | None,
    scenes: Mapping[str, Any],
    pictures: Pictures,
    files: Mapping[str, Any],
    about: Mapping[str, str],
) -> str:
    """Now ``supcore run results/index.html``."""
    return landing_page(
        leaderboard(table, attacked),
        comparison,
        pd.DataFrame(columns=CLAIM_COLUMNS) if claims is None else claims,
        featured=asdict(featured) | {"network": attacked[featured.source][0]} if featured else None,
        scenes=scenes,
        pictures={name: getattr(pictures, name) for name in ("sup", "scene", "heatmap", "paper")},
        resists=[(study, "".join(caption), path) for study, *caption, path in pictures.resists],
        about=about,
        **files,
    )


def landing_page(rows: Sequence[Any], comparison: pd.DataFrame, claims: pd.DataFrame, **contents: Any) -> str:
    """Now ``supcore run results/index.html``."""
    return rendering._landing_page(rows, comparison, claims, **contents)


def agreement(comparison: pd.DataFrame) -> _Facts:
    """Now ``comparison["verdict"].value_counts()``."""
    verdicts = comparison.loc[comparison["ours"].notna(), "verdict"].value_counts().to_dict()
    count = sum(verdicts.values())
    return {
        "n_published": len(comparison),
        "n_measured": count,
        "n_comparable": count - verdicts.get("not comparable", 0),
        "verdicts": verdicts,
        "datasets": list(dict.fromkeys(comparison["dataset"])),
    }


def _with_first_names(facts: _Facts) -> _Facts:
    """The facts by the names of all releases."""
    return facts | {first: facts[name] for name, first in _FIRST_NAMES.items() if name in facts}


def headline(table: pd.DataFrame, dataset: str, source: str, attacked: Attacked, name: tuple[str, float]) -> _Facts:
    """Now ``supcore.reporting.leaderboards.ranking.leaderboard(table, attacked)``."""
    target = attacked[source][0]
    rows = selection.at_attack(selection.average_seeds(selection.by_best_reference(table)), *name)
    rows = rows[(rows["dataset"] == dataset) & (rows["target"] == target)].set_index("source")
    facts: _Facts = {"target": target, "n_images": 0, "reference": ""}
    if len(rows):
        facts |= {"n_images": int(rows["n_images"].iloc[0]), "reference": str(rows["reference"].iloc[0])}

    errors = rows[["d1_mean", "d1_ci_low", "d1_ci_high"]].set_axis(["mean", "low", "high"], axis=1).to_dict("index")
    facts |= {"clean": errors.get(CLEAN), "noise": errors.get(NOISE), "white_box": errors.get(source)}
    others = [errors[other]["mean"] for other in errors if target not in attacked.get(str(other), [target])]
    facts |= {"transfer": {"mean": float(np.mean(others))} if others else None, "n_transfer": len(others)}
    return _with_first_names(facts)


def transfer_range(table: pd.DataFrame, attacked: Attacked) -> _Facts:
    """Now ``supcore.reporting.leaderboards.ranking.leaderboard(table, attacked)``."""
    rows, _ = selection.attack_rows(table, "ground_truth")
    size, epsilon = rows.loc[rows["source"] != CLEAN, ["size", "epsilon"]].iloc[0]
    facts = {"size": size, "epsilon": epsilon, "n_datasets": rows["dataset"].nunique()}
    facts["note"] = selection.reference_note(rows)

    errors: dict[str, list[float]] = {"clean": [], "noise": [], "white_box": [], "transfer": []}
    for source, target, error in rows[["source", "target", "d1_mean"]].itertuples(index=False):
        kind = "white_box" if target in attacked.get(source, ()) else "transfer"
        errors[{CLEAN: "clean", NOISE: "noise"}.get(source, kind)].append(error)
    for kind, of_kind in errors.items():
        facts[kind] = {"low": min(of_kind), "high": max(of_kind)} if of_kind else None
    return _with_first_names(facts)


def resistance(table: pd.DataFrame, attacked: Attacked) -> list[_Facts]:
    """Now ``supcore.reporting.leaderboards.ranking.leaderboard(table, attacked)``."""
    rows = sorted(strongest(leaderboard(table, attacked)), key=lambda row: row["worst"])
    extremes = []
    for dataset in dict.fromkeys(table["dataset"]):
        best, *others = [row for row in rows if row["dataset"] == dataset]
        least = others[-1] if others else None
        # An error over few images has no interval, and may be anywhere.
        is_apart = least and best["worst_ci"] and least["worst_ci"] and best["worst_ci"][1] < least["worst_ci"][0]
        tied = [row["target"] for row in others[:-1] if row["rank"] == best["rank"]]
        facts = {"dataset": dataset, "epsilon": best["epsilon"], "best": best, "least": least}
        extremes.append(facts | {"overlap": bool(least and not is_apart), "tied": tied})
    return extremes
