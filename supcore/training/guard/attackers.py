"""Attacks that take one step before every training step, for up to thousands of steps.

Short attacks with large steps never find the blind spots of an arbiter, which then only appears robust. These attacks
keep their camera for their whole life, and soon take small steps. Finished attacks stay in a pool, so that the guard
does not forget them, and new attacks continue them.
"""

import math
from dataclasses import asdict, dataclass, replace
from typing import Any

import numpy as np
import torch
from torch import Tensor

from supcore.attack.sup.error_ascent import MOMENTUM, change_along, direction_of
from supcore.attack.sup.starts import EITHER, FARTHER, NEARER
from supcore.training.cameras import Camera, Sensor
from supcore.training.guard.proposals import drawn_error
from supcore.utils.runtime.device import upload

WIDTHS = (64, 64, 64, 64, 48, 80, 96, 36)  # px, of the tiles; the periods in a tile divide its width
LIFETIMES = (0.03, 0.6)  # the shortest and the longest, as fractions of the training
MOST_FINISHED = 160
# The step length in units of epsilon falls from the first value to the second.
FIRST_STEP = 0.2
LAST_STEP = 0.04
SETTLING_STEPS = 60


@dataclass
class Attack:
    """A tall tile, and how it climbs.

    Attributes:
        tiles: 2×3×h×w in units of ``epsilon``.
        velocity: the momentum buffer of the tiles.
        camera: the camera of all of its crops.
        epsilon: its bound, for images in [0, 1].
        window: the rows and columns that it perturbs: top, bottom, left and right, as fractions of the crop.
        first_row: errors count from this fraction of the height on. The rows above only serve to deceive the arbiter.
        side: the sign of the errors that it seeks.
        error: the pixels that it adds to a made proposal.
        softness: the width in pixels over which its loss sees an error become wrong.
        evasion: the weight with which it also seeks that the main network is kept.
        stealth: the weight with which it also avoids the alarm.
        is_gray: whether its steps are those of ``multistart``, which favor the brightness and treat all rows alike.
        own_step: each crop's perturbation takes one more step of this length, which no network can memorize. Many
            attacks have none, because the arbiter would otherwise rely on the noise of that step.
        life: the number of steps that it has left.
        age: the number of steps that its tiles have taken.
    """

    tiles: Tensor
    velocity: Tensor
    camera: Camera
    epsilon: float
    window: tuple[float, float, float, float]
    first_row: float
    side: int
    error: float
    softness: float
    evasion: float
    stealth: float
    is_gray: bool
    own_step: float
    life: int
    age: int = 0

    def reach(self, size: tuple[int, int]) -> Tensor:
        """Return the bound of each pixel of an (h, w) crop, as h×w."""
        top, bottom, left, right = (round(share * size[place // 2]) for place, share in enumerate(self.window))
        reach = self.tiles.new_zeros(size)
        reach[top:bottom, left:right] = self.epsilon
        return reach

    def repeated(self, width: int) -> Tensor:
        """Return the tiles over a crop of this width, 2×3×h×``width``."""
        return self.tiles.repeat(1, 1, 1, math.ceil(width / self.tiles.shape[3]))[..., :width]

    def climb(self, gradient: Tensor) -> None:
        """Take one step along the gradient of :meth:`repeated`."""
        width = self.tiles.shape[3]
        gradient = torch.nn.functional.pad(gradient, (0, -gradient.shape[3] % width)).unflatten(3, (-1, width)).sum(3)
        direction = direction_of(gradient) if self.is_gray else gradient / gradient.abs().mean().clamp(min=1e-30)
        self.velocity = direction.add_(self.velocity, alpha=MOMENTUM)
        length = LAST_STEP + (FIRST_STEP - LAST_STEP) * math.exp(-self.age / SETTLING_STEPS)
        self.tiles = self.tiles.add(change_along(self.velocity), alpha=length).clamp_(-1, 1)
        self.age += 1
        self.life -= 1


class Attackers:
    """The running attacks, and the pool of finished ones.

    Args:
        crop_size: (h, w) in pixels.
        epsilons: the bounds from which each attack draws its own, for images in [0, 1].
        steps: the length of the training.
        device: the device of the tiles.
    """

    def __init__(
        self, crop_size: tuple[int, int], epsilons: tuple[float, ...], steps: int, device: torch.device
    ) -> None:
        self.running: list[Attack] = []
        self._finished: list[Attack] = []
        self._crop_size = crop_size
        self._epsilons = epsilons
        self._steps = steps
        self._device = device

    def state(self) -> dict[str, Any]:
        """Return all attacks as tensors and plain values."""
        return {"running": list(map(_stored, self.running)), "finished": list(map(_stored, self._finished))}

    def load_state(self, state: dict[str, Any]) -> None:
        """Restore the result of :meth:`state`."""
        self.running = [_restored(attack, self._device) for attack in state["running"]]
        self._finished = [_restored(attack, self._device) for attack in state["finished"]]

    def renew(self, count: int, generator: np.random.Generator) -> None:
        """Make sure that ``count`` attacks with some life left are running."""
        while len(self.running) < count:
            self.running.append(self._new(generator))
        for place, attack in enumerate(self.running):
            if attack.life <= 0:
                self._finish(attack, generator)
                self.running[place] = self._new(generator)

    def adopt(self, tiles: Tensor, camera: Camera, place: int, generator: np.random.Generator) -> None:
        """Continue the 2×3×h×w tiles in [-1, 1] of another attack at this place, and also add them to the pool."""
        self._finish(self.running[place], generator)
        found = self._drawn(upload(tiles, self._device), camera, generator)
        self.running[place] = replace(found, age=10 * SETTLING_STEPS, side=EITHER, window=(0, 1, 0, 1), own_step=0.0)
        self._finish(self.running[place], generator)

    def repetition(self, generator: np.random.Generator) -> Attack:
        """Return a finished attack, or else a running one, at another place, and often with another camera."""
        known = self._finished or self.running
        earlier = known[int(generator.integers(len(known)))]
        tiles = earlier.tiles.roll(int(generator.integers(earlier.tiles.shape[3])), dims=3)
        if generator.random() < 0.5:
            return replace(earlier, tiles=tiles)
        tiles = (generator.uniform(0.6, 2) * tiles.roll(int(generator.integers(-32, 33)), dims=2)).clamp(-1, 1)
        return replace(earlier, tiles=tiles, camera=Camera.drawn(generator, self._crop_size[1], is_attacked=True))

    def _finish(self, attack: Attack, generator: np.random.Generator) -> None:
        self._finished.append(replace(attack, velocity=attack.tiles.new_zeros(())))
        if len(self._finished) > MOST_FINISHED:
            del self._finished[int(generator.integers(MOST_FINISHED // 2))]

    def _new(self, generator: np.random.Generator) -> Attack:
        """Start from a finished attack, from stripes with a false disparity, or from faint noise."""
        height, crop_width = self._crop_size
        kind = generator.random()
        if kind < 0.3 and self._finished:
            earlier = self._finished[int(len(self._finished) * generator.random() ** 0.5)]
            return replace(self._drawn(earlier.tiles, earlier.camera, generator), age=SETTLING_STEPS)

        width = min(int(generator.choice(WIDTHS)), crop_width)
        tiles = 0.1 * torch.randn((2, 1, height, width), device=self._device)
        if kind > 0.6:
            rows = torch.arange(height, device=self._device)[:, None]
            columns = torch.arange(width, device=self._device)
            false = generator.uniform(0, width) + generator.uniform(0, 0.25) * generator.integers(2) * rows
            across = round(1 + 16 * generator.random() ** 2) / width
            down = generator.uniform(-0.5, 0.5) * generator.random() ** 3
            phases = across * torch.stack((columns + 0 * false, columns + false)) + down * rows
            tiles = (generator.uniform(0.5, 4) * torch.sin(2 * math.pi * phases)).clamp(-1, 1)[:, None]
        return self._drawn(tiles.repeat(1, 3, 1, 1), Camera.drawn(generator, crop_width, is_attacked=True), generator)

    def _drawn(self, tiles: Tensor, camera: Camera, generator: np.random.Generator) -> Attack:
        """Draw the way in which these tiles climb."""
        uniform = generator.uniform
        top, left = uniform(0, 0.7, 2).tolist()
        rows = (top, top + uniform(0.2, 0.6)) if generator.random() < 0.15 else (0.0, 1.0)
        columns = (left, left + uniform(0.2, 0.5)) if generator.random() < 0.08 else (0.0, 1.0)
        shortest, longest = LIFETIMES
        error = drawn_error(generator)
        return Attack(
            tiles=tiles,
            velocity=torch.zeros_like(tiles),
            camera=camera,
            epsilon=float(generator.choice(self._epsilons)) * (uniform(0.25, 1) if generator.random() < 0.15 else 1),
            window=(*rows, *columns),
            first_row=uniform(0.3, 0.6) if generator.random() < 0.5 and rows == (0, 1) else 0.0,
            side=EITHER if generator.random() < 0.4 else (NEARER if error > 0 else FARTHER),
            error=error,
            softness=uniform(1, 2.5),
            evasion=uniform(0.1, 0.6) if generator.random() < 0.5 else 0.0,
            stealth=0.2 if generator.random() < 0.2 else 0.0,
            is_gray=generator.random() < 0.5,
            own_step=uniform(0.05, 0.25) if generator.random() < 0.4 else 0.0,
            life=math.ceil(self._steps * shortest * (longest / shortest) ** generator.random()),
        )


def _stored(attack: Attack) -> dict[str, Any]:
    return vars(attack) | {"camera": asdict(attack.camera)}


def _restored(stored: dict[str, Any], device: torch.device) -> Attack:
    camera = Camera(**stored["camera"] | {"sensor": Sensor(**stored["camera"]["sensor"])})
    tensors = {name: stored[name].to(device) for name in ("tiles", "velocity")}
    return replace(Attack(**stored | tensors), camera=camera)
