"""Determine the frames of a split from the configuration alone, without reading image files."""

from __future__ import annotations

import re
import sys
from collections.abc import Sequence
from itertools import groupby
from typing import TYPE_CHECKING

from supcore.data.layouts import find_layout

if TYPE_CHECKING:
    from supcore.plan.plan import Plan

# A caption lists at most this many ranges of frame numbers.
_MOST_RANGES = 6

# A set of KITTI frame numbers, a range of positions in another dataset's sorted list of pairs, or a set of pair names.
_Frames = set[int] | range | set[str]


def split_frames(plan: Plan, dataset: str, split: str) -> _Frames:
    """Return the frames of a split of a dataset on disk."""
    return _frames(plan, dataset, plan.config["datasets"][dataset]["splits"][split])


def _frames(plan: Plan, dataset: str, selection: str | Sequence[str]) -> _Frames:
    """Return the frames of a slice such as ``"160:"``, or of a list of names."""
    layout = find_layout(plan.config["datasets"][dataset]["layout"])
    if isinstance(selection, str):
        first, last = selection.split(":")
        positions = range(int(first or 0), int(last or sys.maxsize))
        total = layout.expected(plan.layout_options(dataset)) if layout.numbered else None
        return positions if total is None else {number for number in range(total) if number in positions}

    matches = [re.search(r"(?:^|/)(\d{6})(?:_10)?(?:\.png)?$", name) for name in selection]
    if layout.numbered and all(matches):
        return {int(match[1]) for match in matches if match}
    return set(selection)


def share_frames(plan: Plan, dataset: str, split: str, selection: str | Sequence[str]) -> bool | None:
    """Return whether a split overlaps a selection of the same dataset, or None if this requires reading the files."""
    if selection == ":":
        return True
    if dataset not in plan.datasets_on_disk:
        return None
    if plan.config["datasets"][dataset]["splits"][split] == ":":
        return True
    first = split_frames(plan, dataset, split)
    second = _frames(plan, dataset, selection)
    if isinstance(first, range) and isinstance(second, range):
        return max(first.start, second.start) < min(first.stop, second.stop)
    if isinstance(first, range) or isinstance(second, range) or len({type(frame) for frame in first | second}) > 1:
        return None
    return not first.isdisjoint(second)


def frames_in_words(plan: Plan, dataset: str, split: str) -> str:
    """Describe a split, such as "frames 160 to 199" or "20 selected pairs"."""
    entry = plan.config["datasets"][dataset]
    if entry["layout"] == "synthetic":
        return "rendered scenes"
    selection = entry["splits"][split]
    if selection == ":":
        words = "all pairs"
    elif dataset in plan.datasets_on_disk:
        words = _selection_in_words(split_frames(plan, dataset, split))
    else:
        words = "selected pairs"
    return f"{words} (with exclusions)" if "exclude" in entry else words


def _selection_in_words(frames: _Frames) -> str:
    """Describe a selection of frames in words."""
    if isinstance(frames, range):
        end = "the last" if frames.stop == sys.maxsize else frames.stop
        return f"pairs {frames.start + 1} to {end}"
    numbers = sorted(frame for frame in frames if isinstance(frame, int))
    if not numbers:
        if any(str(name).endswith("/") for name in frames):
            return "selected pairs"  # omit the count, because a folder can contain any number of pairs
        return f"{len(frames)} selected pair{'s' if len(frames) != 1 else ''}"
    if len(numbers) == 1:
        return f"frame {numbers[0]}"

    ranges = []
    for _, group in groupby(enumerate(numbers), key=lambda item: item[1] - item[0]):
        first, *rest = [number for _, number in group]
        ranges.append(f"{first}–{rest[-1]}" if rest else str(first))
    if len(ranges) == 1:
        return f"frames {numbers[0]} to {numbers[-1]}"
    if len(ranges) > _MOST_RANGES:
        return f"{len(numbers)} selected frames between {numbers[0]} and {numbers[-1]}"
    return f"frames {', '.join(ranges)}"
