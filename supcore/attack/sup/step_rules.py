"""The optimizers of the universal attack, which update the tiles from the networks' gradients.

Each optimizer defines two methods. ``direction`` converts one network's gradients to an update direction. The attack
accumulates these directions in a momentum buffer, the *velocity*, from which ``next_tiles`` computes the new tiles.
"""
# ruff: noqa: D102  (the class Rule documents both methods)

from abc import ABC, abstractmethod
from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor

from supcore.attack.options import StepRule
from supcore.utils.runtime.device import at_least_float32


@dataclass(frozen=True)
class Rule(ABC):
    """The base class of the SUP optimizers.

    Attributes:
        alpha: the bound of one step, in intensity units. ``spectral`` does not use it.
        epsilon: bound of every element of the tiles, in intensity units.
        tile_size: (h, w) in pixels.
    """

    alpha: float
    epsilon: float
    tile_size: tuple[int, int]

    @abstractmethod
    def direction(self, gradients: Sequence[Tensor]) -> Tensor:
        """Compute the update direction, 2×3×h×w, from one network's gradients.

        Args:
            gradients: the gradients of the network's loss with respect to the left and right images, 3×H×W each.
        """

    @abstractmethod
    def next_tiles(self, tiles: Tensor, velocity: Tensor) -> Tensor:
        """Return the updated tiles, 2×3×h×w. The attack clips them to ±epsilon afterwards."""


# ---- the optimizers --------------------------------------------------------------------------------------------------
class SpectralRule(Rule):
    """Sets every element to ±epsilon, using the sign of the velocity with its dominant frequencies emphasized."""

    def direction(self, gradients: Sequence[Tensor]) -> Tensor:
        # Clip at three times the median: clipping at the median makes SUPs for the demo's AANet much weaker.
        clipped = [clip_to_median(gradient, times=3.0) for gradient in gradients]
        return divide_by_l1_norm(mean_over_tiles(clipped, self.tile_size))

    def next_tiles(self, tiles: Tensor, velocity: Tensor) -> Tensor:
        return self.epsilon * emphasize_waves(velocity).sign()


class ClipRule(Rule):
    """The paper's optimizer: adds the gradients, clipped to ±alpha, to the tiles."""

    def direction(self, gradients: Sequence[Tensor]) -> Tensor:
        clipped = [gradient.clamp(-self.alpha, self.alpha) for gradient in gradients]
        return mean_over_tiles(clipped, self.tile_size)

    def next_tiles(self, tiles: Tensor, velocity: Tensor) -> Tensor:
        return tiles + velocity


STEP_RULES: dict[StepRule, type[Rule]] = {
    "spectral": SpectralRule,
    "clip": ClipRule,
}


# ---- operations on gradients and velocities --------------------------------------------------------------------------
def mean_over_tiles(images: Sequence[Tensor], tile_size: tuple[int, int]) -> Tensor:
    """Split each of the two images into tiles, and average its tiles.

    Args:
        images: left and right, 3×H×W each, at least as large as a tile. If the tiles at the border are incomplete, each
            element is averaged over the tiles that contain it.
        tile_size: (h, w) in pixels.

    Returns:
        2×3×h×w.
    """
    return torch.stack([_mean_tile(image, tile_size) for image in images])


def _mean_tile(image: Tensor, tile_size: tuple[int, int]) -> Tensor:
    """Return the mean tile, C×h×w, of a C×H×W image."""
    height, width = tile_size
    padding = (0, -image.shape[2] % width, 0, -image.shape[1] % height)
    if any(padding):
        # Pad the incomplete tiles with zeros, and divide by the fraction of tiles that contain each element.
        share = _mean_tile(F.pad(torch.ones_like(image[:1]), padding), tile_size)
        return _mean_tile(F.pad(image, padding), tile_size) / share
    tiles = image.unflatten(2, (-1, width)).unflatten(1, (-1, height))  # C × rows × h × columns × w
    return tiles.mean(dim=(1, 3))


def clip_to_median(gradient: Tensor, times: float = 1.0) -> Tensor:
    """Clip every element to a multiple of the median absolute value of the nonzero elements.

    In the gradient of a pretrained network on a real image, the largest 1 % of the elements account for a fifth of the
    L1 norm. Without clipping, they would dominate the update.
    """
    flat_sizes = at_least_float32(gradient.detach()).abs().flatten()
    if gradient.device.type != "cpu":
        # Find the lower median of the nonzero values on the device, which avoids synchronizing with the CPU.
        place = (flat_sizes == 0).sum() + ((flat_sizes > 0).sum() - 1) // 2
        limit = (times * flat_sizes.sort().values.gather(0, place[None])).to(gradient.dtype)
        return gradient.clamp(-limit, limit)

    sizes = flat_sizes.numpy()
    positive_count = np.count_nonzero(sizes > 0)
    if not positive_count:
        return gradient
    # On a CPU, NumPy finds the median ten times faster than PyTorch.
    rank = np.count_nonzero(sizes == 0) + (positive_count - 1) // 2
    bound = times * float(np.partition(sizes, rank)[rank])
    return gradient.clamp(-bound, bound)


def divide_by_l1_norm(gradients: Tensor) -> Tensor:
    """Divide each of the N×3×H×W gradients by its L1 norm, as in MI-FGSM. A zero gradient stays zero."""
    norms = gradients.abs().sum(dim=(1, 2, 3), keepdim=True)
    return gradients / norms.clamp(min=_smallest(gradients))


def emphasize_waves(velocity: Tensor) -> Tensor:
    """Scale each Fourier component of each view by the square root of its relative amplitude over all color channels.

    The effect of a small perturbation on the disparities is quadratic, not linear. The gradient is then the product of
    the perturbation and a matrix that all images share. For a convolutional network, the eigenvectors of this matrix
    are sinusoids. Accumulating gradients finds the dominant sinusoid, like a power iteration, and emphasizing it speeds
    up convergence.

    Args:
        velocity: 2×3×h×w.

    Returns:
        2×3×h×w. The strongest component of each view keeps its amplitude, and the others are attenuated.
    """
    waves = torch.fft.fft2(velocity)
    amplitude = waves.abs().square().sum(dim=1, keepdim=True).sqrt()
    largest = amplitude.amax(dim=(2, 3), keepdim=True).clamp(min=_smallest(velocity))
    return torch.fft.ifft2(waves * (amplitude / largest).sqrt()).real


def _smallest(values: Tensor) -> float:
    """Return the smallest positive normal number of the tensor's dtype, as a lower bound for divisors."""
    return torch.finfo(values.dtype).tiny
