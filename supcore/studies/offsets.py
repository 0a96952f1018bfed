"""The evaluation, table and figure of the study of offsets: do deformable convolutions deform anything?"""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import replace
from statistics import fmean

import pandas as pd
from matplotlib.figure import Figure
from torch import Tensor

from supcore import reporting
from supcore.evaluation.columns import CLEAN
from supcore.evaluation.conditions import Condition, unperturbed
from supcore.evaluation.labels import label, ordered
from supcore.evaluation.predictions import Target, predict_attacked
from supcore.evaluation.records import image_errors, metrics_of, records_table
from supcore.evaluation.study_job import StudyJob
from supcore.networks import StereoNetwork
from supcore.networks.layers.blocks import DeformableConvolution
from supcore.networks.layers.deformed import Deformed
from supcore.studies.base import Study
from supcore.studies.plans.offsets import OffsetsPlan

ALL_LAYERS = 0  # in the column `layer`, whose other values count from 1


class Offsets(OffsetsPlan, Study):
    """How far deformable convolutions move their samples on clean images."""

    labels = ("layer",)
    measures = ("offset",)
    reference = "clean"  # which every data set has, with ground truth or without

    def conditions(self, job: StudyJob) -> list[Condition]:
        """Clean images. With a ``perturb`` of their own, they are predicted again instead of being read from a file."""
        return [Condition(CLEAN, perturb=unperturbed)]

    def measure(self, target: Target, conditions: Sequence[Condition]) -> pd.DataFrame:
        """``offset`` is the mean length of a layer's offsets in cells of its feature map, over both views.

        Layer 0 has the mean over all layers, which is 0 for a network without deformable convolutions.
        """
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

    def numbers(self, table: pd.DataFrame) -> pd.DataFrame:
        """The paper has no offsets."""
        return pd.DataFrame()

    def matrices(self, shown: pd.DataFrame) -> Iterator[reporting.Matrix]:
        """Offsets by layer and network, one printed table per data set."""
        for (dataset,), rows in reporting.groups(shown, ["dataset"]):
            lengths = rows.pivot(index="layer", columns="target", values="offset_mean")[ordered(rows["target"])]
            cells = lengths.map(lambda length: "-" if pd.isna(length) else f"{length:.2f}")
            cells = cells.rename(index=lambda layer: "all" if layer == ALL_LAYERS else str(layer))
            yield reporting.Matrix(
                label=f"offsets-{dataset}".replace("_", "-"),
                caption=(
                    f"Mean length of the offsets of each deformable convolution on {label(dataset)}, in cells of its "
                    f"feature map. n = {rows['n_images'].min()} images."
                ),
                corner="layer \\ network",
                cells=cells,
                bold=pd.DataFrame(False, index=cells.index, columns=cells.columns),
            )

    def figure(self, shown: pd.DataFrame, tables: Mapping[str, pd.DataFrame]) -> Figure:
        """The offsets against the number of the layer, one line per network with deformable convolutions."""
        layers = shown[shown["layer"] != ALL_LAYERS]
        if layers.empty:
            layers = shown
        # The figure takes its lines from the columns of D1.
        layers = layers.assign(**{f"d1_{part}": layers[f"offset_{part}"] for part in ("mean", "ci_low", "ci_high")})
        lines = {label(network): layers[layers["target"] == network] for network in ordered(layers["target"])}
        title = label(shown["dataset"].iloc[0])
        return reporting.curves.line_panels({"clean images": lines}, list(lines), title, x="layer", y="offset (cells)")


@contextmanager
def _recorded_offsets(network: StereoNetwork) -> Iterator[dict[int, list[float]]]:
    """Note the mean length of the offsets whenever a deformable convolution runs, by its number in the network."""
    layers = [module for module in network.modules() if isinstance(module, DeformableConvolution | Deformed)]
    lengths: dict[int, list[float]] = defaultdict(list)

    def note(layer: DeformableConvolution | Deformed, inputs: tuple[Tensor]) -> None:
        if network._foreign._is_trial():
            return
        offsets = layer._offsets_and_logits(inputs[0])[0].unflatten(1, (-1, 2))  # pairs (dy, dx)
        lengths[1 + layers.index(layer)].append(float(offsets.float().norm(dim=2).mean()))

    with ExitStack() as hooks:
        for layer in layers:
            hooks.enter_context(layer.register_forward_pre_hook(note))
        yield lengths
