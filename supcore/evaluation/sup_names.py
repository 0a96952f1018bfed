"""Names of SUPs in configurations, paths and tables: size, epsilon and seed."""

import re
from typing import NamedTuple

from supcore.errors import SupError


class SupName(NamedTuple):
    """The size, epsilon and seed that identify a SUP among the SUPs optimized on the same source networks.

    Attributes:
        size: ``tile64``, ``tile32x64`` (height, width), ``tall64`` (as tall as the images, 64 px wide) or ``full``.
        epsilon: the bound of the SUP, as text.
        seed: the seed of its optimization.
    """

    size: str
    epsilon: str
    seed: int


def epsilon_text(epsilon: float) -> str:
    """Format epsilon as a decimal number with at most ten decimals, and without an exponent or trailing zeros."""
    return f"{epsilon:.10f}".rstrip("0").rstrip(".")


def size_text(size: tuple[int, int], image_size: tuple[int, int]) -> str:
    """Return the name of the tile size (h, w), such as ``tile32`` or ``full``.

    Examples:
        >>> [size_text(size, (64, 128)) for size in ((64, 128), (32, 32), (32, 64))]
        ['full', 'tile32', 'tile32x64']
    """
    height, width = size
    if size == image_size:
        return "full"
    return f"tile{height}" if height == width else f"tile{height}x{width}"


def canonical_size(size: str, image_size: tuple[int, int] | None = None) -> str:
    """Normalize the name of a tile size to the spelling that paths and tables use.

    Examples:
        >>> canonical_size("tile64x64"), canonical_size("tile256x640", (256, 640)), canonical_size("tile32x64")
        ('tile64', 'full', 'tile32x64')
    """
    match = re.fullmatch(r"tile([1-9]\d*)x([1-9]\d*)", size)
    if match is None:
        return size
    return size_text((int(match[1]), int(match[2])), image_size or (0, 0))


def tile_size(size: str, image_size: tuple[int, int]) -> tuple[int, int]:
    """Convert a size name to (h, w) in pixels, for images of ``image_size`` (H, W).

    Examples:
        >>> [tile_size(size, (256, 640)) for size in ("tile64", "tile32x64", "tall64", "full")]
        [(64, 64), (32, 64), (256, 64), (256, 640)]
    """
    if size == "full":
        return image_size
    tall = re.fullmatch(r"tall([1-9]\d*)", size)
    if tall is not None:
        return image_size[0], int(tall[1])
    match = re.fullmatch(r"tile([1-9]\d*)(?:x([1-9]\d*))?", size)
    if match is None:
        raise SupError(f"{size!r} is neither 'full' nor like 'tile64' or 'tall64'")
    return int(match[1]), int(match[2] or match[1])


def check_tile(key: str, size: str, image_size: tuple[int, int]) -> None:
    """Check that a tile of the named size fits into an image.

    Raises:
        SupError: the name is invalid, or the tile is too large. The message begins with ``key``.
    """
    try:
        height, width = tile_size(size, image_size)
    except SupError as error:
        raise SupError(f"{key}: {error}") from None
    if height > image_size[0] or width > image_size[1]:
        raise SupError(
            f"{key}: {size} is larger than the image_size {image_size[0]}x{image_size[1]}; choose smaller tiles"
        )
