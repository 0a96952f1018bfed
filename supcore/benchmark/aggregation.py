"""Aggregate the errors of all folds, and identify the perturbations that cause the worst errors."""

from collections.abc import Callable, Collection, Sequence
from functools import partial
from statistics import fmean

import numpy as np
import torch

from supcore.attack.options import Convergence
from supcore.benchmark.attacks import EPSILON, EPSILONS, FIXED
from supcore.benchmark.fold_attacks import Errors, FoldAttacks
from supcore.benchmark.measurements import STRIPES, WHITE_BOX
from supcore.benchmark.pool import PoolEntry
from supcore.benchmark.result import BenchmarkResult, Point, Proof
from supcore.data.dataset import StereoPair
from supcore.evaluation.columns import CLEAN, NOISE
from supcore.evaluation.intervals import mean_interval
from supcore.evaluation.sup_names import epsilon_text, size_text
from supcore.metrics import valid_pixels, wrong_pixels

OWN = (STRIPES, WHITE_BOX)
ATTACK_NAMES = {WHITE_BOX: "white-box SUP", STRIPES: "stripes", CLEAN: "no perturbation"}
CONSTANTS = 400  # the maximum number of disparities tried as a constant map; they are at least 0.5 px apart

Winners = dict[FoldAttacks, PoolEntry]


def outcome(contests: Sequence[FoldAttacks], made_on: str | None) -> BenchmarkResult:
    """Summarize the errors under universal perturbations, see :func:`supcore.benchmark.benchmark`.

    Args:
        contests: the finished attacks of all folds.
        made_on: the tested architecture. The fixed SUP optimized on it is excluded from the transfer error.
    """
    best = winners(contests)
    worst = _errors(best)
    sizes = [
        size_text(entry.sup(fold_attacks.image_size).size, fold_attacks.image_size)
        for fold_attacks, entry in best.items()
    ]
    as_newcomer = winners(contests, partial(is_ranked, contests))
    transferred = transferred_errors(contests, made_on)

    row: BenchmarkResult = {
        "worst": worst.mean,
        "worst_by_image": [round(error, 4) for error in worst.d1],
        "worst_bad1": fmean(worst.bad1),
        "worst_ci": _interval(worst),
        "worst_is": "lower bound",
        "worst_attack": " + ".join(dict.fromkeys(map(_in_words, best.values()))),
        "worst_source": "+".join(dict.fromkeys(entry.source for entry in best.values())),
        "worst_size": "+".join(dict.fromkeys(sizes)),
        "worst_as_newcomer": _errors(as_newcomer).mean,
        "worst_as_newcomer_ci": _interval(_errors(as_newcomer)),
        "convergence": _convergence(contests),
        "ascent": _ascent(contests),
        "found": error_among(contests, lambda entry: entry.source in OWN),
        "found_blind": _errors({fold_attacks: fold_attacks.favorite for fold_attacks in contests}).mean,
        "clean": None,
        "clean_bad1": None,
        "noise": _joined([fold_attacks.controls[NOISE] for fold_attacks in contests]).mean,
        "white_box": _largest(contests, [WHITE_BOX]),
        "transfer": fmean(transferred) if transferred else None,
        "waves": _largest(contests, [STRIPES]),
        "n_images": len(worst.d1),
        "n_sups": max(sum(entry.epsilon == EPSILON for entry in fold_attacks.errors) for fold_attacks in contests),
        "proofs": [_proof(fold_attacks, entry) for fold_attacks, entry in best.items()],
        "curve": [_point(epsilon, chosen) for epsilon, chosen in winners_by_epsilon(contests).items()],
    }
    in_scene = winners(contests, lambda entry: any(entry in fold_attacks.in_scene for fold_attacks in contests))
    row["scene_stripes"] = _errors(in_scene).mean
    if CLEAN in contests[0].controls:
        clean = _joined([fold_attacks.controls[CLEAN] for fold_attacks in contests])
        row["clean"] = clean.mean
        row["clean_bad1"] = fmean(clean.bad1)
    return row


def error_among(contests: Sequence[FoldAttacks], counts: Callable[[PoolEntry], bool]) -> float:
    """Return D1 in percent under each fold's strongest perturbation among those that satisfy ``counts``."""
    return _errors(winners(contests, counts)).mean


def is_ranked(contests: Sequence[FoldAttacks], entry: PoolEntry) -> bool:
    """Return whether a perturbation counts for the error that a leaderboard ranks."""
    return any(fold_attacks.counts_for_newcomer(entry) for fold_attacks in contests)


def _ascent(contests: Sequence[FoldAttacks]) -> dict[str, int]:
    """Return the effort of the gradient attacks of all folds: their steps, their starts, and the largest batch."""
    efforts = [{"steps": 0, "starts": 0, "batch": 0}]
    for fold_attacks in contests:
        efforts += fold_attacks.ascents
    totals = {key: sum(effort[key] for effort in efforts) for key in ("steps", "starts")}
    return totals | {"batch": max(effort["batch"] for effort in efforts)}


