"""Test the paper's claims. Each claim is a comparison of errors, evaluated on both published and measured values."""

import math
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Literal

import numpy as np
import pandas as pd

from supcore.evaluation.columns import CLEAN, OWN
from supcore.evaluation.display_names import display_name, size_key
from supcore.evaluation.intervals import FEWEST_IMAGES, ratio_interval
from supcore.evaluation.sup_names import epsilon_text
from supcore.reporting.reproduction import claim_scope, students
from supcore.reporting.reproduction.claimed_errors import ERROR_KEY, PUBLISHED, errors_by_design, paper_errors
from supcore.reporting.statistics.resampling import (
    FEWEST_TRAININGS,
    Comparison,
    Estimate,
    estimate,
    limiting_factor,
    verdict_on,
)

__all__ = ["CLAIMS", "CLAIM_COLUMNS", "DETAIL_COLUMNS", "ERROR_KEY", "FURTHER_COLUMNS", "Claim"]
__all__ += ["claims_table", "compared_errors", "errors_by_design", "paper_errors", "printed_claims"]

CLAIM_COLUMNS = ["claim", "formula", "unit", "published", "ours", "ours_ci_low", "ours_ci_high"]
CLAIM_COLUMNS += ["comparisons", "n_images", "verdict", "reason"]
FURTHER_COLUMNS = ["number", "epsilons", "evidence"]  # files written by earlier versions lack these columns
_POINTS = ["points", "points_ci_low", "points_ci_high"]
DETAIL_COLUMNS = ["published_lies", "published_evidence", *_POINTS]  # older files may lack these columns

# Display wording of the verdicts on pages. Files keep the keys, because scripts depend on them.
_IN_WORDS = {"seen": "reproduced", "not seen": "not reproduced", "not measured": "not tested"}
_IS_INSIDE = {"inside": "yes", "above": "no, larger", "below": "no, smaller", "": "–"}


@dataclass(frozen=True)
class Claim:
    """A claim of the paper as a comparison of errors.

    Attributes:
        claim: the claim in plain words.
        formula: how the errors are compared, in plain words.
        more: the errors that are larger if the claim holds, as a query of :func:`errors_by_design`.
        less: the errors that ``more`` is compared with, also as a query.
        needs: a description of the configuration that is required to test the claim.
        same: columns that must be equal in a pair of errors.
        measure: ``difference`` of the errors, ``reduction`` from the larger to the smaller one in percent, or
            ``reduction of the mean`` over all pairs. It is above 0 if the claim holds.
        of_design: whether two architectures are compared. Each then needs pretrained weights or several training runs.
        number: the number of the claim in the manual.
        like: columns, in addition to epsilon and reference, that must match between published and measured pairs.
        every_epsilon: whether to average over all epsilons instead of using the largest one shared with the paper.
        is_finding: whether the comparison is our own and does not appear in the paper.
        of_datasets: whether the claim is about datasets in general, so that the verdict must list the tested datasets.
    """

    claim: str
    formula: str
    more: str
    less: str
    needs: str
    same: tuple[str, ...] = ("dataset", "target", "size", "epsilon")
    measure: Literal["difference", "reduction", "reduction of the mean"] = "difference"
    of_design: bool = False
    number: str = ""
    like: tuple[str, ...] = ()
    every_epsilon: bool = False
    is_finding: bool = False
    of_datasets: bool = False


_D1 = "metric == 'd1' and condition == '' and "
_USUAL = _D1 + "scale == 'usual' and "
_DESIGN = "psmnet_deform25_patchmatch"
_NOISE = "minus that under random noise (in the paper: on clean images)"
_FOREIGN = "a data set in evaluation.datasets that sups does not use"
_PAPER_RUN = "with the authors' weights, run snakemake --cores all --configfile config/paper.yaml"

