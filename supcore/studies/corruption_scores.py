"""Scores of networks over all image corruptions: mCE, relative mCE and mean resilience."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, Any

from supcore import reporting
from supcore.errors import SupError
from supcore.evaluation.columns import CLEAN, NO_CORRUPTION
from supcore.evaluation.display_names import display_name
from supcore.studies.base import DerivedStudy
from supcore.studies.corruptions import Corruptions
from supcore.studies.study_plan import Drawing
from supcore.utils.imports import LazyModule

if TYPE_CHECKING:
    import pandas as pd

    from supcore.plan.plan import Plan
else:
    pd = LazyModule("pandas")

ERRORS = ["d1", "epe"]

# The score columns and their printed headings. Columns with an empty heading appear only in the CSV file.
SCORES = {
    "d1": "clean D1 (%)",
    "epe": "",
    "d1_ce": "mCE of D1",
    "d1_relative_ce": "relative mCE of D1",
    "d1_resilience": "mRR (%)",
    "epe_ce": "mCE of EPE",
    "epe_relative_ce": "",
    "epe_increase": "mean EPE increase (%)",
    "d1_change": "mean D1 against the clean prediction (%)",
    "epe_change": "",
}


class CorruptionScores(DerivedStudy):
    """One number per network for all corruptions: mCE, relative mCE and mean resilience.

    The scores are computed from the table of the corruption study, and are enabled together with that study.

    Each row is one ``dataset``, ``network`` and ``corruption``, or the "mean" of all corruptions. Let C be the clean
    error (``d1``, ``epe``), and E the error averaged over the severities. The other columns are:

    - ``…_ce``: E as a percentage of the baseline network's E.
    - ``…_relative_ce``: E − C as a percentage of the baseline network's E − C.
    - ``d1_resilience``: 100 − E as a percentage of 100 − C.
    - ``epe_increase``: E − C as a percentage of C.
    - ``d1_change``, ``epe_change``: the errors against the clean prediction, not relative changes.
    """

    keys = {}
    reads = ("corruptions",)
    table_labels = {"study": "corruptions", "shown": "scores"}

    # ---- planning ----------------------------------------------------------------------------------------------------

    @classmethod
    def settings_in(cls, name: str, plan: Plan) -> Mapping[str, Any] | None:
        """Return the settings of the corruption study, which also enable this study."""
        return Corruptions.settings_in("corruptions", plan)

    def check(self, plan: Plan) -> None:
        """Do nothing, because the corruption study already validates the shared settings."""

    def figures(self, plan: Plan) -> dict[str, Drawing]:
        """Return {}, because this study has no figure."""
        return {}

    # ---- table -------------------------------------------------------------------------------------------------------

    def derive(self, tables: Mapping[str, pd.DataFrame]) -> pd.DataFrame:
        return corruption_scores(tables["corruptions"], self.settings.get("baseline"))

    def columns(self) -> list[str]:
        return ["dataset", "network", "corruption", *SCORES]

    def matrices(self, shown: pd.DataFrame) -> Iterator[reporting.Matrix]:
        return score_matrices(shown, self.settings.get("baseline"))


def corruption_scores(table: pd.DataFrame, baseline: str | None = None) -> pd.DataFrame:
    """Compute the robustness scores of every network under every corruption, and their means over corruptions.

    Let E be the error on corrupted images, averaged over the severities, and C the error on clean images:

    - ``ce``, the corruption error (Hendrycks and Dietterich, 2019), is 100 · E / E_baseline; its mean is the mCE;
    - ``relative_ce`` is 100 · (E - C) / (E_baseline - C_baseline), the corresponding ratio of error increases;
    - ``d1_resilience`` is 100 · (100 - E) / (100 - C), the percentage of the clean accuracy that is retained, like the
      resilience rate of RoboDepth (Kong et al., 2023), which mixes relative depth error and accuracy; higher is better;
    - ``epe_increase`` is 100 · (E - C) / C;
    - ``d1_change`` (percent) and ``epe_change`` (pixels) are errors against the clean prediction, as in RobustSpring.

    Args:
        table: table of the corruption study; only its rows without a perturbation are used.
        baseline: network that corruption errors are relative to; by default the first network in the table.

    Returns:
        One row per dataset, network and corruption, and one with the corruption ``mean``: ``d1`` (percent) and ``epe``
        (pixels) on clean images, and the scores, which are empty where they would divide by 0 or less.

    Raises:
        SupError: the baseline is not in the table, or a network lacks a corruption that other networks have.
    """
    unperturbed = table[(table["source"] == CLEAN) & (table["n_images"] > 0)]
    unperturbed = unperturbed.rename(columns={"target": "network"})
    parts = []
    for dataset, rows in unperturbed.groupby("dataset", sort=False):
        if (rows["corruption"] != NO_CORRUPTION).any():
            parts.append(_scores_of(rows, baseline).assign(dataset=dataset))
    scores = pd.concat(parts, ignore_index=True) if parts else pd.DataFrame()
    return scores.reindex(columns=["dataset", "network", "corruption", *SCORES])


def _scores_of(rows: pd.DataFrame, baseline: str | None) -> pd.DataFrame:
    """Compute the scores on one dataset from the corruption study's rows without a perturbation."""
    is_corrupted = rows["corruption"] != NO_CORRUPTION
    has_truth = rows["reference"] == "ground_truth"
    corrupted = rows[is_corrupted & has_truth]
    clean = rows[~is_corrupted & has_truth].set_index("network")
    against_clean_prediction = rows[is_corrupted & (rows["reference"] == "clean")]

    # Each score is a table with one row per network and one column per corruption.
    scores = {}
    for metric in ERRORS:
        column = f"{metric}_mean"
        distances = against_clean_prediction.groupby(["network", "corruption"])[column].mean()
        scores[f"{metric}_change"] = distances.unstack()
        if corrupted.empty:  # all other scores require ground truth
            continue

        error = _mean_over_severities(corrupted, column)
        clean_error = clean.loc[error.index, column]
        loss = error.sub(clean_error, axis="index")
        relative_to = baseline or rows.loc[has_truth, "network"].iloc[0]
        if relative_to not in error.index:
            raise SupError(f"baseline network {relative_to!r} is not in the table; it has {', '.join(error.index)}")
        baseline_error = _positive(error.T[relative_to])
        baseline_loss = _positive(loss.T[relative_to])
        scores[f"{metric}_ce"] = 100 * (error / baseline_error)
        scores[f"{metric}_relative_ce"] = 100 * (loss / baseline_loss)
        if metric == "d1":
            scores["d1_resilience"] = (100 * (100 - error)).div(_positive(100 - clean_error), axis="index")
        else:
            scores["epe_increase"] = (100 * loss).div(_positive(clean_error), axis="index")

    table = _in_rows(scores, rows[is_corrupted])
    for metric in ERRORS:
        table[metric] = table["network"].map(clean[f"{metric}_mean"])
    return table


