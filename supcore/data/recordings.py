"""The two views in what stereo cameras record: frames with both, MPO files, or one recording for each view."""

from collections.abc import Iterator
from itertools import chain, islice, zip_longest
from pathlib import Path

import cv2
import numpy as np
from PIL import ImageOps

from supcore.correspondence import Image, matched_points
from supcore.data.dataset import png_names
from supcore.data.image_io import decoding, read_image
from supcore.data.pairing import IMAGES, VIDEOS, by_number, matching_files
from supcore.errors import SupError

PICTURES = (*IMAGES, ".mpo")
JUDGED_FRAMES = 3  # the first ones, which tell where the views are
MANY_POINTS = 60  # in both halves of a frame. If next to none of them match, the halves are not two views
_FEW_MATCHES = 3  # halves that show different things have at most two by chance

# The name of a frame's PNG files, and its pictures: one, or two of an MPO file.
Frame = tuple[str, list[Image]]
NamedPair = tuple[str, Image, Image]


def recorded_pairs(source: Path, right: Path | None, every: int | None) -> Iterator[NamedPair]:
    """The left and the right view of each frame, H×W×3 uint8 RGB, after a name for their PNG files.

    The arguments are those of :func:`~supcore.data.conversion.cut_frames`.
    """
    frames = _frames(source, every)
    if right is not None:
        yield from _zipped(source, frames, right, _frames(right, every))
        return

    first_frames = list(islice(frames, JUDGED_FRAMES))
    is_stacked = _is_stacked(source, [pictures[0] for _, pictures in first_frames if len(pictures) == 1])
    for name, pictures in chain(first_frames, frames):
        if len(pictures) == 2:
            yield name, pictures[0], pictures[1]
            continue
        side = pictures[0].shape[0 if is_stacked else 1]
        if side % 2:
            raise SupError(f"{source}: frames of {side} px have no half; give frames with both views side by side")
        yield name, *_halves(pictures[0], is_stacked)


def _zipped(
    left: Path, left_frames: Iterator[Frame], right: Path, right_frames: Iterator[Frame]
) -> Iterator[NamedPair]:
    """The pairs of two recordings, one for each view."""
    for left_frame, right_frame in zip_longest(left_frames, right_frames):
        if left_frame is None or right_frame is None:
            raise SupError(f"{right}: has another number of frames than {left}; cut both to the same start and end")
        name, (left_view, *_) = left_frame
        _, (right_view, *_) = right_frame
        if left_view.shape != right_view.shape:
            raise SupError(f"{right}: its frames have another size than those of {left}; give both views of one camera")
        yield name, left_view, right_view


# ---- where the views are in a frame ----------------------------------------------------------------------------------
def _halves(frame: Image, is_stacked: bool) -> tuple[Image, Image]:
    """The top and the bottom half of a frame, or the left and the right one."""
    height, width = frame.shape[:2]
    if is_stacked:
        return frame[: height // 2], frame[height - height // 2 :]
    return frame[:, : width // 2], frame[:, width - width // 2 :]


def _is_stacked(source: Path, frames: list[Image]) -> bool:
    """Whether one view is above the other. If the frames do not tell, the views are taken to be side by side.

    Raises:
        SupError: the frames have only one view.
    """
    frames = [frame for frame in frames if min(frame.shape[:2]) >= 2]
    beside = [matched_points(*_halves(frame, is_stacked=False)) for frame in frames]
    above = [matched_points(*_halves(frame, is_stacked=True)) for frame in frames]
    count_beside, count_above = (sum(len(matches.across) for matches in layout) for layout in (beside, above))
    if any(matches.are_enough for matches in (*beside, *above)):
        return count_above > count_beside
    if count_above >= _FEW_MATCHES and count_beside == 0:  # small frames have few points
        return True
    if frames and all(matches.candidates >= MANY_POINTS for matches in beside):
        raise SupError(
            f"{source}: has only one view, since its halves do not match, neither side by side nor one above the "
            "other; give the recording of the right view after it"
        )
    return False


# ---- frames ----------------------------------------------------------------------------------------------------------
def _frames(source: Path, every: int | None) -> Iterator[Frame]:
    """The frames of a video, of a picture, or of a folder or pattern of either."""
    if source.is_file() and source.suffix.lower() not in PICTURES:
        yield from _video(source, every)
        return

    root = Path(source.anchor)
    pattern = str(source.relative_to(root))
    videos = sorted(matching_files(root, pattern, VIDEOS, strict=False), key=by_number)
    if videos and not matching_files(root, pattern, PICTURES, strict=False):
        for name, video in zip(png_names(videos), videos, strict=True):
            yield from _video(video, every, prefix=f"{name.removesuffix('.png')}_")
        return

    files = sorted(matching_files(root, pattern, PICTURES), key=by_number)[:: every or 1]
    for name, file in zip(png_names(files), files, strict=True):
        yield name, _pictures(file)


def _pictures(file: Path) -> list[Image]:
    """Both pictures of a stereo MPO file, or the one of any other.

    Phones write MPO, too, with a preview or a depth map of another size as their second picture.
    """
    first = read_image(file)
    with decoding(file, "image") as image:
        if image.format == "MPO" and getattr(image, "n_frames", 1) > 1:
            image.seek(1)
            second = np.array(ImageOps.exif_transpose(image).convert("RGB"))
            if second.shape == first.shape:
                return [first, second]
    return [first]


def _video(source: Path, every: int | None, prefix: str = "") -> Iterator[Frame]:
    """The frames of a video. Without ``every``, there is one for each second."""
    video = cv2.VideoCapture(str(source))
    if not every:
        every = max(1, round(video.get(cv2.CAP_PROP_FPS)))
    number = 0
    while video.grab():
        if number % every == 0:
            _, frame = video.retrieve()
            yield f"{prefix}{number:06d}.png", [np.ascontiguousarray(frame[..., ::-1], np.uint8)]  # from BGR
        number += 1
    if number == 0:
        raise SupError(f"{source}: is no video that OpenCV reads; convert it to MP4, or export its frames as images")
