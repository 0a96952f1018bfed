"""The errors that the paper's claims compare: of a run and of the paper, in one form and by the designs of networks."""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

import numpy as np
import pandas as pd

from supcore.evaluation.columns import CLEAN, NOISE, OWN
from supcore.evaluation.labels import size_key
from supcore.evaluation.miniatures import find_miniature
from supcore.reporting.statistics.intervals import FEWEST_IMAGES, student_margin
from supcore.reporting.statistics.resampling import FEWEST_TRAININGS
from supcore.reporting.tabular.selection import by_best_reference, choose_size
from supcore.reproduction._students import drift
from supcore.reproduction.contrasts import unequal_arms
from supcore.reproduction.image_errors import CORRUPTION, UNCORRUPTED, WORST, as_matrix, percent_changes
from supcore.reproduction.published import KEY, PublishedResults, published_rows

ERROR_KEY = [name for name in KEY if name != "reference"]
PAPER_SIZE = "tile64"
# What the networks behind an error are, in the column `networks`. Of several, the one that is last in this list counts.
PUBLISHED, NARROW, MINIATURES = _LIKENESS = ["published", "narrow", "miniatures"]

# The data sets that the paper's SUPs were optimized and selected on.
_PAPER_SEEN = ("kitti_raw", "kitti2015")
# How the errors of several networks of one design become one.
_OVER_NETWORKS = {"mean": "mean", "low": "mean", "high": "mean", "n_images": "min", "obstacle": "max", "is_ours": "any"}
_OVER_NETWORKS |= {"clean": "mean", "drift": "max", "schedule": "max"}
# The columns that describe a distilled student, with their values for any other network.
_NO_STUDENT: dict[str, Any] = {"is_distilled": False, "clean": np.nan, "drift": np.nan, "schedule": ""}
# The architectures of the paper that have deformable convolutions, each with the one that differs only by lacking them.
_WITHOUT_OFFSETS = {
    "psmnet_deform25": "psmnet",
    "psmnet_deform25_patchmatch": "deeppruner",
    "aanet": "aanet_without_deform",
}


@dataclass(frozen=True)
class Run:
    """What the names in the errors of a run stand for. :func:`errors_by_design` describes the first five.

    Attributes:
        tuned: each network that was fine-tuned on SUPs, with the ``original`` one, and the ``sources``, ``sizes``,
            ``epsilons`` and ``seeds`` of these SUPs. A missing list stands for all.
        arms: the networks of paired designs, as ``plain`` and ``deformable``, in the order of their shared seeds.
        sequences: data sets whose pairs are frames of one recording.
        fitted: each source, with the data sets that are measured on the very pairs that it was optimized on.
        students: each distilled network, with the ``seed`` of its training, the network that has its weights
            ``halfway`` (or None), and its ``schedule``, a text that is equal for students that were trained alike.
    """

    networks: Mapping[str, str]
    sources: Mapping[str, str]
    seen: Collection[str]
    miniatures: Mapping[str, Mapping[str, Any]] = field(default_factory=dict)
    released: Collection[str] = ()
    tuned: Mapping[str, Mapping[str, Any]] = field(default_factory=dict)
    arms: Mapping[str, Sequence[str]] = field(default_factory=dict)
    sequences: Collection[str] = ()
    fitted: Mapping[str, Collection[str]] = field(default_factory=dict)
    students: Mapping[str, Mapping[str, Any]] = field(default_factory=dict)


# ---- from the errors of every image ----------------------------------------------------------------------------------
def errors_of_run(errors: pd.DataFrame, run: Run) -> pd.DataFrame:
    """The table of :func:`errors_by_design`, from that of :func:`~supcore.reproduction.image_errors.image_errors`."""
    # Trainings are paired by their order.
    place = {name: student["seed"] for name, student in run.students.items()}
    for names in run.arms.values():
        for number, name in enumerate(names):
            place[name] = number
    by_place = errors.sort_values("target", key=lambda names: names.map(place), kind="stable")
    numbers: list[dict[str, Any]] = []
    for _, of_network in by_place.groupby(["dataset", "target"], sort=False):
        numbers += _numbers_of_network(of_network, run)
    students = _described_students(errors, run)
    for row in numbers:
        row |= students.get((row["dataset"], row["target"]), _NO_STUDENT)
        if _lacks_trainings(row["target"], run) or _lacks_trainings(row["source"], run):
            row["obstacle"] = row["obstacle"] or f"fewer than {FEWEST_TRAININGS} trainings"
        if row["condition"] == "deformable":
            row["obstacle"] = row["obstacle"] or unequal_arms(_clean_gap(errors, row["dataset"], run))

    return errors_by_design(
        [pd.DataFrame(numbers)],
        networks=run.networks,
        sources={name: name for name in run.networks},
        seen=run.seen,
        miniatures=run.miniatures,
        released=run.released,
    )


