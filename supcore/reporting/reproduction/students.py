"""Check whether distilled networks can replace the paper's networks when testing a claim about an architecture.

After a short training run, the recipe affects the error under attack as much as the architecture does. Two distilled
networks are therefore compared only if they are equally accurate and if additional training barely changes their errors
under white-box SUPs.
"""

import math
from collections.abc import Mapping
from typing import Any

import pandas as pd

from supcore.evaluation.display_names import display_name

# Both limits are in percentage points of D1. The gap limit is inclusive, and the drift limit is exclusive.
LIMIT_OF_CLEAN_GAP = 1.0
LIMIT_OF_DRIFT = 5.0


def drift(errors: pd.DataFrame, student: str, halfway: str | None, sources: Mapping[str, str]) -> float:
    """Return the change in white-box D1, in percentage points, over the second half of a training run.

    Args:
        errors: the per-image errors on one dataset.
        student: the name of the distilled network at the end of training.
        halfway: the name of the network with the weights from halfway through training, or None.
        sources: the network that the SUPs of each source were optimized on.

    Returns:
        The largest absolute change over the sizes and epsilons measured for both networks; NaN if there are none.
    """
    white_box = errors[errors["source"].map(sources) == errors["target"]]
    means = white_box.groupby(["size", "epsilon", "target"])["d1"].mean().unstack()
    if student not in means or halfway not in means:
        return math.nan
    return float((means[student] - means[halfway]).abs().max())


def failed_conditions(pair: Mapping[Any, Any]) -> list[str]:
    """Return the reasons why the errors of two distilled networks are not a fair comparison of their architectures."""
    failures = []
    if pair["schedule"] != pair["schedule_less"]:
        failures.append("the students differ in their teacher, data, optimizer, steps, batches or range of disparities")

    clean_gap = abs(pair["clean"] - pair["clean_less"])
    if not clean_gap <= LIMIT_OF_CLEAN_GAP:
        failures.append(f"clean errors differ by {clean_gap:.2f} points, more than {LIMIT_OF_CLEAN_GAP:g}")

    drifts = {
        f"the distilled {display_name(pair['target'])}": pair["drift"],
        "the distilled design": pair["drift_less"],
    }
    for student, points in drifts.items():
        if math.isnan(points):
            failures.append(f"{student} was not attacked after half of its steps")
        elif points >= LIMIT_OF_DRIFT:
            failures.append(
                f"D1 of {student} under its own SUP changes by {points:.1f} points in the second half of its training, "
                f"not by less than {LIMIT_OF_DRIFT:g}"
            )
    return failures
