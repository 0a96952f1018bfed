"""Convert measured and published errors to a common table, grouped by architecture, for testing the paper's claims."""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

import numpy as np
import pandas as pd

from supcore.evaluation.columns import CLEAN, NOISE, OWN
from supcore.evaluation.display_names import size_key
from supcore.evaluation.intervals import FEWEST_IMAGES, student_margin
from supcore.evaluation.miniatures import find_miniature
from supcore.reporting.reproduction.contrasts import unequal_arms
from supcore.reporting.reproduction.image_errors import CORRUPTION, UNCORRUPTED, WORST, as_matrix, percent_changes
from supcore.reporting.reproduction.published import KEY, PublishedResults, published_rows
from supcore.reporting.reproduction.students import drift
from supcore.reporting.statistics.resampling import FEWEST_TRAININGS
from supcore.reporting.tabular.selection import by_best_reference, choose_size

ERROR_KEY = [name for name in KEY if name != "reference"]
PAPER_SIZE = "tile64"
# Values of `networks`, from most to least like the published architecture. A row takes its least similar value.
PUBLISHED, NARROW, MINIATURES = _LIKENESS = ["published", "narrow", "miniatures"]

# The datasets that the paper's SUPs were optimized and selected on.
_PAPER_SEEN = ("kitti_raw", "kitti2015")
# Aggregation function of each column when several networks of one architecture are combined.
_OVER_NETWORKS = {"mean": "mean", "low": "mean", "high": "mean", "n_images": "min", "obstacle": "max", "is_ours": "any"}
_OVER_NETWORKS |= {"clean": "mean", "drift": "max", "schedule": "max"}
# The columns that describe a distilled network, with their defaults for all other networks.
_NO_STUDENT: dict[str, Any] = {"is_distilled": False, "clean": np.nan, "drift": np.nan, "schedule": ""}
# Maps each of the paper's architectures with deformable convolutions to the same architecture without them.
_WITHOUT_OFFSETS = {
    "psmnet_deform25": "psmnet",
    "psmnet_deform25_patchmatch": "deeppruner",
    "aanet": "aanet_without_deform",
}


@dataclass(frozen=True)
class Run:
    """The roles of a run's networks, sources and datasets. See :func:`errors_by_design` for the first five fields.

    Attributes:
        tuned: for each network fine-tuned on SUPs, its ``original`` network and the ``sources``, ``sizes``,
            ``epsilons`` and ``seeds`` of these SUPs. A missing list means all values.
        arms: the ``plain`` and ``deformable`` networks of a paired comparison, ordered by their shared training seeds.
        sequences: datasets whose pairs are frames of one recording.
        fitted: for each source, the datasets whose test pairs were also used to optimize its SUPs.
        students: for each distilled network, its training ``seed``, the network with its weights from ``halfway``
            through training (or None), and its ``schedule``, a string that is equal for identical training settings.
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


# ---- conversion of per-image errors ----------------------------------------------------------------------------------
def errors_of_run(errors: pd.DataFrame, run: Run) -> pd.DataFrame:
    """Compute the :func:`errors_by_design` table of a run from the per-image errors that ``image_errors`` returns."""
    # Training runs are paired by position, so sort the networks by training seed.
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
    """Return whether a network is distilled and its architecture has too few training runs to draw conclusions."""
    if network not in run.students:
        return False
    architectures = [run.networks[student] for student in run.students]
    return architectures.count(run.networks[network]) < FEWEST_TRAININGS


def _described_students(errors: pd.DataFrame, run: Run) -> dict[tuple[str, str], dict[str, Any]]:
    """Return the clean D1, the drift and the training schedule of each distilled network on each dataset."""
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
    """Yield the mean errors of one network on one dataset, each with its seeds×images error matrix in ``images``.

    ``points`` contains the same matrix in percentage points of D1, even where ``images`` contains relative changes.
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
    """Select the errors under the SUPs that were used in every fine-tuning of the network ``original``."""
    recipes = [recipe for recipe in run.tuned.values() if recipe["original"] == original]
    for recipe in recipes:
        for column in ("source", "size", "epsilon", "seed"):
            if f"{column}s" in recipe:
                errors = errors[errors[column].isin(recipe[f"{column}s"])]
    return errors


