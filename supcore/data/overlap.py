"""Find the images that two data sets share, such as frames that were both trained on and reported."""

import hashlib
from collections.abc import Callable, Hashable, Mapping, Sequence
from functools import cache
from pathlib import Path
from typing import Any

from supcore.data.image_io import comparable_pixels, read_image_size, read_top_rows
from supcore.data.indexing import choose
from supcore.data.manifest import StereoSample
from supcore.earlier.adapters import renamed_arguments
from supcore.files.package_files import portable_path

COLUMNS = ("role", "reported", "shared", "share", "examples", "method")
EXAMPLES = 3
TOP_ROWS = 8

Fingerprint = Callable[[Path], Hashable]


@renamed_arguments(looks="fingerprints")
def shared_images(
    first: Sequence[StereoSample], second: Sequence[StereoSample], fingerprints: Sequence[Fingerprint] | None = None
) -> list[str]:
    """Left images of ``first`` that are also in ``second``, each once, in the order of ``first``.

    Images are the same if their paths lead to one file or their pixels are equal, regardless of compression and file
    format. An image that was resized, cropped or compressed with loss is not recognized, and neither is another frame
    of the same scene.

    Args:
        first: the pairs in question, e.g. the reported ones.
        second: the pairs to search.
        fingerprints: the result of :func:`image_fingerprints`. Several calls with the same one read no file twice.
    """
    if fingerprints is None:
        fingerprints = image_fingerprints()

    # Several paths may lead to one file.
    file_of_path = {sample.left: Path(sample.left).resolve() for sample in first}
    paths_of_second = {sample.left for sample in second}
    files_of_second = {Path(path).resolve() for path in paths_of_second}
    same_files = files_of_second.intersection(file_of_path.values())

    # Other files may have equal pixels. Each fingerprint compares only the images that the one before could not tell
    # apart.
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
    """The files that have the same fingerprint as one of the others."""
    fingerprints_of_others = {fingerprint(file) for file in others}
    return {file for file in files if fingerprint(file) in fingerprints_of_others}


def image_fingerprints() -> tuple[Fingerprint, ...]:
    """Functions that tell images apart by size, first rows, and all pixels. Each caches its results.

    The cheap ones come first. Few images have the same first rows, and reading these takes a twentieth of the time of
    all pixels: comparing KITTI raw takes about a minute instead of a quarter of an hour.
    """
    return cache(read_image_size), cache(_top_rows), cache(_pixels)


def overlap_table(
    roles: Mapping[str, Sequence[StereoSample]], reported: Mapping[str, Sequence[StereoSample]]
) -> list[dict[str, Any]]:
    """How many of the reported frames were also used in another role.

    Args:
        roles: pairs by what they are used for, e.g. ``{"training": …, "selection": …}``.
        reported: evaluated pairs by the name of their data set and split.

    Returns:
        One row for each role and reported split, with the keys :data:`COLUMNS`: ``role``, ``reported`` (the name),
        ``shared`` (number of reported left images that the role also has), ``share`` (the same as a fraction of the
        reported frames), ``examples`` (the first three of them) and ``method`` (how images were compared).
    """
    fingerprints = image_fingerprints()
    method = "same file or equal pixels of the left image"
    rows = []
    for role, samples in roles.items():
        for name, frames in reported.items():
            rows.append(overlap_row(role, name, frames, shared_images(frames, samples, fingerprints), method))
    return rows


def stated_overlap(role: str, name: str, reported: Sequence[StereoSample], frames: str) -> dict[str, Any]:
    """A row of :func:`overlap_table` that needs no images, e.g. for the frames that released weights were trained on.

    Args:
        role: what the frames were used for.
        name: the name of the reported data set and split.
        reported: the evaluated pairs.
        frames: the frames that were used: ``":"``, or for KITTI 2012 and 2015 also a slice by their numbers,
            ``"160:"``.
    """
    pairs = [{"left": Path(sample.left)} for sample in reported]
    used = choose(pairs, frames, root=Path(), numbered=True)  # a slice needs no root
    shared = [str(pair["left"]) for pair in used]
    return overlap_row(role, name, reported, shared, "stated with the release")


def overlap_row(
    role: str, name: str, reported: Sequence[StereoSample], shared: Sequence[str], method: str
) -> dict[str, Any]:
    """A row of :func:`overlap_table`.

    Args:
        role: what the other pairs were used for.
        name: the name of the reported data set and split.
        reported: the evaluated pairs.
        shared: left images that both have.
        method: how they were found.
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
