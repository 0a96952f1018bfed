"""Extract both views from stereo recordings: frames that contain both, MPO files, or one recording per view."""

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from fractions import Fraction
from functools import partial
from pathlib import Path
from typing import NamedTuple

import cv2
import numpy as np
from PIL import ImageOps

from supcore.data.dataset import png_names
from supcore.data.encodings import range_text
from supcore.data.gray_levels import doubts_about_levels, measure_levels, stretched
from supcore.data.image_io import LARGEST_VALUE, decoding, read_image
from supcore.data.pairing import IMAGES, VIDEOS, by_number, matching_files
from supcore.errors import SupError
from supcore.utils.files.lookup import is_file, reading
from supcore.utils.validation.correspondence import Image, matched_points, shows_something
from supcore.utils.validation.plausibility import FailedCheck, report_failed_checks

PICTURES = (*IMAGES, ".mpo")
# The possible arrangements of the views in a frame. The first word is the position of the left view.
VIEWS = ("left-right", "right-left", "top-bottom", "bottom-top")
# The minimum number of evenly spaced frames that are sampled to detect the arrangement of the views. At most twice as
# many are sampled.
JUDGED_FRAMES = 8
MANY_POINTS = 60  # keypoints per half frame above which a lack of matches shows that the frame has only one view
_FEW_MATCHES = 3  # unrelated halves of a frame have at most two chance matches
_GRAY_16 = int.from_bytes(b"Y1\0\x10", "little")  # FFmpeg's tag for 16-bit gray; OpenCV reduces all else to 8 bits

# A frame contains one image, or the two images of an MPO file.
Frame = list[Image]
NamedPair = tuple[str, Image, Image]


class _LazyFrame(NamedTuple):
    """A frame of a recording that is decoded on demand.

    Attributes:
        name: the file name for the frame's PNG files.
        is_kept: whether the frame is selected for output.
        step: the frame stride; every ``step``-th frame is selected.
        read: decodes the frame; valid only until the iterator advances.
    """

    name: str
    is_kept: bool
    step: int
    read: Callable[[], Frame]


def recorded_pairs(
    source: Path,
    right: Path | None,
    every: int | None,
    views: str | None = None,
    value_range: Sequence[float] | None = None,
) -> Iterator[NamedPair]:
    """Yield a PNG file name and the left and right view, H×W×3 uint8 RGB, for each selected frame.

    The arguments are those of :func:`~supcore.data.extract_pairs.cut_frames`.
    """
    if views not in (None, *VIEWS):
        raise SupError(f"views {views!r}: unknown; write one of {', '.join(VIEWS)}")
    if value_range is not None:
        range_text(value_range)  # raises an error if the range is invalid
    if right is not None:
        if views:
            raise SupError(f"{right}: frames are not split when each view has its own recording; leave out --views")
        yield from _zipped(source, right, every, value_range)
        return

    places = views or _found_views(source, every, value_range)
    is_stacked = "top" in places
    for frame in _frames(source, every, value_range):
        if not frame.is_kept:
            continue
        pictures = frame.read()
        if len(pictures) == 1:
            side = pictures[0].shape[0 if is_stacked else 1]
            if side % 2:
                raise SupError(
                    f"{source}: frames of {side} px cannot be split in half; provide frames with both views side by "
                    "side"
                )
            pictures = list(_halves(pictures[0], is_stacked))
        if places.startswith(("right", "bottom")):
            pictures.reverse()
        yield frame.name, pictures[0], pictures[1]


