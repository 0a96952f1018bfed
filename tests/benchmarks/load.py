"""What large lists of images and large caches cost: time and memory of the steps that every job or start repeats.

Run ``python tests/benchmarks/load.py``. Images are files of a few bytes, caches are sparse: nothing is decoded. The
memory of a step is what it needs beyond the imported library.
"""

import argparse
import json
import tempfile
from collections.abc import Callable
from functools import partial
from pathlib import Path

import numpy as np
from timing import alone

from supcore.data.dataset import pairs_digest
from supcore.data.file_hashes import known_contents, listed_digest, remember_contents
from supcore.data.image_cache import CachedStereoDataset
from supcore.data.indexing import choose, index_pairs
from supcore.data.manifest import read_manifest, write_manifest

SIZE = (256, 640)
PATTERNS = {"left": "left/{frame}.png", "right": "right/{frame}.png"}
READ = 20  # pairs of a cache


def main() -> None:
    """Measure and print."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--images", type=int, nargs="+", default=[10_000, 100_000])
    parser.add_argument("--gigabytes", type=int, nargs="+", default=[1, 10])
    options = parser.parse_args()
    print("| step | of | processor time, s | memory, MB |\n|---|---|---|---|")
    for images in options.images:
        with tempfile.TemporaryDirectory() as folder:
            write_images(Path(folder), images // 2)
            for name, step in STEPS.items():
                print_row(name, f"{images} images", step, Path(folder, "manifest.csv"))
    for gigabytes in options.gigabytes:
        with tempfile.TemporaryDirectory() as folder:
            manifest = write_sparse_cache(Path(folder), gigabytes)
            print_row("open a cache, read 20 pairs", f"{gigabytes} GB", read_cache, manifest)


def print_row(name: str, of: str, step: Callable[[Path], object], manifest: Path) -> None:
    """One row for a step."""
    seconds, megabytes = alone("cpu", partial, step, manifest)
    print(f"| {name} | {of} | {seconds:.2f} | {megabytes:.0f} |", flush=True)


def write_images(folder: Path, pairs: int) -> None:
    """Files of different content."""
    for view in ("left", "right"):
        (folder / view).mkdir()
        for frame in range(pairs):
            (folder / view / f"{frame:06}.png").write_text(f"{view} {frame}")


def list_pairs(manifest: Path) -> None:
    """List the pairs beside the manifest, and write it."""
    write_manifest(manifest, index_pairs("pairs", manifest.parent, **PATTERNS).rows)


def name_frames(manifest: Path) -> None:
    """Choose half of the pairs by a list of names, as KITTI's lists do."""
    lefts = sorted((manifest.parent / "left").iterdir())
    choose([{"left": left} for left in lefts], [left.stem for left in lefts[::2]], manifest.parent, numbered=False)


def record_contents(manifest):
    known = {}
    listed_digest(read_manifest(manifest), known)
    remember_contents(manifest, known)


STEPS = {
    "list the pairs, write the manifest": list_pairs,
    "choose half of the pairs by name": name_frames,
    "read the manifest": read_manifest,
    "hash all files": record_contents,
    "look for changed files, at every start": lambda manifest: listed_digest(
        read_manifest(manifest), known_contents(manifest)
    ),
}


def write_sparse_cache(folder: Path, gigabytes: int) -> Path:
    """A cache of black images; returns its manifest."""
    count = gigabytes * 10**9 // (6 * SIZE[0] * SIZE[1])
    manifest = folder / "manifest.csv"
    write_images(folder, count)
    list_pairs(manifest)
    record_contents(manifest)
    for view in ("left", "right"):
        with (folder / f"{view}.npy").open("wb") as stream:
            shape = (count, 3, *SIZE)
            header = {"descr": "|u1", "fortran_order": False, "shape": shape}
            np.lib.format.write_array_header_1_0(stream, header)
            stream.truncate(stream.tell() + np.prod(shape))
    digest = pairs_digest(read_manifest(manifest), known_contents(manifest))
    description = {"image_size": SIZE, "number_of_pairs": count, "list_of_pairs": digest}
    description["sha256"] = dict.fromkeys(("left", "right"), "")
    (folder / "cache.json").write_text(json.dumps(description))
    return manifest


def read_cache(manifest: Path) -> None:
    """Some pairs, from its first to its last."""
    pairs = CachedStereoDataset(manifest.parent, read_manifest(manifest), SIZE, known_contents(manifest))
    for index in np.linspace(0, len(pairs) - 1, READ).astype(int):
        assert not pairs[int(index)].left.any()


if __name__ == "__main__":
    main()
