"""The table and figure of the study of sampling offsets in deformable convolutions."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING

import pandas as pd

from supcore import reporting
from supcore.evaluation.display_names import display_name, ordered
from supcore.studies.base import Study
from supcore.studies.plans.offsets import OffsetsPlan

if TYPE_CHECKING:  # import Matplotlib only for type checking, because writing tables does not need it
    from matplotlib.figure import Figure

ALL_LAYERS = 0  # value of the column `layer` for the mean over all layers; actual layers are numbered from 1


class OffsetsReport(OffsetsPlan, Study):
    """The part of :class:`supcore.studies.offsets.Offsets` that needs no PyTorch."""

    labels = ("layer",)
    measures = ("offset",)
    reference = "clean"  # the clean prediction is available even for datasets without ground truth

    def numbers(self, table: pd.DataFrame) -> pd.DataFrame:
        """Return an empty table, because the paper reports no offsets."""
        return pd.DataFrame()

    def matrices(self, shown: pd.DataFrame) -> Iterator[reporting.Matrix]:
        """Yield one table of mean offset lengths by layer and network for each dataset."""
        for (dataset,), rows in reporting.groups(shown, ["dataset"]):
            lengths = rows.pivot(index="layer", columns="target", values="offset_mean")[ordered(rows["target"])]
            cells = lengths.map(lambda length: "-" if pd.isna(length) else f"{length:.2f}")
            cells = cells.rename(index=lambda layer: "all" if layer == ALL_LAYERS else str(layer))
            yield reporting.Matrix(
                label=f"offsets-{dataset}".replace("_", "-"),
                caption=(
                    f"Mean length of the sampling offsets of each deformable convolution on {display_name(dataset)}, "
                    f"in feature-map cells. n = {rows['n_images'].min()} images."
                ),
                corner="layer \\ network",
                cells=cells,
                bold=pd.DataFrame(False, index=cells.index, columns=cells.columns),
            )

    def figure(self, shown: pd.DataFrame, tables: Mapping[str, pd.DataFrame]) -> Figure:
        """Plot the offset length against the layer number, one line per network with deformable convolutions."""
        layers = shown[shown["layer"] != ALL_LAYERS]
        if layers.empty:
            layers = shown
        # The line plot reads the D1 columns, so copy the offsets into them.
        layers = layers.assign(**{f"d1_{part}": layers[f"offset_{part}"] for part in ("mean", "ci_low", "ci_high")})
        lines = {display_name(network): layers[layers["target"] == network] for network in ordered(layers["target"])}
        title = display_name(shown["dataset"].iloc[0])
        return reporting.curves.line_panels({"clean images": lines}, list(lines), title, x="layer", y="offset (cells)")