# Scripts identify claims by their position, so append new claims at the end.
CLAIMS = [
    Claim(
        number="1",
        claim="One SUP fools a network on images that it was not made from",
        formula=f"D1 under the network's own SUP {_NOISE}",
        more=_USUAL + "source == 'own'",
        less=_USUAL + "source == 'noise'",
        needs="a network among sups.sources",
    ),
    Claim(
        number="2",
        claim="SUPs transfer to other architectures",
        formula=f"D1 under SUPs of other architectures {_NOISE}",
        more=_USUAL + "source not in ('own', 'noise')",
        less=_USUAL + "source == 'noise'",
        needs="two architectures, one of them among sups.sources",
    ),
    Claim(
        number="3",
        claim="SUPs transfer to other data sets",
        formula=f"D1 under the network's own SUP on data sets that it was not made from, {_NOISE}",
        more=_USUAL + "foreign and source == 'own'",
        less=_USUAL + "foreign and source == 'noise'",
        needs=_FOREIGN,
        of_datasets=True,
    ),
    Claim(
        number="4",
        claim="Smaller tiles transfer better to other data sets",
        formula="D1 under SUPs of the usual size minus that under the largest (the whole image), on such data sets",
        more=_USUAL + "foreign and source != 'noise'",
        less=_D1 + "scale == 'larger' and foreign and source != 'noise'",
        needs=f"a source with larger sizes, and {_FOREIGN}",
        same=("dataset", "target", "source", "epsilon"),
        like=("size_less",),
        of_datasets=True,
    ),
    Claim(
        number="5",
        claim="Deformable convolutions with explicit matching resist SUPs better than PSMNet (by 63 %)",
        formula=(
            "share by which D1 of that design is smaller than PSMNet's, under own SUPs and DeepPruner's, "
            "over all epsilons"
        ),
        more=_USUAL + "target == 'psmnet' and source in ('own', 'deeppruner')",
        less=_USUAL + f"target == '{_DESIGN}' and source in ('own', 'deeppruner')",
        needs=f"the networks psmnet and {_DESIGN}, both distilled or neither, and their SUPs",
        same=("dataset", "source", "size", "epsilon"),
        measure="reduction",
        of_design=True,
        like=("source",),
        every_epsilon=True,
    ),
    Claim(
        number="6",
        claim="They resist common image corruptions better, too (by 70 % on average)",
        formula="share by which the mean increase of that design's D1 under the corruptions is smaller than PSMNet's",
        more="metric == 'percent_change' and target == 'psmnet'",
        less=f"metric == 'percent_change' and target == '{_DESIGN}'",
        needs=f"studies.corruptions with the networks psmnet and {_DESIGN}, both distilled or neither",
        same=("dataset", "condition"),
        measure="reduction of the mean",
        of_design=True,
        like=("condition",),
    ),
    Claim(
        number="7a",
        claim="Adversarial fine-tuning protects from the SUPs that it was done with",
        formula="share by which D1 under the network's own SUP is smaller after it",
        more="metric == 'd1' and condition == 'before_original' and scale == 'usual'",
        less="metric == 'd1' and condition == 'finetuned_original' and source == 'own'",
        needs="studies.finetuning, with a recipe that has the network's own SUPs of the usual size",
        measure="reduction",
    ),
    Claim(
        number="7b",
        claim="Adversarial fine-tuning protects from new SUPs, too",
        formula="the same, after it under a SUP made for the fine-tuned network",
        more="metric == 'd1' and condition == 'before_new' and scale == 'usual'",
        less="metric == 'd1' and condition == 'finetuned_new' and source == 'own'",
        needs="studies.finetuning, and the fine-tuned network among sups.sources",
        measure="reduction",
    ),
    Claim(
        number="8",
        claim="Deformable convolutions alone lower the error under SUPs",
        formula="share by which D1 under own SUPs is smaller with them than without, in one architecture",
        more="metric == 'd1' and condition == 'plain' and scale == 'usual'",
        less="metric == 'd1' and condition == 'deformable'",
        needs="the networks psmnet and psmnet_deform25, or paired designs with and without learned offsets",
        measure="reduction",
        of_design=True,
    ),
    Claim(
        number="7c",
        claim="Adversarial fine-tuning lowers the worst error of our benchmark",
        formula="share by which the worst D1 of supcore benchmark is smaller after it",
        more="condition == 'benchmark'",
        less="condition == 'finetuned_benchmark'",
        needs="studies.finetuning, and the key benchmark",
        measure="reduction",
        is_finding=True,
    ),
]


