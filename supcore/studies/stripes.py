"""Measure whether a network's prediction follows the apparent disparity of stripes."""

from collections.abc import Sequence

import pandas as pd

from supcore.attack.stripe.stripes import Stripes, draw_stripes
from supcore.evaluation.conditions import Condition, universal
from supcore.evaluation.per_image_errors import image_errors, metrics_of, records_table
from supcore.evaluation.predictions import Target, predict_attacked
from supcore.evaluation.study_job import StudyJob
from supcore.evaluation.sup_names import epsilon_text, tile_size
from supcore.metrics import mean_over_pixels, valid_pixels, wrong_pixels
from supcore.perturbation import StereoPerturbation
from supcore.studies._reports.stripes import StripesReport
from supcore.studies.plans.stripes import STEPS

STRIPES = "stripes"  # value of the column `source`


class StripesStudy(StripesReport):
    """Errors under plain stripes as a function of the apparent disparity of the stripes."""

    def conditions(self, job: StudyJob) -> list[Condition]:
        """Return one stripe condition per apparent disparity and epsilon."""
        conditions = []
        for step in range(STEPS):
            labels = {"pretended": f"{step * self.settings['width'] / STEPS:g}"}
            for bound in self.settings.get("epsilons", job.epsilons):
                tiles = self._tiles(step / STEPS, float(bound), job)
                perturb = universal(tiles.to(job.device))
                conditions.append(Condition(STRIPES, self.size, epsilon_text(bound), "0", perturb, labels))
        return conditions

    def _tiles(self, shift: float, epsilon: float, job: StudyJob) -> StereoPerturbation:
        """Create tiles with one stripe period. The right tile is shifted by the fraction ``shift`` of a period."""
        size = tile_size(self.size, job.image_size)
        left, right = draw_stripes([Stripes(rows=-1, columns=1, shift=shift, phase=0.0)], size, epsilon)
        return StereoPerturbation.from_tiles(left, right, job.image_size, epsilon)

    def measure(self, target: Target, conditions: Sequence[Condition]) -> pd.DataFrame:
        """Compute the per-image errors against the clean prediction.

        ``followed`` is the percentage of pixels that are D1 outliers with respect to the clean prediction and lie
        within 3 px of the apparent disparity of the stripes.
        """
        metrics = metrics_of(target)
        rows = []
        for prediction in predict_attacked(target, conditions):
            clean = prediction.references["clean"]
            pretended = float(prediction.condition.labels["pretended"])
            # Stripes are periodic, so their apparent disparity is ambiguous by whole periods. Use the candidate that is
            # closest to the prediction.
            width = self.settings["width"]
            distance = (prediction.disparity - pretended + width / 2) % width - width / 2
            followed = wrong_pixels(prediction.disparity, clean) & (distance.abs() <= 3)
            shares = 100 * mean_over_pixels(followed, valid_pixels(clean))

            for row, share in zip(image_errors(prediction, "clean", metrics), shares.tolist(), strict=True):
                rows.append(row | {"followed": share})
        return records_table(rows, target, ["epsilon", "pretended", "image"])
