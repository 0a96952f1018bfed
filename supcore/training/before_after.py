"""Measure the benefit and the side effects of a defense on held-out pairs, with attacks that it was not trained on."""

import math
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from copy import deepcopy
from dataclasses import dataclass, replace
from typing import Any

import torch
from torch import Tensor

from supcore.attack.attacked_networks import frozen
from supcore.attack.options import DECIDED_ERROR, MULTISTART_STEPS, SEARCHED_PAIRS, STILL_GROWING, SupOptions
from supcore.attack.screening import SearchContext, scale_by_effort
from supcore.attack.search_utils import evenly_spaced
from supcore.attack.stripe.scene_search import WIDE_SEARCHES, strongest_stripes
from supcore.attack.sup.convergence import Continuation, Step
from supcore.attack.sup.reference_pairs import split_pairs
from supcore.data.dataset import StereoDataset
from supcore.data.given_pairs import cropped_pair
from supcore.errors import NoGradientError, NotFiniteError
from supcore.evaluation.disparity_range import range_remedy
from supcore.evaluation.shifted_view_check import MOST_LAGGING, following, following_tilt
from supcore.networks import StereoNetwork
from supcore.networks.spec.advice import option_text
from supcore.perturbation import StereoPerturbation
from supcore.training.attacks import TILE_WIDTH, attack_target, tall_sup, window
from supcore.training.check_budget import (
    CROP_WIDTH,
    FOLLOWED_PAIRS,
    LEAST_EFFORT,
    MOST_WIDTH,
    SELECTING_PAIRS,
    Efforts,
)
from supcore.training.defaults import METHOD
from supcore.training.finetuning import mixed_weights
from supcore.training.pseudo_labels import labeled
from supcore.training.validation import validate
from supcore.utils.runtime.progress import Pace
from supcore.utils.runtime.seeding import derived_seed

EPSILON = 0.02
SHARES = (0.0, 0.25, 0.5)  # fractions of the original weights at which errors are reported
ATTACKED_PAIRS = 20  # the number of training pairs that the attacks use, as in our experiments with `compare`

# Warn if the clean D1 after training exceeds MOST_TIMES_BEFORE * (D1 before training) + MOST_POINTS_MORE.
MOST_TIMES_BEFORE = 1.5
MOST_POINTS_MORE = 1.0
MOST_CHANGED = 10.0  # without ground truth: the largest acceptable D1 (%) against the original clean predictions
LEAST_GAIN = 0.1  # minimum relative reduction of the attacked error

ROWS = {
    "clean": "D1 on clean images",
    "attacked": "D1 under the strongest new attack",
    "lagging": "pixels that do not follow a shifted view",
    "lagging_tilt": "pixels that do not follow a tilted view",
}


@dataclass(frozen=True)
class Errors:
    """The errors of one set of weights on the checked pairs, in percent.

    Attributes:
        clean: D1 on the clean pairs.
        attacked: the highest D1 under a new SUP and under new stripes, at epsilon 0.02.
        lagging: the pixels whose disparity does not follow a shift of the right view; None if it was not measured.
        lagging_tilt: the same for a shift that grows from row to row.
    """

    clean: float
    attacked: float
    lagging: float | None = None
    lagging_tilt: float | None = None


