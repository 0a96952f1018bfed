"""Name and group the conditions of the feature and geometry studies, for table rows and figure lines."""

from __future__ import annotations

from typing import TYPE_CHECKING

from supcore.evaluation.columns import CLEAN, NOISE
from supcore.evaluation.display_names import display_name
from supcore.evaluation.sup_names import epsilon_text

if TYPE_CHECKING:
    import pandas as pd


def condition_names(rows: pd.DataFrame) -> pd.Series[str]:
    """Return the display name of each row's source. Sizes and epsilons are included only if there are several."""
    names = rows["source"].map(display_name).mask(rows["source"] == rows["target"], "white-box SUP")
    is_perturbed = rows["source"] != CLEAN
    if len(rows.loc[is_perturbed, ["size", "epsilon"]].drop_duplicates()) > 1:
        bounds = ", " + rows["size"].map(display_name) + ", ε = " + rows["epsilon"].map(epsilon_text)
        names = names.mask(is_perturbed, names + bounds)
    if "seed" in rows and rows.loc[rows["source"] == NOISE, "seed"].nunique() > 1:
        names = names.mask(rows["source"] == NOISE, names + ", seed " + rows["seed"].astype(str))
    return names


def lines_of(rows: pd.DataFrame, measure: str) -> dict[str, pd.DataFrame]:
    """Group the rows by condition, and copy ``measure`` into the D1 columns, which the line plots read."""
    columns = {f"d1_{part}": rows.get(f"{measure}_{part}", float("nan")) for part in ("mean", "ci_low", "ci_high")}
    return {str(name): line for name, line in rows.assign(**columns).groupby(condition_names(rows), sort=False)}
