"""Compare each published number with the corresponding measured number, and test whether they agree."""

import math
from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Any

import pandas as pd

from supcore.evaluation.columns import CLEAN
from supcore.evaluation.intervals import FEWEST_IMAGES, margin_of_sum, student_margin
from supcore.evaluation.published.paper_frames import FRAMES
from supcore.reporting.reproduction.missing_numbers import cell_beginnings, missing_reason
from supcore.reporting.reproduction.published import KEY, PublishedResults, published_rows

# The columns in which :meth:`supcore.studies.Study.numbers` returns the measured values.
_OURS = ["ours", "ours_ci_low", "ours_ci_high", "n_images"]
_SEEDS = ["seed_std", "n_seeds"]
COLUMNS = ["origin", *KEY, "published", "published_std", *_OURS, "difference", "difference_low", "difference_high"]
COLUMNS += ["tolerance", "verdict", "reason"]

# The tolerance is this fraction of the published value, but at least the metric's entry in FLOORS.
RELATIVE_TOLERANCE = 0.1
FLOORS = {"d1": 1.0, "epe": 0.2, "percent_change": 5.0}
# Height and width of the images in the paper's evaluation.
IMAGE_SIZE = (256, 640)
# The verdict if the error was measured with only one SUP seed.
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
    finetuned_otherwise: Collection[str] = (),
    other_weights: Iterable[Sequence[str]] = (),
    distilled: Collection[str] = (),
) -> pd.DataFrame:
    """Compare measured with published values, in one row per value, ordered as in the paper's plots and README.

    Args:
        published: the paper's numbers.
        measured: our numbers, from :meth:`supcore.studies.Study.numbers`; each key at most once.
        as_published: whether the measurements used the mode and the image size of the paper's code.
        asked: the cells that the configuration measures, each as a :class:`~supcore.evaluation.columns.PaperCell`.
        non_occluded: datasets whose ground truth lacks occluded pixels, which the paper's includes.
        same_frames: datasets whose frames are the paper's, see
            :func:`~supcore.evaluation.published.paper_frames.are_paper_frames`.
        released: the sources whose SUPs were published by the paper's authors.
        finetuned_otherwise: networks that were fine-tuned with another method than the paper's.
        other_weights: a (dataset, network, reason) entry for each evaluation with weights other than the paper's.
        distilled: the distilled networks. Neither their errors nor their SUPs are comparable with the paper's.

    Returns:
        Table with the columns :data:`COLUMNS`; ours, difference and verdict are empty if nothing was measured. See
        ``docs/explanation/metrics.md`` for the test and the verdicts.
    """
    tables = [table for table in measured if len(table)]
    if not tables:
        tables = [pd.DataFrame(columns=[*KEY, *_OURS, *_SEEDS])]
    rows = published_rows(published).merge(pd.concat(tables), on=KEY, how="left", validate="many_to_one")

    # Compute the difference and its interval, which depends on the images and SUPs used for the measurement.
    has_all_frames = rows["n_images"] == rows["dataset"].map(FRAMES)
    rows["same_frames"] = rows["dataset"].isin(list(same_frames)) & has_all_frames
    rows["one_sup"] = _is_one_sup(rows, released)
    rows["finetuned_otherwise"] = is_finetuned(rows, finetuned_otherwise)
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


def is_finetuned(rows: pd.DataFrame, networks: Collection[str]) -> pd.Series[bool]:
    """Return a mask of the rows whose target or SUP source is a fine-tuned version of one of ``networks``.

    Args:
        rows: errors with the columns :data:`~supcore.reporting.reproduction.published.KEY`.
        networks: the names of the original networks.
    """
    is_under_new_sup = rows["condition"] == "finetuned_new"
    is_under_original_sup = rows["condition"] == "finetuned_original"
    is_target = (is_under_new_sup | is_under_original_sup) & rows["target"].isin(list(networks))
    is_source = is_under_new_sup & rows["source"].isin(list(networks))
    return is_target | is_source


def _published_clean_errors(rows: pd.DataFrame) -> dict[Any, float]:
    """Return the published errors on clean images against ground truth, by :data:`_CLEAN_KEY`."""
    clean = rows[(rows["source"] == CLEAN) & (rows["reference"] == "ground_truth")]
    return clean.drop_duplicates(_CLEAN_KEY).set_index(_CLEAN_KEY)["published"].to_dict()


def _is_one_sup(rows: pd.DataFrame, released: Collection[str]) -> pd.Series[bool]:
    """Return a mask of the errors measured with a single SUP, whose variation over seeds is therefore unknown.

    The authors' published SUPs are exempt, because the published errors were measured with the same SUPs.
    """
    is_sup = rows["size"] != ""  # clean images have no size
    is_released = rows["source"].isin(list(released))
    return is_sup & ~is_released & (rows["n_seeds"] == 1)


