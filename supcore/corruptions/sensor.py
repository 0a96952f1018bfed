"""Simulated image sensor artifacts. All functions take and return H×W×3 float images, as in ``effects.py``.

A pattern is gray, and its strength is in 8-bit gray levels: the standard deviation of noise, or the amplitude of a
wave. Results are not rounded to 8 bits, because on 8-bit input images, rounding would remove most of a pattern of half
a gray level.
"""

import numpy as np

_GRAY_LEVEL = 1 / 255


def white(image: np.ndarray, levels: float, random: np.random.Generator) -> np.ndarray:
    """Add readout noise: one Gaussian value per pixel."""
    height, width = image.shape[:2]
    return _with_pattern(image, levels, random.normal(size=(height, width)))


def columns(image: np.ndarray, levels: float, random: np.random.Generator) -> np.ndarray:
    """Add column amplifier offsets: one Gaussian value per column."""
    return _with_pattern(image, levels, random.normal(size=(1, image.shape[1])))


def rows(image: np.ndarray, levels: float, random: np.random.Generator) -> np.ndarray:
    """Add power supply noise during row readout: one Gaussian value per row."""
    return _with_pattern(image, levels, random.normal(size=(image.shape[0], 1)))


def wave(image: np.ndarray, levels: float, periods: tuple[float, float], random: np.random.Generator) -> np.ndarray:
    """Add interference: a plane wave with a random phase.

    Args:
        image: H×W×3.
        levels: the amplitude in gray levels.
        periods: the vertical and horizontal periods in pixels; 0 if the wave is constant in that direction.
        random: generator for the phase.
    """
    down, across = (1 / period if period else 0.0 for period in periods)  # in cycles per pixel
    y, x = np.ogrid[: image.shape[0], : image.shape[1]]
    cycles = down * y + across * x + random.random()
    return _with_pattern(image, levels, np.sin(2 * np.pi * cycles))


def _with_pattern(image: np.ndarray, levels: float, pattern: np.ndarray) -> np.ndarray:
    """Add an H×W, 1×W or H×1 pattern, scaled to ``levels`` gray levels, to all channels."""
    return image + levels * _GRAY_LEVEL * pattern[..., None]