def _roles(network: str, source: str, run: Run) -> Iterator[tuple[str, str, str]]:
    """Yield each (target, SUP network, condition) under which the claims use a network's errors for a source.

    A fine-tuned network is listed under the name of its original. Only the original serves as its baseline; other
    weights of the same architecture do not.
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
    """Return whether a network is distilled and its SUPs are superseded by those of its pretrained counterpart."""
    attacked = [name for name in run.released if name in run.sources.values()]
    return network in run.students and run.networks[network] in map(run.networks.get, attacked)


def _mean_of(images: np.ndarray, is_sequence: bool) -> dict[str, Any]:
    """Return the mean of a seeds×images matrix, with a t interval if there are enough independent images."""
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
    """Return the difference in clean D1 between the plain and the deformable networks, in percentage points."""
    clean = errors[(errors["dataset"] == dataset) & (errors["source"] == CLEAN)]
    plain, deformable = (clean.loc[clean["target"].isin(names), "d1"].mean() for names in run.arms.values())
    return float(abs(plain - deformable))


# ---- errors by architecture ------------------------------------------------------------------------------------------
def errors_by_design(
    measured: Iterable[pd.DataFrame],
    *,
    networks: Mapping[str, str],
    sources: Mapping[str, str],
    seen: Collection[str],
    miniatures: Mapping[str, Mapping[str, Any]] | None = None,
    released: Collection[str] | None = None,
) -> pd.DataFrame:
    """Average errors over the networks of each architecture, against ground truth where a dataset provides it.

    Args:
        measured: numbers from :meth:`supcore.studies.Study.numbers`.
        networks: the architecture of each network. Unlisted networks are omitted.
        sources: the network that the SUPs of each source were optimized on; other sources are left out.
        seen: datasets that the SUPs were optimized or selected on.
        miniatures: ``architecture`` and ``options`` of the networks that may not be the published ones.
        released: the networks that use their authors' pretrained weights; by default all networks.

    Returns:
        A table with the columns :data:`ERROR_KEY`, reference, mean, low and high (the interval limits) and n_images.
        Target and source are architectures; the source may also be ``OWN`` (white-box), ``none`` or ``noise``.
        White-box errors are repeated under the conditions ``plain`` and ``deformable`` for networks that differ only in
        deformable convolutions, and under ``before_original`` and ``before_new`` as baselines for fine-tuning. The
        additional columns are:

        - ``foreign``: the dataset was not used to optimize or select the SUPs;
        - ``strongest``: the epsilon is the largest in the transfer table;
        - ``scale``: ``usual`` for the SUP size that most sources have, otherwise ``smaller`` or ``larger``;
        - ``networks``: ``published``, ``narrow`` or ``miniatures``. Rows that differ in this value are not averaged;
        - ``margin_of_trainings``: the 95 % interval half-width over an architecture's networks; NaN for one network;
        - ``few_trainings``: we trained the weights, with too few training runs to evaluate the training method;
        - ``obstacle``: any other reason why the error cannot serve as evidence, as text;
        - ``is_distilled``: the target is a distilled network. Distilled networks are not averaged with other weights.
          Their rows also contain the ``clean`` D1, the training ``schedule``, and the ``drift``, which is the change in
          white-box D1 over the second half of training, in percentage points.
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

    # Replace network names with architectures. Clean images and noise keep their names.
    controls = {CLEAN: CLEAN, NOISE: NOISE}
    made_for = rows["source"].map({**controls, **sources})
    is_known = rows["target"].isin(list(networks)) & made_for.isin([*controls, *networks])
    source = made_for.map({**controls, **networks}).mask(made_for == rows["target"], OWN)
    likeness = [_likeness(names, miniatures or {}) for names in zip(rows["target"], made_for, strict=True)]
    rows = rows.assign(target=rows["target"].map(networks), source=source, networks=likeness)[is_known]
    # Exclude SUPs optimized on other weights of the target's architecture, because they do not measure transfer.
    rows = rows[rows["source"] != rows["target"]]

    rows = rows.astype({"mean": "float64", "low": "float64", "high": "float64"})
    designs = rows.groupby([*ERROR_KEY, "networks", "is_distilled", "reference"], sort=False)
    margins = student_margin(designs["mean"].sem(), designs["mean"].count() - 1)
    matrices = [column for column in ("images", "points") if column in rows]
    rows = designs.agg(_OVER_NETWORKS).assign(margin_of_trainings=margins).reset_index()
    rows["few_trainings"] = rows["is_ours"] & (designs["training"].nunique().to_numpy() < FEWEST_TRAININGS)
    for column in matrices:
        rows[column] = pd.Series([_over_trainings(each[column], each["training"]) for _, each in designs], dtype=object)

    rows = _with_baselines(_with_arms(rows))

    # Add the derived columns that the queries in CLAIMS refer to.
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
    """Add ``plain`` and ``deformable`` rows for the paper's architecture pairs, named after the plain architecture."""
    own = errors[(errors["condition"] == "") & (errors["source"] == OWN)]
    plain = own[own["target"].isin(list(_WITHOUT_OFFSETS.values()))].assign(condition="plain")
    deformable = own[own["target"].isin(list(_WITHOUT_OFFSETS))].assign(condition="deformable")
    deformable["target"] = deformable["target"].map(_WITHOUT_OFFSETS)
    joined = pd.concat([part for part in (errors, plain, deformable) if part is errors or len(part)], ignore_index=True)
    return joined.drop_duplicates([*ERROR_KEY, "networks", "is_distilled"])  # paired training runs take precedence