@dataclass(frozen=True)
class DefenseResult:
    """The result of :func:`supcore.defend`. ``print`` shows the errors as a table.

    Attributes:
        method: the name of the fine-tuning method.
        before: the errors of the original weights, with the attributes ``clean`` and ``attacked`` (D1 in percent), and
            ``lagging`` and ``lagging_tilt`` (the percentage of pixels that do not follow a shifted or tilted right
            view). None if no pixel of the checked pairs has a label.
        after: the same for the network's new weights.
        blends: the errors for several fractions of the original weights, including those of ``before`` and ``after``.
        original_share: the fraction of the original weights in the new weights.
        reference: ``ground_truth``, or ``clean`` for the original network's predictions on the clean pairs.
        pairs: the number of checked pairs.
        is_held_out: whether these pairs were excluded from the training.
        warnings: problems of the result, each with a remedy.
    """

    method: str
    before: Errors | None
    after: Errors | None
    blends: Mapping[float, Errors]
    original_share: float
    reference: str
    pairs: int
    is_held_out: bool
    warnings: list[str]

    def __str__(self) -> str:
        noun = "pair" if self.pairs == 1 else "pairs"
        title = f"On {self.pairs} {noun}, {'held out' if self.is_held_out else 'trained on'}"
        if self.before is None or self.after is None:
            return f"{title}: no error can be measured, since no pixel has a label"
        reference = "ground truth" if self.reference == "ground_truth" else "the original network's clean predictions"
        lines = [f"{title}: errors against {reference}", f"{'':50}before   after"]
        for attribute, name in ROWS.items():
            values = getattr(self.before, attribute), getattr(self.after, attribute)
            before, after = ("–" if value is None else f"{value:.1f} %" for value in values)
            lines.append(f"  {name:46}{before:>8}{after:>8}")
        lines.append(f"{'D1 by fraction of original weights':48}   clean  attacked")
        for share, errors in sorted(self.blends.items()):
            name = f"{share:g} (result)" if share == self.original_share else f"{share:g}"
            lines.append(f"  {name:46}{errors.clean:6.1f} %{errors.attacked:8.1f} %")
        lines.append("The result has priority in the attacks, so the other attacked errors may be too low.")
        return "\n".join(lines)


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
        self._original = deepcopy(network.state_dict())
        self._seed = derived_seed(seed, "closing check")
        self._size = size
        self._efforts = efforts
        self._pairs = [cropped_pair(checked[index], size) for index in range(len(checked))]
        self._has_truth = any(pair.disparity.any() for pair in self._pairs)
        if not self._has_truth:
            self._pairs = [labeled(network, pair) for pair in self._pairs]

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
                self._attacked[index] = labeled(network, self._attacked[index])
        self._further_pairs, self._validation = split_pairs(trained) if efforts.further_steps else ([], [])
        for index, pair in enumerate(self._validation):
            if not pair.disparity.any():
                self._validation[index] = labeled(network, pair)

    def after_training(self, share: float, is_held_out: bool, log: Callable[[str], object]) -> DefenseResult:
        """Attack the new weights, the original weights and their blends.

        Args:
            share: the fraction of the original weights in the network's new weights, in [0, 1).
            is_held_out: whether the checked pairs were excluded from the training.
            log: called with a line before each attack.
        """
        efforts = self._efforts
        reference = "ground_truth" if self._has_truth else "clean"
        result = DefenseResult(METHOD, None, None, {}, share, reference, len(self._pairs), is_held_out, [])
        if not any(pair.disparity.any() for pair in self._pairs):
            return replace(result, warnings=self._training_warnings())

        # Attack every blend anew, because a perturbation for other weights would overstate its robustness. The
        # strongest perturbations of the new and the original weights compensate for the shorter attacks on the blends.
        log("Attacking the new weights")
        after, of_new, is_growing = self.converged_errors(log)
        log("Attacking the original weights")
        with self._blended(1.0, share):
            before, of_original = self._errors(efforts.others, [], tests_guessing=True)
        blends = {share: after, 1.0: before}
        for other in SHARES:
            if other not in blends:
                log(f"Attacking the blend with {option_text('original_share', other)}")
                with self._blended(other, share):
                    blends[other], _ = self._errors(efforts.others, [of_new, of_original], tests_guessing=False)

        warnings = [*self._training_warnings(), *self._result_warnings(before, after)]
        if is_growing:
            warnings.append(f"{STILL_GROWING}; test the weights with supcore benchmark")
        if efforts.is_shortened:
            warnings.append(
                "the attacks were shortened, so the attacked error may be far too low; test the weights with "
                "supcore benchmark"
            )
        return replace(result, before=before, after=after, blends=blends, warnings=warnings)

    @contextmanager
    def _blended(self, share: float, present_share: float) -> Iterator[None]:
        """Within the block, the network has this fraction of the original weights."""
        tuned = deepcopy(self._network.state_dict())
        blend: Mapping[str, Any] = self._original
        if share < 1:
            blend = mixed_weights(tuned, self._original, share, present_share=present_share)
        try:
            self._network.load_state_dict(blend)
            yield
        finally:
            self._network.load_state_dict(tuned)

    def _errors(self, effort: float, known: list[Tensor], tests_guessing: bool) -> tuple[Errors, Tensor]:
        """Return the errors of the current weights, and the strongest of the new and the ``known`` 2×3×H×w tiles."""
        network = attack_target(self._network)
        candidates = known if known and effort < LEAST_EFFORT else [*self._attack(network, effort), *known]
        attacked = [self._error_under(network, tiles) for tiles in candidates]
        errors = Errors(validate(network, self._pairs)["d1"], max(attacked))
        if tests_guessing:
            pairs = [self._pairs[index] for index in evenly_spaced(range(len(self._pairs)), FOLLOWED_PAIRS)]
            shifted = following(network, pairs)
            tilted = following_tilt(network, pairs)
            errors = replace(errors, lagging=shifted.get("lagging"), lagging_tilt=tilted.get("lagging"))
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
        errors, tiles = self._errors(self._efforts.result, [], tests_guessing=True)
        if not self._efforts.further_steps or errors.attacked > DECIDED_ERROR:
            return errors, tiles, False

        log("Continuing the attack until its error has stopped growing")
        pace = Pace(60, time.monotonic)

        def report(step: Step) -> None:
            if pace.takes_line():
                log(f"step {step.number} of at most {self._efforts.further_steps}")

        network = attack_target(self._network)
        height, width = self._size
        continuation = Continuation(
            [network],
            StereoPerturbation.from_tiles(tiles[0], tiles[1], self._size, EPSILON),
            self._further_pairs,
            self._validation,
            {},
            seed=self._seed,
            tile_size=(height, min(TILE_WIDTH, width)),
            most_steps=self._efforts.further_steps,
        )
        try:
            continued = continuation.run(report)
        except (NoGradientError, NotFiniteError):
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

    def _training_warnings(self) -> list[str]:
        """Return the warnings about a training that could not learn anything."""
        warnings = []
        weights = self._network.named_parameters()
        if all(name in self._original and weight.equal(self._original[name]) for name, weight in weights):
            warnings.append(
                "no weight has changed, so the network is no more robust; check its loss and the ground truth"
            )
        limit = getattr(self._network.options, "max_disparity", None) or math.inf
        truth = torch.cat([pair.disparity[pair.disparity > 0] for pair in self._pairs])
        beyond = 100 * float((truth >= limit).float().mean())
        if beyond > 50:
            warnings.append(
                f"{beyond:.0f} % of the ground truth is beyond the network's range of {limit:g} px and was excluded "
                f"from training; {range_remedy(self._network)}"
            )
        return warnings

    def _result_warnings(self, before: Errors, after: Errors) -> list[str]:
        """Return the warnings about a harmful or ineffective result."""
        warnings = []
        if after.clean > (MOST_TIMES_BEFORE * before.clean + MOST_POINTS_MORE if self._has_truth else MOST_CHANGED):
            remedy = f"raise {option_text('original_share')}, or lower {option_text('learning_rate')}"
            warnings.append(f"the network got much worse on clean images; {remedy}")
        lags_shift = (after.lagging or 0) > max(MOST_LAGGING, before.lagging or 0)
        lags_tilt = (after.lagging_tilt or 0) > (before.lagging_tilt or 0) + MOST_LAGGING
        if lags_shift or lags_tilt:
            remedy = f"raise {option_text('clean_share')}, or add scenes"
            warnings.append(f"the network now guesses disparities instead of matching the views; {remedy}")
        if after.attacked > (1 - LEAST_GAIN) * before.attacked:
            warnings.append(f"the network is hardly more robust; raise {option_text('steps')}")
        return warnings
