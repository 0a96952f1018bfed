"""Render the HTML pages of a run and the short summary of its results."""

from __future__ import annotations

import base64
from collections.abc import Mapping, Sequence
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING, Any

import numpy as np
import pandas as pd
from jinja2 import Environment, PackageLoader, StrictUndefined
from PIL import Image

from supcore.benchmark.network_names import distinct_name
from supcore.errors import SupError
from supcore.evaluation.display_names import display_name
from supcore.evaluation.intervals import FEWEST_IMAGES
from supcore.evaluation.sup_names import epsilon_text
from supcore.reporting.leaderboards.printing import (
    WEAKER_TEST,
    is_benchmark,
    merging_notes,
    miniature_notes,
    notes,
    printed,
    ranking_matrices,
)
from supcore.reporting.leaderboards.ranking import BenchmarkResult, strongest
from supcore.reporting.leaderboards.row import (
    NEW_TRAINING,
    curve_of,
    has_own_weights,
    repeating_command,
    retraining_command,
)
from supcore.reporting.reproduction.claims import printed_claims
from supcore.utils.files import read_json

if TYPE_CHECKING:  # the terminal summary does not need Matplotlib, which takes a second to import
    from supcore.reporting.tabular.printed_protocol import Protocol
    from supcore.reporting.tabular.printed_tables import Matrix
    from supcore.reporting.tabular.selection import Scene

# The input condition of each error in a leaderboard row. The transfer error is a mean over several SUPs.
_UNDER = {
    "clean": "clean images",
    "noise": "random noise",
    "waves": "the strongest stripes searched for the network",
    "white_box": "the strongest SUP optimized on the network",
    "transfer": "SUPs optimized on other networks (mean)",
}

# A pixel is treated as gray if its red, green and blue values differ by at most this amount.
_GRAY = 12


def render(template: str, **values: Any) -> str:
    """Fill in a template of this folder; text in ``values`` is escaped.

    Templates can also use the function ``label``, the page name ``here``, and ``fewest_images``, the minimum number of
    images for which a confidence interval is reported.
    """
    loader = PackageLoader("supcore", "reporting/html")
    environment = Environment(
        loader=loader, autoescape=True, trim_blocks=True, lstrip_blocks=True, undefined=StrictUndefined
    )
    environment.globals |= {"label": display_name, "here": template.removesuffix(".j2"), "fewest_images": FEWEST_IMAGES}
    return environment.get_template(template).render(**values)


def picture(path: str | Path) -> dict[str, Any]:
    """Load a PNG file for embedding in a page, and return its ``src`` (a data URI) and ``width`` in pixels.

    Raises:
        SupError: the file is missing or is not an image.
    """
    try:
        with Image.open(path) as image:
            width = image.width
        content = base64.b64encode(Path(path).read_bytes()).decode("ascii")
    except OSError as error:
        raise SupError(f"{path}: not readable as an image ({error}); delete the file and run again") from error
    return {"src": f"data:image/png;base64,{content}", "width": width}


def names_width(heatmap: str | Path) -> int:
    """Return the width in pixels of a heat map's row labels, measured up to the first colored pixel column.

    Args:
        heatmap: a PNG file in which all text is gray.
    """
    with Image.open(heatmap) as image:
        colors = np.asarray(image.convert("RGB"))
    is_colored = (colors.max(axis=-1) - colors.min(axis=-1)).max(axis=0) > _GRAY
    return int(is_colored.argmax())


def to_html(
    rows: list[BenchmarkResult], about: Mapping[str, str], *, stands_alone: bool = False, caveat: str = ""
) -> str:
    """Render the leaderboard as a single HTML file.

    Args:
        rows: rows of the leaderboard.
        about: facts about the run, such as mode and commit.
        stands_alone: whether the page is saved outside a run's results folder, and therefore links to no other page.
        caveat: a warning about the weights, shown at the top of the page.
    """
    return render(
        "leaderboard.html.j2",
        boards=printed(rows),
        divided=_divided,
        pictures=_leaderboard_pictures(rows) if is_benchmark(rows) else [],
        repeatable=[(distinct_name(row, rows), row) for row in rows if "command" in row],
        curve_of=curve_of,
        has_own_weights=has_own_weights,
        repeating_command=repeating_command,
        retraining_command=retraining_command,
        new_training=NEW_TRAINING,
        notes=[*notes(rows), *merging_notes(rows)],
        miniatures=miniature_notes(rows),
        about=about,
        is_benchmark=is_benchmark(rows),
        weaker_test=WEAKER_TEST.replace("`", ""),
        stands_alone=stands_alone,
        caveat=caveat,
    )