def _margin(row: Row) -> float:
    """Return the half-width of the 90 % Welch interval of the difference between our mean and the paper's.

    The interval covers random differences due to different images and different SUP seeds. The paper reports one SUP,
    whose error is assumed to have the same variance over seeds as our errors.

    Returns:
        NaN if the variance cannot be estimated because there is only one SUP or there are too few images.
    """
    if row["one_sup"]:
        return math.nan

    # The components of the variance of the difference, each with its degrees of freedom.
    parts: list[tuple[float, float]] = []
    if not row["same_frames"]:
        if pd.isna(row["ours_ci_low"]):
            return math.nan
        parts += _variances_over_images(row)
    if row["n_seeds"] > 1 and pd.notna(row["seed_std"]):
        # Add the variance of the paper's single SUP and the variance of our mean over `n_seeds` SUPs.
        variance = row["seed_std"] ** 2 * (1 + 1 / row["n_seeds"])
        parts.append((variance, row["n_seeds"] - 1))
    return margin_of_sum(parts, level=0.9)


def _variances_over_images(row: Row) -> list[tuple[float, float]]:
    """Return the sampling variances over images of our mean and the paper's, each with its degrees of freedom."""
    images: int = row["n_images"]
    frames = FRAMES.get(row["dataset"], images)
    half_width = (row["ours_ci_high"] - row["ours_ci_low"]) / 2
    ours = float(half_width / student_margin(1.0, images - 1)) ** 2
    theirs = row["published_std"] ** 2 / (frames - 1)
    if pd.isna(theirs):  # no published standard deviation: assume the same per-image variance as ours
        theirs = ours * images / frames
    return [(ours, images - 1), (theirs, frames - 1)]


def _judge(row: Row, clean_errors: Mapping[Any, float], as_published: bool, visible_only: bool) -> tuple[str, str]:
    """Return the verdict and its reason for one measured number.

    Args:
        row: a row of the comparison.
        clean_errors: the published errors on clean images, from :func:`_published_clean_errors`.
        as_published: whether the measurements used the mode and the image size of the paper's code.
        visible_only: whether the ground truth of the dataset lacks occluded pixels.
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
    """Return the reason why a measured number is not comparable with the published number, or ""."""
    if row["other_weights"]:
        return str(row["other_weights"])
    if not as_published:
        return "another mode or image size than the paper's"
    if row["finetuned_otherwise"]:
        return "fine-tuned with another method than the paper's"
    if row["condition"].startswith("class "):
        return "the paper does not say which SUP it is"
    if row["condition"] == "per_image":
        clean_error_of_series = _clean_error(row, clean_errors, "per_image")
        usual_clean_error = _clean_error(row, clean_errors, "")
        if abs(clean_error_of_series - usual_clean_error) > 0:  # False if either error is unknown (NaN)
            return "the paper's series has clean errors of its own, so other images or settings"
    if row["n_images"] < FEWEST_IMAGES or pd.isna(row["ours_ci_low"]):
        return _other_frames(row)
    return ""


def _verdict(low: float, high: float, tolerance: float) -> str:
    """Return "agrees" or "differs" if the interval is entirely within or beyond the tolerance, else "undecided"."""
    if low > tolerance or high < -tolerance:
        return "differs"
    if -tolerance <= low and high <= tolerance:
        return "agrees"
    return "undecided"


def _has_small_effect(row: Row, clean_errors: Mapping[Any, float]) -> bool:
    """Return whether the published effect of the attack or corruption is within the tolerance of zero."""
    is_change = row["metric"] == "percent_change"
    if row["source"] == CLEAN and not is_change:
        return False
    if is_change or row["reference"] == "clean":
        without_attack = 0.0
    elif row["condition"].endswith("samples"):  # these SUPs attack the unmodified pretrained networks
        without_attack = _clean_error(row, clean_errors, "")
    else:
        without_attack = _clean_error(row, clean_errors, row["condition"])
    return bool(abs(row["published"] - without_attack) <= row["tolerance"])


def _clean_error(row: Row, clean_errors: Mapping[Any, float], condition: str) -> float:
    """Return the published error of the row's network on clean images in this condition; NaN if there is none."""
    return clean_errors.get((row["dataset"], row["target"], condition, row["metric"]), math.nan)


def _other_frames(row: Row) -> str:
    """Describe how our frames differ from the paper's, or return "" if they are the same."""
    if row["same_frames"]:
        return ""
    frames = FRAMES.get(row["dataset"])
    if row["n_images"] == frames:
        return "other frames than the paper's"
    return f"{row['n_images']:.0f} images, the paper has {frames}"
