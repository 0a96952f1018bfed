"""Search for the strongest stripes on a dataset, with checkpoints from which an interrupted search resumes."""

from collections.abc import Callable, Mapping, Sequence, Sized
from dataclasses import asdict, dataclass
from functools import cache, partial
from pathlib import Path
from statistics import fmean
from typing import Any

import torch
from torch import Tensor

from supcore.attack.crops import RandomCrops, usable_crop_size
from supcore.attack.options import SEARCHED_PAIRS, Goal
from supcore.attack.search_utils import evenly_spaced
from supcore.attack.stripe.plain_stripes import draw_pattern, strongest_pattern
from supcore.attack.stripe.scene_search import SEARCHES, WIDE_SEARCHES, ResumableScenes, strongest_stripes
from supcore.attack.stripe.stripe_patterns import Attempt, strongest
from supcore.attack.stripe.stripe_search import StripeSearch, try_patterns
from supcore.attack.stripe.stripes import Stripes
from supcore.attack.sup.seen_pairs import finish_sup
from supcore.data.dataset import StereoDataset
from supcore.errors import SupError
from supcore.evaluation.predictions import judge_matcher
from supcore.metrics import d1_error, target_success
from supcore.networks import StereoNetwork
from supcore.networks.determinism import doubt_repetition
from supcore.networks.passes import Passes, frozen
from supcore.networks.spec.bare_modules import check_network
from supcore.perturbation import StereoPerturbation
from supcore.utils.runtime.resume import load_checkpoint, network_identity, save_checkpoint
from supcore.utils.runtime.seeding import derived_seed, torch_generator
from supcore.utils.runtime.stage_versions import versions_of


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
    """Search for the strongest stripe pattern, and write it into ``perturbation``.

    A run that resumes from ``checkpoint`` produces exactly the same result as an uninterrupted run. The caller must
    delete the checkpoint.

    Args:
        networks: the network to attack, or several to attack together. They need no gradients.
        perturbation: updated in place with the stripes.
        pairs: the dataset. The search uses eight evenly spaced pairs.
        predictions: the budget of predictions. The last pattern is always completed, which may slightly exceed it.
        seed: the seed of the crops, and of the patterns that follow the fixed list.
        checkpoint: the file from which an interrupted search resumes.
        identity: additional values, such as the code version, that must match for a checkpoint to be resumed.
        progress: called after every pattern with the number of predictions so far, and a note if it is the strongest.
        crop_size: (h, w) of one random crop per pair, shared by all patterns. None uses whole pairs.

    Raises:
        SupError: there are no pairs.
    """
    crop_size = usable_crop_size(crop_size, networks)
    job = _begin_search(networks, perturbation, pairs, seed, crop_size, identity)
    state = load_checkpoint(checkpoint, job)
    attempts = [] if state is None else [_attempt(values) for values in state["attempts"]]

    chosen = searched_pairs(len(pairs))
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
    finish_sup(perturbation, stripes_header(search), (pairs, chosen))
    return search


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
    job = _begin_search(networks, sup, pairs, seed, None, identity)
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
    finish_sup(sup, entries, (pairs, searched_pairs(len(pairs))))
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
) -> dict[str, Any]:
    """Check the pairs and the networks, and return the description of the job for its checkpoint."""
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