def _positive(values: pd.Series[float]) -> pd.Series[float]:
    """Replace non-positive values with NaN, so that the result is safe to divide by."""
    return values.where(values > 0)


def _mean_over_severities(corrupted: pd.DataFrame, column: str) -> pd.DataFrame:
    """Return the errors by network and corruption, averaged over severities.

    Raises:
        SupError: a network lacks a severity that another network has, which would bias its mean.
    """
    cells = corrupted.pivot(index="network", columns=["corruption", "severity"], values=column)
    columns: Any = cells.columns  # each column label is a (corruption, severity) tuple
    for corruption, severity in columns:
        errors = cells[corruption, severity]
        missing = errors.index[errors.isna()]
        if len(missing):
            gap = f"{missing[0]} under {corruption}, severity {severity}"
            raise SupError(f"corruption table: no result for {gap}; evaluate it or leave it out")
    return cells.T.groupby("corruption").mean().T


def _in_rows(scores: dict[str, pd.DataFrame], corrupted: pd.DataFrame) -> pd.DataFrame:
    """Stack the scores into one row per network and corruption, in table order, plus a mean row per network."""
    columns = {}
    for name, score in scores.items():
        mean = score.mean(axis="columns")
        columns[name] = score.assign(mean=mean).stack()
    networks = corrupted["network"].unique()
    corruptions = [*corrupted["corruption"].unique(), "mean"]
    order = pd.MultiIndex.from_product([networks, corruptions], names=["network", "corruption"])
    return pd.DataFrame(columns).reindex(order).reset_index()


def score_matrices(scores: pd.DataFrame, baseline: str | None = None) -> Iterator[reporting.Matrix]:
    """Yield one table of mean scores per dataset."""
    printed = {name: title for name, title in SCORES.items() if title}
    for (dataset,), rows in reporting.groups(scores, ["dataset"]):
        means = rows[rows["corruption"] == "mean"].set_index("network")
        numbers = means[list(printed)].rename(columns=printed).rename_axis(None)
        corruption_count = rows["corruption"].nunique() - 1  # the "mean" row is not a corruption
        caption = (
            f"Robustness to {corruption_count} corruptions on {display_name(dataset)}. mCE is the mean corruption "
            f"error as a percentage of that of the baseline, {display_name(baseline or means.index[0])}. Relative mCE "
            "compares the error increases instead. "
            "It excludes corruptions that do not increase the baseline's error, and is unstable if "
            "that increase is small. mRR is the percentage of the clean accuracy that is retained. The last column "
            "measures how much the predictions change, and needs no ground truth."
        )
        if numbers.iloc[:, :-1].isna().all(axis=None):  # only the last score exists without ground truth
            numbers = numbers.iloc[:, -1:]
            caption = f"Change of the predictions on {display_name(dataset)}, averaged over the corruptions."
        yield reporting.Matrix(
            label=f"corruption-scores-{dataset}".replace("_", "-"),
            caption=caption,
            corner="network \\ score",
            cells=numbers.map(lambda score: "-" if pd.isna(score) else f"{score:.2f}"),
            bold=pd.DataFrame(False, index=numbers.index, columns=numbers.columns),
            _dataset=dataset,
        )
