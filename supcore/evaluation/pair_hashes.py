"""Recognize the stereo pairs that a SUP or weights were optimized on, to prevent testing on the same pairs.

The header of the SUP or weights file stores a short hash of each pair's left image, so pairs are recognized even if
their files are copied or renamed.
"""

from collections.abc import Mapping
from hashlib import sha256
from typing import Any

import numpy as np

from supcore.data.dataset import StereoDataset
from supcore.data.given_pairs import original_of
from supcore.data.image_io import comparable_pixels
from supcore.data.manifest import StereoSample
from supcore.networks.spec.advice import advice
from supcore.perturbation import StereoPerturbation
from supcore.utils.validation.plausibility import FailedCheck, are_doubts_overruled, report_failed_checks

HEADER = "seen_pairs"  # the name of the entry with the hashes, in the header of a SUP's file


def unseen_pairs(sup: StereoPerturbation | None, pairs: StereoDataset) -> list[int]:
    """Return the indices of the pairs to test a SUP on: those that it was not optimized on, as far as it records them.

    If failed checks are overridden, all pairs are returned.

    Raises:
        DoubtError: the SUP was optimized on all pairs.
    """
    everything = list(range(len(pairs)))
    hashes = set() if sup is None else set(recorded_hashes(sup._header))
    unseen = [index for index in everything if not hashes or hash_in(pairs, index) not in hashes]
    if unseen == everything:
        return everything
    finding = f"the SUP was optimized on {len(pairs) - len(unseen)} of these {len(pairs)} pairs"
    if unseen and not are_doubts_overruled():
        report_failed_checks(FailedCheck(f"{finding}, which are left out"))
        return unseen
    remedy = advice(python="", command=", for example with --split", configuration="")
    report_failed_checks(FailedCheck(f"{finding}; test it on other pairs{remedy}", is_strong=True))
    return everything


def hash_in(pairs: StereoDataset, index: int) -> str:
    """Return the hash of a dataset's pair, before it is resized or cropped if the dataset provides that version."""
    original = original_of(pairs, index)
    if isinstance(original, StereoSample):
        return pair_hash(original)
    return pixel_hash(original.left.permute(1, 2, 0).numpy())


def pair_hash(sample: StereoSample) -> str:
    """Return the first twelve hexadecimal digits of a hash of the pair's left image."""
    return pixel_hash(comparable_pixels(sample.left))


def pixel_hash(image: np.ndarray) -> str:
    """Return the :func:`pair_hash` of an image in memory, H×W×3 uint8."""
    return sha256(image.tobytes()).hexdigest()[:12]


def recorded_hashes(header: Mapping[str, Any]) -> list[str]:
    """Return the pair hashes in an untrusted file header, or an empty list if the entry is missing or malformed."""
    hashes = header.get(HEADER)
    return [str(value) for value in hashes] if isinstance(hashes, list) else []