def _lacks_trainings(network: str, run: Run) -> bool:
    """Whether a network is a student with too few trainings to stand for its architecture, as target or as source."""
    if network not in run.students:
        return False
    architectures = [run.networks[student] for student in run.students]
    return architectures.count(run.networks[network]) < FEWEST_TRAININGS


def _described_students(errors: pd.DataFrame, run: Run) -> dict[tuple[str, str], dict[str, Any]]:
    """The columns of ``_NO_STUDENT`` for each data set and student."""
    described = {}
    for dataset, rows in errors.groupby("dataset"):
        clean_errors = rows[rows["source"] == CLEAN].groupby("target")["d1"].mean()
        for name, student in run.students.items():
            described[str(dataset), name] = {
                "is_distilled": True,
                "clean": clean_errors.get(name, np.nan),
                "drift": drift(rows, name, student["halfway"], run.sources),
                "schedule": student["schedule"],
            }
    return described


def _numbers_of_network(errors: pd.DataFrame, run: Run) -> Iterator[dict[str, Any]]:
    """The mean errors of one network on one data set, each with the ``images`` behind it as seeds×images.

    ``points`` has the same in points of D1, also where the images have changes in percent.
    """
    dataset, network, reference = errors[["dataset", "target", "reference"]].iloc[0]
    uncorrupted = errors[errors["source"] == UNCORRUPTED]
    for (source, size, epsilon), rows in errors.groupby(["source", "size", "epsilon"], sort=False):
        if source == UNCORRUPTED or dataset in run.fitted.get(str(source), ()):
            continue
        for target, made_for, condition in _roles(network, str(source), run):
            is_old_sup = condition in ("before_original", "finetuned_original")
            counted = _under_sups_of_recipe(rows, target, run) if is_old_sup else rows
            is_change = condition.startswith(CORRUPTION)
            if counted.empty or (is_change and not uncorrupted["d1"].any()):
                continue
            images = percent_changes(as_matrix(rows), as_matrix(uncorrupted)) if is_change else as_matrix(counted)
            cell = [
                dataset,
                target,
                made_for,
                size,
                epsilon,
                condition,
                reference,
                "percent_change" if is_change else "d1",
            ]
            number = dict(zip(KEY, cell, strict=True)) | _mean_of(images, dataset in run.sequences)
            number["points"] = as_matrix(rows) - as_matrix(uncorrupted) if is_change else images
            number["training"] = network
            yield number


def _under_sups_of_recipe(errors: pd.DataFrame, original: str, run: Run) -> pd.DataFrame:
    """The errors under the SUPs that every fine-tuning of a network has seen."""
    recipes = [recipe for recipe in run.tuned.values() if recipe["original"] == original]
    for recipe in recipes:
        for column in ("source", "size", "epsilon", "seed"):
            if f"{column}s" in recipe:
                errors = errors[errors[column].isin(recipe[f"{column}s"])]
    return errors


def _roles(network: str, source: str, run: Run) -> Iterator[tuple[str, str, str]]:
    """What the errors of a network under a source are to the claims: target, the SUP's network, and condition.

    A fine-tuned network goes by the name of the original one. Only that one is its baseline, not other weights of its
    architecture.
    """
    is_original = any(recipe["original"] == network for recipe in run.tuned.values())
    made_for = source if source in (CLEAN, NOISE) else run.sources.get(source)
    if network in run.tuned:
        original = run.tuned[network]["original"]
        if source == WORST:
            yield original, CLEAN, "finetuned_benchmark"
        elif made_for in (original, network):
            yield original, original, "finetuned_new" if made_for == network else "finetuned_original"
    elif source == WORST:
        if is_original or not run.tuned:
            yield network, CLEAN, "benchmark"
    elif source.startswith(CORRUPTION):
        yield network, CLEAN, source
    elif made_for == network or (made_for is not None and not _is_only_baseline(made_for, run)):
        yield network, made_for, ""
    if is_original and made_for == network:
        yield network, network, "before_original"
        yield network, network, "before_new"
    for arm, networks in run.arms.items():
        if network in networks and made_for == network:
            yield network, network, arm