def _with_baselines(errors: pd.DataFrame) -> pd.DataFrame:
    """Add the white-box errors as baselines for fine-tuning, unless the table already contains such baselines."""
    tuned = errors.loc[errors["condition"].str.startswith("finetuned"), "target"]
    own = errors[(errors["condition"] == "") & (errors["source"] == OWN) & errors["target"].isin(tuned)]
    if own.empty or (errors["condition"] == "before_new").any():
        return errors
    baselines = [own.assign(condition=condition) for condition in ("before_original", "before_new")]
    return pd.concat([errors, *baselines], ignore_index=True)


def _over_trainings(matrices: pd.Series[Any], trainings: pd.Series[str]) -> np.ndarray | None:
    """Combine error matrices to seeds×images, or to training runs×seeds×images. Return None if any is missing.

    SUPs from several networks of one architecture are treated as additional seeds, not as additional training runs.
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
    """Return the SUP size that most sources have. In a tie, the paper's size is preferred."""
    size = choose_size(errors)
    sources = errors.groupby("size")["source"].nunique()
    return PAPER_SIZE if sources.get(PAPER_SIZE) == sources[size] else size


def _likeness(names: Iterable[str], miniatures: Mapping[str, Mapping[str, Any]]) -> str:
    """Classify the named networks as ``published``, ``narrow`` or ``miniatures``, by the most modified network."""
    likenesses = [PUBLISHED]
    for name in names:
        miniature = find_miniature(**miniatures[name]) if name in miniatures else None
        if miniature is not None:
            likenesses.append(NARROW if miniature.kind == "narrow" else MINIATURES)
    return max(likenesses, key=_LIKENESS.index)


def _scale(size: str, usual_size: str) -> str:
    """Classify a SUP size as ``usual``, ``larger`` or ``smaller``, relative to ``usual_size``."""
    if size_key(size) == size_key(usual_size):
        return "usual"
    return "larger" if size_key(size) > size_key(usual_size) else "smaller"


def paper_errors(published: PublishedResults) -> pd.DataFrame:
    """Return the paper's numbers in the format of :func:`errors_by_design`.

    The paper reports no errors under random noise, so its clean errors are used instead.
    """
    rows = published_rows(published).drop_duplicates(KEY)
    rows = rows.assign(ours=rows["published"], ours_ci_low=None, ours_ci_high=None, n_images=1)

    # Repeat the clean errors as noise rows, for every size and epsilon of the paper's SUPs.
    plain = rows[rows["condition"] == ""]
    attacks = plain.loc[plain["size"] != "", ["dataset", "target", "size", "epsilon"]].drop_duplicates()
    clean = plain[plain["source"] == CLEAN].drop(columns=["size", "epsilon"])
    noise = clean.merge(attacks).assign(source=NOISE)

    names = {name: name for name in rows["target"]}
    return errors_by_design([rows, noise], networks=names, sources=names, seen=_PAPER_SEEN)
