"""Measure the sampling offsets of deformable convolutions, to check whether the layers actually use them."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import replace
from statistics import fmean

import pandas as pd
from torch import Tensor

from supcore.evaluation.columns import CLEAN
from supcore.evaluation.conditions import Condition, unperturbed
from supcore.evaluation.per_image_errors import image_errors, metrics_of, records_table
from supcore.evaluation.predictions import Target, predict_attacked
from supcore.evaluation.study_job import StudyJob
from supcore.networks import StereoNetwork
from supcore.networks.layers.blocks import DeformableConvolution
from supcore.networks.layers.deformed import Deformed
from supcore.studies._reports.offsets import ALL_LAYERS, OffsetsReport


class Offsets(OffsetsReport):
    """Mean length of the sampling offsets of each deformable convolution on clean images."""

    def conditions(self, job: StudyJob) -> list[Condition]:
        """Return clean images only. The identity ``perturb`` forces a forward pass instead of a cached prediction."""
        return [Condition(CLEAN, perturb=unperturbed)]

    def measure(self, target: Target, conditions: Sequence[Condition]) -> pd.DataFrame:
        """Compute ``offset``, the mean length of each layer's offsets in feature-map cells, over both views.

        Layer 0 contains the mean over all layers, which is 0 for a network without deformable convolutions.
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


@contextmanager
def _recorded_offsets(network: StereoNetwork) -> Iterator[dict[int, list[float]]]:
    """Record the mean offset length of each call of a deformable convolution, keyed by its 1-based layer number."""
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
