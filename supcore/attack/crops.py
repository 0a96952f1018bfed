"""Random crops of stereo pairs. A small tile can be optimized on crops, which is faster than on whole images."""

from collections.abc import Sequence
from numbers import Integral

import torch
from torch import Tensor

from supcore.errors import SupError
from supcore.networks import StereoNetwork
from supcore.networks.spec.bare_modules import check_network
from supcore.utils.validation.limits import LONGEST_SIDE, check_limit

Sides = tuple[int, int]


class RandomCrops:
    """A random crop window for each pair of a batch. Both views share the window, which preserves disparities.

    A window is never larger than the images, and never smaller than a tile. Images are therefore not cropped for a
    full-size perturbation.

    Args:
        shape: (N, C, H, W) of the images.
        crop_size: (h, w) of the windows in pixels.
        tile_size: (h, w) of the perturbation's tiles.
        generator: a CPU generator for sampling the window positions.

    Examples:
        >>> images = torch.zeros(2, 3, 100, 200)
        >>> crop = RandomCrops(images.shape, (128, 32), (64, 64), torch.Generator().manual_seed(0))
        >>> crop(images).shape
        torch.Size([2, 3, 100, 64])
    """

    def __init__(
        self, shape: torch.Size, crop_size: Sides, tile_size: Sides, generator: torch.Generator | None
    ) -> None:
        check_crop_size(crop_size)
        count, _, image_height, image_width = shape
        self.height = min(max(crop_size[0], tile_size[0]), image_height)
        self.width = min(max(crop_size[1], tile_size[1]), image_width)
        self.tops = _places(image_height - self.height, count, generator)
        self.lefts = _places(image_width - self.width, count, generator)

    def __call__(self, maps: Tensor) -> Tensor:
        """Crop N×C×H×W images or disparity maps to N×C×h×w."""
        windows = []
        for whole, top, left in zip(maps, self.tops, self.lefts, strict=True):
            windows.append(whole[:, top : top + self.height, left : left + self.width])
        return torch.stack(windows)


def usable_crop_size(crop_size: Sides | None, networks: Sequence[StereoNetwork]) -> Sides | None:
    """Return ``crop_size``, or None (no cropping) if any network has a fixed input size.

    A network with a fixed input size would resize the crop, which changes the scale of tiles and disparities.
    """
    if crop_size is not None:
        check_crop_size(crop_size)
    for network in networks:
        check_network(network)
    if any(network.fixed_image_size is not None for network in networks):
        return None
    return crop_size


def _places(last: int, count: int, generator: torch.Generator | None) -> list[int]:
    """Sample offsets from 0 to ``last``. If ``last`` is 0, the generator does not advance, as without cropping."""
    if last == 0:
        return [0] * count
    return torch.randint(last + 1, (count,), generator=generator, device="cpu").tolist()


def check_crop_size(crop_size: object) -> None:
    """Raise a SupError unless ``crop_size`` is a pair of positive integers."""
    sides = crop_size if isinstance(crop_size, tuple | list) else ()
    if len(sides) != 2 or not all(isinstance(side, Integral) and int(side) > 0 for side in sides):
        raise SupError(f"crop_size must be (height, width) in pixels, got {crop_size!r}")
    check_limit("crop_size", crop_size, LONGEST_SIDE)
