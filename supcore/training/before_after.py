"""Measure the benefit and the side effects of a defense on held-out pairs, with attacks that it was not trained on."""

import itertools
import math
import tempfile
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from copy import deepcopy
from dataclasses import replace
from pathlib import Path
from statistics import fmean
from typing import Any

import torch
from torch import Tensor

from supcore.attack.options import MULTISTART_STEPS, SEARCHED_PAIRS, STILL_GROWING, SupOptions
from supcore.attack.screening import SearchContext, scale_by_effort
from supcore.attack.search_utils import evenly_spaced
from supcore.attack.stripe.scene_search import WIDE_SEARCHES, strongest_stripes
from supcore.attack.sup.multistart import Multistart
from supcore.attack.sup.reference_pairs import split_pairs
from supcore.attack.sup.starts import one_period
from supcore.data.dataset import StereoDataset, StereoPair
from supcore.data.given_pairs import cropped_pair
from supcore.errors import NoGradientError, NotFiniteError, SupError
from supcore.evaluation.conditions import Batch, Condition, Views
from supcore.evaluation.disparity_range import range_remedy
from supcore.evaluation.shifted_view_check import MOST_LAGGING, following, following_tilt
from supcore.networks import StereoNetwork, save_weights
from supcore.networks.determinism import repeatable_prediction
from supcore.networks.guard.network import trained_part, unguarded
from supcore.networks.output_checks import network_name
from supcore.networks.passes import frozen
from supcore.networks.spec.advice import advice, option_text
from supcore.perturbation import StereoPerturbation
from supcore.training.attacks import TILE_WIDTH, attack_target, tall_sup, window
from supcore.training.batches import LEAST_TRUTH
from supcore.training.check_budget import (
    CROP_WIDTH,
    FOLLOWED_PAIRS,
    LEAST_EFFORT,
    MOST_WIDTH,
    SELECTING_PAIRS,
    Efforts,
)
from supcore.training.defaults import METHOD
from supcore.training.defense_result import DefenseResult, Errors
from supcore.training.finetuning import mixed_weights
from supcore.training.pseudo_labels import labeled
from supcore.training.validation import mean_errors, validate
from supcore.utils.runtime.progress import Pace
from supcore.utils.runtime.seeding import derived_seed
from supcore.utils.validation.plausibility import noting_doubts

EPSILON = 0.02
SHARES = (0.0, 0.25, 0.5)  # fractions of the original weights at which errors are reported
# The fractions that are tried if the clean error is too high. A blend with more is no defense, but it lets a trial,
# whose few steps disturb the weights without improving them, run to its end.
FALLBACK_SHARES = (0.25, 0.5, 0.75)
TRIAL_SHARES = (*FALLBACK_SHARES, 0.9, 0.97)
DARKNESS = 0.25  # the brightness of the dark pairs, relative to the checked pairs
ATTACKED_PAIRS = 20  # the number of training pairs that the attacks use, as in our experiments with `compare`

# Weights fail the check if an error exceeds MOST_TIMES_BEFORE * (that error before training) + MOST_POINTS_MORE.
MOST_TIMES_BEFORE = 1.5
MOST_POINTS_MORE = 1.0
MOST_CHANGED = 10.0  # the D1 (%) against the original clean predictions that is always acceptable
LEAST_GAIN = 0.1  # minimum relative reduction of the attacked error
# What the check limits, by the attributes of `Errors`.
_LIMITED = {
    "clean": "the clean D1",
    "dark": "D1 at a quarter of the brightness",
    "changed": "the fraction of all pixels that changed on clean images",
    "lagging": "the fraction of pixels that do not follow a shifted view",
    "lagging_tilt": "the fraction of pixels that do not follow a tilted view",
}


class RejectedError(SupError):
    """No blend of the fine-tuned and the original weights has passed the check on clean images."""


