"""Registry of corruptions by name. To add a corruption, write its function and add an entry here."""

import re
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial
from itertools import product
from typing import Any

import numpy as np

from supcore.corruptions import effects, rig, sensor
from supcore.corruptions.rig_faults import RIG_NAMES, is_rig, rig_magnitudes
from supcore.errors import SupError
from supcore.utils.imports import find_entry, signature


@dataclass(frozen=True)
class Corruption:
    """A corruption and its severities.

    Attributes:
        function: applies the corruption. It receives an H×W×3 float32 image in [0, 1], the parameters of a severity
            and, if ``random``, a NumPy generator; results outside [0, 1] are clipped.
        severities: the function's parameters for severity 1, 2, …
        random: whether the function draws random numbers.
        description: a one-line description.
        default_severity: the paper's severity for corruptions from the authors' code, otherwise the middle severity.
        right_only: whether the corruption is a fault of the right camera, and leaves the left view of a pair unchanged.
    """

    function: Callable[..., np.ndarray]
    severities: tuple[tuple[Any, ...], ...]
    random: bool
    description: str
    default_severity: int = 1
    right_only: bool = False


def _entry(function: Callable[..., np.ndarray], description: str, *severities: Any, default: int = 1) -> Corruption:
    """Build a :class:`Corruption`. Each severity is a tuple of parameters or a single parameter."""
    parameters = tuple(severity if isinstance(severity, tuple) else (severity,) for severity in severities)
    is_random = "random" in signature(function).parameters
    return Corruption(function, parameters, is_random, description, default)


# Corruptions from the SUP authors' code. Some severity lists come from CIFAR-10-C (Hendrycks and Dietterich, 2019).
_RELEASE = {
    "jpeg": _entry(effects.jpeg, "JPEG compression, OpenCV's default quality", 95),
    # The authors' function defaults to sigma 1, but their script sets sigma 2.
    "gaussian": _entry(effects.gaussian_blur, "5×5 Gaussian blur", (5, 1), (5, 2)),
    "quantization": _entry(effects.quantization, "truncation to 8 bits", ()),
    # In the authors' code, brightness and contrast fail because of a missing import.
    "brightness": _entry(effects.scale_brightness, "brightness times U[0.8, 1.2)", (0.8, 1.2)),
    "contrast": _entry(effects.scale_contrast, "contrast times U[0.8, 1.2)", (0.8, 1.2)),
    # CIFAR-10-C's severities start at 0.04; the authors' code prepends 0.01.
    "gaussian_noise": _entry(effects.gaussian_noise, "additive Gaussian noise", 0.01, 0.04, 0.06, 0.08, 0.09, 0.10),
    "shot_noise": _entry(effects.shot_noise, "Poisson noise of photons", 500, 250, 100, 75, 50),
    "pixelate": _entry(effects.pixelate, "half the resolution", 0.5),
    "defocus_blur": _entry(
        effects.defocus_blur, "disk-shaped blur", (0.3, 0.4), (0.4, 0.5), (0.5, 0.6), (1, 0.2), (1.5, 0.1), default=5
    ),
    "motion_blur": _entry(
        effects.motion_blur, "one-sided blur along U(-45, 45) degrees", (6, 1), (6, 1.5), (6, 2), (8, 2), (9, 2.5)
    ),
}


def _zooms(end: float, step: float) -> tuple[tuple[float, ...]]:
    """Return the parameter tuple for ``zoom_blur``, whose only element holds the zoom factors from 1 to ``end``."""
    factors = np.arange(1, end, step).tolist()
    return (tuple(factors),)


def _elasticity(strength: float, smoothness: float, jitter: float) -> tuple[float, float, float]:
    """Convert the ``elastic_transform`` parameters to pixels, keeping ImageNet-C's mistaken factor 244 (not 224)."""
    return (244 * strength, 244 * smoothness, 244 * jitter)


_common = partial(_entry, default=3)

