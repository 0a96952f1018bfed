"""The column ``encoding`` of a manifest: how a ground-truth file stores disparity.

==============  ====================================================================================================
empty           as usual for its format, see :func:`supcore.data.image_io.read_disparity`
``saturated``   as usual, but disparities are rounded and clipped when read, see :func:`supcore.data.image_io.saturate`
``scale 128``   disparity in pixels × 128
``depth 5000``  depth in any unit; the disparity is 5000 / depth
``meters 500``  depth in meters, in a file of floating-point numbers; the disparity is 500 / depth
==============  ====================================================================================================

The images of a pair have a column of their own, ``bits``, with one of :data:`BITS`.
"""

import re

SATURATED = "saturated"
KITTI_SCALE = 256
BITS = (8, 10, 12, 14, 16)  # bits per channel that cameras have
_NUMBERED = re.compile(r"(scale|depth|meters) (\d{1,20}(?:\.\d{1,20})?)")


def scale(divisor: float | None) -> str:
    """The encoding of files whose values / ``divisor`` are disparities. None stands for the usual one of the format."""
    return "" if divisor is None else f"scale {_number(divisor)}"


def depth(product: float, *, in_meters: bool = False) -> str:
    """The encoding of files that store depth. The disparity is ``product`` / depth.

    Args:
        product: focal length in pixels × baseline in the unit of the depth.
        in_meters: whether the unit is 1 m. Only files of floating-point numbers may have it.
    """
    word = "meters" if in_meters else "depth"
    return f"{word} {_number(product)}"


def numbered(encoding: str) -> tuple[str, float] | None:
    """The word and the number of an encoding such as ``scale 128``; None for any other text."""
    match = _NUMBERED.fullmatch(encoding)
    if match is None or float(match[2]) == 0:
        return None
    return match[1], float(match[2])


def is_encoding(text: str) -> bool:
    """Whether a text is a valid encoding."""
    return text in ("", SATURATED) or numbered(text) is not None


def _number(value: float) -> str:
    """The number without an exponent, and without zeros at its end."""
    return f"{value:.9f}".rstrip("0").rstrip(".")
