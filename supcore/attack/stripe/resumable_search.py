"""Search for the strongest stripes on a dataset, with checkpoints from which an interrupted search resumes."""

from collections.abc import Callable, Mapping, Sequence, Sized
from functools import cache
from pathlib import Path
from statistics import fmean
from typing import Any

import torch
from torch import Tensor

from supcore.attack.crops import RandomCrops, usable_crop_size
from supcore.attack.options import MOST_PREDICTIONS, SEARCHED_PAIRS, STRIPE_ROUNDS
from supcore.attack.screening import Screening
from supcore.attack.search_utils import evenly_spaced
from supcore.attack.stripe.plain_stripes import draw_pattern, strongest_pattern
from supcore.attack.stripe.scene_search import SEARCHES, WIDE_SEARCHES, ResumableScenes, strongest_stripes
from supcore.attack.stripe.screening_search import in_tile, race_stripes, stripe_predictions
from supcore.attack.stripe.texture_search import race_textures
from supcore.attack.sup.optimization_state import refuse_removed_method
from supcore.attack.sup.seen_pairs import finish_sup
from supcore.data.dataset import StereoDataset, StereoPair
from supcore.data.given_pairs import given_pairs
from supcore.errors import SupError
from supcore.evaluation.predictions import judge_matcher
from supcore.networks import StereoNetwork
from supcore.networks.determinism import doubt_repetition
from supcore.networks.guard.drifted_pairs import checking_pairs_for
from supcore.networks.passes import Passes, frozen
from supcore.networks.spec.bare_modules import check_network
from supcore.perturbation import StereoPerturbation
from supcore.perturbation.compact import Wave, sum_of_waves
from supcore.utils.runtime.resume import load_checkpoint, network_identity, save_checkpoint
from supcore.utils.runtime.seeding import derived_seed, numpy_generator, torch_generator
from supcore.utils.runtime.stage_versions import versions_of
from supcore.utils.validation.limits import check_limit

_SHARE_OF_WAVES = 0.5  # of a budget of predictions; the rest goes to sums of waves and to the final comparison
_FEWEST_FOR_SUMS = 100  # a smaller budget is spent on single waves
_FINALISTS = 2  # of each of the two races


def search_stripes(
    network: StereoNetwork | Sequence[StereoNetwork],
    sup: StereoPerturbation,
    pairs: StereoDataset | Sequence[Any],
    predictions: int,
    seed: int = 0,
    *,
    checkpoint: str | Path,
    identity: Mapping[str, Any] | None = None,
    progress: Callable[[int], None] | None = None,
    crop_size: tuple[int, int] | None = None,
) -> dict[str, Any]:
    """Race single waves and then sums of waves, and write the strongest stripes into the tiles of ``sup``.

    Args:
        network: the network to attack, or several to attack together. They need no gradients.
        sup: provides the size and the epsilon of the stripes, and is updated in place.
        pairs: a dataset, or a list as for :func:`~supcore.make_sup`. The search uses eight evenly spaced pairs. Pairs
            without ground truth are compared with the clean prediction.
        predictions: the approximate number of predictions of all networks together. Each network needs at least 15.
        seed: the seed of the search and of the crops.
        checkpoint: the file from which an interrupted search resumes with the same result. The caller must delete it.
        identity: additional values, such as the code version, that must match for a checkpoint to be resumed.
        progress: called with the number of predictions so far.
        crop_size: (h, w) of one random crop per pair, shared by all patterns. None uses whole pairs.

    Returns:
        The header entries of the SUP: its waves (``stripes``), their ``search_error`` in percent, and ``predictions``.

    Raises:
        SupError: there are no pairs, or the number of predictions exceeds its limit.
    """
    networks = list(network) if isinstance(network, Sequence) else [network]
    check_limit("stripes", predictions, MOST_PREDICTIONS)
    with checking_pairs_for(networks, getattr(pairs, "image_size", None)):
        pairs = given_pairs(pairs)
    crop_size = usable_crop_size(crop_size, networks)
    job = _begin_search(networks, sup, pairs, seed, crop_size, identity, checkpoint) | {"race": predictions}
    state = load_checkpoint(checkpoint, job) or {"job": job, "errors": []}
    indices = searched_pairs(len(pairs))
    chosen = [_cropped(pairs[index], crop_size, sup.size, torch_generator(seed, "crop", index)) for index in indices]

    def save() -> None:
        save_checkpoint(checkpoint, state)
        if progress:
            progress(len(networks) * len(state["errors"]))

    def draw(waves: tuple[Wave, ...]) -> Tensor:
        return sum_of_waves(waves, sup.size, sup.epsilon) if len(waves) > 1 else waves[0].tiles(sup.size, sup.epsilon)

    with frozen(*networks), torch.no_grad():
        scenes = ResumableScenes(networks, chosen, sup.epsilon, state["errors"], save)
        budget = predictions / len(networks)
        compared = min(len(chosen), max(1, round(budget / 50)))
        finalists = _finalists(scenes, budget - 2 * _FINALISTS * compared, sup.size, seed)
        # Compare the finalists on whole pairs, because the seams of composite pairs may favor one kind of stripes.
        screening = Screening(scenes, [(index,) for index in range(len(chosen))], draw)
        strongest, *_ = screening.ranked(finalists, compared)
    sup.left, sup.right = draw(strongest)
    sup.train_step = 0
    entries = {
        "stripes": [wave.parameters() for wave in strongest],
        "search_error": screening.error(strongest, compared),
        "predictions": len(networks) * len(state["errors"]),
    }
    finish_sup(sup, entries, networks[0].device, (pairs, indices))
    return entries


