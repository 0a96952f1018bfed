"""Find the images that two datasets share, such as frames that were used for both training and evaluation."""

import hashlib
from collections.abc import Callable, Hashable, Mapping, Sequence
from functools import cache
from pathlib import Path
from typing import Any

from supcore.data.image_io import comparable_pixels, read_image_size, read_top_rows
from supcore.data.indexing import choose
from supcore.data.manifest import StereoSample
from supcore.utils.files.package_files import portable_path

COLUMNS = ("role", "reported", "shared", "share", "examples", "method")
EXAMPLES = 3
TOP_ROWS = 8

Fingerprint = Callable[[Path], Hashable]


def shared_images(
    first: Sequence[StereoSample], second: Sequence[StereoSample], fingerprints: Sequence[Fingerprint] | None = None
) -> list[str]:
    """Return the left images of ``first`` that also occur in ``second``, without duplicates and in order.

    Two images are the same if their paths resolve to the same file or their pixels are equal, regardless of the file
    format. Resized, cropped or lossily compressed copies are not detected, and neither are other frames of a scene.

    Args:
        first: the pairs to check, e.g. the evaluated pairs.
        second: the pairs to search.
        fingerprints: the result of :func:`image_fingerprints`. Reuse it across calls to avoid rereading files.
    """
    if fingerprints is None:
        fingerprints = image_fingerprints()

    # Several paths may resolve to the same file.
    file_of_path = {sample.left: Path(sample.left).resolve() for sample in first}
    paths_of_second = {sample.left for sample in second}
    files_of_second = {Path(path).resolve() for path in paths_of_second}
    same_files = files_of_second.intersection(file_of_path.values())

    # Different files may have equal pixels. Each comparison is applied only to the images that the previous, cheaper
    # comparison could not distinguish.
    in_first = set(file_of_path.values()) - same_files
    in_second = files_of_second
    for fingerprint in fingerprints:
        if not in_first:
            break
        in_second = _alike(in_second, in_first, fingerprint)
        in_first = _alike(in_first, in_second, fingerprint)
    shared = same_files | in_first
    return [path for path, file in file_of_path.items() if file in shared]


def _alike(files: set[Path], others: set[Path], fingerprint: Fingerprint) -> set[Path]:
    """Return the ``files`` that have the same image fingerprint as any file in ``others``."""
    fingerprints_of_others = {fingerprint(file) for file in others}
    return {file for file in files if fingerprint(file) in fingerprints_of_others}


def image_fingerprints() -> tuple[Fingerprint, ...]:
    """Return three cached functions that distinguish images by their size, their top rows, and all their pixels.

    The cheapest function comes first. Few images have the same top rows, and reading these rows is 20 times faster than
    reading all pixels: comparing KITTI raw takes about one minute instead of 15.
    """
    return cache(read_image_size), cache(_top_rows), cache(_pixels)


def overlap_table(
    roles: Mapping[str, Sequence[StereoSample]], reported: Mapping[str, Sequence[StereoSample]]
) -> list[dict[str, Any]]:
    """Count how many evaluated frames were also used for another purpose, such as training.

    Args:
        roles: the pairs used for each purpose, e.g. ``{"training": …, "selection": …}``.
        reported: the evaluated pairs, keyed by the name of their dataset and split.

    Returns:
        One row for each role and reported split, with the keys :data:`COLUMNS`: ``role``, ``reported`` (the name),
        ``shared`` (the number of evaluated left images that the role also uses), ``share`` (that number as a fraction
        of the evaluated frames), ``examples`` (the first three such images) and ``method`` (how they were compared).
    """
    fingerprints = image_fingerprints()
    method = "same file or equal pixels of the left image"
    rows = []
    for role, samples in roles.items():
        for name, frames in reported.items():
            rows.append(overlap_row(role, name, frames, shared_images(frames, samples, fingerprints), method))
    return rows


def stated_overlap(role: str, name: str, reported: Sequence[StereoSample], frames: str) -> dict[str, Any]:
    """Build a row of :func:`overlap_table` from frame numbers alone, e.g. for the training set of pretrained weights.

    Args:
        role: what the frames were used for.
        name: the name of the evaluated dataset and split.
        reported: the evaluated pairs.
        frames: the frames that were used: ``":"`` for all, or for KITTI 2012 and 2015 a slice such as ``"160:"``.
    """
    pairs = [{"left": Path(sample.left)} for sample in reported]
    used = choose(pairs, frames, root=Path(), numbered=True)  # `root` is unused for slices
    shared = [str(pair["left"]) for pair in used]
    return overlap_row(role, name, reported, shared, "stated with the release")


def overlap_row(
    role: str, name: str, reported: Sequence[StereoSample], shared: Sequence[str], method: str
) -> dict[str, Any]:
    """Build one row of :func:`overlap_table`.

    Args:
        role: what the other pairs were used for.
        name: the name of the evaluated dataset and split.
        reported: the evaluated pairs.
        shared: the left images that occur in both sets of pairs.
        method: a description of how the shared images were found.
    """
    return {
        "role": role,
        "reported": name,
        "shared": len(shared),
        "share": len(shared) / len(reported) if reported else 0.0,
        "examples": [portable_path(path) for path in shared[:EXAMPLES]],
        "method": method,
    }


def _top_rows(file: Path) -> Hashable:
    return hashlib.sha256(read_top_rows(file, TOP_ROWS).tobytes()).digest()


def _pixels(file: Path) -> Hashable:
    image = comparable_pixels(file)
    return image.shape, hashlib.sha256(image.tobytes()).digest()
