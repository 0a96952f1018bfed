"""Make a SUP of stripes on a data set, so that an interrupted search can go on."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import asdict
from functools import partial
from pathlib import Path
from typing import Any

from torch import Tensor

from supcore.attack.attacked_networks import frozen
from supcore.attack.crops import RandomCrops, usable_crop_size
from supcore.attack.options import SEARCHED_PAIRS
from supcore.attack.predictions import seeded_prediction, spread
from supcore.attack.stripe.stripe_patterns import Attempt, strongest
from supcore.attack.stripe.stripe_search import StripeSearch, try_patterns
from supcore.attack.stripe.stripes import Stripes
from supcore.data.dataset import StereoDataset
from supcore.errors import SupError
from supcore.evaluation.predictions import judge_matcher
from supcore.networks import StereoNetwork
from supcore.networks.repetition import doubt_repetition
from supcore.perturbation import StereoPerturbation
from supcore.running.resume import load_checkpoint, network_identity, save_checkpoint
from supcore.running.seeding import derived_seed, torch_generator
from supcore.running.stage_versions import versions_of


def search_stripes(
    networks: Sequence[StereoNetwork],
    perturbation: StereoPerturbation,
    pairs: StereoDataset,
    predictions: int,
    seed: int = 0,
    *,
    checkpoint: str | Path,
    identity: Mapping[str, Any] | None = None,
    progress: Callable[[int, str], None] | None = None,
    crop_size: tuple[int, int] | None = None,
) -> StripeSearch:
    """Search for the strongest pattern of stripes, and put it into ``perturbation``.

    A run that resumes from ``checkpoint`` gives the same bytes as one without interruption. The caller deletes the
    checkpoint.

    Args:
        networks: the network to attack, or several to attack together. They need no gradients.
        perturbation: gets the stripes.
        pairs: the search takes eight of them, spread evenly over all.
        predictions: the number of predictions that the search may take. It finishes the last pattern, which may take a
            few more.
        seed: the seed of the crops, and of the patterns that follow the fixed list.
        checkpoint: file for unfinished work.
        identity: plain values that the result also depends on, such as the version of the code.
        progress: called after every pattern with the number of predictions so far, and a note if it is the strongest.
        crop_size: (h, w): search on one random crop of each pair, the same for all patterns. None takes whole pairs.

    Raises:
        SupError: there are no pairs.
    """
    if not len(pairs):
        raise SupError("no training pairs for the SUP; choose another split in sups.training")
    chosen = searched_pairs(len(pairs))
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
    crop_size = usable_crop_size(crop_size, networks)
    if crop_size is not None:
        job["crop_size"] = list(crop_size)
    state = load_checkpoint(checkpoint, job)
    attempts = [] if state is None else [_attempt(values) for values in state["attempts"]]

    for network in networks:
        judge_matcher(network, pairs)
        doubt_repetition(network, *pairs[0].views(network.device))
    with frozen(*networks):
        images = []
        for index in chosen:
            left, right = pairs[index].views(networks[0].device)
            if crop_size is not None:
                crop = RandomCrops(left.shape, crop_size, perturbation.size, torch_generator(seed, "crop", index))
                left = crop(left)
                right = crop(right)
            images.append((left, right))
        predicts = [partial(predict, network, seed) for network in networks]
        search = StripeSearch(predicts, perturbation, images, seed, attempts)
        for attempt in try_patterns(search, predictions):
            save_checkpoint(checkpoint, {"job": job, "attempts": [_values(each) for each in search.attempts]})
            if progress:
                note = f"D1 vs clean prediction {attempt.d1:.1f} %" if attempt is search.best else ""
                progress(min(search.predictions, predictions), note)
    return search


def predict(network: StereoNetwork, seed: int, left: Tensor, right: Tensor) -> Tensor:
    """The disparity of a pair, 1×1×H×W in pixels.

    A network that draws random numbers gets the same ones for every pattern, so that only the stripes matter.
    """
    return seeded_prediction(network, derived_seed(seed, "predictions under stripes"), left, right)


def stripes_header(search: StripeSearch) -> dict[str, Any]:
    """What the file of a SUP says about its stripes: the numbers of each wave, and what the search took."""
    waves = [asdict(wave) for wave in search.best.waves]
    return {"stripes": waves, "patterns": len(search.attempts), "predictions": search.predictions}


def stripes_history(search: StripeSearch) -> list[dict[str, float]]:
    """The rows of a SUP's history, one after each pattern.

    ``step`` is the number of predictions so far, and ``d1_clean`` the error of the strongest pattern in percent.
    """
    rows = []
    predictions = 0
    for number, attempt in enumerate(search.attempts, start=1):
        predictions += len(attempt.errors)
        rows.append({"step": predictions, "d1_clean": strongest(search.attempts[:number]).d1})
    return rows


def searched_pairs(count: int) -> list[int]:
    """Indices of the pairs to search on, spread evenly over a data set of ``count`` pairs.

    Examples:
        >>> searched_pairs(40), searched_pairs(2)
        ([0, 5, 10, 15, 20, 25, 30, 35], [0, 1])
    """
    return spread(range(count), SEARCHED_PAIRS)


def _values(attempt: Attempt) -> dict[str, Any]:
    """An attempt as plain values, for a checkpoint."""
    waves = [list(vars(wave).values()) for wave in attempt.waves]
    return {"waves": waves, "errors": list(attempt.errors)}


def _attempt(values: Mapping[str, Any]) -> Attempt:
    """The attempt whose plain values are in a checkpoint."""
    waves = tuple(Stripes(*wave) for wave in values["waves"])
    return Attempt(waves, tuple(values["errors"]))