# ---- the table -------------------------------------------------------------------------------------------------------
def claims_table(paper: pd.DataFrame, ours: pd.DataFrame) -> pd.DataFrame:
    """Evaluate the claims, and return one row per claim in the order of :data:`CLAIMS`.

    The published value is taken at the run's epsilon, against the same reference, and under the same kind of attack.
    If the run uses only the paper's networks, only the comparisons that both the paper and the run made are used.

    Args:
        paper: errors from :func:`paper_errors`.
        ours: errors from :func:`errors_by_design`.

    Returns:
        A table with :data:`CLAIM_COLUMNS`, :data:`FURTHER_COLUMNS` and :data:`DETAIL_COLUMNS`. The verdict is ``seen``
        (reproduced) if the interval lies above 0, ``not seen`` if it lies below 0, and otherwise ``inconclusive``. It
        is ``finding`` for a comparison that is not in the paper, ``not tested`` if the evidence is insufficient
        regardless of the value, and ``not measured`` if there is no value. ``reason`` states what is missing or what
        limits the verdict. ``published_lies`` indicates whether the published value is ``inside``, ``above`` or
        ``below`` the interval.
    """
    measured = {claim: _all_pairs(claim, ours) for claim in CLAIMS}
    compared = {}
    rows = {}
    for claim in CLAIMS:
        papers = _all_pairs(claim, paper)
        pairs = _best_evidence(claim, measured[claim], papers)
        papers = _like_ours(claim, papers, pairs)
        if len(pairs) and set(pairs["target"]) <= set(paper["target"]):
            papers, pairs = _in_common(papers, pairs)
        compared[claim] = pairs
        rows[claim] = _claim_row(claim, papers, pairs)

    for claim, row in rows.items():
        if row["verdict"] not in ("not measured", "not tested"):
            remarks = [row["reason"], _left_out(claim, measured[claim], compared[claim]), *_shared(claim, compared)]
            if "target" not in claim.same:  # the claim averages over attacks or corruptions, not over networks
                remarks += claim_scope.missing_conditions(compared[claim], compared_errors(claim, paper))
                remarks += claim_scope.weak_own_sups(compared[claim], ours)
            row["reason"] = "; ".join(filter(None, remarks))
    return pd.DataFrame(list(rows.values()), columns=[*CLAIM_COLUMNS, *FURTHER_COLUMNS, *DETAIL_COLUMNS])


def printed_claims(claims: pd.DataFrame) -> pd.DataFrame:
    """Format the result of :func:`claims_table` as text, sorted by claim number. All pages use this format."""
    printed = []
    for row in claims.to_dict("records"):
        row |= {column: "" for column in ("reason", *FURTHER_COLUMNS, *DETAIL_COLUMNS) if pd.isna(row.get(column))}
        ours = _effect(row["ours"], row["unit"])
        if pd.notna(row["ours_ci_low"]):
            ours += f" ({row['ours_ci_low']:.1f} to {row['ours_ci_high']:.1f})"
        if row["points"] != "" and row["number"] == "6" and pd.isna(row["ours_ci_low"]):
            ours = f"{row['points']:.1f} points"  # a percentage of a near-zero increase is meaningless
        elif row["points"] != "":
            ours += f", or {row['points']:.1f} points"
        cells = {"": row["number"], "claim": row["claim"], "ε": row["epsilons"]}
        cells["the paper"] = _effect(row["published"], row["unit"])
        cells["ours (95 % interval)"] = ours
        cells["the paper's size inside"] = _IS_INSIDE[row["published_lies"]]
        cells["verdict"] = _IN_WORDS.get(row["verdict"], row["verdict"])
        cells["evidence (images)"] = "; ".join(filter(None, [row["evidence"], row["reason"]]))
        cells["the paper's evidence"] = row["published_evidence"]
        printed.append(cells)
    printed.sort(key=lambda cells: cells[""])
    return pd.DataFrame(printed)


def _effect(value: float, unit: str) -> str:
    if pd.isna(value):
        return "–"
    return f"{value:+.1f}" if unit == "points" else f"{value:.1f} %"


# ---- selection of the compared errors --------------------------------------------------------------------------------
def compared_errors(claim: Claim, errors: pd.DataFrame) -> pd.DataFrame:
    """Return the error pairs that a claim compares. Miniatures and small test sets are used only as a fallback."""
    return _best_evidence(claim, _all_pairs(claim, errors))


