"""The names, units and magnitudes of the simulated faults of a stereo rig's right camera.

The corruptions, the plan of their study and its tables share these definitions. The image operations are in
``corruptions/rig.py``, so that planning a run does not import OpenCV.
"""

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass

from supcore.errors import SupError, known_names

DEFAULT_TOLERANCE = 1.0  # the increase of D1, in percentage points, up to which a network tolerates a fault


@dataclass(frozen=True)
class Fault:
    """One kind of fault.

    Attributes:
        name: the name of the fault, and of its function in ``corruptions/rig.py``.
        unit: the unit of its magnitudes, as printed.
        column: the name of its column in the tolerance table.
        magnitudes: the magnitude of each severity, without a sign.
        limit: every magnitude must be below this value.
        directions: the word for each direction, by the sign of the magnitude. Blur has one unnamed direction.
        change: the verb that describes what happens to the right image.
    """

    name: str
    unit: str
    column: str
    magnitudes: tuple[float, ...]
    limit: float
    directions: Mapping[int, str]
    change: str

    def corruption(self, sign: int) -> str:
        """Return the name of the corruption that applies the fault in one direction, such as ``rig_offset_up``."""
        return f"rig_{self.name}_{self.directions[sign]}".rstrip("_")

    def description(self, magnitude: float) -> str:
        """Describe the fault in the direction of a signed magnitude."""
        return f"right image {self.change} {self.directions[1 if magnitude > 0 else -1]}".strip()

    def in_words(self, magnitudes: Iterable[float]) -> str:
        """List magnitudes with their unit, such as "0.5, 1 px"."""
        numbers = ", ".join(f"{magnitude:g}" for magnitude in magnitudes)
        unit = "stop" if (numbers, self.unit) == ("1", "stops") else self.unit
        return f"{numbers} {unit}"


FAULTS = (
    Fault("offset", "px", "offset_px", (0.1, 0.25, 0.5, 1, 2), 1000, {-1: "up", 1: "down"}, "shifted"),
    Fault(
        "roll",
        "degrees",
        "roll_degrees",
        (0.02, 0.05, 0.1, 0.25, 0.5),
        180,
        {-1: "clockwise", 1: "counterclockwise"},
        "rotated",
    ),
    Fault("scale", "%", "scale_percent", (0.1, 0.25, 0.5, 1, 2), 100, {-1: "smaller", 1: "larger"}, "made"),
    Fault("exposure", "stops", "exposure_stops", (0.1, 0.25, 0.5, 1, 2), 20, {-1: "darker", 1: "brighter"}, "made"),
    Fault("blur", "px", "blur_px", (0.5, 1, 1.5, 2, 3), 100, {1: ""}, "blurred by a Gaussian"),
)


def _faults_by_name() -> dict[str, tuple[Fault, int]]:
    """Map the name of each corruption to its fault and the sign of its magnitudes."""
    by_name = {}
    for fault in FAULTS:
        for sign in fault.directions:
            by_name[fault.corruption(sign)] = (fault, sign)
    return by_name


_BY_NAME = _faults_by_name()
RIG_NAMES = tuple(_BY_NAME)


def is_rig(name: str) -> bool:
    """Return whether a corruption's name begins like a fault of the rig, and is not an import path."""
    return ":" not in name and any(name.startswith(f"rig_{fault.name}") for fault in FAULTS)


def rig_magnitudes(name: str) -> tuple[Fault, list[float]]:
    """Return the fault that a corruption applies, and the signed magnitude of each of its severities.

    Raises:
        SupError: the name is unknown, or its magnitude is invalid.

    Examples:
        >>> rig_magnitudes("rig_offset_up_0.75")[1], len(rig_magnitudes("rig_blur")[1])
        ([-0.75], 5)
    """
    with_magnitude = re.fullmatch(r"(.*)_([-+]?[0-9.,]+)", name)
    base = with_magnitude[1] if with_magnitude else name
    if base not in _BY_NAME:
        raise SupError(f"corruption {name}: unknown fault of the rig; {known_names(base, RIG_NAMES)}")
    fault, sign = _BY_NAME[base]
    if not with_magnitude:
        return fault, [sign * magnitude for magnitude in fault.magnitudes]

    is_number = re.fullmatch(r"[0-9]{1,4}(\.[0-9]{1,6})?", with_magnitude[2])
    if not is_number or not 0 < float(with_magnitude[2]) < fault.limit:
        raise SupError(
            f"corruption {name}: specify a magnitude above 0 and below {fault.in_words([fault.limit])}, without a "
            f"sign, as in {base}_0.75"
        )
    return fault, [sign * float(with_magnitude[2])]


def rig_label(name: str, severity: int) -> str:
    """Return the display name of a fault at one severity.

    Examples:
        >>> rig_label("rig_offset_up", 3), rig_label("rig_blur_1.2", 1)
        ('rig offset up 0.5 px', 'rig blur 1.2 px')
    """
    fault, magnitudes = rig_magnitudes(name)
    magnitude = magnitudes[severity - 1]
    words = fault.corruption(1 if magnitude > 0 else -1).replace("_", " ")
    return f"{words} {fault.in_words([abs(magnitude)])}"
