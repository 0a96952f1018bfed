"""Does a run measure what the paper did? Each published number, with ours and a verdict."""

import math
from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Any

import pandas as pd

from supcore.evaluation.columns import CLEAN
from supcore.evaluation.published.paper_frames import FRAMES
from supcore.reporting.statistics.intervals import FEWEST_IMAGES, margin_of_sum, student_margin
from supcore.reproduction.missing_numbers import cell_beginnings, missing_reason
from supcore.reproduction.published import KEY, PublishedResults, published_rows

# The columns that :meth:`supcore.studies.Study.numbers` has for our numbers.
_OURS = ["ours", "ours_ci_low", "ours_ci_high", "n_images"]
_SEEDS = ["seed_std", "n_seeds"]
COLUMNS = ["origin", *KEY, "published", "published_std", *_OURS, "difference", "difference_low", "difference_high"]
COLUMNS += ["tolerance", "verdict", "reason"]

# The tolerance is this share of the published number, or a minimum in its unit.
RELATIVE_TOLERANCE = 0.1
FLOORS = {"d1": 1.0, "epe": 0.2, "percent_change": 5.0}
# Height and width of the images behind the paper's numbers.
IMAGE_SIZE = (256, 640)
# The verdict on an error under a single SUP.
ONE_SUP = "undecided: one SUP"

# The columns that identify a published error on clean images.
_CLEAN_KEY = ["dataset", "target", "condition", "metric"]

Row = Mapping[Any, Any]


def compare(
    published: PublishedResults,
    measured: Iterable[pd.DataFrame],
    *,
    as_published: bool = True,
    asked: Iterable[Sequence[str]] = (),
    non_occluded: Collection[str] = (),
    same_frames: Collection[str] = (),
    released: Collection[str] = (),
    against_stripes: Collection[str] = (),
    other_weights: Iterable[Sequence[str]] = (),
    distilled: Collection[str] = (),
) -> pd.DataFrame:
    """One row per published number, in the order of the paper's plots and of its README.

    Args:
        published: the paper's numbers.
        measured: our numbers, from :meth:`supcore.studies.Study.numbers`; each key at most once.
        as_published: whether ours were measured in the release's mode and at its image size.
        asked: what the configuration measures, each as a :class:`~supcore.evaluation.columns.PaperCell`.
        non_occluded: data sets whose ground truth lacks occluded pixels, which the paper's includes.
        same_frames: data sets whose frames are the paper's, see
            :func:`~supcore.evaluation.published.paper_frames.are_paper_frames`.
        released: sources whose SUPs are the authors' own.
        against_stripes: networks that were fine-tuned against stripes. The paper's were fine-tuned against SUPs.
        other_weights: data set, network and reason, wherever the evaluated weights are not the paper's.
        distilled: networks that have learned from a teacher. Neither their errors nor their SUPs are the paper's.

    Returns:
        Table with the columns :data:`COLUMNS`; ours, difference and verdict are empty if nothing was measured. See
        ``docs/explanation/metrics.md`` for the test and the verdicts.
    """
    tables = [table for table in measured if len(table)]
    if not tables:
        tables = [pd.DataFrame(columns=[*KEY, *_OURS, *_SEEDS])]
    rows = published_rows(published).merge(pd.concat(tables), on=KEY, how="left", validate="many_to_one")

    # The difference, and its interval. That depends on the images and SUPs that ours were measured with.
    has_all_frames = rows["n_images"] == rows["dataset"].map(FRAMES)
    rows["same_frames"] = rows["dataset"].isin(list(same_frames)) & has_all_frames
    rows["one_sup"] = _is_one_sup(rows, released)
    rows["against_stripes"] = is_finetuned(rows, against_stripes)
    rows["other_weights"] = ""
    for dataset, network, reason in other_weights:
        rows.loc[(rows["dataset"] == dataset) & (rows["target"] == network), "other_weights"] = reason
    has_student = rows[["target", "source"]].isin(list(distilled)).any(axis="columns")
    rows.loc[has_student, "other_weights"] = "other weights than the paper's (distilled)"
    rows["difference"] = rows["ours"] - rows["published"]
    margins = pd.Series([_margin(row) for row in rows.to_dict("records")], rows.index, dtype="float64")
    rows["difference_low"] = rows["difference"] - margins
    rows["difference_high"] = rows["difference"] + margins

    least_tolerance = rows["metric"].map(FLOORS)
    rows["tolerance"] = (RELATIVE_TOLERANCE * rows["published"].abs()).clip(lower=least_tolerance)

    clean_errors = _published_clean_errors(rows)
    measured_cells = cell_beginnings(asked)
    judged = []
    for row in rows.to_dict("records"):
        if pd.isna(row["ours"]):
            judged.append(("", missing_reason(row, measured_cells)))
        else:
            judged.append(_judge(row, clean_errors, as_published, row["dataset"] in non_occluded))
    rows[["verdict", "reason"]] = judged
    return rows.reindex(columns=COLUMNS)