def _best_evidence(claim: Claim, pairs: pd.DataFrame, papers: pd.DataFrame | None = None) -> pd.DataFrame:
    """Select the most reliable error pairs. Weaker evidence, such as settings unlike the paper's, is a fallback."""
    if pairs.empty:
        return pairs
    pairs = _preferring(pairs, pairs["n_images"] >= FEWEST_IMAGES)
    pairs = _preferring(pairs, _are_published(pairs))
    pairs = _preferring(pairs, _obstacles(claim, pairs) == "")
    if papers is not None:
        pairs = _preferring(pairs, _have_like(claim, pairs, papers))

    # Prefer the datasets that the SUPs were optimized on, because a separate claim covers transfer to other datasets.
    pairs = _preferring(pairs, ~pairs["foreign"])
    if "size_less" in claim.like:
        pairs = pairs[pairs["size_less"] == max(pairs["size_less"], key=size_key)]

    # Use a distilled network only if its architecture has no other weights.
    has_other_weights = pairs["target"].isin(pairs.loc[~pairs["is_distilled"], "target"])
    pairs = pairs[~(pairs["is_distilled"] & has_other_weights)]
    if claim.every_epsilon:
        return pairs
    return pairs[pairs["epsilon"] == pairs["epsilon"].max()]


def _all_pairs(claim: Claim, errors: pd.DataFrame) -> pd.DataFrame:
    """Pair each ``more`` error with its ``less`` error (suffix ``_less``). Both or neither must be distilled."""
    same = [*claim.same, "is_distilled"]
    if "is_distilled" not in errors:  # tables built by the caller may lack the column `is_distilled`
        errors = errors.assign(is_distilled=False)
    return _queried(errors, claim.more).merge(_queried(errors, claim.less), on=same, suffixes=("", "_less"))


def _queried(errors: pd.DataFrame, condition: str) -> pd.DataFrame:
    """Filter rows like ``errors.query``, but without the overhead of parsing every column name."""
    named = {column: errors[column] for column in errors.columns if str(column) in condition}
    is_chosen: Any = pd.eval(condition, resolvers=[named])
    return errors.loc[is_chosen, :]


def _preferring(pairs: pd.DataFrame, is_better: pd.Series[bool]) -> pd.DataFrame:
    return pairs[is_better] if is_better.any() else pairs


def _are_published(pairs: pd.DataFrame) -> pd.Series[bool]:
    """Return a mask of the pairs in which both networks have the published layers and widths."""
    return (pairs["networks"] == PUBLISHED) & (pairs["networks_less"] == PUBLISHED)


def _obstacles(claim: Claim, pairs: pd.DataFrame) -> pd.Series[str]:
    """Return the reason why each pair is not valid evidence, or "". Miniatures and image counts are not checked."""
    has_few_trainings = pd.Series(False, pairs.index)
    # Only the claims about architectures and about fine-tuning use a measure other than "difference".
    if claim.measure != "difference":
        has_few_trainings |= pairs["few_trainings_less"]
    if claim.of_design:
        has_few_trainings |= pairs["few_trainings"]
    obstacles = pairs["obstacle_less"].where(pairs["obstacle_less"] != "", pairs["obstacle"])
    obstacles = obstacles.mask(has_few_trainings, f"fewer than {FEWEST_TRAININGS} trainings")
    if not claim.of_design:
        return obstacles

    reasons = []
    for obstacle, pair in zip(obstacles, pairs.to_dict("records"), strict=True):
        failures = students.failed_conditions(pair) if pair["is_distilled"] else []
        reasons.append("; ".join(filter(None, [obstacle, *failures])))
    return pd.Series(reasons, pairs.index, dtype=str)


def _have_like(claim: Claim, pairs: pd.DataFrame, others: pd.DataFrame) -> pd.Series[bool]:
    """Return a mask of the pairs that match a pair in ``others`` in epsilon, reference and kind of attack."""
    key = ["epsilon", "reference", *claim.like]
    known = set(others[key].itertuples(index=False))
    return pd.Series([values in known for values in pairs[key].itertuples(index=False)], pairs.index, dtype=bool)


def _like_ours(claim: Claim, papers: pd.DataFrame, ours: pd.DataFrame) -> pd.DataFrame:
    """Select the published pairs that match our settings. If we have no pairs, select those the claim is based on."""
    if ours.empty:
        return _best_evidence(claim, papers)
    pairs = papers[_have_like(claim, papers, ours)]
    return _preferring(pairs, pairs["foreign"].isin(set(ours["foreign"])))


def _in_common(paper: pd.DataFrame, ours: pd.DataFrame) -> tuple[pd.DataFrame, pd.DataFrame]:
    """Restrict the published and the measured pairs to their common comparisons, if there are any."""
    key = _pair_key(ours)
    common = ours[key].merge(paper[key]).drop_duplicates()
    if common.empty:
        return paper, ours
    return paper.merge(common), ours.merge(common)