def _divided(board: pd.DataFrame) -> list[pd.DataFrame]:
    """Split a ranking with several epsilons into two tables that fit a screen: main columns and remaining columns."""
    smaller = [column for column in board if str(column).startswith("ε = ")]
    if not smaller:
        return [board]
    main = ["rank", "network", "clean", *smaller, "worst SUP", "whole clean", "whole attacked", "trainings", "range"]
    main += ["pool", "trained on", "seeds", "spread", "from"]
    if "whole clean" in board:  # drop columns to keep the main table narrow enough
        main = [column for column in main if column not in ("trainings", "pool", "trained on")]
    main = [column for column in main if column in board]
    return [board[main], board[["network", *board.columns.drop(main)]]]


def _leaderboard_pictures(rows: Sequence[BenchmarkResult]) -> list[dict[str, Any]]:
    """Draw the bar and curve plots of each dataset with ground truth, each in a ``wide`` and a ``narrow`` version."""
    from supcore.reporting.leaderboards.picture import bars_from_clean_to_worst, curves_against_epsilon
    from supcore.reporting.plots.style import save_figure

    rows_by_dataset: dict[str, list[BenchmarkResult]] = {}
    for row in rows:
        if row["clean"] is not None:
            rows_by_dataset.setdefault(row["dataset"], []).append(row)

    pictures = []
    with TemporaryDirectory(prefix="supcore-") as folder:
        file = Path(folder, "leaderboard.png")

        def drawn(figure: Any) -> dict[str, Any]:
            save_figure(figure, [file])
            return picture(file)

        for dataset, of_dataset in sorted(rows_by_dataset.items()):
            bars = {"kind": "bars", "dataset": dataset, "wide": drawn(bars_from_clean_to_worst(of_dataset))}
            pictures.append(bars | {"narrow": drawn(bars_from_clean_to_worst(of_dataset, width=3.4))})
            if any("curve" in row for row in of_dataset):
                curves = {"kind": "curves", "dataset": dataset, "wide": drawn(curves_against_epsilon(of_dataset))}
                pictures.append(curves | {"narrow": drawn(curves_against_epsilon(of_dataset, columns=2))})
    return pictures


def _summary(rows: Sequence[BenchmarkResult]) -> tuple[str, dict[str, str]]:
    """Summarize leaderboard rows by the lowest and highest error under each input condition.

    Returns:
        A heading, and the formatted error ranges keyed by a description of the input condition.
    """
    count = len({row["dataset"] for row in rows})
    datasets = "1 dataset" if count == 1 else f"{count} datasets"
    heading = f"Range of D1 at the largest epsilon, over {datasets} and all networks"
    if any(row["reference"] == "clean" for row in rows):
        heading += ", against the clean prediction where there is no ground truth"

    ranges = {}
    for name, text in _UNDER.items():
        values = [row.get(name) for row in rows]
        errors = [value for value in values if isinstance(value, float | int)]
        if errors:
            lowest = f"{min(errors):.1f} %"
            highest = f"{max(errors):.1f} %"
            ranges[text] = lowest if lowest == highest else f"{lowest} to {highest}"
    return heading, ranges


def closing_lines(results: str | Path) -> list[str]:
    """Return the final lines that ``supcore run`` prints: the main errors, and the pages to open."""
    overview = Path(results, "index.json")
    first_table = read_json(overview).get("settings", {}).get("first_table") if overview.exists() else None
    if first_table:  # the run has no SUPs
        table = Path(results, first_table).read_text(encoding="utf-8")
        return [*table.strip().splitlines(), f"Open {Path(results, 'index.html')}"]

    lines = []
    leaderboard = Path(results, "leaderboard.json")
    rows = read_json(leaderboard) if leaderboard.exists() else []
    if rows:
        heading, ranges = _summary(strongest(rows))
        lines.append(f"{heading}:")
        width = max(map(len, ranges), default=0)
        lines += [f"  {text:{width}} {error_range}" for text, error_range in ranges.items()]
    provenance = Path(results, "tables/transfer.json")
    if provenance.exists():
        lines += [f"warning: {text}" for text in read_json(provenance).get("settings", {}).get("failed_attacks", [])]
    for name in ("index.html", "leaderboard.html", "report.html"):
        page = Path(results, name)
        if page.exists():
            lines.append(f"Open {page}")
    return lines