def _zipped(left: Path, right: Path, every: int | None, value_range: Sequence[float] | None) -> Iterator[NamedPair]:
    """Yield the stereo pairs from two recordings, one for each view."""
    # The videos may have different frame rates, so compare their durations, to within one frame of the slower video.
    left_steps, right_steps = ([frame.step for frame in _frames(source, every)] for source in (left, right))
    left_length = sum((Fraction(1, step) for step in left_steps), Fraction(0))
    right_length = sum((Fraction(1, step) for step in right_steps), Fraction(0))
    if abs(left_length - right_length) >= Fraction(1, min(*left_steps, *right_steps)):
        text = f"{right}: has a different number of frames than {left} ({len(right_steps)} and {len(left_steps)})"
        # Two cameras rarely stop at the same frame, so this is an error only if a selected frame has no counterpart.
        kept_counts = {sum(frame.is_kept for frame in _frames(source, every)) for source in (left, right)}
        text += ", so the views may not be synchronized; cut both to the same start and end"
        report_failed_checks(FailedCheck(text, is_strong=len(kept_counts) > 1))
    left_frames = (frame for frame in _frames(left, every, value_range) if frame.is_kept)
    right_frames = (frame for frame in _frames(right, every, value_range) if frame.is_kept)
    for left_frame, right_frame in zip(left_frames, right_frames, strict=False):
        left_view = left_frame.read()[0]
        right_view = right_frame.read()[0]
        if left_view.shape != right_view.shape:
            raise SupError(
                f"{right}: its frames differ in size from those of {left}; provide both views of the same stereo camera"
            )
        yield left_frame.name, left_view, right_view


