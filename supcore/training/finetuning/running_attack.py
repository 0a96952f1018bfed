"""An attack that takes one step before every training step, so that the network never trains on an outdated one.

Against fixed SUPs, a small network mainly learns to recognize these SUPs. Here, a few tiles keep climbing the error of
the current weights, and each crop's perturbation then takes one more step of its own, which no network can memorize.
"""

from collections.abc import Sequence
from typing import Any

import torch
import torch.distributed as dist
from torch import Tensor

from supcore.attack.sup.error_ascent import MOMENTUM, change_along, direction_of, smooth_errors
from supcore.attack.sup.starts import FARTHER, NEARER
from supcore.networks.passes import Passes
from supcore.utils.runtime.device import upload
from supcore.utils.runtime.seeding import torch_generator

WIDTHS = (64, 48, 80, 64, 96)  # px, of successive tiles; the periods in a tile divide its width
SIDES = (NEARER, FARTHER, NEARER, FARTHER)  # the sign of the errors that each of the running tiles seeks
LIFETIME = 300  # training steps; a tile then starts again, because it would stay with one kind of pattern
# In units of epsilon.
FIRST_AMPLITUDE = 0.3
TILE_STEP = 0.25
CROP_STEP = 0.2  # larger values lower the worst error, but the network then ignores more of the faint texture


class RunningAttack:
    """The running tiles, in units of epsilon. With several processes, each has the same tiles.

    Args:
        height: the height of the tiles in pixels.
        seed: the seed of their initializations.
        state: the result of :meth:`state`, to restore the attack from a checkpoint.
    """

    def __init__(self, height: int, seed: int, state: dict[str, Any] | None = None) -> None:
        self._height = height
        self._seed = seed
        self.tiles: list[Tensor] = state["tiles"] if state else [self._new(0, index) for index in range(len(SIDES))]
        self._velocities: list[Tensor] = state["velocities"] if state else list(map(torch.zeros_like, self.tiles))

    def state(self) -> dict[str, Any]:
        """Return the 2×3×H×w tiles and their velocities."""
        return {"tiles": [tiles.detach() for tiles in self.tiles], "velocities": self._velocities}

    def begin_step(self, step: int) -> None:
        """Replace the tiles whose lifetime has ended, and record the gradients of everything that is cut from them."""
        for index in range(len(SIDES)):
            if (step + 1 + index * LIFETIME // len(SIDES)) % LIFETIME == 0:
                self.tiles[index] = self._new(step, index)
                self._velocities[index] = torch.zeros_like(self.tiles[index])
        self.tiles = [tiles.detach().clone().requires_grad_() for tiles in self.tiles]

    def climb(
        self,
        passes: Passes,
        views: Tensor,
        signs: Tensor,
        epsilons: Tensor,
        truth: Tensor,
        sides: Sequence[int],
    ) -> Tensor:
        """Take a step with the tiles, and return the perturbations of the crops after a step of their own.

        Args:
            passes: those of the network that is trained.
            views: N×2×3×h×w, the left and right crops in [0, 1].
            signs: their perturbations in [-1, 1], on the CPU. They may have been cut from :attr:`tiles`.
            epsilons: N×1×1×1×1, the bound of each perturbation, which is 0 for a clean crop.
            truth: the N×1×h×w labels in pixels, where 0 marks missing values.
            sides: for each crop, see :func:`~supcore.attack.sup.error_ascent.smooth_errors`.
        """

        def loss_of(own_step: Tensor, *_: Tensor) -> Tensor:
            change = (epsilons * (signs + own_step)).to(views.device)
            left, right = (views + change).clamp(0, 1).unbind(1)
            disparities = passes.output(left, right, finest_only=True).disparity
            errors = torch.stack([smooth_errors(*crop) for crop in zip(disparities, truth, sides, strict=True)])
            return (errors * (truth > 0)).sum()

        with passes:
            _, (of_crops, *of_tiles) = passes.gradients(loss_of, torch.zeros_like(signs), *self.tiles)

        for index, gradient in enumerate(of_tiles):
            if dist.is_initialized():
                gradient = upload(gradient, views.device)
                dist.all_reduce(gradient)
            if gradient.any():
                self._velocities[index] = MOMENTUM * self._velocities[index] + direction_of(gradient.cpu())
                moved = self.tiles[index].detach() + TILE_STEP * change_along(self._velocities[index])
                self.tiles[index] = moved.clamp(-1, 1)
        return (signs.detach() + CROP_STEP * of_crops.sign()).clamp(-1, 1)

    def _new(self, step: int, index: int) -> Tensor:
        """Return faint gray noise."""
        generator = torch_generator(self._seed, "running tiles", step, index)
        width = WIDTHS[(step // LIFETIME + index) % len(WIDTHS)]
        noise = torch.randn(2, 1, self._height, width, generator=generator)
        return FIRST_AMPLITUDE * noise.sign().repeat(1, 3, 1, 1)
