"""The column ``encoding`` of a manifest: how a ground-truth file stores disparity.

==============  ====================================================================================================
empty           as usual for its format, see :func:`supcore.data.image_io.read_disparity`
``saturated``   as usual, but disparities are rounded and clipped when read, see :func:`supcore.data.image_io.saturate`
``scale 128``   disparity in pixels × 128
``depth 5000``  depth in any unit; the disparity is 5000 / depth
``meters 500``  depth in meters, in a file of floating-point numbers; the disparity is 500 / depth
==============  ====================================================================================================

The images of a pair have columns of their own: ``bits``, with one of :data:`BITS`, and ``value_range``, see
:func:`range_text`.
"""

import math
import re
from collections.abc import Sequence
from decimal import Decimal

from supcore.errors import SupError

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


def range_text(value_range: Sequence[float]) -> str:
    """The stored values of black and of white as one word, as in a manifest and on a command line.

    Raises:
        SupError: these are not two finite numbers, of which the first is lower.

    Examples:
        >>> range_text((51200.0, 52200)), range_text([-0.00001, 1.5])
        ('51200:52200', '-0.00001:1.5')
    """
    try:
        low, high = map(float, value_range)
    except (TypeError, ValueError, OverflowError):
        low = high = math.nan
    if isinstance(value_range, str) or not 0 < high - low < math.inf:
        raise SupError(f"value_range {value_range!r}: must be two numbers, the lower one first; write [0, 4095]")
    # No exponents, since YAML takes 1e-05 for text.
    return ":".join(f"{Decimal(repr(end)):f}".removesuffix(".0") for end in (low, high))


def parsed_range(text: str) -> tuple[float, float] | None:
    """The two numbers of a :func:`range_text`; None for any other text."""
    try:
        low, high = map(float, text.split(":"))
    except ValueError:
        return None
    return (low, high) if 0 < high - low < math.inf else None


def _number(value: float) -> str:
    """The number without an exponent, and without zeros at its end."""
    return f"{value:.9f}".rstrip("0").rstrip(".")
