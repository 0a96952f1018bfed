"""Measure whether a SUP makes the scene appear nearer or farther."""

import math
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import pairwise

import pandas as pd
import torch

from supcore.evaluation.conditions import Condition
from supcore.evaluation.per_image_errors import Row, image_errors, records_table
from supcore.evaluation.predictions import Prediction, Target, predict_attacked
from supcore.metrics import valid_pixels, wrong_pixels
from supcore.studies._reports.geometry import GeometryReport


class Geometry(GeometryReport):
    """Pixels that appear nearer or farther than in the clean prediction, and the distribution of disparities."""

    def measure(self, target: Target, conditions: Sequence[Condition]) -> pd.DataFrame:
        """Compute percentages of each image's ground-truth pixels, per disparity range and over all ranges.

        ``true`` and ``predicted`` count the pixels whose true or predicted disparity is in the range. ``nearer`` and
        ``farther`` count the pixels whose true disparity is in the range and whose prediction is larger or smaller than
        the clean prediction by more than 3 px and 5 %.
        """
        rows: list[Row] = []
        for prediction in predict_attacked(replace(target, batch=1), conditions):
            rows += self._rows(prediction)
        return records_table(rows, target, ["size", "epsilon", "seed", *self.labels, "image"])

    def _rows(self, prediction: Prediction) -> Iterator[Row]:
        (record,) = image_errors(prediction, "ground_truth", {})
        is_known = valid_pixels(prediction.references["ground_truth"])
        truth = prediction.references["ground_truth"][is_known]
        disparity = prediction.disparity[is_known].nan_to_num(0, 0, 0).clamp(min=0)
        clean = prediction.references.get("clean", prediction.disparity)[is_known].nan_to_num(0, 0, 0).clamp(min=0)
        has_moved = wrong_pixels(disparity, clean)

        edges = [0, *sorted(self.settings["edges"]), math.inf]
        for low, high in [(0, math.inf), *pairwise(edges)]:
            is_true = (low <= truth) & (truth < high)
            pixels = {
                "true": is_true,
                "predicted": (low <= disparity) & (disparity < high),
                "nearer": is_true & has_moved & (disparity > clean),
                "farther": is_true & has_moved & (disparity < clean),
            }
            row = record | {"disparity_from": low, "disparity_to": high}
            for name, chosen in pixels.items():
                row[name] = 100 * float(chosen.to(torch.float64).mean()) if len(truth) else None
            yield row
