"""Does a run show what the paper claims? Each claim is a comparison of errors, in the paper and in the run."""

import math
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass
from typing import Any, Literal

import numpy as np
import pandas as pd
from scipy.special import stdtrit

from supcore.evaluation.columns import CLEAN, NOISE, OWN
from supcore.evaluation.labels import label, size_key
from supcore.evaluation.miniatures import find_miniature
from supcore.reporting._resampling import FEWEST_NETWORKS, Comparison, Estimate, estimate, verdict_on
from supcore.reporting.intervals import FEWEST_IMAGES
from supcore.reporting.published import KEY, PublishedResults, published_rows
from supcore.reporting.selection import by_best_reference, choose_size

CLAIM_COLUMNS = ["claim", "formula", "unit", "published", "ours", "ours_ci_low", "ours_ci_high"]
CLAIM_COLUMNS += ["comparisons", "n_images", "verdict", "reason"]
ERROR_KEY = [name for name in KEY if name != "reference"]

# The verdicts in pages; files keep the values that programs know.
_IN_WORDS = {"seen": "reproduced", "not seen": "not reproduced"}

# The data sets that the paper's SUPs were optimized and selected on.
_PAPER_SEEN = ("kitti_raw", "kitti2015")
_PAPER_SIZE = "tile64"
# How the errors of several networks of one design become one.
_OVER_NETWORKS = {"mean": "mean", "low": "mean", "high": "mean", "n_images": "min"}
# What the networks behind an error are, in the column `networks`. Of several, the one that is last in this list counts.
_PUBLISHED, _NARROW, _MINIATURES = _LIKENESS = ["published", "narrow", "miniatures"]


@dataclass(frozen=True)
class Claim:
    """A claim of the paper as a comparison of errors.

    Attributes:
        claim: the claim in plain words.
        formula: how the errors are compared, in plain words.
        more: the errors that are larger if the claim holds, as a query of :func:`errors_by_design`.
        less: the errors to compare them with.
        needs: what a configuration must have.
        same: columns that must be equal in a pair of errors.
        measure: ``difference`` of the errors, ``reduction`` from the larger to the smaller one in percent, or
            ``reduction of the mean`` over all pairs. It is above 0 if the claim holds.
        of_design: whether it is a claim about layers rather than about the published weights. Then two networks with
            all of their layers test it, even if both are narrow.
    """

    claim: str
    formula: str
    more: str
    less: str
    needs: str
    same: tuple[str, ...] = ("dataset", "target", "size", "epsilon")
    measure: Literal["difference", "reduction", "reduction of the mean"] = "difference"
    of_design: bool = False


_D1 = "metric == 'd1' and condition == '' and "
_STRONGEST = _D1 + "strongest and scale == 'usual' and "
_DESIGN = "psmnet_deform25_patchmatch"
_NOISE = "minus that under random noise (in the paper: on clean images)"
_FOREIGN = "a data set in evaluation.datasets that sups does not use"