def _finalists(scenes: ResumableScenes, budget: float, tile: tuple[int, int], seed: int) -> list[tuple[Wave, ...]]:
    """Return the strongest single waves and sums of waves on tiles of (h, w), after about ``budget`` trials."""
    has_sums = budget >= _FEWEST_FOR_SUMS
    effort = max(budget, 0) * (_SHARE_OF_WAVES if has_sums else 1) / stripe_predictions(1)
    waves = [in_tile(wave, tile) for wave in race_stripes(scenes, effort, numpy_generator(seed, "waves"), tile=tile)]
    if not has_sums:
        return [(wave,) for wave in waves[: 2 * _FINALISTS]]
    effort = max(budget - scenes.trial_count, 0) / stripe_predictions(1)
    sums = race_textures(scenes, waves, effort, numpy_generator(seed, "sums of waves"), tile)
    return [*((wave,) for wave in waves[:_FINALISTS]), *map(tuple, sums[:_FINALISTS])]


def _cropped(
    pair: StereoPair, crop_size: tuple[int, int] | None, tile: tuple[int, int], generator: torch.Generator
) -> StereoPair:
    """Return a random crop of a pair that contains a whole tile, or the pair itself if ``crop_size`` is None."""
    if crop_size is None:
        return pair
    crop = RandomCrops(pair.left[None].shape, crop_size, tile, generator)
    return StereoPair(*(crop(part[None])[0] for part in vars(pair).values()))


def search_scene_stripes(
    networks: Sequence[StereoNetwork],
    pairs: StereoDataset,
    epsilon: float,
    seed: int = 0,
    *,
    checkpoint: str | Path,
    identity: Mapping[str, Any] | None = None,
    progress: Callable[[int], None] | None = None,
    wide: bool = False,
) -> tuple[StereoPerturbation, dict[str, Any]]:
    """Search for stripes whose apparent disparity follows the typical disparity of each image row.

    Stripes of constant disparity are also searched, and are returned if they are stronger. The search needs at most 300
    predictions of each network, or 470 with ``wide``. Pairs without ground truth are compared with the clean
    prediction.

    Args:
        networks: the network to attack, or several to attack together. They need no gradients.
        pairs: the dataset. The search uses eight evenly spaced pairs, without cropping them.
        epsilon: the amplitude of the stripes, in intensity units.
        seed: the seed of the search.
        checkpoint: the file from which an interrupted search resumes with the same result. The caller must delete it.
        identity: additional values, such as the code version, that must match for a checkpoint to be resumed.
        progress: called with the number of patterns that have been evaluated on a pair so far.
        wide: also search among broad stripes that match far in front of the scene or behind it. These stripes can be
            the strongest attack on a defended network.

    Returns:
        A SUP that covers the whole image, and the entries ``scene_stripes`` and ``predictions`` of its file header.

    Raises:
        SupError: there are no pairs.
    """
    chosen = [pairs[index] for index in searched_pairs(len(pairs))]
    _check_any_pair(chosen)
    height, width = chosen[0].disparity.shape[-2:]
    sup = StereoPerturbation("full", (height, width), epsilon)
    job = _begin_search(networks, sup, pairs, seed, None, identity, checkpoint)
    job["scene"] = "wide" if wide else True
    state = load_checkpoint(checkpoint, job) or {"job": job, "errors": []}

    def save() -> None:
        save_checkpoint(checkpoint, state)
        if progress:
            progress(len(state["errors"]))

    with frozen(*networks), torch.no_grad():
        scenes = ResumableScenes(networks, chosen, epsilon, state["errors"], save)
        if "profile" not in state:
            state["profile"] = scenes.profile()
        tiles, description = strongest_stripes(scenes, state["profile"], seed, WIDE_SEARCHES if wide else SEARCHES)
    sup.left, sup.right = tiles
    sup.train_step = 0
    entries = {"scene_stripes": description, "predictions": len(state["errors"])}
    finish_sup(sup, entries, networks[0].device, (pairs, searched_pairs(len(pairs))))
    return sup, entries


