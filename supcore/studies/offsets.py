"""Measure the sampling offsets of deformable convolutions, to check whether the layers actually use them."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import replace
from statistics import fmean
from typing import TYPE_CHECKING

from supcore import reporting
from supcore.evaluation.columns import CLEAN
from supcore.evaluation.display_names import display_name, ordered
from supcore.studies.base import Study
from supcore.studies.study_plan import COMMON_KEYS
from supcore.utils.imports import LazyModule

if TYPE_CHECKING:
    import pandas as pd
    from matplotlib.figure import Figure
    from torch import Tensor

    from supcore.evaluation.conditions import Condition
    from supcore.evaluation.predictions import Target
    from supcore.evaluation.study_job import StudyJob
    from supcore.networks import StereoNetwork
    from supcore.networks.layers.blocks import DeformableConvolution
    from supcore.networks.layers.deformed import Deformed
    from supcore.plan.plan import Plan
else:
    pd = LazyModule("pandas")

ALL_LAYERS = 0  # value of the column `layer` for the mean over all layers; actual layers are numbered from 1


class Offsets(Study):
    """Mean length of the sampling offsets of each deformable convolution on clean images.

    The columns ``offset_…`` are in feature-map pixels. The ``layer`` 0 is the mean of all layers.
    """

    keys = {"datasets": COMMON_KEYS["datasets"], "networks": COMMON_KEYS["networks"]}
    caption = (
        "Mean length of the sampling offsets of each deformable convolution on clean images, in feature-map cells. A "
        "layer with offsets near zero samples the same positions as an ordinary convolution. Bands are 95 % confidence "
        "intervals over images."
    )
    labels = ("layer",)
    measures = ("offset",)
    reference = "clean"  # the clean prediction is available even for datasets without ground truth

    # ---- planning ----------------------------------------------------------------------------------------------------

    def looks(self, plan: Plan, network: str) -> int:
        return 1

    # ---- per-image errors --------------------------------------------------------------------------------------------

    def conditions(self, job: StudyJob) -> list[Condition]:
        """Return clean images only. The identity ``perturb`` forces a forward pass instead of a cached prediction."""
        from supcore.evaluation.conditions import Condition, unperturbed

        return [Condition(CLEAN, perturb=unperturbed)]

    def measure(self, target: Target, conditions: Sequence[Condition]) -> pd.DataFrame:
        """Compute ``offset``, the mean length of each layer's offsets in feature-map cells, over both views.

        Layer 0 contains the mean over all layers, which is 0 for a network without deformable convolutions.
        """
        from supcore.evaluation.per_image_errors import image_errors, metrics_of, records_table
        from supcore.evaluation.predictions import predict_attacked

        target = replace(target, batch=1, metrics=())  # a batch would mix the offsets of its images
        rows = []
        with _recorded_offsets(target.network) as lengths:
            for prediction in predict_attacked(target, conditions):
                by_layer = {layer: fmean(views) for layer, views in lengths.items()}
                by_layer[ALL_LAYERS] = fmean(by_layer.values()) if by_layer else 0.0
                lengths.clear()

                (record,) = image_errors(prediction, self.reference, metrics_of(target))
                for layer, length in by_layer.items():
                    rows.append(record | {"layer": layer, "offset": length})
        return records_table(rows, target, ["layer", "image"])

    # ---- tables and figures ------------------------------------------------------------------------------------------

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


@contextmanager
def _recorded_offsets(network: StereoNetwork) -> Iterator[dict[int, list[float]]]:
    """Record the mean offset length of each call of a deformable convolution, keyed by its 1-based layer number."""
    from supcore.networks.layers.blocks import DeformableConvolution
    from supcore.networks.layers.deformed import Deformed

    layers = [module for module in network.modules() if isinstance(module, DeformableConvolution | Deformed)]
    lengths: dict[int, list[float]] = defaultdict(list)

    def note(layer: DeformableConvolution | Deformed, inputs: tuple[Tensor]) -> None:
        if network._foreign._is_trial():
            return
        # Group the offset channels into one (dy, dx) vector per sampling point.
        offsets = layer._offsets_and_logits(inputs[0])[0].unflatten(1, (-1, 2))
        lengths[1 + layers.index(layer)].append(float(offsets.float().norm(dim=2).mean()))

    with ExitStack() as hooks:
        for layer in layers:
            hooks.enter_context(layer.register_forward_pre_hook(note))
        yield lengths
