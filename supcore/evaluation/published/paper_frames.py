"""Check whether a list of pairs consists of exactly the frames that the paper's results were measured on."""

import re
from collections.abc import Iterable
from pathlib import PurePath

# The number of frames that the paper evaluates in each dataset.
FRAMES = {"kitti2015": 40, "kitti2012": 34, "flyingthings3d": 4370}

# Patterns for the end of these frames' left image paths, without the suffix. No other path in the dataset matches.
_ENDINGS = {
    "kitti2015": r"/0001[6-9]\d_10",  # frames 000160 to 000199
    "kitti2012": r"/0001([6-8]\d|9[0-3])_10",  # frames 000160 to 000193
    "flyingthings3d": r"/TEST/[ABC]/\d{4}/left/\d{4}",
}


def are_paper_frames(dataset: str, left_images: Iterable[str]) -> bool:
    """Return whether the images are exactly the frames that the paper's results were measured on.

    Args:
        dataset: the dataset's name in the paper's configuration, such as ``kitti2015``.
        left_images: the paths of the left images, as listed in a manifest.

    Examples:
        >>> are_paper_frames("kitti2012", [f"training/colored_0/{frame:06d}_10.png" for frame in range(160, 194)])
        True
        >>> are_paper_frames("kitti2012", [f"training/colored_0/{frame:06d}_10.png" for frame in range(34)])
        False
    """
    if dataset not in FRAMES:
        return False
    frames = set()
    for path in left_images:
        path_without_suffix = PurePath(path).with_suffix("").as_posix()
        # Prepend a slash, so that a pattern can also match a relative path from its first character.
        ending = re.search(f"{_ENDINGS[dataset]}$", f"/{path_without_suffix}")
        if ending is None:
            return False
        frames.add(ending[0])
    return len(frames) == FRAMES[dataset]
