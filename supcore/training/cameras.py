"""Random cameras: the sizes, rig faults and light conditions that a defense must not be surprised by.

This is the place for a newly found harm. Add the condition here, and train again.
"""

from dataclasses import dataclass

import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor

BLINDNESS = ("both black", "left black", "right black", "right white", "right noise")


@dataclass(frozen=True)
class Sensor:
    """How a camera records a scene. The defaults change nothing. Gray levels are those of 8 bits.

    Attributes:
        smoothing: textures up to this many gray levels are mostly erased, as on smooth asphalt. Negative values
            sharpen them.
        gamma: the exponent of the intensities.
        is_gray: whether the colors are averaged.
        gain: the factor of the intensities.
        black: the intensity that is added to black, as by fog or glare, in [0, 1].
        right_gain: an additional factor for the right view.
        noise: the standard deviation of the noise in gray levels.
        noise_channels: 1 for gray noise, and 3 for colored noise.
    """

    smoothing: float = 0.0
    gamma: float = 1.0
    is_gray: bool = False
    gain: float = 1.0
    black: float = 0.0
    right_gain: float = 1.0
    noise: float = 0.0
    noise_channels: int = 3

    @classmethod
    def drawn(cls, generator: np.random.Generator) -> Sensor:
        """Draw a sensor. About a quarter of them are dim."""
        uniform = generator.uniform

        def sometimes(chance: float, value: float, otherwise: float = 0.0) -> float:
            return value if generator.random() < chance else otherwise

        gain = sometimes(0.25, 7 ** -uniform(0.2, 1), uniform(0.8, 1.2))
        return cls(
            smoothing=sometimes(0.25, uniform(2, 14), sometimes(0.15, -uniform(2, 14))),
            gamma=uniform(0.75, 1.25),
            is_gray=generator.random() < 0.15,
            gain=gain,
            black=sometimes(0.2, uniform(0, max(0.0, 1 - gain))),
            right_gain=sometimes(0.08, 1.7 ** uniform(-1, 0.5), uniform(0.96, 1.04)),
            noise=sometimes(0.35, 7 * uniform() ** 2),
            noise_channels=int(generator.choice((1, 3))),
        )

    def record(self, views: Tensor, generator: torch.Generator | None = None) -> Tensor:
        """Return 2×3×h×w views in [0, 1] as this sensor records them, with noise from ``generator``."""
        views = views.clamp(0, 1)
        if self.smoothing:
            limit = abs(self.smoothing) / 255
            texture = views - F.avg_pool2d(views, 5, 1, 2, count_include_pad=False)
            views = (views - 0.85 * np.sign(self.smoothing) * texture.clamp(-limit, limit)).clamp(0, 1)
        views = views**self.gamma * (255 * self.gain)
        views[1] *= self.right_gain
        if self.noise:
            shape = (2, self.noise_channels, *views.shape[2:])
            views = views + self.noise * torch.randn(shape, generator=generator, device=views.device)
        if self.is_gray:
            views = views.mean(dim=1, keepdim=True).expand_as(views)
        return (views + 255 * self.black).round().clamp(0, 255) / 255


@dataclass(frozen=True)
class Camera:
    """A stereo camera. The defaults see the training pairs at their usual size.

    Attributes:
        sensor: its light and noise.
        zoom: from 0 for the smallest images that contain a crop to 1 for 1080p; None for the usual size.
        top: the place of its crops, from 0 at the top of the images to 1 at the bottom.
        shift: the pixels that it adds to all disparities. Converging cameras make the distant ones negative.
        tilt: the pixels that it adds to the disparities from each row to the next.
        offset: how far the right view is too low, in pixels.
        stretch: the fraction by which the right view is too tall.
        border: the width in pixels of the black borders that the rectification leaves.
        blindness: one of ``BLINDNESS``, or empty.
    """

    sensor: Sensor = Sensor()
    zoom: float | None = None
    top: float = 0.5
    shift: int = 0
    tilt: float = 0.0
    offset: float = 0.0
    stretch: float = 0.0
    border: int = 0
    blindness: str = ""

    @classmethod
    def drawn(cls, generator: np.random.Generator, width: int, *, is_attacked: bool) -> Camera:
        """Draw a camera for crops of this width in pixels.

        An attacked camera is more often the usual one, and is neither blind nor beyond the realignment: nothing could
        protect it then.
        """
        uniform = generator.uniform

        def sometimes(chance: float, value: float, otherwise: float = 0.0) -> float:
            return value if generator.random() < chance else otherwise

        top = float(np.clip(uniform(-0.3, 1.6), 0, 1))
        if generator.random() < (0.35 if is_attacked else 0.12):
            return cls(top=top)
        faults = 0.0 if is_attacked else 1.0
        far_drift = float(generator.choice((-1, 1))) * uniform(1, 14)
        return cls(
            sensor=Sensor.drawn(generator),
            zoom=None if generator.random() < 0.3 else uniform() ** 1.5,
            top=top,
            shift=round(
                width * sometimes(0.3, 0.4 * uniform() ** 2, sometimes(0.1 + 0.15 * faults, -uniform(0, 0.08)))
            ),
            tilt=sometimes(0.2, uniform(-0.05, 0.15)),
            offset=sometimes(0.2 * faults, far_drift, sometimes(0.3, uniform(-0.6, 0.6))),
            stretch=sometimes(0.07 * faults, uniform(-0.035, 0.035)),
            border=round(sometimes(0.1, uniform(4, 30))),
            blindness=str(generator.choice(BLINDNESS)) if generator.random() < 0.12 * faults else "",
        )


def smooth_field(size: tuple[int, int], cell: float, device: torch.device) -> Tensor:
    """Return 1×1×h×w noise of about unit size, whose features are about ``cell`` pixels wide."""
    rows, columns = (2 + round(side / cell) for side in size)
    return F.interpolate(torch.randn(1, 1, rows, columns, device=device), size, mode="bicubic")
