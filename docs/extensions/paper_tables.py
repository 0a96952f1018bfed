"""Make the tables of the manual that have the paper's numbers beside ours.

The mark ``<!-- published: FOLDER KEY=VALUE|VALUE … -->`` names the folder in ``reference_results/`` with the errors of
every image in a run of ``config/overlays/paper/psmnet.yaml``, and conditions that select rows.
"""

from functools import cache
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd

from supcore.evaluation.columns import CLEAN
from supcore.evaluation.display_names import display_name
from supcore.evaluation.intervals import mean_interval
from supcore.evaluation.metric_registry import METRICS
from supcore.evaluation.published.paper_frames import FRAMES
from supcore.reporting.reproduction.comparison import compare
from supcore.reporting.reproduction.published import KEY, load_published
from supcore.studies import make_study

REPOSITORY = Path(__file__).parents[2]
# The files in ``evaluations/`` that the table of each study is made from.
STUDIES = {"transfer": ("clean", "perturbed"), "corruptions": ("corruptions",)}
# How metrics and references are called in these tables.
ERRORS = {"d1": "D1 (%)", "epe": "EPE (px)", "percent_change": "change in D1 (%)"}
REFERENCES = {"ground_truth": "ground truth", "clean": "the clean prediction"}


def table(description: str) -> str:
    """The table for a mark."""
    folder, *conditions = description.split()
    published = comparison(folder)
    measured = published[published["ours"].notna()]
    rows = measured.drop_duplicates(KEY)
    for condition in conditions:
        column, _, values = condition.partition("=")
        rows = rows[rows[column].astype(str).isin(values.split("|"))]

    cells = pd.DataFrame([_cells(row) for row in rows.to_dict("records")])
    return str(cells.to_markdown(index=False, disable_numparse=True))


@cache
def study_table(folder: str, name: str) -> pd.DataFrame:
    """The table of a study, from the errors of every image in a folder of ``reference_results/``."""
    files = [str(REPOSITORY / "reference_results" / folder / "evaluations" / f"{file}.csv") for file in STUDIES[name]]
    return make_study(name, {}).table(files, {}, load_published(REPOSITORY / "resources/published"), seed=0)


def comparison(folder: str) -> pd.DataFrame:
    """Every published number, with ours from such tables."""
    measured = [make_study(name, {}).numbers(study_table(folder, name)) for name in STUDIES]
    published = load_published(REPOSITORY / "resources/published")
    return compare(published, measured, non_occluded=["kitti2015"])


def _cells(row: dict[Any, Any]) -> dict[str, str]:
    """One printed row, by the headings of its columns."""
    metric = row["metric"]
    error = ERRORS[metric]
    if metric != "percent_change":
        error += f" against {REFERENCES[row['reference']]}"

    # The paper has standard deviations. A change has none, and so no interval.
    highest = METRICS[metric].highest if metric in METRICS else np.inf
    mean = np.array([row["published"]])
    std = np.array([row["published_std"]])
    low, high = mean_interval(mean, std, FRAMES[row["dataset"]], highest).ravel()
    return {
        "condition": _images(row),
        "metric": error,
        "the paper": _mean(row["published"], low, high),
        "ours": _mean(row["ours"], row["ours_ci_low"], row["ours_ci_high"]),
        "tolerance": f"{row['tolerance']:.1f}",
        "verdict": row["verdict"],
    }


def _mean(mean: float, low: float, high: float) -> str:
    """A mean, with its interval if it has one."""
    if pd.isna(low):
        return f"{mean:.1f}"
    return f"{mean:.1f} ({low:.1f} to {high:.1f})"


def _images(row: dict[Any, Any]) -> str:
    """What is done to the images."""
    if row["condition"]:
        return display_name(row["condition"].removeprefix("corruption "))
    if row["source"] == CLEAN:
        return "clean"
    return f"SUP, ε = {row['epsilon']}"