CLAIMS = [
    Claim(
        claim="One SUP fools a network on images that it was not made from",
        formula=f"D1 under the network's own SUP {_NOISE}",
        more=_STRONGEST + "source == 'own'",
        less=_STRONGEST + "source == 'noise'",
        needs="a network among sups.sources",
    ),
    Claim(
        claim="SUPs transfer to other architectures",
        formula=f"D1 under SUPs of other architectures {_NOISE}",
        more=_STRONGEST + "source not in ('own', 'noise')",
        less=_STRONGEST + "source == 'noise'",
        needs="two architectures, one of them among sups.sources",
    ),
    Claim(
        claim="SUPs transfer to other data sets",
        formula=f"D1 under the network's own SUP on data sets that it was not made from, {_NOISE}",
        more=_STRONGEST + "foreign and source == 'own'",
        less=_STRONGEST + "foreign and source == 'noise'",
        needs=_FOREIGN,
    ),
    Claim(
        claim="Smaller tiles transfer better to other data sets",
        formula="D1 under SUPs of the usual size minus that under the largest (the whole image), on such data sets",
        more=_STRONGEST + "foreign and source != 'noise'",
        less=_D1 + "strongest and scale == 'larger' and largest and foreign and source != 'noise'",
        needs=f"a source with larger sizes, and {_FOREIGN}",
        same=("dataset", "target", "source", "epsilon"),
    ),
    Claim(
        claim="Deformable convolutions with explicit matching resist SUPs better than PSMNet (by 63 %)",
        formula=(
            "share by which D1 of that design is smaller than PSMNet's, under own SUPs and DeepPruner's, "
            "over all epsilons"
        ),
        more=_D1 + "scale == 'usual' and target == 'psmnet' and source in ('own', 'deeppruner')",
        less=_D1 + f"scale == 'usual' and target == '{_DESIGN}' and source in ('own', 'deeppruner')",
        needs=f"the networks psmnet and {_DESIGN}, and their SUPs",
        same=("dataset", "source", "size", "epsilon"),
        measure="reduction",
        of_design=True,
    ),
    Claim(
        claim="They resist common image corruptions better, too (by 70 % on average)",
        formula="share by which the mean increase of that design's D1 under the corruptions is smaller than PSMNet's",
        more="metric == 'percent_change' and target == 'psmnet'",
        less=f"metric == 'percent_change' and target == '{_DESIGN}'",
        needs=f"studies.corruptions with the networks psmnet and {_DESIGN}",
        same=("dataset", "condition"),
        measure="reduction of the mean",
        of_design=True,
    ),
    Claim(
        claim="Adversarial fine-tuning protects from the SUPs that it was done with",
        formula="share by which D1 under the network's own SUP is smaller after it",
        more=_STRONGEST + "source == 'own'",
        less="metric == 'd1' and condition == 'finetuned_original' and source == 'own'",
        needs="studies.finetuning",
        measure="reduction",
    ),
    Claim(
        claim="Adversarial fine-tuning protects from new SUPs, too",
        formula="the same, after it under a SUP made for the fine-tuned network",
        more=_STRONGEST + "source == 'own'",
        less="metric == 'd1' and condition == 'finetuned_new' and source == 'own'",
        needs="studies.finetuning, and the fine-tuned network among sups.sources",
        measure="reduction",
    ),
]


def claims_table(paper: pd.DataFrame, ours: pd.DataFrame, *, in_common: bool = True) -> pd.DataFrame:
    """One row per claim, in the order of :data:`CLAIMS`.

    Args:
        paper: errors from :func:`paper_errors`.
        ours: errors from :func:`errors_by_design`.
        in_common: if paper and run have comparisons in common, take only these for both numbers. Otherwise each number
            is over all comparisons of its own.

    Returns:
        Columns :data:`CLAIM_COLUMNS`. The verdict is ``seen`` (reproduced) if the whole interval lies above 0,
        ``not seen`` if it lies below the paper's number instead, and otherwise ``inconclusive``. It is ``not tested``
        if there are only miniatures or fewer than ``FEWEST_IMAGES`` images, whatever the number, and ``not measured``
        if there is no number. The reason says what is missing, or what limits the verdict.
    """
    return pd.DataFrame([_claim_row(claim, paper, ours, in_common) for claim in CLAIMS], columns=CLAIM_COLUMNS)


