"""The benchmark's attack: find stripes on a square tile, then optimize every row of a tall tile independently."""

from collections.abc import Sequence

import torch
from torch import Tensor

from supcore.attack.options import Goal
from supcore.attack.sup.step_rules import Rule, SpectralRule, emphasize_waves
from supcore.attack.sup.universal import UniversalAttack
from supcore.metrics import valid_pixels
from supcore.networks import StereoNetwork
from supcore.networks.base import StereoOutput
from supcore.perturbation import StereoPerturbation

FIRST_SHARE = 0.25  # the fraction of the steps spent in the first stage
SECOND_MOMENTUM = 0.7
LONGEST_STEP = 2.0  # root mean square of the first step of the second stage, in units of epsilon
_THRESHOLD = 3.0  # the error threshold of D1, in px


class TwoStageAttack(UniversalAttack):
    """The optimizer ``two_stage``. Use it with a tile as tall as the images.

    1. The first quarter of the steps uses ``spectral`` on a square that is repeated vertically to fill the tile, so
       that all image rows contribute to finding the stripes that mislead the network.
    2. The remaining steps maximize :func:`smooth_d1` on the whole tile, with a decreasing step size. Each image row
       thus receives a pattern that suits its typical disparity and texture.

    Args:
        network: as for :class:`~supcore.attack.UniversalAttack`.
        perturbation: updated in place. If its tiles are not zero, the first stage is skipped.
        steps: the number of steps of both stages together.
        generator: as for :class:`~supcore.attack.UniversalAttack`.
        momentum: the momentum of the first stage.
        goal: the target disparity of a targeted attack.
        crop_size: (h, w) in pixels; a crop is at least as tall as the tile.

    Attributes:
        finished_steps: the number of steps so far.

    Examples:
        >>> from supcore.networks import build_network
        >>> network = build_network("psmnet", base_channels=4, pooling_sizes=(8, 4, 2, 1), max_disparity=16)
        >>> sup = StereoPerturbation(size=(32, 16), image_size=(32, 64), epsilon=0.02)
        >>> attack = TwoStageAttack(network, sup, steps=4)
        >>> left, right = torch.rand(2, 1, 3, 32, 64)
        >>> loss = attack.step(left, right)
        >>> sup.left[:, :16].equal(sup.left[:, 16:])
        True
    """

    def __init__(
        self,
        network: StereoNetwork | Sequence[StereoNetwork],
        perturbation: StereoPerturbation,
        steps: int,
        generator: torch.Generator | None = None,
        momentum: float | None = None,
        goal: Goal | None = None,
        crop_size: tuple[int, int] | None = None,
    ) -> None:
        super().__init__(network, perturbation, None, generator, "spectral", momentum, goal, crop_size)
        has_start = bool(perturbation.left.any() or perturbation.right.any())
        self.steps = steps
        self.first_steps = 0 if has_start else max(1, round(FIRST_SHARE * steps))
        self.finished_steps = 0

    def step(
        self, left: Tensor, right: Tensor, target: Tensor | None = None, *, clean: Sequence[Tensor] | None = None
    ) -> Tensor:
        """Take the next step, see :meth:`supcore.attack.UniversalAttack.step`. The two stages use different losses."""
        if self.finished_steps >= self.steps:
            raise ValueError(
                f"the attack has already completed its {self.steps} steps; create an attack with more steps"
            )
        if self.finished_steps == self.first_steps:
            self.velocity = torch.zeros_like(self.velocity)
        if not self._is_in_first_stage:
            self.momentum = SECOND_MOMENTUM
        loss = super().step(left, right, target, clean=clean)
        self.finished_steps += 1
        return loss

    @property
    def _is_in_first_stage(self) -> bool:
        return self.finished_steps < self.first_steps

    def _rule_of_next_step(self) -> Rule:
        sup = self.perturbation
        if self._is_in_first_stage:
            return _RepeatedSquareRule(self.alpha, sup.epsilon, sup.size)
        share_left = (self.steps - self.finished_steps) / (self.steps - self.first_steps)
        return _RefiningRule(LONGEST_STEP * sup.epsilon * share_left, sup.epsilon, sup.size)

    def _loss(self, network: StereoNetwork, output: StereoOutput, target: Tensor) -> Tensor:
        if self._is_in_first_stage:
            return super()._loss(network, output, target)
        return smooth_d1(output, target)


class _RepeatedSquareRule(SpectralRule):
    """Applies ``spectral`` to the top square of a tall tile, and repeats the square vertically to fill the tile."""

    @property
    def _on_square(self) -> SpectralRule:
        height, width = self.tile_size
        return SpectralRule(self.alpha, self.epsilon, (min(height, width), width))

    def direction(self, gradients: Sequence[Tensor]) -> Tensor:
        return repeated_down(self._on_square.direction(gradients), self.tile_size[0])

    def next_tiles(self, tiles: Tensor, velocity: Tensor) -> Tensor:
        rows = slice(self._on_square.tile_size[0])
        square = self._on_square.next_tiles(tiles[:, :, rows], velocity[:, :, rows])
        return repeated_down(square, self.tile_size[0])


class _RefiningRule(SpectralRule):
    """Moves the tiles along the velocity, with its dominant frequencies emphasized, by a root mean square of alpha."""

    def next_tiles(self, tiles: Tensor, velocity: Tensor) -> Tensor:
        change = emphasize_waves(velocity)
        root_mean_square = change.square().mean().sqrt().clamp(min=torch.finfo(change.dtype).tiny)
        return tiles + self.alpha * change / root_mean_square


def repeated_down(tiles: Tensor, height: int) -> Tensor:
    """Repeat 2×3×h×w tiles vertically, and crop them to 2×3×height×w."""
    repeats = -(-height // tiles.shape[2])
    return tiles.repeat(1, 1, repeats, 1)[:, :, :height]


def smooth_d1(output: StereoOutput, reference: Tensor, softness: float = 1.0) -> Tensor:
    """Compute a differentiable D1: the fraction of pixels with an error above 3 px, using a sigmoid as the threshold.

    Errors in both directions are included. The gradient vanishes at pixels that are already clearly wrong.

    Args:
        output: the output of a network.
        reference: N×1×H×W, pixels. Pixels without a positive reference are ignored.
        softness: the width of the sigmoid in pixels.

    Examples:
        >>> output = StereoOutput(torch.tensor([13.0, 90.0, 5.0]))
        >>> round(float(smooth_d1(output, torch.tensor([10.0, 10.0, 0.0]))), 3)
        0.75
    """
    valid = valid_pixels(reference)

    def is_wrong(disparity: Tensor) -> Tensor:
        error = torch.where(valid, disparity - reference, 0).abs()
        return torch.sigmoid((error - _THRESHOLD) / softness)

    return (output.smooth_error(is_wrong) * valid).sum() / valid.sum().clamp(min=1)