def _convergence(contests: Sequence[FoldAttacks]) -> Convergence | None:
    """Return the least conclusive reason for which the attacks of a fold have ended."""
    reasons: list[Convergence | None] = ["growing", None, "converged", "decided"]
    return min((fold_attacks.convergence for fold_attacks in contests), key=reasons.index)


def winners(contests: Sequence[FoldAttacks], counts: Callable[[PoolEntry], bool] = lambda entry: True) -> Winners:
    """Return each fold's strongest perturbation among those that satisfy ``counts``. Ties favor the first."""
    strongest = {}
    for fold_attacks in contests:
        means = {entry: errors.mean for entry, errors in fold_attacks.errors.items() if counts(entry)}
        if means:
            strongest[fold_attacks] = max(means, key=means.__getitem__)
    return strongest


def winners_by_epsilon(contests: Sequence[FoldAttacks]) -> dict[float, Winners]:
    """Return each fold's strongest perturbation for each of ``EPSILONS``, including those with a smaller epsilon."""
    return {epsilon: winners(contests, partial(_is_within, epsilon)) for epsilon in EPSILONS}


def _is_within(epsilon: float, entry: PoolEntry) -> bool:
    return entry.epsilon <= epsilon * (1 + 1e-6)


def transferred_errors(contests: Sequence[FoldAttacks], made_on: str | None) -> list[float]:
    """Return D1 in percent under each fixed SUP of another architecture that was not optimized on a test pair."""
    errors = [_largest(contests, [source]) for source in FIXED if source != made_on]
    return [error for error in errors if error is not None]


def constant_error(pairs: Sequence[StereoPair]) -> float | None:
    """Return the D1 in percent of the best constant disparity for all pixels of all pairs; None without ground truth.

    No attack affects a constant prediction, so a network with a larger worst error is worse than ignoring the images.
    """
    truths = [pair.disparity[valid_pixels(pair.disparity)] for pair in pairs]
    truths = [truth for truth in truths if len(truth)]
    if not truths:
        return None
    largest = max(float(truth.max()) for truth in truths)
    errors = []
    for constant in torch.arange(0, largest, max(0.5, largest / CONSTANTS)):
        errors.append(fmean(int(wrong_pixels(constant, truth).sum()) / len(truth) for truth in truths))
    return 100 * min(errors)


def _largest(all_folds: Sequence[FoldAttacks], sources: Collection[str]) -> float | None:
    """Return D1 in percent under each fold's strongest perturbation from ``sources``, or None if a fold has none."""
    strongest = winners(all_folds, lambda entry: entry.source in sources)
    return _errors(strongest).mean if len(strongest) == len(all_folds) else None


def _errors(chosen: Winners) -> Errors:
    return _joined([fold_attacks.errors[entry] for fold_attacks, entry in chosen.items()])


def _joined(of_folds: Sequence[Errors]) -> Errors:
    """Concatenate the per-pair errors of all folds."""
    joined = Errors([], [])
    for errors in of_folds:
        joined.d1.extend(errors.d1)
        joined.bad1.extend(errors.bad1)
    return joined


def remove_intervals(result: BenchmarkResult) -> None:
    """Remove the confidence intervals over images from a benchmark result, in place."""
    for point in (result, *result.get("curve", [])):
        point["worst_ci"] = None
    result["worst_as_newcomer_ci"] = None


def _interval(errors: Errors) -> list[float] | None:
    """Return the 95 % confidence interval of the mean D1, or None if there are too few pairs."""
    interval = mean_interval(np.array([errors.mean]), np.array([np.std(errors.d1)]), len(errors.d1), highest=100)
    return None if np.isnan(interval).any() else interval.ravel().tolist()


def _point(epsilon: float, chosen: Winners) -> Point:
    """Return the worst-case results at one epsilon, under the keys that a result row uses for the largest epsilon."""
    errors = _errors(chosen)
    return {
        "epsilon": epsilon_text(epsilon),
        "worst": errors.mean,
        "worst_ci": _interval(errors),
        "worst_bad1": fmean(errors.bad1),
        "worst_by_image": [round(error, 4) for error in errors.d1],
        "proofs": [_proof(fold_attacks, entry) for fold_attacks, entry in chosen.items()],
    }


def _proof(fold_attacks: FoldAttacks, entry: PoolEntry) -> Proof:
    """Return the result entry that describes the strongest perturbation of a fold."""
    errors = fold_attacks.errors[entry]
    return {
        "fold": fold_attacks.fold.number,
        "file": entry.file_name,
        "attack": _in_words(entry),
        "d1": errors.mean,
        "bad1": fmean(errors.bad1),
        "n_images": len(errors.d1),
    }


def _in_words(entry: PoolEntry) -> str:
    """Describe the origin of a perturbation in words."""
    if entry.source in ATTACK_NAMES:
        return ATTACK_NAMES[entry.source]
    if entry.header.get("continues"):
        return f"pool: {entry.header['continues']}, continued"
    if entry.header.get("attack") not in OWN:
        return f"pool: {entry.name}"
    kind = "stripes" if entry.header["attack"] == STRIPES else "SUP"
    return f"pool: {kind} of {entry.header.get('network')}"
