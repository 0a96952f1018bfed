"""Describe the scope of a verdict on a claim: the networks and data used, and the factors that were not varied.

The argument ``pairs`` is a table of error pairs from :func:`supcore.reporting.reproduction.claims.compared_errors`.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence

import pandas as pd

from supcore.evaluation.columns import CLEAN, NOISE, OWN
from supcore.evaluation.display_names import display_name, ordered, published_label
from supcore.reporting.reproduction.claimed_errors import PAPER_SIZE
from supcore.reporting.statistics.resampling import FEWEST_NETWORKS, FEWEST_TRAININGS, Comparison, Estimate


def our_evidence(pairs: pd.DataFrame) -> str:
    """Describe the networks, datasets and image counts that our result is based on."""
    if pairs.empty:
        return ""
    targets = _targets(pairs)
    networks = _listed(targets) if len(targets) <= 2 else f"{len(targets)} networks"
    students = _targets(pairs[pairs["is_distilled"]])
    if students == targets:
        networks += " (distilled)"
    elif students:
        networks += f" (distilled: {_listed(students)})"
    images = pairs.groupby("dataset")["n_images"].min()
    datasets = [f"{display_name(name)} ({images[name]})" for name in ordered(images.index)]
    return f"{networks} on {', '.join(datasets)}"


def published_evidence(pairs: pd.DataFrame) -> str:
    """Describe the networks and datasets of the published result, and the SUP sources if any SUP is transferred."""
    if pairs.empty:
        return ""
    networks = _listed(_targets(pairs), published_label)
    if (pairs["condition"] == "plain").all():
        networks += ", each against its deformable version,"
    evidence = f"{networks} on {_listed(pairs['dataset'], published_label)}"
    if _has_transfer(pairs):
        evidence += f", under SUPs of {_listed(_sources(pairs), published_label)}"
    return evidence


def limits_of_networks(pairs: pd.DataFrame, each: Mapping[str, Estimate]) -> list[str]:
    """List the targets, sources and training runs that a verdict is limited to. ``each`` has per-target estimates."""
    limits = []
    is_over_networks = len(each) >= FEWEST_NETWORKS
    # A claim about two specific networks needs no remark that it is limited to these networks.
    if "target_less" not in pairs:
        if len(each) <= 1:
            limits.append(f"for {_listed(pairs['target'])} only")
        elif not is_over_networks:
            contrasts = [f"{display_name(network)} {contrast}" for network, contrast in each.items()]
            limits.append(f"for these networks only: {', '.join(contrasts)}")

        # Errors vary more across sources than across targets, so many targets cannot compensate for few sources.
        sources = _sources(pairs)
        if _has_transfer(pairs) and (len(sources) < FEWEST_NETWORKS or not is_over_networks):
            limits.append(f"for SUPs of {_listed(sources)} only")

    if pairs["few_trainings"].any():
        networks = _listed(pairs.loc[pairs["few_trainings"], "target"])
        limits.append(f"fewer than {FEWEST_TRAININGS} trainings of {networks}")
    return limits


def limits_of_sups(pairs: pd.DataFrame, comparisons: Sequence[Comparison]) -> list[str]:
    """Return remarks if comparisons use only one seed, or if the SUP size differs from the paper's."""
    sizes = set(pairs["size"]) - {""}
    if not sizes:
        return []
    limits = []
    with_one_seed = sum(comparison.more.size == comparison.more.shape[-1] for comparison in comparisons)
    if 0 < with_one_seed < len(comparisons):
        limits.append(f"one seed in {with_one_seed} of {len(comparisons)} comparisons")
    elif with_one_seed:
        limits.append("one seed")
    if sizes != {PAPER_SIZE}:
        limits.append(f"with SUPs of the size {', '.join(sorted(sizes))}, the paper's of {PAPER_SIZE}")
    return limits


def limit_of_datasets(pairs: pd.DataFrame) -> str:
    """Return a remark that limits a verdict to the evaluated datasets, since intervals do not cover other datasets."""
    return f"for {_listed(pairs['dataset'])} only"


def limit_of_students(has_effect: bool) -> str:
    """Return a remark on what a result with distilled weights implies for the paper's longer-trained networks."""
    if has_effect:
        return "on distilled weights, which supports the paper"
    return "on distilled weights and under this run's optimizer, which does not refute the paper"


def missing_conditions(pairs: pd.DataFrame, claimed: pd.DataFrame) -> list[str]:
    """Return remarks if the run covers only some of the epsilons, SUP sources or corruptions in ``claimed``."""
    remarks = []
    for column, noun in {"epsilon": "epsilons", "source": "kinds of SUPs", "condition": "corruptions"}.items():
        published = set(claimed[column])
        measured = published & set(pairs[column])
        if measured != published:
            remarks.append(f"with {len(measured)} of the paper's {len(published)} {noun}")
    return remarks


def weak_own_sups(pairs: pd.DataFrame, errors: pd.DataFrame) -> list[str]:
    """Return a remark for each compared architecture on which a transferred SUP clearly beats the white-box SUP.

    The white-box error then reflects a failed attack rather than a robust architecture.
    """
    cell = ["dataset", "target", "size", "epsilon", "condition", "networks", "is_distilled"]
    cell = [column for column in cell if column in errors]
    white_box = pairs[pairs["source"] == OWN]
    of_design = white_box.assign(target=white_box["target_less"], high=white_box["high_less"])
    limits = pd.concat([white_box, of_design])[[*cell, "high"]]

    transferred = errors.loc[~errors["source"].isin([OWN, CLEAN, NOISE]), [*cell, "source", "mean"]]
    stronger = transferred.merge(limits).query("mean > high")
    remarks = []
    for target, rows in stronger.groupby("target"):
        remarks.append(f"SUPs of {_listed(rows['source'])} harm {_listed([str(target)])} more than its own")
    return remarks


def _targets(pairs: pd.DataFrame) -> list[str]:
    """Return the evaluated networks from both sides of the error pairs."""
    return ordered([*pairs["target"], *pairs.get("target_less", [])])


def _sources(pairs: pd.DataFrame) -> list[str]:
    """Return the networks that the SUPs were optimized on."""
    is_own = pairs["source"] == OWN
    return ordered([*pairs.loc[~is_own, "source"], *_targets(pairs[is_own])])


def _has_transfer(pairs: pd.DataFrame) -> bool:
    """Return whether any network is evaluated under the SUPs of another network."""
    return not pairs["source"].isin([OWN, CLEAN]).all()


def _listed(names: Iterable[str], printed: Callable[[str], str] = display_name) -> str:
    """Join the display names as in "A, B and C"."""
    # The name of the paper's robust architecture contains a comma, which would look like a list separator.
    *first, last = [printed(name).replace(", PM", " with PM") for name in ordered(names)]
    return f"{', '.join(first)} and {last}" if first else last
