"""The table of evaluation metrics. A new entry becomes available in all tables, figures, configurations and commands.

Entries specify their function by import path, so that planning a run can read this table without importing PyTorch.
"""

from __future__ import annotations

import math
from collections.abc import Hashable, Iterable, Mapping
from dataclasses import dataclass, field
from pkgutil import resolve_name
from typing import TYPE_CHECKING, Any, Literal

from supcore.utils.imports.source_files import digest, own_sources, source_of

if TYPE_CHECKING:
    from torch import Tensor


@dataclass(frozen=True)
class Metric:
    """How a metric is computed and printed.

    Attributes:
        function: the import path of a function like :func:`supcore.metrics.d1_error`, which accepts a disparity, a
            reference and an optional ``mask``, and returns one value per image.
        label: name in captions and along axes.
        unit: the unit of its values.
        short_label: name in the table of ``supcore evaluate``.
        higher_is_better: whether robust networks have high values; tables then print the highest in bold.
        options: additional arguments for the function.
        measured: ``always``, ``on request`` (by ``evaluation.metrics`` or ``--metric``), or for ``targeted`` SUPs only.
        highest: the largest possible value, such as 100 for a percentage. Confidence intervals are capped at it.
    """

    function: str
    label: str
    unit: str
    short_label: str
    higher_is_better: bool = False
    options: Mapping[str, Any] = field(default_factory=dict)
    measured: Literal["always", "on request", "targeted"] = "on request"
    highest: float = math.inf

    @property
    def axis(self) -> str:
        """The label with the unit."""
        return f"{self.label} ({self.unit})"

    def __call__(self, disparity: Tensor, reference: Tensor, **mask: Tensor) -> Tensor:
        """Compute the metric: N values for N×1×H×W disparities and references in pixels."""
        function = resolve_name(self.function)
        values: Tensor = function(disparity, reference, **self.options, **mask)
        return values


METRICS = {
    "success": Metric(
        function="supcore.metrics:target_success",
        label="Within 3 px of the target",
        unit="%",
        short_label="success",
        highest=100,
        measured="targeted",
    ),
    "d1": Metric(
        function="supcore.metrics:d1_error",
        label="D1 error",
        unit="%",
        short_label="D1",
        highest=100,
        measured="always",
    ),
    "epe": Metric(
        function="supcore.metrics:end_point_error",
        label="EPE",
        unit="px",
        short_label="EPE",
        measured="always",
    ),
    "bad0.5": Metric(
        function="supcore.metrics:bad_pixels",
        label="Pixels off by more than 0.5 px",
        unit="%",
        short_label="bad0.5",
        highest=100,
        options={"limit": 0.5},
    ),
    "bad1": Metric(
        function="supcore.metrics:bad_pixels",
        label="Pixels off by more than 1 px",
        unit="%",
        short_label="bad1",
        highest=100,
        options={"limit": 1},
    ),
    "bad2": Metric(
        function="supcore.metrics:bad_pixels",
        label="Pixels off by more than 2 px",
        unit="%",
        short_label="bad2",
        highest=100,
        options={"limit": 2},
    ),
    "bad3": Metric(
        function="supcore.metrics:bad_pixels",
        label="Pixels off by more than 3 px",
        unit="%",
        short_label="bad3",
        highest=100,
        options={"limit": 3},
    ),
}
"""The metrics by column name, in the order in which tables list them."""


def optional_metrics() -> list[str]:
    """Return the names of the metrics that are measured only on request."""
    return [name for name, metric in METRICS.items() if metric.measured == "on request"]


def added_metric_code(names: Iterable[str]) -> list[str]:
    """Identify the code and the options of the metrics that a user has added. The others have a stage version."""
    code = []
    for name in names:
        metric = METRICS[name]
        source = source_of(metric.function)
        if source and metric.function != "supcore.metrics:bad_pixels":
            code.append(f"{metric.function} {dict(metric.options)} {digest([source, *own_sources(metric.function)])}")
    return code


def asked_metrics(columns: Iterable[Hashable], ending: str = "") -> list[str]:
    """Return the optional metrics that occur among the columns of a table.

    Args:
        columns: the columns of a per-image or aggregated table.
        ending: the suffix of the metric columns, such as ``_mean`` in aggregated tables.

    Examples:
        >>> asked_metrics(["image", "d1", "epe", "bad3", "bad1", "n_valid"])
        ['bad1', 'bad3']
        >>> asked_metrics(["d1_mean", "epe_mean", "bad2_mean"], "_mean")
        ['bad2']
    """
    existing = set(columns)
    return [name for name in optional_metrics() if f"{name}{ending}" in existing]


def metric_label(metric: str) -> str:
    """Return the label of a metric with its unit. ``d1_change`` is the change of ``d1`` relative to clean images.

    Examples:
        >>> metric_label("d1"), metric_label("d1_change")
        ('D1 error (%)', 'Change of D1 (%)')
    """
    if metric.endswith("_change"):
        name = metric.removesuffix("_change")
        return f"Change of {METRICS[name].short_label} (%)"
    return METRICS[metric].axis