# ---- the arrangement of the views in a frame -------------------------------------------------------------------------
def _halves(frame: Image, is_stacked: bool) -> tuple[Image, Image]:
    """Split a frame into its top and bottom halves if ``is_stacked``, and otherwise into its left and right halves."""
    height, width = frame.shape[:2]
    if is_stacked:
        return frame[: height // 2], frame[height - height // 2 :]
    return frame[:, : width // 2], frame[:, width - width // 2 :]


def _found_views(source: Path, every: int | None, value_range: Sequence[float] | None) -> str:
    """Detect whether the views are side by side or stacked vertically. Title frames and black frames are tolerated."""
    frames = _spread_frames(source, every, value_range)
    if not frames:
        return "left-right"  # MPO files contain two separate images and need no splitting
    frames = [frame for frame in frames if min(frame.shape[:2]) >= 2 and shows_something(frame)]

    points: Counter[str] = Counter()  # matched keypoints per arrangement, summed over the frames
    stereo_count = 0  # the number of frames whose halves clearly match
    single_count = 0  # the number of frames whose halves clearly do not match
    for frame in frames:
        beside = matched_points(*_halves(frame, is_stacked=False))
        above = matched_points(*_halves(frame, is_stacked=True))
        points.update({"left-right": len(beside.across), "top-bottom": len(above.across)})
        if beside.are_enough or above.are_enough:
            stereo_count += 1
        elif beside.candidates >= MANY_POINTS:
            single_count += 1

    # Small frames have few keypoints, so also accept an arrangement that has nearly all of the matches.
    best, other = sorted(("left-right", "top-bottom"), key=lambda views: -points[views])
    is_clear = points[best] >= max(_FEW_MATCHES, len(frames), 4 * points[other])
    remedy = "or specify the arrangement of the views with --views"
    if 2 * single_count > len(frames):
        text = f"{source}: has only one view in most frames, since their halves match neither side by side nor one"
        text += f" above the other; pass the recording of the right view after it, {remedy}"
        report_failed_checks(FailedCheck(text, is_strong=not stereo_count and not (is_clear and best == "top-bottom")))
    elif not (stereo_count or is_clear):
        text = f"{source}: the arrangement of the views could not be detected; specify it with --views"
        report_failed_checks(FailedCheck(text, is_strong=True))
    return best if stereo_count or is_clear else "left-right"


def _spread_frames(source: Path, every: int | None, value_range: Sequence[float] | None) -> list[Image]:
    """Sample evenly spaced frames from a recording of unknown length, omitting MPO frames with two images."""
    chosen: list[Frame] = []
    distance = 1
    kept = (frame for frame in _frames(source, every, value_range) if frame.is_kept)
    for number, frame in enumerate(kept):
        if number % distance:
            continue
        if len(chosen) == 2 * JUDGED_FRAMES:
            chosen = chosen[::2]
            distance *= 2
        chosen.append(frame.read())
    return [pictures[0] for pictures in chosen if len(pictures) == 1]


# ---- frames ----------------------------------------------------------------------------------------------------------
def _frames(source: Path, every: int | None, value_range: Sequence[float] | None = None) -> Iterator[_LazyFrame]:
    """Yield all frames of a video, of an image, or of a folder or pattern of videos or images."""
    with reading(source):
        is_video = is_file(source) and source.suffix.lower() not in PICTURES
    if is_video:
        yield from _video(source, every, value_range)
        return

    root = Path(source.anchor)
    pattern = str(source.relative_to(root))
    videos = sorted(matching_files(root, pattern, VIDEOS, strict=False), key=by_number)
    if videos and not matching_files(root, pattern, PICTURES, strict=False):
        for name, video in zip(png_names(videos), videos, strict=True):
            yield from _video(video, every, value_range, prefix=f"{name.removesuffix('.png')}_")
        return

    files = sorted(matching_files(root, pattern, PICTURES), key=by_number)
    kept = files[:: every or 1]
    names = dict(zip(kept, png_names(kept), strict=True))
    for file in files:
        yield _LazyFrame(names.get(file, ""), file in names, every or 1, partial(_pictures, file, value_range))


def _pictures(file: Path, value_range: Sequence[float] | None) -> list[Image]:
    """Read both images of a stereo MPO file, or the single image of any other file.

    Phones also write MPO files, whose second image is a preview or a depth map. It has another size and is ignored.
    """
    first = read_image(file, value_range=value_range)
    with decoding(file, "image") as image:
        if image.format == "MPO" and getattr(image, "n_frames", 1) > 1:
            image.seek(1)
            second = np.array(ImageOps.exif_transpose(image).convert("RGB"))
            if second.shape == first.shape:
                return [first, second if value_range is None else stretched(second, value_range)]
    return [first]


def _video(
    source: Path, every: int | None, value_range: Sequence[float] | None, prefix: str = ""
) -> Iterator[_LazyFrame]:
    """Yield the frames of a video. If ``every`` is None, one frame per second is selected."""
    video = cv2.VideoCapture(str(source))
    is_deep = video.get(cv2.CAP_PROP_CODEC_PIXEL_FORMAT) == _GRAY_16 and video.set(cv2.CAP_PROP_CONVERT_RGB, 0)
    if value_range is not None and video.isOpened() and not is_deep:
        raise SupError(f"{source}: is decoded in 8 bits; leave out --value-range, or export its frames as images")
    if not every:
        every = max(1, round(video.get(cv2.CAP_PROP_FPS)))

    def read() -> Frame:
        _, frame = video.retrieve()
        if is_deep:
            return [_in_8_bits(source, frame, value_range)]
        return [np.ascontiguousarray(frame[..., ::-1], np.uint8)]  # BGR to RGB

    number = 0
    while video.grab():
        yield _LazyFrame(f"{prefix}{number:06d}.png", number % every == 0, every, read)
        number += 1
    if number == 0:
        raise SupError(
            f"{source}: is not a video that OpenCV can read; convert it to MP4, or export its frames as images"
        )


def _in_8_bits(source: Path, frame: np.ndarray, value_range: Sequence[float] | None) -> Image:
    """Convert an H×W uint16 video frame to H×W×3 uint8, and report if too few gray levels remain."""
    stored = np.repeat(frame[..., None], 3, axis=2)
    image = stretched(stored, value_range or (0, LARGEST_VALUE))
    levels = measure_levels(str(source), stored, image, None, value_range)
    report_failed_checks(*doubts_about_levels([levels] if levels else []))
    return image
