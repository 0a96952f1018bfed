"""Measure the strength of a SUP on held-out pairs during its optimization."""

import math
from collections.abc import Sequence

import pandas as pd
import torch

from supcore.attack.options import Goal
from supcore.data.dataset import StereoDataset, StereoPair
from supcore.errors import SupError
from supcore.evaluation.conditions import Condition, Perturb, universal
from supcore.evaluation.per_image_errors import evaluate
from supcore.evaluation.predictions import Target, with_clean
from supcore.metrics import valid_pixels
from supcore.networks import StereoNetwork
from supcore.perturbation import StereoPerturbation

# The columns of a SUP's history, in order. Each entry specifies the reference that predictions are compared with, and
# the metric whose mean the column contains.
ERRORS = {
    "d1_clean": ("clean", "d1"),
    "d1_ground_truth": ("ground_truth", "d1"),
    "epe_clean": ("clean", "epe"),
    "epe_ground_truth": ("ground_truth", "epe"),
}
TARGET_SUCCESS = {"target_success": ("goal", "success")}


class SupValidator:
    """Measures the errors of the attacked networks on held-out pairs, against clean predictions and ground truth.

    Args:
        networks: networks in evaluation mode. The errors are averaged over them.
        pairs: the held-out pairs. Pairs without ground truth are only compared with the clean predictions.
        goal: the goal of a targeted SUP.
        batch: pairs per forward pass on a CPU.

    Attributes:
        has_ground_truth: whether any pixel of the pairs has ground truth.
    """

    def __init__(
        self,
        networks: Sequence[StereoNetwork],
        pairs: StereoDataset | Sequence[StereoPair],
        goal: Goal | None = None,
        batch: int = 1,
    ) -> None:
        self.goal = goal
        self.targets = []
        if len(pairs):
            size = batch if networks[0].device.type == "cpu" else None
            self.targets = [with_clean(Target(network, pairs, batch=size)) for network in networks]
        self.has_ground_truth = any(valid_pixels(pairs[index].disparity).any() for index in range(len(pairs)))
        if goal is not None and self.targets:
            disparities = [goal.disparity(torch.from_numpy(target.clean_predictions)) for target in self.targets]
            if not any(valid_pixels(disparity).any() for disparity in disparities):
                raise SupError(
                    f"the target ({goal}) is not positive at any pixel; choose a target with larger disparities"
                )

    def __call__(self, perturbation: StereoPerturbation) -> dict[str, float]:
        """Return ``d1_clean``, ``epe_clean``, ``d1_ground_truth`` and ``epe_ground_truth``, averaged over all pairs.

        A goal adds ``target_success``, see :func:`~supcore.metrics.target_success`. Without pairs, all values are NaN.
        """
        return self.of_all([universal(perturbation)])[0]

    def of_all(self, perturbs: Sequence[Perturb]) -> list[dict[str, float]]:
        """Return the results of several perturbations, from one pass over the pairs."""
        columns = dict(ERRORS)
        if self.goal is not None:
            columns |= TARGET_SUCCESS
        if not self.targets:
            return [dict.fromkeys(columns, math.nan) for _ in perturbs]

        conditions = [Condition(str(number), perturb=each, goal=self.goal) for number, each in enumerate(perturbs)]
        records = pd.concat([evaluate(target, conditions) for target in self.targets])
        results = []
        for condition in conditions:
            own = records[records["source"] == condition.source]
            means = {}
            for name, (reference, metric) in columns.items():
                means[name] = float(own.loc[own["reference"] == reference, metric].astype(float).mean())
            results.append(means)
        return results

    @property
    def score_column(self) -> str:
        """The result that selects among SUPs. Higher is stronger."""
        if self.goal is not None:
            return "target_success"
        return "d1_ground_truth" if self.has_ground_truth else "d1_clean"
