"""Evaluate the benchmark's scenes at full resolution. Downscaling shrinks the errors, but not D1's 3 px threshold."""

from collections.abc import Callable, Sequence
from dataclasses import replace
from statistics import fmean

from supcore.benchmark.pairs import BenchmarkPairs, image_size_of
from supcore.benchmark.pool import PoolEntry
from supcore.benchmark.result import BenchmarkResult
from supcore.data.dataset import StereoPair, load_pair
from supcore.errors import sanitized
from supcore.networks import StereoNetwork
from supcore.networks.determinism import repeatable_prediction
from supcore.networks.passes import Passes


def whole_scene_errors(
    network: StereoNetwork,
    pairs: BenchmarkPairs,
    winners: Sequence[PoolEntry],
    log: Callable[[str], object] | None = None,
) -> BenchmarkResult:
    """Compute ``whole_clean`` and ``whole_attacked``: D1 in percent at full resolution, including occluded pixels.

    Both values are None if the network cannot process the size of a scene.

    Args:
        network: the network, in evaluation mode.
        pairs: the benchmark's pairs, including their folds and files.
        winners: the strongest perturbation of each fold, which is tiled over the fold's scenes.
        log: called with the reason if the evaluation is skipped.
    """

    def left_out(reason: str) -> BenchmarkResult:
        if log:
            log(f"skipping the evaluation on whole scenes: {reason}")
        return {"whole_clean": None, "whole_attacked": None}

    if network.fixed_image_size is not None:
        return left_out("the network accepts only one image size")
    errors = []
    for indices, winner in zip(pairs.folds, winners, strict=True):
        for index in indices:
            scene = load_pair(replace(pairs.tested_samples[index], mask=""))
            try:
                errors.append(_clean_and_attacked(network, scene, winner))
            except Exception as error:  # user code may raise any exception; keep the finished attacks' results
                height, width = image_size_of([scene])
                return left_out(f"the network fails at {height}x{width} ({sanitized(error, 200)})")
    clean, attacked = zip(*errors, strict=True)
    return {"whole_clean": fmean(clean), "whole_attacked": fmean(attacked)}


def _clean_and_attacked(network: StereoNetwork, scene: StereoPair, winner: PoolEntry) -> list[float]:
    """Return the D1 of one scene in percent, without and with the perturbation."""
    sup = winner.sup(image_size_of([scene])).to(network.device)
    clean = scene.views(network.device)
    errors = []
    for left, right in (clean, sup(*clean)):
        disparity = repeatable_prediction(network, left, right, as_evaluated=True)
        errors.append(float(Passes.measure(disparity.cpu(), scene.disparity[None])))
    return errors
