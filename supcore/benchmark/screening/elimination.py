"""Evaluate perturbations on all pairs, skipping only the predictions that cannot change which one is strongest."""

from collections.abc import Mapping, Sequence
from itertools import product
from statistics import fmean

from torch import Tensor

from supcore.attack.screening import SearchContext


def errors_above(
    scenes: SearchContext, tiles: Mapping[str, Tensor], stages: Sequence[Sequence[int]], limit: float = -1
) -> dict[str, dict[str, list[float]]]:
    """Return the errors of all perturbations whose mean D1 exceeds a limit.

    After each stage, a perturbation is eliminated if even 100 % on all remaining pairs could not exceed the limit.

    Args:
        scenes: the network and its pairs.
        tiles: 2×3×h×w for each perturbation, by its name.
        stages: for each stage, the indices of the pairs to evaluate.
        limit: the mean D1 to exceed, in percent.

    Returns:
        By name, ``d1`` and ``bad1`` of each pair in percent, in the order of their indices.
    """
    indices = sorted(index for stage in stages for index in stage)
    perturbations = {name: scenes.whole(each) for name, each in tiles.items()}
    by_pair: dict[str, dict[int, tuple[float, float]]] = {name: {} for name in tiles}
    for stage in stages:
        trials = list(product(by_pair, stage))
        errors = scenes.reported_errors([(perturbations[name], (index,)) for name, index in trials])
        for (name, index), d1_and_bad1 in zip(trials, errors, strict=True):
            by_pair[name][index] = d1_and_bad1
        for name, known in list(by_pair.items()):
            if fmean(known[index][0] if index in known else 100 for index in indices) <= limit:
                del by_pair[name]

    by_name = {}
    for name, known in by_pair.items():
        d1, bad1 = zip(*(known[index] for index in indices), strict=True)
        by_name[name] = {"d1": list(d1), "bad1": list(bad1)}
    return by_name