def _pair_key(pairs: pd.DataFrame) -> list[str]:
    """Return the columns that identify a pair of errors."""
    return [column for column in map(str, pairs) if column.removesuffix("_less") in ERROR_KEY]


# ---- the verdict -----------------------------------------------------------------------------------------------------
def _claim_row(claim: Claim, paper_pairs: pd.DataFrame, pairs: pd.DataFrame) -> dict[str, Any]:
    """Compute the row of :func:`claims_table` for one claim."""
    published, _, _ = _measure(claim, paper_pairs)
    epsilons = sorted(set((paper_pairs if pairs.empty else pairs)["epsilon"]) - {0})
    row = {
        "number": claim.number,
        "claim": claim.claim,
        "formula": claim.formula,
        "unit": "points" if claim.measure == "difference" else "%",
        "epsilons": ", ".join(map(epsilon_text, epsilons)),
        "published": published,
        "comparisons": len(pairs),
        "evidence": claim_scope.our_evidence(pairs),
        "published_lies": "",
        "published_evidence": claim_scope.published_evidence(paper_pairs),
    }
    if pairs.empty:
        reason = f"needs {claim.needs}; {_PAPER_RUN}" if _DESIGN in claim.less else f"needs {claim.needs}"
        return row | {"n_images": 0, "verdict": "not measured", "reason": reason}

    comparisons = _comparisons(claim, pairs)
    ours, each = estimate(comparisons, claim.measure) if comparisons else (Estimate(*_measure(claim, pairs)), {})
    if claim.measure == "reduction of the mean" and pairs["mean"].mean() <= 0:
        ours = Estimate(math.nan, math.nan, math.nan)  # a percentage of a negative increase has the wrong sign
    row |= {"ours": ours.value, "ours_ci_low": ours.low, "ours_ci_high": ours.high}
    row["n_images"] = int(pairs["n_images"].min())
    if claim.measure != "difference":
        row |= _in_points(claim, pairs)

    obstacles = _why_not_tested(claim, pairs, published)
    if obstacles:
        return row | {"verdict": "not tested", "reason": "; ".join(obstacles)}
    if math.isnan(ours.value):
        return row | {"verdict": "not tested", "reason": "there is no error to reduce"}

    verdict, remark = ("finding", "the paper has no such attack") if claim.is_finding else verdict_on(ours, published)
    if claim.measure == "reduction of the mean" and math.isnan(ours.low):
        remark = "PSMNet's error does not clearly rise, so a share of its rise has no interval"
    elif verdict == "inconclusive" and comparisons:
        remark = f"limited by the number of {limiting_factor(comparisons, claim.measure)}"
    remarks = [remark, *claim_scope.limits_of_networks(pairs, each), *claim_scope.limits_of_sups(pairs, comparisons)]
    if claim.of_datasets:
        remarks.append(claim_scope.limit_of_datasets(pairs))
    if claim.of_design and not pairs["is_ours_less"].any():
        remarks.append("for the released weights only")
    if pairs["is_distilled"].any():
        remarks.append(claim_scope.limit_of_students(has_effect=ours.low > 0))
    row["published_lies"] = _position(published, ours)
    return row | {"verdict": verdict, "reason": "; ".join(filter(None, remarks))}


def _in_points(claim: Claim, pairs: pd.DataFrame) -> dict[str, float]:
    """Return the reduction in percentage points of D1 with its interval, or {} if no interval can be computed.

    A change relative to the clean error favors the less accurate network, whereas an absolute change does not.
    """
    comparisons = _comparisons(claim, pairs, "points")
    if not comparisons:
        return {}
    difference, _ = estimate(comparisons, "difference")
    return dict(zip(_POINTS, difference, strict=True))


def _position(published: float, ours: Estimate) -> str:
    """Return whether the published value is ``above``, ``below`` or ``inside`` our interval; "" if either is NaN."""
    if np.isnan([published, ours.low, ours.high]).any():
        return ""
    if published > ours.high:
        return "above"
    if published < ours.low:
        return "below"
    return "inside"


