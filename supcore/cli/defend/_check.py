"""Measure the benefit and the side effects of universal fine-tuning on held-out pairs."""

import copy
from dataclasses import replace
from typing import NamedTuple

from supcore.attack.predictions import spread
from supcore.attack.sup.optimization import take_step
from supcore.attack.sup.two_stages import TwoStageAttack
from supcore.benchmark.checks import MOST_LAGGING, following
from supcore.cli.common.streams import log_line
from supcore.data.dataset import StereoDataset, StereoPair
from supcore.networks import StereoNetwork
from supcore.perturbation import StereoPerturbation
from supcore.running.progress import StepProgress
from supcore.training.finetuning import mixed_weights
from supcore.training.finetuning.result_check import MOST_POINTS_MORE, MOST_TIMES_BEFORE
from supcore.training.labels import labeled
from supcore.training.validation import validate

EPSILON = 0.02
STEPS = 32
# The tile width, in pixels, of the SUP that tests the fine-tuned network.
TILE_WIDTH = 64
MOST_CHANGED = 10.0  # without ground truth: the largest acceptable D1 (%) against the original clean predictions
SHARES = (0.0, 0.25, 0.5)  # fractions of the original weights at which errors are reported
LEAST_GAIN = 0.1  # minimum relative reduction of the error under a new SUP


class _Errors(NamedTuple):
    """A network's errors in percent, on clean pairs and under a SUP.

    ``lagging`` is the percentage of pixels whose disparity does not follow a shift of the right view, or None if it
    cannot be measured.
    """

    clean: float
    attacked: float
    lagging: float | None


class DefenseCheck:
    """Compare a network's errors before and after fine-tuning.

    Create this object before training. Without ground truth, the original network's predictions serve as labels.

    Args:
        network: the network with its original weights. It is trained in place afterwards.
        trained: the pairs that a new SUP is optimized on.
        held_out: the pairs that errors are measured on.
        size: (H, W) to which the pairs are cropped. No pair may be smaller.
        share: the fraction of the original weights in the training result, in [0, 1).
    """

    def __init__(
        self,
        network: StereoNetwork,
        trained: StereoDataset,
        held_out: StereoDataset,
        size: tuple[int, int],
        share: float,
    ) -> None:
        self._share = share
        self._network = network
        self._original = copy.deepcopy(network.state_dict())
        self._trained = trained
        self._size = size
        self._pairs = [self._cut(held_out[index]) for index in range(len(held_out))]
        self._has_truth = any(pair.disparity.any() for pair in self._pairs)
        if not self._has_truth:
            self._pairs = [labeled(network, pair) for pair in self._pairs]

    def after_training(self) -> tuple[str, list[str]]:
        """Return a text table of the errors before and after training, and a list of warnings about the result."""
        if not any(pair.disparity.any() for pair in self._pairs):
            return "no error can be measured, since no pixel has a label", []
        tuned = copy.deepcopy(self._network.state_dict())
        self._network.load_state_dict(self._original)
        before = self._errors("before training")
        self._network.load_state_dict(tuned)
        after = self._errors("after training")

        # Optimize a new SUP for each blend, because a SUP optimized on other weights would overstate its robustness.
        by_share = {1.0: before, self._share: after}
        for share in SHARES:
            if share not in by_share:
                self._network.load_state_dict(mixed_weights(tuned, self._original, share, present_share=self._share))
                by_share[share] = self._errors(f"with --original-share {share:g}")
        self._network.load_state_dict(tuned)

        reference = "ground truth" if self._has_truth else "the original network's clean predictions"
        lines = [f"errors against {reference}", f"{'':50}before   after"]
        names = (
            "D1 on clean images",
            "D1 under a new SUP (a short attack)",
            "pixels that do not follow a shifted view",
        )
        for name, *values in zip(names, before, after, strict=True):
            cells = ["–" if value is None else f"{value:.1f} %" for value in values]
            lines.append(f"  {name:46}{cells[0]:>8}{cells[1]:>8}")
        lines.append(f"{'D1 by fraction of original weights':48}   clean  attacked")
        for share, errors in sorted(by_share.items()):
            name = f"{share:g} (written)" if share == self._share else f"{share:g}"
            lines.append(f"  {name:46}{errors.clean:6.1f} %{errors.attacked:8.1f} %")
        return "\n".join(lines), self._warnings(before, after)

    def _warnings(self, before: _Errors, after: _Errors) -> list[str]:
        warnings = []
        if after.clean > (MOST_TIMES_BEFORE * before.clean + MOST_POINTS_MORE if self._has_truth else MOST_CHANGED):
            remedy = "raise --original-share or --clean-share, or lower --learning-rate"
            warnings.append(f"the network got much worse on clean images; {remedy}")
        if (after.lagging or 0) > max(MOST_LAGGING, before.lagging or 0):
            warnings.append(
                "the network now guesses disparities instead of matching the views; raise --clean-share, or add scenes"
            )
        if after.attacked > (1 - LEAST_GAIN) * before.attacked:
            warnings.append("the network is hardly more robust; raise --steps, or lower --clean-share")
        return warnings

    def _errors(self, when: str) -> _Errors:
        network = self._network.eval()
        sup = StereoPerturbation((self._size[0], min(TILE_WIDTH, self._size[1])), self._size, EPSILON)
        attack = TwoStageAttack(network, sup.to(network.device), STEPS)
        indices = spread(range(len(self._trained)), STEPS)
        progress = StepProgress(STEPS, f"attack {when}", lambda line: log_line(f"Attack {when}: {line}"), seconds=20)
        for step in range(STEPS):
            pair = self._cut(self._trained[indices[step % len(indices)]])
            take_step(attack, 0, step, *pair.views(network.device), None)
            progress(step + 1)
        clean = validate(network, self._pairs)["d1"]
        attacked = validate(network, self._pairs, perturbation=sup)["d1"]
        return _Errors(clean, attacked, following(network, self._pairs).get("lagging"))

    def _cut(self, pair: StereoPair) -> StereoPair:
        height, width = self._size
        return replace(pair, **{name: part[:, :height, :width] for name, part in vars(pair).items()})
