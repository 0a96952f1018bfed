"""What does a verdict cover? The networks and data behind both numbers, and what was not varied, in words.

All functions take pairs of errors, as :func:`supcore.reproduction.claims.compared_errors` returns them.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence

import pandas as pd

from supcore.evaluation.columns import CLEAN, NOISE, OWN
from supcore.evaluation.labels import label, ordered, published_label
from supcore.reporting.statistics.resampling import FEWEST_NETWORKS, FEWEST_TRAININGS, Comparison, Estimate
from supcore.reproduction.claimed_errors import PAPER_SIZE


def our_evidence(pairs: pd.DataFrame) -> str:
    """The networks and data sets behind our number, with the number of images."""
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
    datasets = [f"{label(name)} ({images[name]})" for name in ordered(images.index)]
    return f"{networks} on {', '.join(datasets)}"


def published_evidence(pairs: pd.DataFrame) -> str:
    """The networks and data sets behind the paper's number, and whose SUPs they face unless it is their own."""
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
    """The targets, sources and trainings that the interval takes as given; ``each`` has each target's contrast."""
    limits = []
    is_over_networks = len(each) >= FEWEST_NETWORKS
    # A claim that names its two networks says nothing of others anyway.
    if "target_less" not in pairs:
        if len(each) <= 1:
            limits.append(f"for {_listed(pairs['target'])} only")
        elif not is_over_networks:
            contrasts = [f"{label(network)} {contrast}" for network, contrast in each.items()]
            limits.append(f"for these networks only: {', '.join(contrasts)}")

        # Sources differ more than targets do, and many targets do not make up for few of them.
        sources = _sources(pairs)
        if _has_transfer(pairs) and (len(sources) < FEWEST_NETWORKS or not is_over_networks):
            limits.append(f"for SUPs of {_listed(sources)} only")

    if pairs["few_trainings"].any():
        networks = _listed(pairs.loc[pairs["few_trainings"], "target"])
        limits.append(f"fewer than {FEWEST_TRAININGS} trainings of {networks}")
    return limits


def limits_of_sups(pairs: pd.DataFrame, comparisons: Sequence[Comparison]) -> list[str]:
    """Whether the interval lacks the variance of seeds, and whether the SUPs have another size than the paper's."""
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
    """The data sets that a verdict holds for. No interval is over data sets."""
    return f"for {_listed(pairs['dataset'])} only"


def limit_of_students(has_effect: bool) -> str:
    """What a verdict on distilled weights means for the paper, whose networks were trained far longer."""
    if has_effect:
        return "on distilled weights, which supports the paper"
    return "on distilled weights and under this run's optimizer, which does not refute the paper"


def missing_conditions(pairs: pd.DataFrame, claimed: pd.DataFrame) -> list[str]:
    """How many of the epsilons, kinds of SUPs and corruptions in the paper's ``claimed`` mean we have, if not all."""
    remarks = []
    for column, noun in {"epsilon": "epsilons", "source": "kinds of SUPs", "condition": "corruptions"}.items():
        published = set(claimed[column])
        measured = published & set(pairs[column])
        if measured != published:
            remarks.append(f"with {len(measured)} of the paper's {len(published)} {noun}")
    return remarks


def weak_own_sups(pairs: pd.DataFrame, errors: pd.DataFrame) -> list[str]:
    """Which of two compared designs suffers clearly more from a transferred SUP, among all ``errors`` of the run.

    Its white-box error then measures a failure of the attack, and not the robustness of the design.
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
    """The measured networks, on both sides of the pairs."""
    return ordered([*pairs["target"], *pairs.get("target_less", [])])


def _sources(pairs: pd.DataFrame) -> list[str]:
    """The networks that the SUPs were optimized on."""
    is_own = pairs["source"] == OWN
    return ordered([*pairs.loc[~is_own, "source"], *_targets(pairs[is_own])])


def _has_transfer(pairs: pd.DataFrame) -> bool:
    """Whether any network faces the SUPs of another one."""
    return not pairs["source"].isin([OWN, CLEAN]).all()


def _listed(names: Iterable[str], printed: Callable[[str], str] = label) -> str:
    """The printed names as "A, B and C"."""
    # The comma in the name of the paper's design would read as the start of another network.
    *first, last = [printed(name).replace(", PM", " with PM") for name in ordered(names)]
    return f"{', '.join(first)} and {last}" if first else last