# The fifteen ImageNet-C corruptions (Hendrycks and Dietterich, 2019), adapted to images of any size.
_IMAGENET_C = {
    "gaussian_noise": _common(effects.gaussian_noise, "additive Gaussian noise", 0.08, 0.12, 0.18, 0.26, 0.38),
    "shot_noise": _common(effects.shot_noise, "Poisson noise of photons", 60, 25, 12, 5, 3),
    "impulse_noise": _common(effects.impulse_noise, "salt and pepper noise", 0.03, 0.06, 0.09, 0.17, 0.27),
    "defocus_blur": _common(
        effects.defocus_blur, "disk-shaped blur", (3, 0.1), (4, 0.5), (6, 0.5), (8, 0.5), (10, 0.5)
    ),
    "glass_blur": _common(
        effects.glass_blur, "frosted glass", (0.7, 1, 2), (0.9, 2, 1), (1, 2, 3), (1.1, 3, 2), (1.5, 4, 2)
    ),
    "motion_blur": _common(
        effects.motion_blur, "one-sided blur along U(-45, 45) degrees", (10, 3), (15, 5), (15, 8), (15, 12), (20, 15)
    ),
    "zoom_blur": _common(
        effects.zoom_blur,
        "camera moving forwards",
        _zooms(1.11, 0.01),
        _zooms(1.16, 0.01),
        _zooms(1.21, 0.02),
        _zooms(1.26, 0.02),
        _zooms(1.31, 0.03),
    ),
    "snow": _common(
        effects.snow,
        "falling snow",
        (0.1, 0.3, 3, 0.5, 10, 4, 0.8),
        (0.2, 0.3, 2, 0.5, 12, 4, 0.7),
        (0.55, 0.3, 4, 0.9, 12, 8, 0.7),
        (0.55, 0.3, 4.5, 0.85, 12, 8, 0.65),
        (0.55, 0.3, 2.5, 0.85, 12, 12, 0.55),
    ),
    "frost": _common(
        effects.frost, "procedural ice on the lens", (1, 0.4), (0.8, 0.6), (0.7, 0.7), (0.65, 0.7), (0.6, 0.75)
    ),
    "fog": _common(effects.fog, "plasma-fractal fog", (1.5, 2), (2, 2), (2.5, 1.7), (2.5, 1.5), (3, 1.4)),
    "brightness": _common(effects.add_brightness, "value of HSV raised", 0.1, 0.2, 0.3, 0.4, 0.5),
    "contrast": _common(effects.reduce_contrast, "contrast reduced", 0.4, 0.3, 0.2, 0.1, 0.05),
    "elastic_transform": _common(
        effects.elastic_transform,
        "smooth random deformation",
        _elasticity(2, 0.7, 0.1),
        _elasticity(2, 0.08, 0.2),
        _elasticity(0.05, 0.01, 0.02),
        _elasticity(0.07, 0.01, 0.02),
        _elasticity(0.12, 0.01, 0.02),
    ),
    "pixelate": _common(effects.pixelate, "lower resolution", 0.6, 0.5, 0.4, 0.3, 0.25),
    "jpeg_compression": _common(effects.jpeg_pillow, "JPEG compression, Pillow's codec", 25, 18, 15, 10, 7),
}

# Strengths of the sensor artifacts, in gray levels. For comparison, a SUP with epsilon 0.02 has five gray levels.
_LEVELS = (0.5, 1, 2, 5)


def strength_text(name: str, severity: int | None = None) -> str:
    """Format the magnitudes of one or all severities in parentheses, if the corruption has a physical unit."""
    if is_rig(name):
        fault, magnitudes = rig_magnitudes(name)
        shown = magnitudes if severity is None else [magnitudes[severity - 1]]
        return f" ({fault.in_words([abs(magnitude) for magnitude in shown])})"
    if not name.startswith("sensor_") or ":" in name:
        return ""
    levels = ", ".join(map(str, _LEVELS)) if severity is None else str(_LEVELS[severity - 1])
    return f" ({levels} gray level{'' if levels == '1' else 's'})"


def _wave(description: str, down: float, across: float) -> Corruption:
    """Build a wave corruption with the given periods in pixels; see :func:`supcore.corruptions.sensor.wave`."""
    severities = [(levels, (down, across)) for levels in _LEVELS]
    return _common(sensor.wave, description, *severities)


# The error that a wave causes depends on its periods and on the network. The group `sensor_waves` covers many periods.
_SENSOR = {
    "sensor_white": _common(sensor.white, "gray noise in every pixel", *_LEVELS),
    "sensor_columns": _common(sensor.columns, "an offset in every column", *_LEVELS),
    "sensor_rows": _common(sensor.rows, "an offset in every row", *_LEVELS),
    "sensor_bands": _wave("horizontal bands, 16 px apart", 16, 0),
    "sensor_ripple": _wave("an oblique wave, with periods of 16 px down and 64 px across", 16, 64),
}


def _sensor_waves() -> tuple[str, ...]:
    """Return the names of 29 horizontal, vertical and oblique waves whose periods are an octave apart."""
    names = []
    for down, across in product((0, 32, 16, 8, 4), (0, 64, 32, 16, 8, 4)):
        if down or across:
            names.append(f"sensor_ripple_y{down}_x{across}")
    return tuple(names)