def landing_page(
    rows: Sequence[BenchmarkResult],
    comparison: pd.DataFrame,
    claims: pd.DataFrame,
    *,
    featured: Mapping[str, Any] | None,
    scenes: Mapping[str, Scene],
    pictures: Mapping[str, str | Path | None],
    resists: Sequence[tuple[str, str, str | Path]],
    failed_attacks: Sequence[str] = (),
    experiment: str | None = None,
    rankings: Sequence[Matrix] = (),
    matrices: Sequence[Matrix] = (),
    tolerances: Sequence[Matrix] = (),
    rig_figures: Sequence[str | Path] = (),
    protocol: Protocol | None = None,
    caveat: str = "",
    is_optimized: bool = False,
    **facts: Any,
) -> str:
    """Render the overview page of a run as a single HTML file.

    Args:
        rows: rows of the leaderboard.
        comparison: the paper's numbers and ours, from :func:`supcore.reporting.reproduction.comparison.compare`.
        claims: the paper's claims, from :func:`supcore.reporting.reproduction.claims.claims_table`.
        featured: the SUP that the page shows, or None if no network has a white-box SUP. It contains the SUP's
            ``source``, ``size`` and ``epsilon``, the ``dataset`` and ``network`` of the example scene, and three paths
            relative to the page: ``sup`` (the SUP's folder), ``records`` (the per-image errors) and ``worst`` (a
            picture of the scene with the largest error).
        scenes: example scenes under the featured SUP, from :func:`supcore.reporting.plots.pictures.chosen_scenes`;
            empty if no SUP is featured.
        pictures: PNG files: ``heatmap`` and ``paper``; ``sup`` and ``scene``, which may be None; and optionally
            ``curves``, the convergence of the SUPs.
        resists: study, caption and PNG file of each figure about robustness.
        failed_attacks: a warning for each network whose white-box SUP is clearly weaker than another perturbation.
        experiment: the name of the experiment, if the run is one. Experiments have no report and may have no scene.
        rankings: the ranking on each dataset, shown at the top of the page; by default computed from ``rows``.
        matrices: the transfer table of each dataset.
        tolerances: the table of tolerated rig faults on each dataset.
        rig_figures: PNG files of the errors under rig faults.
        protocol: how the errors were measured.
        caveat: a warning about the weights, for the top of the page.
        is_optimized: whether any SUP of the run is optimized with gradients, and thus can have a convergence curve.
        **facts: ``tables`` and ``figures``, to which the page links by relative paths; ``folder``, where the page is;
            and ``about``, facts about the run, such as mode and commit.
    """
    if featured:
        # Look up the errors of the featured network in its leaderboard row.
        place = (featured["dataset"], featured["network"], epsilon_text(featured["epsilon"]))
        rows_of_place = [row for row in rows if (row["dataset"], row["target"], row["epsilon"]) == place]
        featured = {**rows_of_place[0], **featured}

    pictures_in_page: dict[str, dict[str, Any] | None] = {"curves": None}
    for name, path in pictures.items():
        pictures_in_page[name] = picture(path) if path else None
    figures_in_page = []
    for study, caption, path in resists:
        figures_in_page.append((study, caption, picture(path)))
    return render(
        "index.html.j2",
        miniatures=miniature_notes(rows),
        caveat=caveat,
        matrices=matrices,
        tolerances=tolerances,
        rig_figures=[picture(path) for path in rig_figures],
        is_optimized=is_optimized,
        featured=featured,
        scenes=scenes,
        transfer=_summary(strongest(rows)),
        under=_UNDER,
        rankings=rankings or list(ranking_matrices(strongest(rows)).values()),
        protocol=protocol,
        n_published=len(comparison),
        verdicts=comparison.loc[comparison["ours"].notna(), "verdict"].value_counts().to_dict(),
        claims=printed_claims(claims).to_dict("records"),
        pictures=pictures_in_page,
        names_width=names_width(pictures["heatmap"]) if pictures["heatmap"] else 0,
        resists=figures_in_page,
        failed_attacks=failed_attacks,
        experiment=experiment,
        **facts,
    )
