"""A sample of a network's clean predictions, by which results without ground truth reveal the cost of a defense.

Results are computed separately, and compared without their networks. This module does not import PyTorch.
"""

import base64
import math

import numpy as np

PIXELS = 3072  # a percentage over this many pixels has a standard error below one point
CHARACTERS = 8 * PIXELS // 3  # two bytes for each pixel, in Base64
_STRIDE = (math.sqrt(5) - 1) / 2  # multiples of the golden ratio spread evenly, without following rows or columns


def sample_of(disparities: np.ndarray) -> str:
    """Encode the disparities at fixed pixels of all test pairs' predictions, which are N×1×H×W in pixels."""
    places = (np.arange(PIXELS) * _STRIDE % 1 * disparities.size).astype(int)
    values = np.nan_to_num(disparities.ravel()[places]).clip(0, np.finfo(np.float16).max)
    return base64.b64encode(values.astype("<f2").tobytes()).decode()


def changed_pixels(sample: str, reference: str) -> float:
    """Return the D1 of one sample against another of the same pairs, in percent of the reference's valid pixels.

    Examples:
        >>> disparities = np.full((2, 1, 30, 40), 20.0)
        >>> reference = sample_of(disparities)
        >>> disparities[1] += 4
        >>> round(changed_pixels(sample_of(disparities), reference))
        50
    """
    values, references = (np.frombuffer(base64.b64decode(text), "<f2").astype(float) for text in (sample, reference))
    is_valid = references > 0
    is_changed = np.abs(values - references) > np.maximum(3, 0.05 * references)
    return 100 * float(is_changed[is_valid].sum()) / max(1, int(is_valid.sum()))