def is_finetuned(rows: pd.DataFrame, networks: Collection[str]) -> "pd.Series[bool]":
    """Whether an error is that of a fine-tuned version of one of the networks, or under a SUP that was made on one.

    Args:
        rows: errors with the columns :data:`~supcore.reproduction.published.KEY`.
        networks: the names of the original networks.
    """
    is_under_new_sup = rows["condition"] == "finetuned_new"
    is_under_original_sup = rows["condition"] == "finetuned_original"
    is_target = (is_under_new_sup | is_under_original_sup) & rows["target"].isin(list(networks))
    is_source = is_under_new_sup & rows["source"].isin(list(networks))
    return is_target | is_source


def _published_clean_errors(rows: pd.DataFrame) -> dict[Any, float]:
    """The published errors on clean images against ground truth, by :data:`_CLEAN_KEY`."""
    clean = rows[(rows["source"] == CLEAN) & (rows["reference"] == "ground_truth")]
    return clean.drop_duplicates(_CLEAN_KEY).set_index(_CLEAN_KEY)["published"].to_dict()


def _is_one_sup(rows: pd.DataFrame, released: Collection[str]) -> "pd.Series[bool]":
    """Whether ours is the error under a single SUP, so that nobody knows what SUPs of other seeds would do.

    This does not matter for the authors' own SUPs: the published numbers are errors under the same ones.
    """
    is_sup = rows["size"] != ""  # clean images have no size
    is_released = rows["source"].isin(list(released))
    return is_sup & ~is_released & (rows["n_seeds"] == 1)


def _margin(row: Row) -> float:
    """Half the width of the 90 % interval of the difference between our mean and the paper's, by Welch's t.

    By chance, the means differ if they are over other images, or if the SUPs have other seeds. The paper has one SUP,
    whose error is taken to vary with the seed as much as ours does.

    Returns:
        NaN if nobody can say how much ours varies: with a single SUP, or over few images.
    """
    if row["one_sup"]:
        return math.nan

    # The variances that add up to that of the difference, each with its degrees of freedom.
    parts: list[tuple[float, float]] = []
    if not row["same_frames"]:
        if pd.isna(row["ours_ci_low"]):
            return math.nan
        parts += _variances_over_images(row)
    if row["n_seeds"] > 1 and pd.notna(row["seed_std"]):
        variance = row["seed_std"] ** 2 * (1 + 1 / row["n_seeds"])  # of the paper's SUP, and of the mean over ours
        parts.append((variance, row["n_seeds"] - 1))
    return margin_of_sum(parts, level=0.9)


def _variances_over_images(row: Row) -> list[tuple[float, float]]:
    """The variances of our mean and of the paper's over their images, each with its degrees of freedom."""
    images: int = row["n_images"]
    frames = FRAMES.get(row["dataset"], images)
    half_width = (row["ours_ci_high"] - row["ours_ci_low"]) / 2
    ours = float(half_width / student_margin(1.0, images - 1)) ** 2
    theirs = row["published_std"] ** 2 / (frames - 1)
    if pd.isna(theirs):  # the paper has no deviation, so its images are taken to vary as ours do
        theirs = ours * images / frames
    return [(ours, images - 1), (theirs, frames - 1)]


