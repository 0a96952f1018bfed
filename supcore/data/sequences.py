"""Recognize frames of a video. They are not independent samples, so their mean has no confidence interval."""

import re
from collections.abc import Callable

import numpy as np

from supcore.errors import SupError
from supcore.utils.validation.correspondence import Image, matched_points

# The paths of KITTI raw and the file names of DrivingStereo, which show a recording even if the frames are far apart.
_RECORDED = re.compile(r"_drive_\d{4}_sync|\d{4}(-\d\d){5}_\d{4}(-\d\d){5}-\d{3}")
# KITTI 2012 and 2015 are published as separate scenes, although many neighbors show the same street.
_SEPARATE = re.compile(r"(^|/)\d{6}_10\.png$")
_COMPARED = 9  # the number of frames that are compared with their successors
_SHARE_OF_NEIGHBORS = 0.6  # at one frame per second, a turn or a cut separates some neighbors


def are_frames_of_a_video(count: int, left_view: Callable[[int], Image], first_file: str = "") -> bool:
    """Return whether pairs come from a recording: whether their path says so, or most neighbors look alike.

    Args:
        count: the number of pairs.
        left_view: returns the left view of the pair with an index, H×W×3 uint8.
        first_file: the path of the first left view, if it has one.
    """
    if _RECORDED.search(first_file):
        return True
    if _SEPARATE.search(first_file) or count <= _COMPARED:  # so few pairs have no confidence interval in any case
        return False
    allowed_misses = (1 - _SHARE_OF_NEIGHBORS) * _COMPARED
    for index in np.linspace(0, count - 2, _COMPARED).round().astype(int).tolist():
        try:
            matches = matched_points(left_view(index), left_view(index + 1))
        except SupError:
            return False  # the error is raised later, when the pair is used
        if not matches.are_enough:
            allowed_misses -= 1
        if allowed_misses < 0:
            return False
    return True
