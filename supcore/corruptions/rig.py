"""Simulated faults of the right camera of a stereo rig. Images are H×W×3 floats in [0, 1], as in ``effects.py``.

Every function accepts a signed magnitude in a physical unit. The geometric faults interpolate with a cubic spline and
replicate the image borders. OpenCV is not used for them, because it rounds positions to 1/32 px.
"""

import math

import cv2
import numpy as np
from scipy import ndimage
from scipy.optimize import brentq

_GAMMA = 2.2  # relates pixel values to linear light


def offset(image: np.ndarray, pixels: float) -> np.ndarray:
    """Shift the image vertically. A positive value moves it down."""
    return _warped(image, np.eye(2), down=pixels)


def roll(image: np.ndarray, degrees: float, stretch: float = 1.0) -> np.ndarray:
    """Rotate the camera about its optical axis. With a positive angle, the image turns counterclockwise.

    ``stretch`` is the vertical resizing factor of the image divided by its horizontal resizing factor. The rotation
    applies to the camera's own pixels, so it is a shear in an image whose aspect ratio has changed.
    """
    cosine, sine = math.cos(math.radians(degrees)), math.sin(math.radians(degrees))
    return _warped(image, np.array([[cosine, sine * stretch], [-sine / stretch, cosine]]))


def scale(image: np.ndarray, percent: float) -> np.ndarray:
    """Scale the image about its center. A positive value enlarges it."""
    return _warped(image, np.eye(2) / (1 + percent / 100))


def exposure(image: np.ndarray, stops: float) -> np.ndarray:
    """Multiply the linear light by 2 to the power of ``stops``."""
    return image * float(2 ** (stops / _GAMMA))


def blur(image: np.ndarray, sigma: float) -> np.ndarray:
    """Apply a Gaussian blur with a standard deviation of ``sigma`` pixels."""
    if sigma >= 1:
        return cv2.GaussianBlur(image, (0, 0), sigma)

    # Below one pixel, a sampled Gaussian is narrower than its parameter, so find the parameter that yields `sigma`.
    positions = np.arange(-4, 5)

    def kernel(parameter: float) -> np.ndarray:
        weights = np.exp(-0.5 * (positions / parameter) ** 2)
        return weights / weights.sum()

    weights = kernel(brentq(lambda parameter: kernel(parameter) @ positions**2 - sigma**2, 0.05, 1.1))
    return cv2.sepFilter2D(image, -1, weights, weights)


def _warped(image: np.ndarray, to_source: np.ndarray, down: float = 0.0) -> np.ndarray:
    """Resample the image, and then shift it down by a number of pixels.

    The 2×2 matrix ``to_source`` maps each output position to its input position, as (row, column) from the center.
    """
    center = (np.array(image.shape[:2]) - 1) / 2
    origin = center - to_source @ (center + np.array([down, 0]))
    channels = []
    for channel in image.transpose(2, 0, 1):
        channels.append(ndimage.affine_transform(channel, to_source, origin, order=3, mode="nearest"))
    return np.stack(channels, axis=2)
