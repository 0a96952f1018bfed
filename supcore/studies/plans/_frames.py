"""The frames of a split, as far as the configuration specifies them. No image file is needed."""

import re
import sys
from collections.abc import Sequence
from itertools import groupby

from supcore.data.layouts import find_layout
from supcore.workflow.planning.plan import Plan

# A caption lists at most this many ranges of frame numbers.
_MOST_RANGES = 6

# Frame numbers of KITTI, positions in the sorted list of another data set, or names.
_Frames = set[int] | range | set[str]


def split_frames(plan: Plan, dataset: str, split: str) -> _Frames:
    """Return the frames of a split of a data set on disk."""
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
    """Whether a split overlaps a slice or list of the same data set; None if only the files can tell."""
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
    """Describe some of the frames of a data set."""
    if isinstance(frames, range):
        end = "the last" if frames.stop == sys.maxsize else frames.stop
        return f"pairs {frames.start + 1} to {end}"
    numbers = sorted(frame for frame in frames if isinstance(frame, int))
    if not numbers:
        if any(str(name).endswith("/") for name in frames):
            return "selected pairs"  # a folder has any number of them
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