def _judge(row: Row, clean_errors: Mapping[Any, float], as_published: bool, visible_only: bool) -> tuple[str, str]:
    """Verdict and reason for a measured number.

    Args:
        row: a row of the comparison.
        clean_errors: the published errors on clean images, from :func:`_published_clean_errors`.
        as_published: whether ours were measured in the release's mode and at its image size.
        visible_only: whether the ground truth of the data set lacks occluded pixels.
    """
    obstacle = _obstacle(row, clean_errors, as_published)
    if obstacle:
        return "not comparable", f"not comparable: {obstacle}"

    reasons = []
    if not row["same_frames"]:
        reasons.append(_other_frames(row))
    if visible_only and row["reference"] == "ground_truth":
        reasons.append("ground truth without occluded pixels, the paper's has them")
    if row["one_sup"]:
        reasons.append("another seed gives another SUP: list several in sups.seeds")
        return ONE_SUP, "; ".join(reasons)

    verdict = _verdict(row["difference_low"], row["difference_high"], row["tolerance"])
    if verdict != "differs" and _has_small_effect(row, clean_errors):
        verdict = "undecided"
        reasons.append("the published effect is smaller than the tolerance")
    return verdict, "; ".join(reasons)


def _obstacle(row: Row, clean_errors: Mapping[Any, float], as_published: bool) -> str:
    """Why a measured number cannot be compared with the published one; empty if it can."""
    if row["other_weights"]:
        return str(row["other_weights"])
    if not as_published:
        return "another mode or image size than the paper's"
    if row["against_stripes"]:
        return "fine-tuned against stripes, the paper's networks against SUPs"
    if row["condition"].startswith("class "):
        return "the paper does not say which SUP it is"
    if row["condition"] == "per_image":
        clean_error_of_series = _clean_error(row, clean_errors, "per_image")
        usual_clean_error = _clean_error(row, clean_errors, "")
        if abs(clean_error_of_series - usual_clean_error) > 0:  # false if one of them is unknown, and so NaN
            return "the paper's series has clean errors of its own, so other images or settings"
    if row["n_images"] < FEWEST_IMAGES or pd.isna(row["ours_ci_low"]):
        return _other_frames(row)
    return ""


def _verdict(low: float, high: float, tolerance: float) -> str:
    """Whether the interval of a difference lies beyond the tolerance, within it, or partly in both."""
    if low > tolerance or high < -tolerance:
        return "differs"
    if -tolerance <= low and high <= tolerance:
        return "agrees"
    return "undecided"


def _has_small_effect(row: Row, clean_errors: Mapping[Any, float]) -> bool:
    """Whether the attack or corruption changes the published error so little that doing nothing would agree, too."""
    is_change = row["metric"] == "percent_change"
    if row["source"] == CLEAN and not is_change:
        return False
    if is_change or row["reference"] == "clean":
        without_attack = 0.0
    elif row["condition"].endswith("samples"):  # the SUPs of this series attack the networks as released
        without_attack = _clean_error(row, clean_errors, "")
    else:
        without_attack = _clean_error(row, clean_errors, row["condition"])
    return bool(abs(row["published"] - without_attack) <= row["tolerance"])


def _clean_error(row: Row, clean_errors: Mapping[Any, float], condition: str) -> float:
    """The published error of the row's network on clean images in this condition; NaN if there is none."""
    return clean_errors.get((row["dataset"], row["target"], condition, row["metric"]), math.nan)


def _other_frames(row: Row) -> str:
    """How our frames differ from those behind a published number; empty if they are the same."""
    if row["same_frames"]:
        return ""
    frames = FRAMES.get(row["dataset"])
    if row["n_images"] == frames:
        return "other frames than the paper's"
    return f"{row['n_images']:.0f} images, the paper has {frames}"