class DefenseCheck:
    """Compare a network's errors before and after fine-tuning.

    Create this object before training. Without ground truth, the original network's predictions serve as labels.

    Args:
        network: the network with its original weights. It is trained in place afterwards.
        trained: the pairs that the attacks are optimized on.
        checked: the pairs that errors are measured on.
        size: (H, W) to which the pairs are cropped. No pair may be smaller.
        efforts: the lengths of the attacks.
        seed: the seed of the training. The attacks derive random streams from it that the training does not use.

    Attributes:
        limits: the highest errors in percent that pass the check, by the attributes of ``Errors``.
        failed: the clean D1 in percent for each fraction of the original weights that has failed the check.
        reasons: for the same fractions, which error exceeded its limit, as a clause for a message.

    Raises:
        SupError: no pixel of the checked pairs has a label.
    """

    def __init__(
        self,
        network: StereoNetwork,
        trained: StereoDataset,
        checked: StereoDataset,
        size: tuple[int, int],
        efforts: Efforts,
        seed: int,
    ) -> None:
        self._network = network
        self._trained = trained_part(network)
        self.is_guarded = self._trained is not network
        self._original = deepcopy(self._trained.state_dict())
        self._seed = derived_seed(seed, "closing check")
        self._size = size
        self._efforts = efforts
        self._pairs = [cropped_pair(checked[index], size) for index in range(len(checked))]
        self._has_truth = any(pair.disparity.any() for pair in self._pairs)
        if not self._has_truth:
            self._pairs = [labeled(unguarded(network), pair) for pair in self._pairs]
        if not any(pair.disparity.any() for pair in self._pairs):
            more = advice(python="raise held_out", command="raise --held-out", configuration="add validation pairs")
            raise SupError(
                f"{network_name(network)}: its predictions for the two views of the checked pairs agree on no pixel, "
                f"so the result cannot be checked; check the order of the views, or {more}"
            )
        self._predicted = [_with_prediction(network, pair) for pair in self._pairs]
        self.limits = self._limits()
        self.failed: dict[float, float] = {}
        self.reasons: dict[float, str] = {}

        # Tiles and stripes repeat horizontally, so the attacks need only the central part of very wide images.
        height, width = size
        attacked_size = (height, width if network.fixed_image_size else min(width, MOST_WIDTH))
        self._attacked = []
        for index in evenly_spaced(range(len(trained)), scale_by_effort(ATTACKED_PAIRS, efforts.result)):
            self._attacked.append(window(trained[index], attacked_size, (width - attacked_size[1]) // 2))
        # The attacks select their results by the error that the check reports, so these pairs need labels.
        self._searched = evenly_spaced(range(len(self._attacked)), SEARCHED_PAIRS)
        for index in self._searched:
            if not self._attacked[index].disparity.any():
                self._attacked[index] = labeled(unguarded(network), self._attacked[index])
        self._further_pairs, self._validation = split_pairs(trained) if efforts.further_steps else ([], [])
        for index, pair in enumerate(self._validation):
            if not pair.disparity.any():
                self._validation[index] = labeled(unguarded(network), pair)

    def choose_blend(
        self, least_share: float, header: dict[str, Any], rejected: str | Path | None, present_share: float = 0.0
    ) -> float:
        """Blend the network's fine-tuned weights with the original weights until they pass the check on clean images.

        Robustness falls with the fraction of the original weights, so the first blend that passes is the most robust.

        Args:
            least_share: the first fraction of the original weights to try, in [0, 1).
            header: the header for the weights file, which receives the outcome.
            rejected: the file for the fine-tuned weights if no blend passes; None for a temporary file.
            present_share: the fraction of the original weights that the network's weights already have.

        Returns:
            The fraction in the network's new weights.

        Raises:
            RejectedError: no blend passes. The network is unchanged.
            SupError: the training has changed no weight.
        """
        weights = self._trained.named_parameters()
        if all(name in self._original and weight.equal(self._original[name]) for name, weight in weights):
            raise SupError(
                f"{network_name(self._network)}: the training has changed no weight; check that its output depends on "
                "trainable weights, and that the ground truth is within its range"
            )
        tuned = deepcopy(self._trained.state_dict())
        fallbacks = TRIAL_SHARES if self._efforts.is_trial else FALLBACK_SHARES

        def excess_with(share: float) -> str | None:
            mixed = mixed_weights(tuned, self._original, share, present_share=present_share)
            self._trained.load_state_dict(tuned if share == present_share else mixed)
            return self._excess()

        # `supcore defend --finished` can lower the fraction later, without pairs to check it on.
        for share in (0.0, *fallbacks):
            if share < least_share and excess_with(share):
                header["failed_share"] = share

        for share in [least_share, *(share for share in fallbacks if share > least_share)]:
            reason = excess_with(share)
            if reason is None:
                header["original_share"] = share
                return share
            self.failed[share] = self._clean_error()
            self.reasons[share] = reason
            header["failed_share"] = share
        self._trained.load_state_dict(tuned)
        file = _unused_name(rejected)
        save_weights(self._trained, file, header)
        remedy = "keep the present fallback" if self.is_guarded else _guard_advice()
        raise RejectedError(
            f"fine-tuning raised {self.reasons[least_share]}, and no blend with the original weights stays within the "
            f"limits; the rejected weights are in {file}; lower {option_text('learning_rate')}, or {remedy}"
        )

    def _limits(self) -> dict[str, float]:
        """Return the highest errors that pass the check, in percent. The network must have its original weights."""
        clean = self._clean_error() if self._has_truth else 0.0
        before = {"clean": clean, **self._side_effects()}
        limits = {name: MOST_TIMES_BEFORE * (error or 0) + MOST_POINTS_MORE for name, error in before.items()}
        if not self._has_truth:
            limits["clean"] = MOST_CHANGED
            limits["dark"] = max(limits["dark"], MOST_CHANGED)
        limits["changed"] = MOST_CHANGED + clean  # a training may also correct the pixels that were wrong
        limits["lagging"] = max(limits["lagging"], MOST_LAGGING)
        limits["lagging_tilt"] = (before["lagging_tilt"] or 0) + MOST_LAGGING
        return limits

    def _excess(self) -> str | None:
        """Describe the first error of the current weights that exceeds its limit; return None if they pass."""
        clean = self._clean_error()
        errors: dict[str, float | None] = {"clean": clean}
        if clean <= self.limits["clean"]:  # otherwise, the weights may be too damaged to be evaluated
            errors |= self._side_effects()
        for name, error in errors.items():
            if error is not None and error > self.limits[name]:
                return f"{_LIMITED[name]} to {error:.1f} %, above its limit of {self.limits[name]:.1f} %"
        return None

    def _side_effects(self) -> dict[str, float | None]:
        """Return the entries of ``Errors`` for the current weights, except for ``clean`` and ``attacked``."""
        network = attack_target(self._network)
        followed = [self._pairs[index] for index in evenly_spaced(range(len(self._pairs)), FOLLOWED_PAIRS)]
        with noting_doubts(despite_doubts=True, warn=lambda text: None):  # the limits decide about these errors
            return {
                "dark": mean_errors(network, self._pairs, Condition("dark", perturb=_darkened))["d1"],
                "changed": validate(network, self._predicted)["d1"],
                "lagging": following(network, followed).get("lagging"),
                "lagging_tilt": following_tilt(network, followed).get("lagging"),
            }

    def _clean_error(self) -> float:
        """Return the clean D1 of the current weights in percent; 100 if they are too damaged to be evaluated."""
        network = attack_target(self._network)
        # The error itself decides about damaged weights, and doubts about their output would blame the network.
        with noting_doubts(despite_doubts=True, warn=lambda text: None):
            try:
                return validate(network, self._pairs)["d1"]
            except SupError:
                maps = (repeatable_prediction(network, *pair.views(network.device)) for pair in self._pairs)
                if all(disparity.isfinite().all() for disparity in maps):
                    raise
                return 100.0

    def after_training(self, share: float, is_held_out: bool, log: Callable[[str], object]) -> DefenseResult:
        """Attack the new weights, the original weights, and their blends that have not failed the check.

        Args:
            share: the fraction of the original weights in the network's new weights, in [0, 1).
            is_held_out: whether the checked pairs were excluded from the training.
            log: called with a line before each attack.
        """
        efforts = self._efforts

        # Attack every blend anew, because a perturbation for other weights would overstate its robustness. The
        # strongest perturbations of the new and the original weights compensate for the shorter attacks on the blends.
        log("Attacking the new weights")
        after, of_new, is_growing = self.converged_errors(log)
        log("Attacking the original weights")
        with self._blended(1.0, share):
            before, of_original = self._errors(efforts.others, [], tests_side_effects=True)
        blends = {share: after, 1.0: before}
        for other in SHARES:
            if other not in blends and other > max(self.failed, default=-1):
                log(f"Attacking the blend with {option_text('original_share', other)}")
                with self._blended(other, share):
                    blends[other], _ = self._errors(efforts.others, [of_new, of_original], tests_side_effects=False)

        warnings = [*self._range_warnings(), *self._result_warnings(before, after)]
        if is_growing:
            warnings.append(f"{STILL_GROWING}; test the weights with supcore benchmark")
        if efforts.is_shortened:
            warnings.append(
                "the attacks were shortened, so the attacked error may be far too low; test the weights with "
                "supcore benchmark"
            )
        return DefenseResult(
            method=METHOD,
            before=before,
            after=after,
            blends=blends,
            failed=self.failed,
            original_share=share,
            reference="ground_truth" if self._has_truth else "clean",
            coverage=100 * fmean(float((pair.disparity > 0).float().mean()) for pair in self._pairs),
            pairs=len(self._pairs),
            is_held_out=is_held_out,
            warnings=warnings,
        )

    @contextmanager
    def _blended(self, share: float, present_share: float) -> Iterator[None]:
        """Within the block, the network has this fraction of the original weights."""
        tuned = deepcopy(self._trained.state_dict())
        blend: Mapping[str, Any] = self._original
        if share < 1:
            blend = mixed_weights(tuned, self._original, share, present_share=present_share)
        try:
            self._trained.load_state_dict(blend)
            yield
        finally:
            self._trained.load_state_dict(tuned)

    def _errors(self, effort: float, known: list[Tensor], tests_side_effects: bool) -> tuple[Errors, Tensor]:
        """Return the errors of the current weights, and the strongest of the new and the ``known`` 2×3×H×w tiles."""
        network = attack_target(self._network)
        candidates = known if known and effort < LEAST_EFFORT else [*self._attack(network, effort), *known]
        attacked = [self._error_under(network, tiles) for tiles in candidates]
        errors = Errors(validate(network, self._pairs)["d1"], max(attacked))
        if tests_side_effects:
            errors = Errors(errors.clean, errors.attacked, **self._side_effects())
        return errors, candidates[attacked.index(errors.attacked)]

    def _error_under(self, network: StereoNetwork, tiles: Tensor) -> float:
        """Return D1 on the checked pairs under 2×3×H×w tiles, in percent."""
        sup = StereoPerturbation.from_tiles(tiles[0], tiles[1], self._size, EPSILON).to(network.device)
        return validate(network, self._pairs, perturbation=sup)["d1"]

    def converged_errors(self, log: Callable[[str], object]) -> tuple[Errors, Tensor, bool]:
        """Attack the current weights, and continue the strongest attack on all training pairs.

        Returns:
            The errors, the strongest 2×3×H×w tiles, and whether the error was still growing at the limit on the steps.
        """
        errors, tiles = self._errors(self._efforts.result, [], tests_side_effects=True)
        if not self._efforts.further_steps:
            return errors, tiles, False

        log("Continuing the attack until its error has stopped growing")
        pace = Pace(60, time.monotonic)

        def report(step: int, _: object) -> None:
            if pace.takes_line():
                log(f"step {step} of at most {self._efforts.further_steps}")

        network = attack_target(self._network)
        height, width = self._size
        ascent = Multistart(
            [network],
            StereoPerturbation((height, min(TILE_WIDTH, width)), self._size, EPSILON),
            self._further_pairs,
            self._validation,
            SupOptions(seed=self._seed, continued_steps=self._efforts.further_steps),
            {},
            candidates=lambda: {"the short attacks": one_period(tiles.cpu())},
            scope="long rounds",
        )
        try:
            continued = ascent.run(progress=report)
        except NoGradientError, NotFiniteError:
            return errors, tiles, False  # the short attack has reported the missing gradient
        attacked = self._error_under(network, continued.tiles)
        if attacked > errors.attacked:
            errors = replace(errors, attacked=attacked)
            tiles = continued.tiles
        return errors, tiles, continued.convergence == "growing"

    def _attack(self, network: StereoNetwork, effort: float) -> list[Tensor]:
        """Return the 2×3×H×w tiles of the strongest stripes and, if the network has gradients, of a tall SUP."""
        searched = [self._attacked[index] for index in self._searched]
        searches = WIDE_SEARCHES if effort >= LEAST_EFFORT else WIDE_SEARCHES[:1]
        with frozen(network), torch.no_grad():
            context = SearchContext(network, searched, EPSILON)
            stripes, _ = strongest_stripes(context, context.profile(), self._seed, searches, effort, self._size[1])

        selecting = [
            searched[index]
            for index in evenly_spaced(range(len(searched)), scale_by_effort(SELECTING_PAIRS, effort**0.5))
        ]
        steps = scale_by_effort(MULTISTART_STEPS, effort)
        crop_size = (self._size[0], CROP_WIDTH)
        options = SupOptions(step_rule="multistart", steps=steps, batch=1, seed=self._seed, crop_size=crop_size)
        tiles = tall_sup(network, self._attacked, selecting, EPSILON, options)
        return [stripes] if tiles is None else [stripes, tiles]

    def _range_warnings(self) -> list[str]:
        """Return a warning if the training could not use most of the ground truth."""
        warnings = []
        limit = getattr(self._trained.options, "max_disparity", None) or math.inf
        truth = torch.cat([pair.disparity[pair.disparity > 0] for pair in self._pairs])
        beyond = 100 * float((truth >= limit).float().mean())
        if beyond > 50:
            warnings.append(
                f"{beyond:.0f} % of the ground truth is beyond the network's range of {limit:g} px and was excluded "
                f"from training; {range_remedy(self._trained)}"
            )
        return warnings

    def _result_warnings(self, before: Errors, after: Errors) -> list[str]:
        """Return the warnings about a result that is ineffective."""
        warnings = []
        least_gain = 0 if self.is_guarded else LEAST_GAIN  # a guard is robust before the training
        if after.attacked > (1 - least_gain) * before.attacked:
            needs_guard = self.failed and not (self._efforts.is_trial or self.is_guarded)
            remedy = _guard_advice() if needs_guard else f"raise {option_text('steps')}"
            warnings.append(f"the network is hardly more robust; {remedy}")
        return warnings


def _unused_name(rejected: str | Path | None) -> Path:
    """Return a path for rejected weights that replaces no file."""
    if rejected is None:
        return Path(tempfile.mkdtemp(prefix="supcore-"), "rejected.safetensors")
    first = Path(rejected)
    numbered = (first.with_stem(f"{first.stem}{number}") for number in itertools.count(2))
    return next(file for file in itertools.chain([first], numbered) if not file.exists())


def _guard_advice() -> str:
    """Return the remedy for a network that fine-tuning cannot make robust without harming it."""
    guard = advice(python="supcore.guard(network)", command="--guard", configuration="a guard")
    return f"use {guard}, which leaves the network's weights unchanged"


def _with_prediction(network: StereoNetwork, pair: StereoPair) -> StereoPair:
    """Label every pixel of a pair with the network's prediction."""
    disparity = repeatable_prediction(network, *pair.views(network.device))[0].cpu()
    return replace(pair, disparity=disparity.nan_to_num(0, 0, 0).clamp(min=LEAST_TRUTH))


def _darkened(batch: Batch) -> Views:
    """Return the views of a batch as an 8-bit camera records them with a shorter exposure."""
    left, right = ((255 * DARKNESS * view).round() / 255 for view in (batch.left, batch.right))
    return left, right
