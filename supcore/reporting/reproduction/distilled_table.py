"""Rebuild the paper's transfer table, substituting distilled networks for those whose weights are unavailable."""

import pandas as pd
from matplotlib.figure import Figure

from supcore.evaluation.columns import CLEAN, NOISE
from supcore.evaluation.display_names import attacked_by
from supcore.reporting.plots.bars import transfer_heatmap
from supcore.reporting.plots.curves import error_against_epsilon
from supcore.reporting.reproduction.claimed_errors import Run
from supcore.reporting.reproduction.published import PublishedResults, with_published


def distilled_table(table: pd.DataFrame, run: Run, published: PublishedResults) -> pd.DataFrame:
    """Return a transfer table that merges each architecture's distilled networks under one name.

    The merged name is, for example, ``aanet_distilled``. A single distilled network keeps its name.

    Training runs remain separate rows, which figures average like seeds. ``published_d1`` is the paper's error for the
    architecture, in percent. Miniatures and partially trained networks are omitted, as are distilled networks of an
    architecture that has other weights.

    Returns:
        The rows measured against ground truth; empty if no attacked distilled network has a published counterpart.
    """
    architectures = {name: kind for name, kind in run.networks.items() if name not in run.miniatures}
    others = architectures.keys() - run.students.keys()
    covered = {architectures[name] for name in others & set(table["target"])}
    students = {name: kind for name, kind in architectures.items() if name in run.students and kind not in covered}
    patterns = [source for source in set(table["source"]) if not attacked_by(source)]
    shown = [CLEAN, NOISE, *patterns, *others, *students]
    rows = table[table["source"].isin(shown) & table["target"].isin(shown) & (table["reference"] == "ground_truth")]

    # A SUP from another training run is not a white-box attack, so exclude it from the diagonal.
    as_in_paper = _renamed(rows, students).assign(condition="")
    counts = (as_in_paper["source"] != as_in_paper["target"]) | (rows["source"] == rows["target"])
    rows = with_published(rows[counts], as_in_paper[counts], published)

    has_counterpart = rows["target"].isin(students) & (rows["source"] != CLEAN) & rows["published_d1"].notna()
    if not has_counterpart.any():
        return rows.iloc[:0]
    kinds = list(students.values())
    return _renamed(rows, {name: f"{kind}_distilled" for name, kind in students.items() if kinds.count(kind) > 1})


def distilled_figure(table: pd.DataFrame) -> Figure:
    """Plot a :func:`distilled_table` with the published values: D1 against epsilon, or a heat map for one epsilon."""
    compared = table[(table["source"] != CLEAN) & table["published_d1"].notna()]
    epsilon_counts = compared.groupby("dataset", sort=False)["epsilon"].nunique()
    if epsilon_counts.max() < 2:
        return transfer_heatmap(table)
    return error_against_epsilon(table, str(epsilon_counts.idxmax()))


def _renamed(rows: pd.DataFrame, names: dict[str, str]) -> pd.DataFrame:
    """Rename sources and targets according to ``names``."""
    return rows.assign(source=rows["source"].replace(names), target=rows["target"].replace(names))