def _check_any_pair(pairs: Sized) -> None:
    if not len(pairs):
        raise SupError("no training pairs for the SUP; choose another split in sups.training")


def _begin_search(
    networks: Sequence[StereoNetwork],
    perturbation: StereoPerturbation,
    pairs: StereoDataset,
    seed: int,
    crop_size: tuple[int, int] | None,
    identity: Mapping[str, Any] | None,
    checkpoint: str | Path,
) -> dict[str, Any]:
    """Check the checkpoint, the pairs and the networks, and return the description of the job."""
    refuse_removed_method(checkpoint)
    _check_any_pair(pairs)
    for network in networks:
        check_network(network)
    job = {
        "stripes": seed,
        "networks": [network_identity(network) for network in networks],
        "pairs": pairs.identity(),
        "epsilon": perturbation.epsilon,
        "size": list(perturbation.size),
        "image_size": list(perturbation.image_size),
        "versions": versions_of("images", "networks", "attack"),
        "rest": dict(identity or {}),
    }
    if crop_size is not None:
        job["crop_size"] = list(crop_size)
    for network in networks:
        judge_matcher(network, pairs)
        doubt_repetition(network, *pairs[0].views(network.device))
    return job


def search_plain_stripes(
    networks: Sequence[StereoNetwork],
    sup: StereoPerturbation,
    pairs: StereoDataset,
    seed: int = 0,
    *,
    checkpoint: str | Path,
    identity: Mapping[str, Any] | None = None,
    crop_size: tuple[int, int] | None = None,
) -> dict[str, Any]:
    """Write the :func:`strongest_pattern` on five pairs into ``sup``. See :func:`search_stripes` for the arguments.

    Returns:
        The ``pattern``, its mean ``d1_clean`` in percent, and the number of ``predictions`` of each network.
    """
    indices = evenly_spaced(range(len(pairs)), 1 + len(STRIPE_ROUNDS))
    job = _begin_search(networks, sup, pairs, seed, crop_size, identity, checkpoint) | {"plain": indices}
    state = load_checkpoint(checkpoint, job) or {"job": job, "errors": []}
    usable_crop = usable_crop_size(crop_size, networks)
    noise_seed = derived_seed(seed, "predictions under stripes")  # equal for all patterns, so that only they differ
    trials: list[Mapping[str, Any]] = []

    @cache
    def scene(number: int) -> tuple[tuple[Tensor, Tensor], list[Tensor]]:
        """Return both views of a pair and each network's clean prediction. Too few pairs repeat with other crops."""
        generator = torch_generator(seed, "stripes", number)
        pair = _cropped(pairs[indices[number % len(indices)]], usable_crop, sup.size, generator)
        views = pair.views(networks[0].device)
        return views, [Passes.of(each).predict(*views, torch.Generator().manual_seed(noise_seed)) for each in networks]

    def error(pattern: Mapping[str, Any], number: int) -> float:
        trials.append(pattern)
        if len(trials) > len(state["errors"]):
            views, cleans = scene(number)
            sup.left, sup.right = draw_pattern(pattern, sup.size, sup.epsilon)
            errors = []
            for network, clean in zip(networks, cleans, strict=True):
                errors.append(float(Passes.of(network).errors(*sup(*views), clean, seed=noise_seed)))
            state["errors"].append(fmean(errors))
            save_checkpoint(checkpoint, state)
        return float(state["errors"][len(trials) - 1])

    with frozen(*networks), torch.no_grad():
        best = strongest_pattern(error, sup.size)
    sup.left, sup.right = draw_pattern(best, sup.size, sup.epsilon)
    sup.train_step = 0
    entries = {"pattern": best, "predictions": len(trials)}
    finish_sup(sup, entries, networks[0].device, (pairs, indices))
    errors = [result for pattern, result in zip(trials, state["errors"], strict=True) if pattern == best]
    return entries | {"d1_clean": fmean(errors)}


def searched_pairs(count: int) -> list[int]:
    """Return the indices of the pairs to search on, evenly spaced over a dataset of ``count`` pairs.

    Examples:
        >>> searched_pairs(40), searched_pairs(2)
        ([0, 5, 10, 15, 20, 25, 30, 35], [0, 1])
    """
    return evenly_spaced(range(count), SEARCHED_PAIRS)