def _claim_row(claim: Claim, paper: pd.DataFrame, ours: pd.DataFrame, in_common: bool) -> dict[str, Any]:
    """One row of :func:`claims_table`."""
    paper_pairs = compared_errors(claim, paper)
    our_pairs = compared_errors(claim, ours)

    # Only what both have measured counts, if there is anything.
    pair_key = [column for column in map(str, paper_pairs) if column.removesuffix("_less") in ERROR_KEY]
    common = our_pairs[pair_key].merge(paper_pairs[pair_key]).drop_duplicates()
    if in_common and len(common):
        paper_pairs = paper_pairs.merge(common)
        our_pairs = our_pairs.merge(common)

    published, _, _ = _measure(claim, paper_pairs)
    row = {
        "claim": claim.claim,
        "formula": claim.formula,
        "unit": "points" if claim.measure == "difference" else "%",
        "published": published,
        "comparisons": len(our_pairs),
    }
    if our_pairs.empty:
        return row | {"n_images": 0, "verdict": "not measured", "reason": f"needs {claim.needs}"}

    (value, low, high), limits = _resampled(claim, our_pairs)
    images = int(our_pairs["n_images"].min())
    row |= {"ours": value, "ours_ci_low": low, "ours_ci_high": high, "n_images": images}

    obstacles = []
    if not _have_claimed_networks(claim, our_pairs).all():
        obstacles.append("miniatures or other variants, not the published networks")
    if images < FEWEST_IMAGES:
        obstacles.append(f"fewer than {FEWEST_IMAGES} images")
    if obstacles:
        return row | {"verdict": "not tested", "reason": "; ".join(obstacles)}

    if math.isnan(value):
        return row | {"verdict": "not seen", "reason": "there is no error to reduce"}
    if (our_pairs["networks"] == _NARROW).any():
        has_trainings = our_pairs[["margin_of_trainings", "margin_of_trainings_less"]].notna().all(axis=None)
        covers = "covers" if has_trainings else "does not cover"
        limits.append(f"on narrow networks; the interval {covers} repeated trainings")
    verdict, remark = verdict_on(Estimate(value, low, high), published)
    return row | {"verdict": verdict, "reason": "; ".join(filter(None, [remark, *limits]))}


def _resampled(claim: Claim, pairs: pd.DataFrame) -> tuple[Estimate, list[str]]:
    """Our number, from the errors of every image if these are known, and what it does not cover, in words."""
    from_means = Estimate(*_measure(claim, pairs))
    if math.isnan(from_means.value) or pairs["n_images"].min() < FEWEST_IMAGES:
        return from_means, []
    comparisons = []
    for pair in pairs.to_dict("records"):
        more, less = pair.get("images"), pair.get("images_less")
        if not (isinstance(more, np.ndarray) and isinstance(less, np.ndarray)):
            return from_means, []
        source = pair["target"] if pair["source"] in (OWN, CLEAN) or claim.of_design else pair["source"]
        if claim.measure != "reduction" or pair["mean"] > 0:
            comparisons.append(Comparison(more, less, pair["dataset"], pair["target"], source))

    overall, each = estimate(comparisons, claim.measure)
    limits = []
    if 1 < len(each) < FEWEST_NETWORKS:
        limits.append("for these networks only: " + ", ".join(f"{label(name)} {own}" for name, own in each.items()))
    if all(len(comparison.more) == 1 for comparison in comparisons):
        limits.append("one seed")
    return overall, limits


def compared_errors(claim: Claim, errors: pd.DataFrame) -> pd.DataFrame:
    """The errors that a claim compares, one pair a row; miniatures and few images only if there is nothing else."""
    more = errors.query(claim.more)
    less = errors.query(claim.less)
    pairs = more.merge(less, on=list(claim.same), suffixes=("", "_less"))
    has_enough_images = pairs["n_images"] >= FEWEST_IMAGES
    is_evidence = has_enough_images & _have_claimed_networks(claim, pairs)
    if is_evidence.any():
        return pairs[is_evidence]
    return pairs[has_enough_images] if has_enough_images.any() else pairs


def _have_claimed_networks(claim: Claim, pairs: pd.DataFrame) -> "pd.Series[bool]":
    """Whether both errors of each pair are those of networks that the claim is about."""
    allowed = [_PUBLISHED, _NARROW] if claim.of_design else [_PUBLISHED]
    return pairs["networks"].isin(allowed) & (pairs["networks"] == pairs["networks_less"])


