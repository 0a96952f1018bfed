"""Compute the errors of every image by semantic class, such as road, car and sky."""

from collections.abc import Sequence

import pandas as pd
from torch import Tensor

from supcore.errors import SupError
from supcore.evaluation.columns import CLASSES, CONDITION
from supcore.evaluation.conditions import Condition
from supcore.evaluation.per_image_errors import image_errors, metrics_of, records_table
from supcore.evaluation.predictions import Target, predict_attacked
from supcore.metrics import mean_over_pixels


def evaluate_classes(
    target: Target, conditions: Sequence[Condition], *, min_pixels: int = 25, as_published: bool = False
) -> pd.DataFrame:
    """Compute the errors of every image and class under every condition, against ground truth and clean predictions.

    Args:
        target: network, pairs with class maps of the left views, and clean predictions.
        conditions: perturbations of the images; clean images are compared with ground truth only.
        min_pixels: the minimum number of pixels, at the evaluated size, that a class must cover for an image to be
            included. The paper uses 25.
        as_published: compute the EPE against the clean prediction over all pixels of the class, as the paper's code
            does. D1 and the regular EPE exclude pixels whose clean prediction is 0.

    Returns:
        One row per condition, image, class and reference, in the format of
        :func:`~supcore.evaluation.per_image_errors.evaluate`.

    Raises:
        SupError: no pair has a class map.
    """
    metrics = metrics_of(target)
    metrics_against_clean = dict(metrics)
    if as_published:
        metrics_against_clean["epe"] = _released_epe

    rows = []
    for prediction in predict_attacked(target, conditions):
        for class_id, class_name in enumerate(CLASSES):
            in_class = prediction.batch.classes == class_id
            is_large = (in_class.flatten(1).sum(1) >= min_pixels).tolist()
            if not any(is_large):
                continue
            for reference in prediction.references:
                chosen = metrics_against_clean if reference == "clean" else metrics
                errors = image_errors(prediction, reference, chosen, in_class)
                for row, is_counted in zip(errors, is_large, strict=True):
                    if is_counted:
                        rows.append(row | {"class_id": class_id, "class": class_name})
    if not rows:
        raise SupError(
            f"dataset {target.dataset}: no class with {min_pixels} pixels in any image; set "
            "layout_options.segmentation of the dataset to its class maps"
        )

    table = records_table(rows, target, ["source", "size", "epsilon", "seed", "class_id", "reference", "image"])
    return table[[*CONDITION, "class_id", "class", "reference", "image", *metrics, "n_valid"]]


def _released_epe(disparity: Tensor, reference: Tensor, mask: Tensor) -> Tensor:
    """Compute the mean absolute error in pixels over the whole mask, including pixels where the reference is 0."""
    return mean_over_pixels((disparity - reference).abs(), mask)
