"""The table and figure of the study of stripes."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING

import pandas as pd

from supcore import reporting
from supcore.evaluation.display_names import display_name, ordered
from supcore.evaluation.sup_names import epsilon_text
from supcore.studies.base import Study
from supcore.studies.plans.stripes import StripesPlan

if TYPE_CHECKING:  # import Matplotlib only for type checking, because writing tables does not need it
    from matplotlib.figure import Figure


class StripesReport(StripesPlan, Study):
    """The part of :class:`supcore.studies.stripes.StripesStudy` that needs no PyTorch."""

    labels = ("pretended",)
    measures = ("d1", "epe", "followed")
    reference = "clean"

    def matrices(self, shown: pd.DataFrame) -> Iterator[reporting.Matrix]:
        """Yield one table of D1 by apparent stripe disparity and network for each dataset and epsilon."""
        layout = reporting.TableLayout(
            "pretended", "target", ("apparent disparity (px)", "network"), reporting.HIGHEST_IN_COLUMN
        )
        for (_, epsilon), rows in reporting.groups(shown, ["dataset", "epsilon"]):
            bound = epsilon_text(epsilon)
            rows = rows.sort_values("pretended", kind="stable").astype({"pretended": str})
            yield reporting.arrange(rows, layout, f"stripes-{bound}", f"plain stripes, epsilon {bound}")

    def figure(self, shown: pd.DataFrame, tables: Mapping[str, pd.DataFrame]) -> Figure:
        """Plot the percentages of pixels that change and that adopt the stripes' disparity, at the largest epsilon."""
        strongest = shown[shown["epsilon"] == shown["epsilon"].max()]
        moved = "moved"
        followed = "moved to the apparent disparity of the stripes"
        panels = {}
        for network in ordered(strongest["target"]):
            rows = strongest[strongest["target"] == network]
            panels[display_name(network)] = {moved: rows, followed: _followed_as_d1(rows)}
        title = f"{display_name(shown['dataset'].iloc[0])}, ε = {epsilon_text(strongest['epsilon'].iloc[0])}"
        return reporting.curves.line_panels(panels, [moved, followed], title, x="pretended", y="pixels (%)")


def _followed_as_d1(rows: pd.DataFrame) -> pd.DataFrame:
    """Copy the ``followed`` statistics into the D1 columns, which the line plot reads."""
    columns = {f"d1_{part}": rows[f"followed_{part}"] for part in ("mean", "ci_low", "ci_high")}
    return rows.assign(**columns)