def _is_only_baseline(network: str, run: Run) -> bool:
    """Whether a network is a student beside released weights of its architecture, whose SUPs count in its place."""
    attacked = [name for name in run.released if name in run.sources.values()]
    return network in run.students and run.networks[network] in map(run.networks.get, attacked)


def _mean_of(images: np.ndarray, is_sequence: bool) -> dict[str, Any]:
    """The mean of seeds×images, and Student's interval over the images if these are enough independent ones."""
    count = images.shape[1]
    margin = np.nan
    if count >= FEWEST_IMAGES and not is_sequence:
        standard_error = images.mean(axis=0).std() / (count - 1) ** 0.5
        margin = float(student_margin(standard_error, count - 1))
    mean = images.mean()
    return {
        "ours": mean,
        "ours_ci_low": mean - margin,
        "ours_ci_high": mean + margin,
        "n_images": count,
        "images": images,
        "obstacle": "the pairs are one sequence" if is_sequence else "",
    }


def _clean_gap(errors: pd.DataFrame, dataset: str, run: Run) -> float:
    """By how many points the clean D1 of the two arms differs."""
    clean = errors[(errors["dataset"] == dataset) & (errors["source"] == CLEAN)]
    plain, deformable = (clean.loc[clean["target"].isin(names), "d1"].mean() for names in run.arms.values())
    return float(abs(plain - deformable))


# ---- by designs ------------------------------------------------------------------------------------------------------
def errors_by_design(
    measured: Iterable[pd.DataFrame],
    *,
    networks: Mapping[str, str],
    sources: Mapping[str, str],
    seen: Collection[str],
    miniatures: Mapping[str, Mapping[str, Any]] | None = None,
    released: Collection[str] | None = None,
) -> pd.DataFrame:
    """Errors by network design, averaged over networks of one design, against the best reference of each data set.

    Args:
        measured: numbers from :meth:`supcore.studies.Study.numbers`.
        networks: architecture of each network; others are left out.
        sources: the network that the SUPs of each source were optimized on; other sources are left out.
        seen: data sets that the SUPs were optimized or selected on.
        miniatures: ``architecture`` and ``options`` of the networks that may not be the published ones.
        released: the networks whose weights are their authors'; by default all.

    Returns:
        Columns :data:`ERROR_KEY`, reference, mean, low and high (its interval) and n_images. Target and source are
        architectures; the source may also be ``OWN``, ``none`` or ``noise``. Errors under own SUPs are there once more,
        in the conditions ``plain`` and ``deformable``, for networks that differ only by deformable convolutions, and in
        ``before_original`` and ``before_new`` as the baselines of a fine-tuning.
        Further columns:

        - ``foreign``: the data set was not seen;
        - ``strongest``: the epsilon is the largest of the transfer table;
        - ``scale``: ``usual`` for the size that most sources have there, else ``smaller`` or ``larger``;
        - ``networks``: whether target and source are ``published``, ``narrow`` or ``miniatures``. Errors that differ in
          this are not averaged;
        - ``margin_of_trainings``: half of the 95 % interval over the networks of a design; NaN for a single one;
        - ``few_trainings``: the weights are not their authors', and too few to judge the way they were trained;
        - ``obstacle``: what else keeps the error from being evidence, in words;
        - ``is_distilled``: the target has learned from a teacher. Such students are not averaged with other weights,
          and have their ``clean`` D1, their ``schedule``, and the ``drift`` of D1 under their own SUPs, in points.
    """
    tables = [table for table in measured if len(table)]
    if not tables:
        further = ["margin_of_trainings", "foreign", "strongest", "scale", "largest", "reference", "few_trainings"]
        return pd.DataFrame(columns=[*ERROR_KEY, "networks", "is_distilled", *_OVER_NETWORKS, *further])
    rows = by_best_reference(pd.concat(tables, ignore_index=True))
    rows = rows.rename(columns={"ours": "mean", "ours_ci_low": "low", "ours_ci_high": "high"})
    rows["obstacle"] = rows.get("obstacle", "")
    rows["training"] = rows.get("training", rows["target"])
    for column, default in _NO_STUDENT.items():
        rows[column] = rows.get(column, default)
    rows["is_ours"] = rows["condition"].str.startswith("finetuned")
    if released is not None:
        rows["is_ours"] |= ~rows["target"].isin(list(released))

    # Architectures in place of networks. Clean images and noise keep their names.
    controls = {CLEAN: CLEAN, NOISE: NOISE}
    made_for = rows["source"].map({**controls, **sources})
    is_known = rows["target"].isin(list(networks)) & made_for.isin([*controls, *networks])
    source = made_for.map({**controls, **networks}).mask(made_for == rows["target"], OWN)
    likeness = [_likeness(names, miniatures or {}) for names in zip(rows["target"], made_for, strict=True)]
    rows = rows.assign(target=rows["target"].map(networks), source=source, networks=likeness)[is_known]
    rows = rows[rows["source"] != rows["target"]]  # SUPs of the same design with other weights are no transfer

    rows = rows.astype({"mean": "float64", "low": "float64", "high": "float64"})
    designs = rows.groupby([*ERROR_KEY, "networks", "is_distilled", "reference"], sort=False)
    margins = student_margin(designs["mean"].sem(), designs["mean"].count() - 1)
    matrices = [column for column in ("images", "points") if column in rows]
    rows = designs.agg(_OVER_NETWORKS).assign(margin_of_trainings=margins).reset_index()
    rows["few_trainings"] = rows["is_ours"] & (designs["training"].nunique().to_numpy() < FEWEST_TRAININGS)
    for column in matrices:
        rows[column] = pd.Series([_over_trainings(each[column], each["training"]) for _, each in designs], dtype=object)

    rows = _with_baselines(_with_arms(rows))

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


