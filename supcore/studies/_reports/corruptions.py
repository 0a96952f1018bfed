"""The tables and figure of the study of image corruptions."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING

import numpy as np
import pandas as pd

from supcore import reporting
from supcore.corruptions._rig_faults import is_rig, rig_label
from supcore.errors import SupError
from supcore.evaluation.columns import ATTACK, CLEAN, NO_CORRUPTION, SETTING
from supcore.evaluation.display_names import attack_title, attack_words, display_name, ordered
from supcore.reporting.reproduction.published import PublishedResults
from supcore.studies.base import Study
from supcore.studies.plans.corruptions import CorruptionsPlan, published_conditions

if TYPE_CHECKING:  # import Matplotlib only for type checking, because writing tables does not need it
    from matplotlib.figure import Figure

ERRORS = ["d1", "epe"]
CLEAN_ERRORS = ["d1_clean", "epe_clean"]

# Table columns with the percent change of each error relative to clean images, and its 95 % interval limits.
CHANGES = [
    "d1_change",
    "epe_change",
    "d1_change_ci_low",
    "d1_change_ci_high",
    "epe_change_ci_low",
    "epe_change_ci_high",
]


class CorruptionsReport(CorruptionsPlan, Study):
    """The part of :class:`supcore.studies.corruptions.Corruptions` that needs no PyTorch."""

    labels = ("corruption", "severity")
    metrics = {"d1": "d1", "epe": "epe", "percent_change": "d1_change"}

    def table(
        self, records: Sequence[str], tables: Mapping[str, pd.DataFrame], published: PublishedResults, seed: int
    ) -> pd.DataFrame:
        """Compute the errors and their percent changes relative to clean images."""
        errors = super().table(records, tables, published, seed)
        return with_changes(errors, reporting.read_records(records, self.labels))

    def columns(self) -> list[str]:
        return [*super().columns(), *CHANGES]

    def matrices(self, shown: pd.DataFrame) -> Iterator[reporting.Matrix]:
        """Yield tables of D1 and of the changes in D1 and EPE, by corruption and network, for each attack."""
        shown = _without_self_comparison(shown)
        layout = reporting.TableLayout("corruption", "target", ("corruption", "network"), reporting.LOWEST_IN_ROW)
        for (_, _, source, size, epsilon), rows in reporting.groups(named_corruptions(shown), SETTING):
            name, description = attack_words(source, size, epsilon)
            caption = f"corrupted images, {description}"
            for metric in ("d1", "d1_change", "epe_change"):
                if metric == "d1" or rows[metric].notna().any():
                    yield reporting.arrange(rows, layout, f"corruptions-{name}", caption, metric)

    def figure(self, shown: pd.DataFrame, tables: Mapping[str, pd.DataFrame]) -> Figure:
        """Draw bars by corruption and network: two panels for unattacked images, then one panel per attack.

        The first two panels show the changes in D1 and EPE, or the errors themselves if there is no ground truth.
        """
        shown = _without_self_comparison(shown)
        # If all corruptions share one list of severities, show only the mean over severities.
        if not isinstance(self.settings.get("severities"), dict):
            shown = _average_severities(shown)
        shown = named_corruptions(shown)

        is_clean = shown["source"] == CLEAN
        panels = [("clean images", shown[is_clean]), ("clean images", shown[is_clean])]
        for (source, size, epsilon), rows in reporting.groups(shown[~is_clean], ATTACK):
            panels.append((attack_title(source, size, epsilon), rows))

        metrics_of_clean_images = ("d1", "epe")
        if shown["d1_change"].notna().any():
            metrics_of_clean_images = ("d1_change", "epe_change")
        return reporting.bars.grouped_bars(
            panels,
            groups=("corruption", reporting.distinct(shown, "corruption")),
            series=("target", ordered(shown["target"])),
            numbers=True,
            first=metrics_of_clean_images,
        )

    def paper_rows(self, table: pd.DataFrame) -> pd.DataFrame:
        """Return the rows of unattacked images under the corruptions that the paper uses."""
        published = published_conditions()
        conditions = []
        for corruption, severity in zip(table["corruption"], table["severity"], strict=True):
            conditions.append(published.get((corruption, int(severity)), ""))
        rows = table.assign(condition=conditions)
        return rows[(rows["source"] == CLEAN) & (rows["condition"] != "")]


def _without_self_comparison(table: pd.DataFrame) -> pd.DataFrame:
    """Remove the rows that compare the clean prediction with itself, whose errors of 0 are not measurements."""
    is_unchanged = (table["corruption"] == NO_CORRUPTION) & (table["source"] == CLEAN)
    return table[~(is_unchanged & (table["reference"] == "clean"))]


def _average_severities(table: pd.DataFrame) -> pd.DataFrame:
    """Average over the severities of each corruption, and set ``severity`` to 0 in the result."""
    key = ["dataset", *ATTACK, "target", "corruption"]
    return table.groupby(key, sort=False).mean(numeric_only=True).reset_index().assign(severity=0)


def named_corruptions(table: pd.DataFrame) -> pd.DataFrame:
    """Replace corruption names with display names, appending the severity if a corruption has several.

    Faults of the rig are labeled with their magnitude instead of their severity. Uncorrupted rows come first.
    """
    has_several = table.groupby("corruption")["severity"].transform("nunique") > 1
    severity = (" " + table["severity"].astype(str)).where(has_several, "")
    is_uncorrupted = table["corruption"] == NO_CORRUPTION
    names = (table["corruption"].map(display_name) + severity).mask(is_uncorrupted, "no corruption")
    for row, name, level in table[["corruption", "severity"]].itertuples():
        if is_rig(name) and int(level) > 0:  # severity 0 marks a mean over severities
            names[row] = rig_label(name, int(level))
    named = table.assign(corruption=names)
    return pd.concat([named[is_uncorrupted], named[~is_uncorrupted]])


# ---- changes from clean images ---------------------------------------------------------------------------------------
def with_changes(table: pd.DataFrame, records: pd.DataFrame, *, seed: int = 0) -> pd.DataFrame:
    """Add the :data:`CHANGES` columns: percent changes relative to the clean error, with 95 % intervals.

    Changes are computed only for rows measured against ground truth, and only if the clean error is nonzero.

    Args:
        table: the summary table of the per-image errors.
        records: the errors of every image, from :func:`~supcore.reporting.tabular.stored_tables.read_records`.
        seed: ignored, because the computation is deterministic.

    Raises:
        SupError: ``records`` lacks the clean errors of a network.
    """
    del seed
    condition = reporting.key_columns(CorruptionsReport.labels)
    pairs = _beside_clean_errors(records)
    rows = []
    for values, images in pairs.groupby(condition, dropna=False, sort=False):
        rows.append([*values, *_changes(images)])
    changes = pd.DataFrame(rows, columns=[*condition, *CHANGES])
    changes = changes.astype({"seed": "Int64", **dict.fromkeys(CHANGES, "float64")})
    return table.merge(changes, on=condition, how="left", validate="one_to_one")


def _beside_clean_errors(records: pd.DataFrame) -> pd.DataFrame:
    """Select the errors against ground truth, and add the network's clean error on the same image to each row."""
    against_truth = records[(records["reference"] == "ground_truth") & (records["n_valid"] > 0)]
    against_truth = against_truth.astype({"epsilon": "float64", "seed": "Int64"}).sort_values("image")

    is_clean = (against_truth["corruption"] == NO_CORRUPTION) & (against_truth["source"] == CLEAN)
    image = ["dataset", "target", "image"]
    clean = against_truth.loc[is_clean, [*image, *ERRORS]]

    pairs = against_truth.merge(clean, on=image, how="left", suffixes=("", "_clean"))
    if pairs[CLEAN_ERRORS].isna().any(axis=None):
        raise SupError("corruption study: records lack the clean images of a network; evaluate it again")
    return pairs


def _changes(images: pd.DataFrame) -> np.ndarray:
    """Compute the percent changes and their interval limits for one condition; NaN where the clean error is 0."""
    errors = images[ERRORS].to_numpy(np.float64)
    clean_errors = images[CLEAN_ERRORS].to_numpy(np.float64)
    error = errors.mean(axis=0)
    clean_error = clean_errors.mean(axis=0)

    with np.errstate(divide="ignore", invalid="ignore"):
        ratio = error / clean_error
        # An interval requires per-image values, which a ratio of two means does not have. The delta method yields
        # values whose mean is the ratio and whose spread estimates the sampling variation of the ratio.
        by_image = ratio * (1 + errors / error - clean_errors / clean_error)
        limits = reporting.intervals.mean_interval(ratio, by_image.std(axis=0), len(images))

    changes = 100 * (ratio - 1)
    d1_limits, epe_limits = 100 * (limits - 1).T
    numbers = np.array([*changes, *d1_limits, *epe_limits])
    return np.where(np.isfinite(numbers), numbers, np.nan)