def _rig_fault(name: str) -> Corruption:
    """Build a fault of the right camera from its name, which may end with a magnitude."""
    fault, magnitudes = rig_magnitudes(name)
    severities = tuple((magnitude,) for magnitude in magnitudes)
    description = fault.description(magnitudes[0])
    return Corruption(getattr(rig, fault.name), severities, False, description, (len(severities) + 1) // 2, True)


CORRUPTIONS: dict[str, Corruption] = {
    **_RELEASE,
    **{f"imagenet_c_{name}": entry for name, entry in _IMAGENET_C.items()},
    **_SENSOR,
    **{name: _rig_fault(name) for name in RIG_NAMES},
    # Add new corruptions here, not to `_RELEASE` or `_IMAGENET_C`, which reproduce published benchmarks.
}

# The paper's plot shows nine of the ten corruptions in the authors' code.
GROUPS = {
    "published": tuple(name for name in _RELEASE if name != "quantization"),
    "release": tuple(_RELEASE),
    "common": tuple(f"imagenet_c_{name}" for name in _IMAGENET_C),
    "sensor": tuple(_SENSOR),
    "sensor_waves": _sensor_waves(),
    "rig": RIG_NAMES,
}


def chosen_corruptions(wanted: str | Sequence[str]) -> tuple[str, ...]:
    """Return the corruption names in the group ``wanted``, or in a list of corruptions and groups, each once.

    Raises:
        SupError: there is no group or no corruption of this name.

    Examples:
        >>> len(chosen_corruptions("published")), len(chosen_corruptions("common"))
        (9, 15)
        >>> chosen_corruptions(["jpeg", "imagenet_c_fog"])
        ('jpeg', 'imagenet_c_fog')
        >>> len(chosen_corruptions(["published", "jpeg", "rig"]))
        18
    """
    if isinstance(wanted, str) and wanted not in GROUPS:
        raise SupError(f"unknown group of corruptions {wanted!r}; use {', '.join(GROUPS)}, or a list of corruptions")
    names: list[str] = []
    for entry in [wanted] if isinstance(wanted, str) else wanted:
        names += GROUPS.get(entry, [entry])
    for name in names:
        find_corruption(name)
    return tuple(dict.fromkeys(names))


def default_severities(name: str) -> list[int]:
    """Return the severities that a study or a group evaluates: all of a rig fault, and otherwise the default one."""
    corruption = find_corruption(name)
    return list(range(1, len(corruption.severities) + 1)) if is_rig(name) else [corruption.default_severity]


def find_corruption(name: str) -> Corruption:
    """Look up a corruption by name.

    Args:
        name: a key of :data:`CORRUPTIONS`; ``gaussian_k9_s2.5`` for a Gaussian blur with a 9×9 kernel and sigma 2.5;
            ``sensor_ripple_y8_x32`` for a wave with periods of 8 px down and 32 px across, where a period of 0 means
            constant in that direction; ``rig_offset_down_0.75`` for a fault of the right camera with a magnitude of
            0.75 in its unit; or the import path of a :class:`Corruption`, ``package.module:NAME``.

    Raises:
        SupError: the name does not specify a valid corruption.

    Examples:
        >>> find_corruption("gaussian_k9_s2.5").severities
        ((9, 2.5),)
    """
    if is_gaussian(name):
        return _named_gaussian(name)
    if is_wave(name):
        return _named_wave(name)
    if is_rig(name):
        return _rig_fault(name)
    return find_entry(name, CORRUPTIONS, Corruption)


def _named_wave(name: str) -> Corruption:
    """Build a wave corruption from a name such as ``sensor_ripple_y8_x32``, which specifies the periods."""
    match = re.fullmatch(r"sensor_ripple_y(\d{1,5}(?:\.\d{1,9})?)_x(\d{1,5}(?:\.\d{1,9})?)", name)
    down, across = map(float, match.groups()) if match else (0.0, 0.0)
    # A period below 2 pixels would alias to a different period than the name specifies.
    if not (down or across) or 0 < down < 2 or 0 < across < 2:
        raise SupError(
            f"corruption {name}: specify the vertical and horizontal periods in pixels, as in sensor_ripple_y8_x32; "
            "each must be at least 2, except that one may be 0 for no variation in that direction"
        )
    return _wave(f"a wave with periods of {down:g} px down and {across:g} px across", down, across)


def _named_gaussian(name: str) -> Corruption:
    """Build a Gaussian blur from a name such as ``gaussian_k9_s2.5``, which specifies the kernel size and sigma."""
    size = 0
    sigma = 0.0
    match = re.fullmatch(r"gaussian_k(\d{1,4})_s(\d{1,4}(?:\.\d{1,9})?)", name)
    if match:
        size = int(match[1])
        sigma = float(match[2])
    if size % 2 == 0 or sigma == 0:
        raise SupError(f"corruption {name}: specify an odd kernel width and a sigma above 0, as in gaussian_k9_s2.5")
    return _entry(effects.gaussian_blur, f"{size}×{size} Gaussian blur, sigma {sigma:g}", (size, sigma))


def is_gaussian(name: str) -> bool:
    """Return whether the name specifies a Gaussian blur by kernel size and sigma, such as ``gaussian_k9_s2.5``."""
    return name.startswith("gaussian_k")


def is_wave(name: str) -> bool:
    """Return whether the name specifies a sensor interference wave by its periods, such as ``sensor_ripple_y8_x32``."""
    return name.startswith("sensor_ripple_")
