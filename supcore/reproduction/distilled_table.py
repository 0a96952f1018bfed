"""The paper's transfer table, with distilled students in place of the networks whose weights a run lacks."""

import pandas as pd
from matplotlib.figure import Figure

from supcore.evaluation.columns import CLEAN, NOISE
from supcore.evaluation.labels import attacked_by
from supcore.reporting.plots.bars import transfer_heatmap
from supcore.reporting.plots.curves import error_against_epsilon
from supcore.reproduction.claimed_errors import Run
from supcore.reproduction.published import PublishedResults, with_published


def distilled_table(table: pd.DataFrame, run: Run, published: PublishedResults) -> pd.DataFrame:
    """A transfer table in which all students of an architecture are one network, such as ``aanet_distilled``.

    A single student keeps its name.

    Their training runs stay separate rows, which figures average as they do seeds. ``published_d1`` is the paper's
    error of the architecture in percent. Miniatures and unfinished students are left out, and so are the students of an
    architecture that has other weights.

    Returns:
        The rows against ground truth; none if the paper has no number for any student under a SUP.
    """
    architectures = {name: kind for name, kind in run.networks.items() if name not in run.miniatures}
    others = architectures.keys() - run.students.keys()
    covered = {architectures[name] for name in others & set(table["target"])}
    students = {name: kind for name, kind in architectures.items() if name in run.students and kind not in covered}
    patterns = [source for source in set(table["source"]) if not attacked_by(source)]
    shown = [CLEAN, NOISE, *patterns, *others, *students]
    rows = table[table["source"].isin(shown) & table["target"].isin(shown) & (table["reference"] == "ground_truth")]

    # The SUP of another training run is no white-box attack, and must not enter the diagonal.
    as_in_paper = _renamed(rows, students).assign(condition="")
    counts = (as_in_paper["source"] != as_in_paper["target"]) | (rows["source"] == rows["target"])
    rows = with_published(rows[counts], as_in_paper[counts], published)

    has_counterpart = rows["target"].isin(students) & (rows["source"] != CLEAN) & rows["published_d1"].notna()
    if not has_counterpart.any():
        return rows.iloc[:0]
    kinds = list(students.values())
    return _renamed(rows, {name: f"{kind}_distilled" for name, kind in students.items() if kinds.count(kind) > 1})


def distilled_figure(table: pd.DataFrame) -> Figure:
    """A :func:`distilled_table` beside the paper's: D1 against epsilon, or a heat map if it has only one epsilon."""
    compared = table[(table["source"] != CLEAN) & table["published_d1"].notna()]
    epsilon_counts = compared.groupby("dataset", sort=False)["epsilon"].nunique()
    if epsilon_counts.max() < 2:
        return transfer_heatmap(table)
    return error_against_epsilon(table, str(epsilon_counts.idxmax()))


def _renamed(rows: pd.DataFrame, names: dict[str, str]) -> pd.DataFrame:
    """The rows with other names for some of their sources and targets."""
    return rows.assign(source=rows["source"].replace(names), target=rows["target"].replace(names))
