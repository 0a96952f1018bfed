"""Measure at which encoder stages a SUP decorrelates the features of the two views."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Any

import pandas as pd

from supcore.evaluation.columns import CLEAN
from supcore.evaluation.conditions import Condition
from supcore.evaluation.per_image_errors import Row, records_table
from supcore.evaluation.predictions import Target
from supcore.metrics import valid_pixels
from supcore.studies._encoders import Encoder, NotExaminable, correlation
from supcore.studies._reports.features import FeaturesReport
from supcore.utils.validation.plausibility import FailedCheck, report_failed_checks


class Features(FeaturesReport):
    """Feature correlations at each encoder stage: between perturbed and clean images, and between the two views."""

    def measure(self, target: Target, conditions: Sequence[Condition]) -> pd.DataFrame:
        """Compute both correlations as cosine similarities (-1 to 1), after subtracting each view's channel means.

        ``layer`` is the 1-based stage number. A stage that cannot be measured is skipped with a warning. If no stage
        can be measured, the result is a single row with the ``reason``.
        """
        try:
            encoder = Encoder(target.network, self.settings.get("stages", {}).get(target.name))
            rows = self._rows_of_measurable_stages(replace(target, batch=1), encoder, conditions)
        except NotExaminable as reason:
            row = _row(Condition(CLEAN), image=0, layer=0, stage="", reason=str(reason))
            rows = [row | dict.fromkeys(self.measures) | {"n_valid": 0}]
        return records_table(rows, target, ["size", "epsilon", "seed", "layer", "image"])

    def _rows_of_measurable_stages(
        self, target: Target, encoder: Encoder, conditions: Sequence[Condition]
    ) -> list[Row]:
        """Return the rows of the stages that could be measured on every pair, and warn about each other stage."""
        try:
            rows = list(self._rows(target, encoder, conditions))
        finally:
            for problem in encoder.problems.values():
                key = f"studies.{self.name}.stages.{target.name}"
                report_failed_checks(
                    FailedCheck(f"network {target.name}: stage {problem}, so it is not measured; change {key}")
                )
        return [row for row in rows if row["stage"] not in encoder.problems]

    def _rows(self, target: Target, encoder: Encoder, conditions: Sequence[Condition]) -> Iterator[Row]:
        for batch in target.batches():
            clean = encoder.features(batch.left, batch.right)
            count = int(valid_pixels(batch.truth).sum())
            for condition in conditions:
                features = encoder.features(*condition.perturb(batch)) if condition.perturb else clean
                for stage, maps in features.items():
                    row = _row(condition, image=batch.images[0], layer=encoder.layers[stage], stage=stage, reason="")
                    row["between_views"] = correlation(*encoder.at_matches(maps, batch.truth)) if count else None
                    row["with_clean"] = correlation(maps, clean[stage]) if count else None
                    yield row | {"n_valid": count}


def _row(condition: Condition, image: int, **labels: Any) -> Row:
    names = {"source": condition.source, "size": condition.size, "epsilon": condition.epsilon, "seed": condition.seed}
    return {**names, **labels, "reference": "ground_truth", "image": image}