def _measure(claim: Claim, pairs: pd.DataFrame) -> tuple[float, float, float]:
    """The measurement of a claim and the ends of its interval, from the means and intervals of tables alone.

    The pairs share their images, so their mean is hardly more certain than a single pair.
    """
    if claim.measure == "reduction of the mean":
        pairs = pairs.mean(numeric_only=True).to_frame().T
    if claim.measure != "difference":
        pairs = pairs[pairs["mean"] > 0]  # where there is an error to reduce
    more = pairs["mean"]
    less = pairs["mean_less"]
    more_margin = (pairs["high"] - pairs["low"]) / 2
    less_margin = (pairs["high_less"] - pairs["low_less"]) / 2
    if claim.of_design:  # one unlucky training says nothing about a design
        more_margin = more_margin.combine(pairs["margin_of_trainings"].fillna(0), math.hypot)
        less_margin = less_margin.combine(pairs["margin_of_trainings_less"].fillna(0), math.hypot)

    if claim.measure == "difference":
        values = more - less
    else:
        values = 100 * (1 - less / more)
        # Each margin times the derivative of the reduction with respect to this error.
        more_margin = 100 * less * more_margin / more**2
        less_margin = 100 * less_margin / more

    value = float(values.mean())
    margin = float(np.hypot(more_margin, less_margin).mean())
    if claim.measure == "reduction" and value < 100:  # on the logarithm of the ratio, so that it ends below 100 %
        factor = float(np.exp(margin / (100 - value)))
        return value, 100 - (100 - value) * factor, 100 - (100 - value) / factor
    return value, value - margin, value + margin


# ---- the errors that claims compare ----------------------------------------------------------------------------------
def errors_by_design(
    measured: Iterable[pd.DataFrame],
    *,
    networks: Mapping[str, str],
    sources: Mapping[str, str],
    seen: Collection[str],
    miniatures: Mapping[str, Mapping[str, Any]] | None = None,
) -> pd.DataFrame:
    """Errors by network design, averaged over networks of one design, against the best reference of each data set.

    Args:
        measured: numbers from :meth:`supcore.studies.Study.numbers`.
        networks: architecture of each network; others are left out.
        sources: the network that the SUPs of each source were optimized on; other sources are left out.
        seen: data sets that the SUPs were optimized or selected on.
        miniatures: ``architecture`` and ``options`` of the networks that may not be the published ones.

    Returns:
        Columns :data:`ERROR_KEY`, mean, low and high (its interval) and n_images. Target and source are architectures;
        the source may also be ``OWN``, ``none`` or ``noise``. Further columns: data sets that were not seen are
        ``foreign``, rows with the largest epsilon of the transfer table ``strongest``, and ``scale`` is ``usual`` for
        the size that most sources have there, else ``smaller`` or ``larger``. ``networks`` says whether target and
        source are ``published``, ``narrow`` or ``miniatures``; errors that differ in this are not averaged.
        ``margin_of_trainings`` is half of the 95 % interval over the networks of a design, and NaN for a single one.
    """
    tables = [table for table in measured if len(table)]
    if not tables:
        further = ["margin_of_trainings", "foreign", "strongest", "scale", "largest"]
        return pd.DataFrame(columns=[*ERROR_KEY, "networks", *_OVER_NETWORKS, *further])
    rows = by_best_reference(pd.concat(tables, ignore_index=True))
    rows = rows.rename(columns={"ours": "mean", "ours_ci_low": "low", "ours_ci_high": "high"})

    # Architectures in place of networks. Clean images and noise keep their names.
    controls = {CLEAN: CLEAN, NOISE: NOISE}
    made_for = rows["source"].map({**controls, **sources})
    is_known = rows["target"].isin(list(networks)) & made_for.isin([*controls, *networks])
    source = made_for.map({**controls, **networks}).mask(made_for == rows["target"], OWN)
    likeness = [_likeness(names, miniatures or {}) for names in zip(rows["target"], made_for, strict=True)]
    rows = rows.assign(target=rows["target"].map(networks), source=source, networks=likeness)[is_known]
    rows = rows[rows["source"] != rows["target"]]  # SUPs of the same design with other weights are no transfer

    rows = rows.astype({"mean": "float64", "low": "float64", "high": "float64"})
    designs = rows.groupby([*ERROR_KEY, "networks"], sort=False)
    student = stdtrit(designs["mean"].count() - 1, 0.975)
    has_images = "images" in rows
    rows = designs.agg(_OVER_NETWORKS).assign(margin_of_trainings=student * designs["mean"].sem()).reset_index()
    if has_images:
        rows["images"] = pd.Series([_over_trainings(list(each)) for _, each in designs["images"]], dtype=object)

    # What the queries of CLAIMS ask for beside the key.
    plain = rows[rows["condition"] == ""]
    has_sups = (plain["size"] != "").any()
    usual_size = _usual_size(plain) if has_sups else ""
    return rows.assign(
        foreign=~rows["dataset"].isin(list(seen)),
        strongest=rows["epsilon"] == plain["epsilon"].max(),
        scale=[_scale(size, usual_size) for size in rows["size"]],
        largest=rows["size"] == max(filter(None, plain["size"]), key=size_key, default=""),
    )


