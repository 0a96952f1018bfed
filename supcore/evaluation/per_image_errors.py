"""Compute the errors of every image under every condition, as a table.

:func:`evaluate` is the entry point. Each stereo pair is processed in four steps:

1. :meth:`~supcore.evaluation.predictions.Target.batches` loads the pair, with others in a batch.
2. :func:`~supcore.evaluation.predictions.predict_attacked` applies each
   :class:`~supcore.evaluation.conditions.Condition`, such as a SUP, to the images, and runs the network on them.
3. :func:`image_errors` compares the disparity with each reference, such as the ground truth, producing one row each.
4. :func:`records_table` sorts the rows of all pairs.
"""

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from itertools import batched, chain
from pathlib import Path
from typing import Any, NamedTuple

import pandas as pd
import torch
from torch import Tensor

from supcore.evaluation.conditions import Condition
from supcore.evaluation.metric_registry import METRICS
from supcore.evaluation.predictions import Prediction, Target, predict_attacked
from supcore.metrics import valid_pixels
from supcore.networks.guard.network import GuardState
from supcore.networks.passes import MOST_UNREAD, Passes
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
    with Passes.of(target.network):
        measured = (_measure(each, metrics) for each in predict_attacked(target, conditions))
        for of_round in batched(chain.from_iterable(measured), MOST_UNREAD):  # noqa: B911
            rows += _read(of_round)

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
    return _read(_measure(prediction, metrics, [reference], mask))


class _Unread(NamedTuple):
    """The N×(1 + M) numbers of valid pixels and metrics of a batch against one reference, on the network's device.

    The values end with the state of a guard, if there is one.
    """

    condition: Condition
    reference: str
    images: Sequence[int]
    columns: Sequence[str]
    values: Tensor


def _measure(
    prediction: Prediction, metrics: Mapping[str, Measure], references: Sequence[str] = (), mask: Tensor | None = None
) -> list[_Unread]:
    """Compute the errors of a batch against the given references, by default against all."""
    # Pass `mask` only if it is given, because the metric for targeted SUPs does not accept this argument.
    options = {} if mask is None else {"mask": mask}
    measures: list[Measure] = [lambda _, expected: valid_pixels(expected, **options).flatten(1).sum(1)]
    for column, metric in metrics.items():
        measure = partial(metric, **options)
        measures.append(partial(_without_gaps, measure) if column == "epe" else measure)

    unread = []
    for reference in references or prediction.references:
        values = Passes.measure(prediction.disparity, prediction.references[reference], measures)
        if prediction.state is not None:
            values = torch.cat([values, torch.stack(prediction.state, dim=1).to(values)], dim=1)
        unread.append(_Unread(prediction.condition, reference, prediction.batch.images, list(metrics), values))
    return unread


def _without_gaps(metric: Measure, disparity: Tensor, reference: Tensor) -> Tensor:
    """Treat pixels that are not finite as 0, which keeps a mean finite. Percentages count them as wrong instead."""
    return metric(disparity.nan_to_num(0, 0, 0), reference)


def _read(unread: Sequence[_Unread]) -> list[Row]:
    """Copy errors from the device at once, and return one row for each image and reference."""
    numbers = iter(torch.cat([each.values for each in unread]).tolist())
    rows = []
    for condition, reference, images, columns, _ in unread:
        for image in images:
            count, *errors = next(numbers)
            row: Row = {
                "source": condition.source,
                "size": condition.size,
                "epsilon": condition.epsilon,
                "seed": condition.seed,
                **condition.labels,
                "reference": reference,
                "image": image,
            }
            for column, error in zip(columns, errors[: len(columns)], strict=True):
                # The metrics return 0 for an image without a valid pixel, which would lower the mean over the images.
                row[column] = error if count > 0 else None
            row["n_valid"] = int(count)
            row.update(zip(GuardState._fields, errors[len(columns) :], strict=False))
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