@dataclass(frozen=True)
class PlainStripeSearch:
    """Finds the single-wave stripe pattern that changes the most disparities, with few predictions.

    :func:`~supcore.attack.stripe.plain_stripes.strongest_pattern` decides which patterns are tried on which pairs.

    Attributes:
        networks: the attacked networks, whose errors are averaged. They need no gradients.
        perturbation: provides the size and the epsilon of the stripes. Its tiles do not change.
        pairs: the training pairs.
        indices: the pairs to search on. Five are used. If there are fewer, they are reused with other crops.
        seed: the seed of the crops, and of the random numbers that the networks draw.
        crop_size: (h, w) of the random crops in pixels; None uses whole pairs.
        goal: if given, the search maximizes the percentage of pixels that reach this goal instead.
    """

    networks: Sequence[StereoNetwork]
    perturbation: StereoPerturbation
    pairs: StereoDataset
    indices: Sequence[int]
    seed: int = 0
    crop_size: tuple[int, int] | None = None
    goal: Goal | None = None

    def run(self, errors: list[float], save: Callable[[], None]) -> tuple[dict[str, Any], float]:
        """Return the strongest pattern, and its mean error against the clean predictions in percent.

        Args:
            errors: the results of an interrupted search, which are not measured again. New results are appended.
            save: called after each new result.
        """
        views = cache(self._views)
        trials: list[Mapping[str, Any]] = []

        def error(pattern: Mapping[str, Any], number: int) -> float:
            trials.append(pattern)
            if len(trials) > len(errors):
                errors.append(self._error(pattern, *views(number)))
                save()
            return errors[len(trials) - 1]

        with frozen(*self.networks), torch.no_grad():
            best = strongest_pattern(error, self.perturbation.size)
        return best, fmean(result for pattern, result in zip(trials, errors, strict=True) if pattern == best)

    def run_with_checkpoint(
        self, checkpoint: str | Path, identity: Mapping[str, Any] | None = None
    ) -> tuple[dict[str, Any], float, int]:
        """Like :meth:`run`, but also returns the number of trials. :func:`search_stripes` documents the arguments."""
        job = _begin_search(self.networks, self.perturbation, self.pairs, self.seed, self.crop_size, identity)
        job["plain"] = list(self.indices)
        state = load_checkpoint(checkpoint, job) or {"job": job, "errors": []}
        pattern, error = self.run(state["errors"], partial(save_checkpoint, checkpoint, state))
        return pattern, error, len(state["errors"])

    def _views(self, number: int) -> tuple[Tensor, Tensor, list[Tensor]]:
        """Return the cropped views of a pair, 1×3×h×w, and each network's clean prediction, 1×1×h×w."""
        left, right = self.pairs[self.indices[number % len(self.indices)]].views(self.networks[0].device)
        crop_size = usable_crop_size(self.crop_size, self.networks)
        if crop_size is not None:
            generator = torch_generator(self.seed, "stripes", number)
            crop = RandomCrops(left.shape, crop_size, self.perturbation.size, generator)
            left = crop(left)
            right = crop(right)
        return left, right, [predict(network, self.seed, left, right) for network in self.networks]

    def _error(self, pattern: Mapping[str, Any], left: Tensor, right: Tensor, cleans: Sequence[Tensor]) -> float:
        sup = self.perturbation
        left_tile, right_tile = draw_pattern(pattern, sup.size, sup.epsilon).to(left.device)
        striped = StereoPerturbation.from_tiles(left_tile, right_tile, sup.image_size, sup.epsilon)(left, right)
        errors = []
        for network, clean in zip(self.networks, cleans, strict=True):
            reference, metric = (clean, d1_error) if self.goal is None else (self.goal.disparity(clean), target_success)
            errors.append(float(Passes.of(network).errors(*striped, reference, [metric], seed=_seed_of(self.seed))))
        return fmean(errors)


def predict(network: StereoNetwork, seed: int, left: Tensor, right: Tensor) -> Tensor:
    """Predict the disparity of a pair, 1×1×H×W in pixels.

    A stochastic network receives the same random numbers for every pattern, so that only the stripes differ.
    """
    return Passes.of(network).predict(left, right, torch.Generator().manual_seed(_seed_of(seed)))


def _seed_of(seed: int) -> int:
    return derived_seed(seed, "predictions under stripes")


def stripes_header(search: StripeSearch) -> dict[str, Any]:
    """Return the header entries of a stripe SUP: the wave parameters, and the numbers of patterns and predictions."""
    waves = [asdict(wave) for wave in search.best.waves]
    return {"stripes": waves, "patterns": len(search.attempts), "predictions": search.predictions}


def stripes_history(search: StripeSearch) -> list[dict[str, float]]:
    """Return the history of a stripe search, with one row per pattern.

    ``step`` is the number of predictions so far, and ``d1_clean`` the error of the strongest pattern in percent.
    """
    rows = []
    predictions = 0
    for number, attempt in enumerate(search.attempts, start=1):
        predictions += len(attempt.errors)
        rows.append({"step": predictions, "d1_clean": strongest(search.attempts[:number]).d1})
    return rows


def searched_pairs(count: int) -> list[int]:
    """Return the indices of the pairs to search on, evenly spaced over a dataset of ``count`` pairs.

    Examples:
        >>> searched_pairs(40), searched_pairs(2)
        ([0, 5, 10, 15, 20, 25, 30, 35], [0, 1])
    """
    return evenly_spaced(range(count), SEARCHED_PAIRS)


def _values(attempt: Attempt) -> dict[str, Any]:
    """Serialize an attempt to lists of numbers, for a checkpoint."""
    waves = [list(vars(wave).values()) for wave in attempt.waves]
    return {"waves": waves, "errors": list(attempt.errors)}


def _attempt(values: Mapping[str, Any]) -> Attempt:
    """Restore an attempt from the output of :func:`_values`."""
    waves = tuple(Stripes(*wave) for wave in values["waves"])
    return Attempt(waves, tuple(values["errors"]))