def _over_trainings(matrices: list[Any]) -> np.ndarray | None:
    """The seeds×images of one network, or trainings×images of several; None if some are unknown."""
    if not all(isinstance(errors, np.ndarray) for errors in matrices):
        return None
    if len({errors.shape[1] for errors in matrices}) > 1:
        return None
    return matrices[0] if len(matrices) == 1 else np.stack([errors.mean(axis=0) for errors in matrices])


def _usual_size(errors: pd.DataFrame) -> str:
    """The size that most sources have. If the paper's is one of several such, a claim compares what the paper does."""
    size = choose_size(errors)
    sources = errors.groupby("size")["source"].nunique()
    return _PAPER_SIZE if sources.get(_PAPER_SIZE) == sources[size] else size


def _likeness(names: Iterable[str], miniatures: Mapping[str, Mapping[str, Any]]) -> str:
    """What the network is that is least like the published one, among those with these names."""
    likenesses = [_PUBLISHED]
    for name in names:
        miniature = find_miniature(**miniatures[name]) if name in miniatures else None
        if miniature is not None:
            likenesses.append(_NARROW if miniature.kind == "narrow" else _MINIATURES)
    return max(likenesses, key=_LIKENESS.index)


def _scale(size: str, usual_size: str) -> str:
    """Whether SUPs of this size are as large as usual."""
    if size_key(size) == size_key(usual_size):
        return "usual"
    return "larger" if size_key(size) > size_key(usual_size) else "smaller"


def paper_errors(published: PublishedResults) -> pd.DataFrame:
    """The paper's numbers in the form of :func:`errors_by_design`.

    The paper has no random noise, so clean images replace it.
    """
    rows = published_rows(published).drop_duplicates(KEY)
    rows = rows.assign(ours=rows["published"], ours_ci_low=None, ours_ci_high=None, n_images=1)

    # The clean errors again, as those under noise of every size and epsilon that the paper has SUPs of.
    plain = rows[rows["condition"] == ""]
    attacks = plain.loc[plain["size"] != "", ["dataset", "target", "size", "epsilon"]].drop_duplicates()
    clean = plain[plain["source"] == CLEAN].drop(columns=["size", "epsilon"])
    noise = clean.merge(attacks).assign(source=NOISE)

    names = {name: name for name in rows["target"]}
    return errors_by_design([rows, noise], networks=names, sources=names, seen=_PAPER_SEEN)
