"""Can distilled students stand in for the authors' networks in a claim on a design?

The recipe of a short training moves the error under attack as much as the architecture does. So two students are
compared only if they are equally accurate, and if more training hardly changes their errors under their own SUPs.
"""

import math
from collections.abc import Mapping
from typing import Any

import pandas as pd

from supcore.evaluation.labels import label

# Both in points of D1. The gap may reach its limit, and the drift must stay below.
LIMIT_OF_CLEAN_GAP = 1.0
LIMIT_OF_DRIFT = 5.0


def drift(errors: pd.DataFrame, student: str, halfway: str | None, sources: Mapping[str, str]) -> float:
    """By how many points the second half of a training changes D1 under the network's own SUPs.

    Args:
        errors: of every image of one data set.
        student: the network after all steps.
        halfway: the network that has its weights after half of them, if there is one.
        sources: the network that the SUPs of each source were optimized on.

    Returns:
        The largest absolute change over the sizes and epsilons that both have; NaN if there are none.
    """
    white_box = errors[errors["source"].map(sources) == errors["target"]]
    means = white_box.groupby(["size", "epsilon", "target"])["d1"].mean().unstack()
    if student not in means or halfway not in means:
        return math.nan
    return float((means[student] - means[halfway]).abs().max())


def failed_conditions(pair: Mapping[Any, Any]) -> list[str]:
    """Why a pair of errors of two students says nothing about their designs; empty if it does."""
    failures = []
    if pair["schedule"] != pair["schedule_less"]:
        failures.append("the students differ in their teacher, data, optimizer, steps, batches or range of disparities")

    clean_gap = abs(pair["clean"] - pair["clean_less"])
    if not clean_gap <= LIMIT_OF_CLEAN_GAP:
        failures.append(f"clean errors differ by {clean_gap:.2f} points, more than {LIMIT_OF_CLEAN_GAP:g}")

    drifts = {f"the distilled {label(pair['target'])}": pair["drift"], "the distilled design": pair["drift_less"]}
    for student, points in drifts.items():
        if math.isnan(points):
            failures.append(f"{student} was not attacked after half of its steps")
        elif points >= LIMIT_OF_DRIFT:
            failures.append(
                f"D1 of {student} under its own SUP changes by {points:.1f} points in the second half of its training, "
                f"not by less than {LIMIT_OF_DRIFT:g}"
            )
    return failures
