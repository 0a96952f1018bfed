"""Compute the errors of every image under every condition, as a table.

:func:`evaluate` is the entry point. Each stereo pair is processed in four steps:

1. :meth:`~supcore.evaluation.predictions.Target.batches` loads the pair, with others in a batch.
2. :func:`~supcore.evaluation.predictions.predict_attacked` applies each
   :class:`~supcore.evaluation.conditions.Condition`, such as a SUP, to the images, and runs the network on them.
3. :func:`image_errors` compares the disparity with each reference, such as the ground truth, producing one row each.
4. :func:`records_table` sorts the rows of all pairs.
"""

from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any

import pandas as pd
from torch import Tensor

from supcore.evaluation.conditions import Condition
from supcore.evaluation.metric_registry import METRICS
from supcore.evaluation.predictions import Prediction, Target, predict_attacked
from supcore.metrics import valid_pixels
from supcore.utils.files import atomic_path

# The last columns of the per-image table, if no additional metric is measured.
ERRORS = ("reference", "image", "d1", "epe", "n_valid")

Row = dict[str, Any]
Measure = Callable[..., Tensor]  # computes one value per image from a disparity, a reference and an optional mask


def evaluate(target: Target, conditions: Sequence[Condition]) -> pd.DataFrame:
    """Compute the errors of every image under every condition, against ground truth and the clean prediction.

    Args:
        target: network, pairs and clean predictions.
        conditions: perturbations of the images; clean images are compared with ground truth only.

    Returns:
        One row per condition, image and reference, with :data:`~supcore.evaluation.columns.CONDITION`, the labels of
        the conditions and the metrics of the target (D1 in percent, EPE in pixels). The metrics are empty where the
        reference has no valid pixel (``n_valid`` 0). Targeted SUPs are also compared with their target disparity, the
        reference ``goal``. The column ``success`` then contains the percentage of pixels that reach the target, see
        :func:`~supcore.metrics.target_success`.
    """
    metrics = metrics_of(target, targeted=any(condition.goal for condition in conditions))
    rows = []
    for prediction in predict_attacked(target, conditions):
        for reference in prediction.references:
            rows += image_errors(prediction, reference, metrics)

    # Rows that differ only in their source keep the order of the conditions.
    label_columns = list(conditions[0].labels)
    order = ["size", "epsilon", "seed", *label_columns, "reference", "image"]
    return records_table(rows, target, order)


def metrics_of(target: Target, *, targeted: bool = False) -> dict[str, Measure]:
    """Return the metrics to compute, by column name: D1, EPE and the metrics in ``target.metrics``.

    Args:
        target: the evaluated network.
        targeted: whether any condition is targeted, which adds the metric ``success``.
    """
    metrics: dict[str, Measure] = {}
    for name, metric in METRICS.items():
        is_asked = name in target.metrics or (targeted and name == "success")
        if metric.measured == "always" or is_asked:
            metrics[name] = metric
    return metrics


def image_errors(
    prediction: Prediction, reference: str, metrics: Mapping[str, Measure], mask: Tensor | None = None
) -> list[Row]:
    """Compute the errors of each image in a batch against one reference, and return one row per image.

    Args:
        prediction: the prediction for a batch under a condition.
        reference: the name of the reference, such as ``ground_truth``.
        metrics: the metrics by column name.
        mask: N×1×H×W bool. Pixels outside the mask are ignored.
    """
    condition = prediction.condition
    expected = prediction.references[reference]
    # Pass `mask` only if it is given, because the metric for targeted SUPs does not accept this argument.
    options = {} if mask is None else {"mask": mask}
    counts = valid_pixels(expected, **options).flatten(1).sum(1).tolist()
    errors = {}
    for column, metric in metrics.items():
        # Percentage metrics count non-finite pixels as wrong. For the EPE, replace them with 0 to keep the mean finite.
        disparity = prediction.disparity.nan_to_num(0, 0, 0) if column == "epe" else prediction.disparity
        errors[column] = metric(disparity, expected, **options).tolist()

    rows = []
    for number, image in enumerate(prediction.batch.images):
        row: Row = {
            "source": condition.source,
            "size": condition.size,
            "epsilon": condition.epsilon,
            "seed": condition.seed,
            **condition.labels,
            "reference": reference,
            "image": image,
        }
        for column, values in errors.items():
            # The metrics return 0 for an image without a valid pixel. Such a 0 would lower the mean over the images, so
            # it is left out.
            row[column] = values[number] if counts[number] > 0 else None
        row["n_valid"] = counts[number]
        rows.append(row)
    return rows


def records_table(rows: Sequence[Row], target: Target, order: Sequence[str]) -> pd.DataFrame:
    """Build a table from the rows, sorted by the columns in ``order``, with the dataset and network columns first."""
    names: Row = {"dataset": target.dataset, "target": target.name}
    table = pd.DataFrame([names | row for row in rows])
    return table.sort_values(list(order), kind="stable", ignore_index=True)


def write_records(records: pd.DataFrame, path: str | Path) -> None:
    """Atomically write the per-image errors to a CSV file with six decimals."""
    with atomic_path(path) as temporary:
        records.to_csv(temporary, index=False, float_format="%.6f", lineterminator="\n")
