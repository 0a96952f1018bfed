"""Find damaged files among stereo pairs before hours of work reach them."""

from collections.abc import Iterable
from multiprocessing.pool import ThreadPool
from pathlib import Path

from supcore.checking.doubts import Doubt, report
from supcore.data.image_io import decoding, stored_map
from supcore.data.manifest import StereoSample
from supcore.errors import SupError

_MOST_NAMED = 20


def doubt_damaged_files(samples: Iterable[StereoSample]) -> None:
    """Report the files that are cut short or have a wrong checksum, as a doubt, since a run may not read them."""
    files: dict[str, None] = {}
    for sample in samples:
        files |= dict.fromkeys(filter(None, sample.files))
    with ThreadPool(8) as pool:
        problems = [problem for problem in pool.imap(_problem, files, chunksize=64) if problem]
    if not problems:
        return
    (_, text), *others = problems
    if others:
        text += f". {len(others)} more are damaged: {', '.join(file for file, _ in others[:_MOST_NAMED])}"
    report(Doubt(text, is_strong=True))


def _problem(file: str) -> tuple[str, str] | None:
    """A damaged file with its message; None for a whole one."""
    suffix = Path(file).suffix.lower()
    try:
        if suffix == ".pfm":
            stored_map(file)
        elif suffix in (".png", ".jpg", ".jpeg", ".webp", ".ppm", ".pgm", ".bmp", ".tif", ".tiff"):
            with decoding(file, "image") as image:
                if image.format == "PNG":
                    image.verify()  # its checksums spare the decoding
                else:
                    image.draft("L", (1, 1))  # a JPEG at an eighth of its size
                    image.load()
    except SupError as error:
        return file, str(error)
    return None