def _why_not_tested(claim: Claim, pairs: pd.DataFrame, published: float) -> list[str]:
    """Return all reasons why the pairs can neither support nor refute the claim."""
    if not _are_published(pairs).all():
        reason = "miniatures or other variants, not the published networks"
        return [f"{reason}; {_PAPER_RUN}" if claim.of_design else reason]

    reasons = sorted(set(_obstacles(claim, pairs)) - {""})
    if pairs["n_images"].min() < FEWEST_IMAGES:
        reasons.append(f"fewer than {FEWEST_IMAGES} images")
    if claim.is_finding or published > 0:
        return reasons
    if (pairs["reference"] != "ground_truth").all():
        return [*reasons, "the paper's errors are against ground truth, which these pairs lack"]
    return [*reasons, "the paper has no such effect at this epsilon and size"]


def _comparisons(claim: Claim, pairs: pd.DataFrame, column: str = "images") -> list[Comparison]:
    """Return the per-image errors of the pairs, or [] if any pair lacks them or has no interval over images."""
    if pairs["low"].isna().any() or pairs["n_images"].min() < FEWEST_IMAGES:
        return []
    comparisons = []
    for pair in pairs.to_dict("records"):
        more, less = pair.get(column), pair.get(f"{column}_less")
        if not (isinstance(more, np.ndarray) and isinstance(less, np.ndarray)):
            return []
        source = pair["target"] if pair["source"] in (OWN, CLEAN) or claim.of_design else pair["source"]
        if claim.measure != "reduction" or pair["mean"] > 0:
            comparisons.append(Comparison(more, less, pair["dataset"], pair["target"], source))
    return comparisons


def _left_out(claim: Claim, measured: pd.DataFrame, compared: pd.DataFrame) -> str:
    """Return a remark that lists the measured networks that were excluded from a claim, with the reasons."""
    others = measured[~measured["target"].isin(compared["target"])]
    # Only the last reason per network is reported, so sort the datasets used for the verdict last.
    others = others.sort_values("dataset", key=lambda names: names.isin(compared["dataset"]), kind="stable")
    obstacles = dict(zip(others["target"], _obstacles(claim, others), strict=True))
    return ", ".join(
        f"without {display_name(network)} ({obstacle})" for network, obstacle in obstacles.items() if obstacle
    )


def _shared(claim: Claim, compared: Mapping[Claim, pd.DataFrame]) -> list[str]:
    """Return a remark for each other claim that shares comparisons with this claim."""
    own = compared[claim]
    remarks = []
    for other, pairs in compared.items():
        if other is claim or _pair_key(pairs) != _pair_key(own) or pairs.empty:
            continue
        count = len(own[_pair_key(own)].merge(pairs[_pair_key(own)]))
        if count:
            remarks.append(f"shares {count} of its {len(own)} comparisons with claim {other.number}")
    return remarks


def _measure(claim: Claim, pairs: pd.DataFrame) -> tuple[float, float, float]:
    """Estimate a claim's effect and its interval limits from summary statistics, without per-image errors.

    All pairs use the same images, so averaging over pairs barely reduces the uncertainty.
    """
    if claim.measure == "reduction of the mean":
        pairs = pairs.mean(numeric_only=True).to_frame().T
    if claim.measure != "difference":
        pairs = pairs[pairs["mean"] > 0]  # a relative reduction requires a positive baseline error
    more = pairs["mean"]
    less = pairs["mean_less"]
    more_margin = (pairs["high"] - pairs["low"]) / 2
    less_margin = (pairs["high_less"] - pairs["low_less"]) / 2
    if claim.of_design:  # include the variation between training runs
        more_margin = more_margin.combine(pairs["margin_of_trainings"].fillna(0), math.hypot)
        less_margin = less_margin.combine(pairs["margin_of_trainings_less"].fillna(0), math.hypot)

    if claim.measure == "reduction of the mean" and len(pairs):
        smallest, largest = ratio_interval(
            less.item(), more.item(), lambda a, b: math.hypot(a * less_margin.item(), b * more_margin.item())
        )
        return 100 * (1 - less.item() / more.item()), 100 * (1 - largest), 100 * (1 - smallest)

    if claim.measure == "difference":
        values = more - less
    else:
        values = 100 * (1 - less / more)
        # Propagate the uncertainty by scaling each half-width with the partial derivative of the reduction.
        more_margin = 100 * less * more_margin / more**2
        less_margin = 100 * less_margin / more

    value = float(values.mean())
    margin = float(np.hypot(more_margin, less_margin).mean())
    if claim.measure == "reduction" and value < 100:  # use the log ratio, so that the limits stay below 100 %
        factor = float(np.exp(margin / (100 - value)))
        return value, 100 - (100 - value) * factor, 100 - (100 - value) / factor
    return value, value - margin, value + margin
