"""The column ``encoding`` of a manifest: how a ground-truth file stores disparity.

==============  ====================================================================================================
empty           as usual for its format, see :func:`supcore.data.image_io.read_disparity`
``saturated``   as usual, but disparities are rounded and clipped when read, see :func:`supcore.data.image_io.saturate`
``scale 128``   disparity in pixels × 128
``depth 5000``  depth in any unit; the disparity is 5000 / depth
``meters 500``  depth in meters, in a file of floating-point numbers; the disparity is 500 / depth
==============  ====================================================================================================

Two other columns describe how the images are stored: ``bits``, which is one of :data:`BITS`, and ``value_range``, see
:func:`range_text`.
"""

import math
import re
from collections.abc import Sequence
from decimal import Decimal

from supcore.errors import SupError

SATURATED = "saturated"
KITTI_SCALE = 256
BITS = (8, 10, 12, 14, 16)  # the usual camera bit depths per channel
_NUMBERED = re.compile(r"(scale|depth|meters) (\d{1,20}(?:\.\d{1,20})?)")


def scale(divisor: float | None) -> str:
    """Return the encoding for files that store disparity × ``divisor``. None selects the file format's default."""
    return "" if divisor is None else f"scale {_number(divisor)}"


def depth(product: float, *, in_meters: bool = False) -> str:
    """Return the encoding for files that store depth. The disparity is ``product`` / depth.

    Args:
        product: focal length in pixels × baseline in the unit of the depth.
        in_meters: whether the unit is 1 m, which is allowed only for floating-point files.
    """
    word = "meters" if in_meters else "depth"
    return f"{word} {_number(product)}"


def numbered(encoding: str) -> tuple[str, float] | None:
    """Parse an encoding such as ``scale 128`` into its keyword and number. Return None for any other string."""
    match = _NUMBERED.fullmatch(encoding)
    if match is None or float(match[2]) == 0:
        return None
    return match[1], float(match[2])


def is_encoding(text: str) -> bool:
    """Return whether a string is a valid value of the manifest column ``encoding``."""
    return text in ("", SATURATED) or numbered(text) is not None


def range_text(value_range: Sequence[float]) -> str:
    """Format the black and white levels as ``low:high``, the form used in manifests and on the command line.

    Raises:
        SupError: ``value_range`` is not two finite numbers in increasing order.

    Examples:
        >>> range_text((51200.0, 52200)), range_text([-0.00001, 1.5])
        ('51200:52200', '-0.00001:1.5')
    """
    try:
        low, high = map(float, value_range)
    except TypeError, ValueError, OverflowError:
        low = high = math.nan
    if isinstance(value_range, str) or not 0 < high - low < math.inf:
        raise SupError(f"value_range {value_range!r}: must be two numbers, the lower one first; write [0, 4095]")
    # Avoid exponents, since YAML parses 1e-05 as a string.
    return ":".join(f"{Decimal(repr(end)):f}".removesuffix(".0") for end in (low, high))


def parsed_range(text: str) -> tuple[float, float] | None:
    """Parse a ``low:high`` string from :func:`range_text` into two numbers. Return None for any other string."""
    try:
        low, high = map(float, text.split(":"))
    except ValueError:
        return None
    return (low, high) if 0 < high - low < math.inf else None


def _number(value: float) -> str:
    """Format a number without an exponent or trailing zeros."""
    return f"{value:.9f}".rstrip("0").rstrip(".")
