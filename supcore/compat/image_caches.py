"""Image caches of format 0, which knew their pairs by the paths of the files."""

import hashlib
import json
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from supcore.data.manifest import StereoSample


def find_change_of_earlier_cache(
    todays: Callable[..., str | None],
    stored: Mapping[str, Any],
    samples: Sequence[StereoSample],
    image_size: tuple[int, int],
    known: Any,
) -> str | None:
    """Adapts the function by which :mod:`supcore.data.image_cache` finds out whether a cache is of these pairs.

    The paths count only if the files have no known hashes.
    """
    if not known and stored.get("image_size") == list(image_size):
        digest = paths_digest(samples)
        if digest is not None and stored.get("list_of_pairs") == digest:
            return None
    return todays(stored, samples, image_size, known)


def paths_digest(samples: Sequence[StereoSample]) -> str | None:
    """One hash of the paths of all pairs; None for pairs that format 0 could not have."""
    listed = []
    for sample in samples:
        paths = {
            "left": sample.left,
            "right": sample.right,
            "disparity": sample.disparity,
            "segmentation": sample.segmentation,
        }
        if StereoSample(**paths) != sample:
            return None
        listed.append(paths)
    return hashlib.sha256(json.dumps(listed).encode()).hexdigest()
