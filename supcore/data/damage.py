"""Detect damaged files in a dataset before a long computation fails on them."""

from collections.abc import Iterable
from multiprocessing.pool import ThreadPool
from pathlib import Path
from typing import NamedTuple

from supcore.data.image_io import decoding, read_pixels, stored_map
from supcore.data.manifest import StereoSample
from supcore.errors import SupError
from supcore.utils.validation.plausibility import FailedCheck, report_failed_checks

_MOST_NAMED = 20


class _Problem(NamedTuple):
    """A damaged file, its error message, and whether it can still be decoded."""

    file: str
    text: str
    is_readable: bool


def doubt_damaged_files(samples: Iterable[StereoSample]) -> None:
    """Report truncated files and files with a wrong checksum as a failed plausibility check.

    Damaged files that can still be decoded cause only a warning.
    """
    files: dict[str, None] = {}
    for sample in samples:
        files |= dict.fromkeys(filter(None, sample.files))
    with ThreadPool(8) as pool:
        problems = [problem for problem in pool.imap(_problem, files, chunksize=64) if problem]
    for is_readable in (True, False):
        alike = [problem for problem in problems if problem.is_readable == is_readable]
        if not alike:
            continue
        first, *others = alike
        text = first.text
        if others:
            text += f". {len(others)} more are damaged: {', '.join(other.file for other in others[:_MOST_NAMED])}"
        report_failed_checks(FailedCheck(text, is_strong=not is_readable))


def _problem(file: str) -> _Problem | None:
    """Check a file for damage, and return the problem, or None if the file is intact."""
    suffix = Path(file).suffix.lower()
    try:
        if suffix == ".pfm":
            stored_map(file)
        elif suffix in (".png", ".jpg", ".jpeg", ".webp", ".ppm", ".pgm", ".bmp", ".tif", ".tiff"):
            with decoding(file, "image") as image:
                if image.format == "PNG":
                    image.verify()  # verifying the checksums is faster than decoding
                else:
                    image.draft("L", (1, 1))  # decode a JPEG at 1/8 scale, which is faster
                    image.load()
    except SupError as error:
        if suffix != ".pfm" and _is_decoded(file):
            return _Problem(
                file, f"{file}: can be decoded, but is truncated or has a wrong checksum; inspect the image", True
            )
        return _Problem(file, str(error), False)
    return None


def _is_decoded(file: str) -> bool:
    try:
        read_pixels(file)
    except SupError:
        return False
    return True
