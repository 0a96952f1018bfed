"""Simulated faults of the right camera of a stereo rig. Images are H×W×3 floats in [0, 1], as in ``effects.py``.

Every function accepts a signed magnitude in a physical unit. The geometric faults interpolate with a Lanczos kernel and
replicate the image borders. OpenCV's bicubic kernel would turn a shift of 0.25 px into one of 0.3 px.
"""

import cv2
import numpy as np

_GAMMA = 2.2  # relates pixel values to linear light


def offset(image: np.ndarray, pixels: float) -> np.ndarray:
    """Shift the image vertically. A positive value moves it down."""
    return _warped(image, down=pixels)


def roll(image: np.ndarray, degrees: float) -> np.ndarray:
    """Rotate the image about its center. A positive angle is counterclockwise."""
    return _warped(image, degrees=degrees)


def scale(image: np.ndarray, percent: float) -> np.ndarray:
    """Scale the image about its center. A positive value enlarges it."""
    return _warped(image, factor=1 + percent / 100)


def exposure(image: np.ndarray, stops: float) -> np.ndarray:
    """Multiply the linear light by 2 to the power of ``stops``."""
    return image * float(2 ** (stops / _GAMMA))


def blur(image: np.ndarray, sigma: float) -> np.ndarray:
    """Apply a Gaussian blur with a standard deviation of ``sigma`` pixels."""
    return cv2.GaussianBlur(image, (0, 0), sigma)


def _warped(image: np.ndarray, down: float = 0.0, degrees: float = 0.0, factor: float = 1.0) -> np.ndarray:
    """Rotate and scale the image about its center, and then shift it down by a number of pixels."""
    height, width = image.shape[:2]
    matrix = cv2.getRotationMatrix2D(((width - 1) / 2, (height - 1) / 2), degrees, factor)
    matrix[1, 2] += down
    return cv2.warpAffine(image, matrix, (width, height), flags=cv2.INTER_LANCZOS4, borderMode=cv2.BORDER_REPLICATE)