def _with_arms(errors: pd.DataFrame) -> pd.DataFrame:
    """Add the errors of the paper's pairs of architectures as those of two arms, under the name of the plain one."""
    own = errors[(errors["condition"] == "") & (errors["source"] == OWN)]
    plain = own[own["target"].isin(list(_WITHOUT_OFFSETS.values()))].assign(condition="plain")
    deformable = own[own["target"].isin(list(_WITHOUT_OFFSETS))].assign(condition="deformable")
    deformable["target"] = deformable["target"].map(_WITHOUT_OFFSETS)
    joined = pd.concat([part for part in (errors, plain, deformable) if part is errors or len(part)], ignore_index=True)
    return joined.drop_duplicates([*ERROR_KEY, "networks", "is_distilled"])  # paired trainings come first


def _with_baselines(errors: pd.DataFrame) -> pd.DataFrame:
    """Add the errors under own SUPs as those before a fine-tuning, where only means tell what it started from."""
    tuned = errors.loc[errors["condition"].str.startswith("finetuned"), "target"]
    own = errors[(errors["condition"] == "") & (errors["source"] == OWN) & errors["target"].isin(tuned)]
    if own.empty or (errors["condition"] == "before_new").any():
        return errors
    baselines = [own.assign(condition=condition) for condition in ("before_original", "before_new")]
    return pd.concat([errors, *baselines], ignore_index=True)


def _over_trainings(matrices: "pd.Series[Any]", trainings: "pd.Series[str]") -> np.ndarray | None:
    """The seeds×images of one network, or trainings×seeds×images of several; None if some are unknown.

    SUPs from several networks of one design are further seeds of the measured network, and no further trainings.
    """
    if not all(isinstance(errors, np.ndarray) for errors in matrices):
        return None
    if len({errors.shape[1] for errors in matrices}) > 1:
        return None
    joined = [np.concatenate(list(matrices[trainings == name])) for name in trainings.unique()]
    if len({errors.shape for errors in joined}) > 1:
        return np.stack([errors.mean(axis=0, keepdims=True) for errors in joined])
    return joined[0] if len(joined) == 1 else np.stack(joined)


def _usual_size(errors: pd.DataFrame) -> str:
    """The size that most sources have. If the paper's is one of several such, a claim compares what the paper does."""
    size = choose_size(errors)
    sources = errors.groupby("size")["source"].nunique()
    return PAPER_SIZE if sources.get(PAPER_SIZE) == sources[size] else size


def _likeness(names: Iterable[str], miniatures: Mapping[str, Mapping[str, Any]]) -> str:
    """What the network is that is least like the published one, among those with these names."""
    likenesses = [PUBLISHED]
    for name in names:
        miniature = find_miniature(**miniatures[name]) if name in miniatures else None
        if miniature is not None:
            likenesses.append(NARROW if miniature.kind == "narrow" else MINIATURES)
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
