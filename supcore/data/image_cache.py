"""A cache of stereo pairs at the working size, which are decoded and resized once and then read from plain arrays.

The folder contains ``left.npy`` and ``right.npy`` (uint8 N×3×H×W), ``disparity.npy`` (float32 N×1×H×W) if any pair has
ground truth, ``classes.npy`` (uint8 N×1×H×W) if any has a class map, and ``cache.json``, which is written last.
"""

import logging
from collections.abc import Sequence
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import numpy as np
import torch

from supcore.data.dataset import StereoDataset, StereoPair, load, pairs_digest
from supcore.data.file_hashes import Known, known_contents
from supcore.data.gray_levels import TOPIC
from supcore.data.manifest import StereoSample, read_manifest
from supcore.errors import SupError
from supcore.utils.files import atomic_path, read_json, sha256, write_json

logger = logging.getLogger(__name__)

ARRAYS = {"left", "right", "disparity", "classes"}


class StaleCacheError(SupError):
    """A cache that does not match the requested pairs."""


class CachedStereoDataset(StereoDataset):
    """The pairs of a :class:`StereoDataset`, read from a cache through memory maps.

    Truncated cache files are detected on construction, but other damage is not.

    Args:
        folder: written by :func:`write_cache`.
        samples: the cached pairs, in the same order.
        image_size: working size (H, W) of the cache.
        known: cached hashes of the pairs' files, see :func:`supcore.data.file_hashes.known_contents`.

    Raises:
        StaleCacheError: the cache was made from other images or at another size.
        SupError: the cache is incomplete or damaged.
    """

    def __init__(
        self,
        folder: str | Path,
        samples: Sequence[StereoSample],
        image_size: tuple[int, int],
        known: Known | None = None,
    ) -> None:
        super().__init__(samples, image_size, known=known)
        self.folder = Path(folder)
        stored = _read_description(self.folder)
        change = _find_change(stored, samples, image_size, known)
        if change:
            raise StaleCacheError(
                f"{self.folder}: the image cache was created with a different {change}; delete the folder and run again"
            )
        self._arrays = {name: _open_array(self.folder, name) for name in stored["sha256"]}

    def __getitem__(self, index: int) -> StereoPair:
        height, width = self._arrays["left"].shape[-2:]
        tensors = {
            "disparity": torch.zeros(1, height, width),  # 0 means no ground truth; replaced below if cached
            "classes": torch.full((1, height, width), 255, dtype=torch.uint8),
        }
        for name, array in self._arrays.items():
            tensors[name] = torch.from_numpy(np.array(array[index]))
        return StereoPair(**tensors)

    def __reduce__(self) -> tuple[Any, ...]:
        """Pickle only the constructor arguments, because pickling a memory map would copy the whole array."""
        return type(self), (self.folder, self.samples, self.image_size, self._known)

    def identity(self) -> dict[str, Any]:
        """Return the working size, the number of pairs, and the hashes of the cached arrays (not the image files)."""
        hashes = _read_description(self.folder)["sha256"]
        return {"image_size": list(self.image_size or ()), "pairs": len(self), "contents": hashes}


def open_pairs(
    manifest: str | Path,
    image_size: tuple[int, int],
    cache: str | Path | None = None,
    *,
    keep_in_memory: bool = False,
) -> StereoDataset:
    """Open the pairs of a manifest, from their cache if there is one.

    Args:
        manifest: CSV, see :mod:`supcore.data.manifest`.
        image_size: working size (H, W).
        cache: folder written by :func:`write_cache`. An empty folder is ignored. A cache of other images or of another
            size is ignored with a warning.
        keep_in_memory: decode each pair only once, if there is no cache.
    """
    samples = read_manifest(manifest)
    known = known_contents(manifest)
    if cache and any(Path(cache).glob("[a-z]*")):  # Snakemake leaves a hidden file in an empty folder
        try:
            return CachedStereoDataset(cache, samples, image_size, known)
        except StaleCacheError as error:
            logger.warning("%s; until then, jobs read the image files instead", error)
    pairs = StereoDataset(samples, image_size, keep_in_memory=keep_in_memory, known=known)
    pairs._has_warned = _has_warning_of_levels(manifest)
    return pairs


def _has_warning_of_levels(manifest: str | Path) -> bool:
    """Return whether the manifest's metadata file has a gray-level warning, which jobs then need not repeat."""
    try:
        return any(
            TOPIC in warning for warning in read_json(Path(manifest).with_suffix(".json"))["settings"]["warnings"]
        )
    except OSError, ValueError, LookupError, TypeError:
        return False


def write_cache(
    samples: Sequence[StereoSample],
    image_size: tuple[int, int],
    folder: str | Path,
    *,
    workers: int = 0,
    known: Known | None = None,
) -> None:
    """Write the cache of stereo pairs.

    Args:
        samples: the stereo pairs.
        image_size: working size (H, W).
        folder: created if necessary; files of an earlier cache are replaced.
        workers: number of threads that decode and resize pairs in advance; 0 for none.
        known: cached hashes of the pairs' files, see :func:`supcore.data.file_hashes.known_contents`.
    """
    folder = Path(folder)
    (folder / "cache.json").unlink(missing_ok=True)
    arrays = {"left": ("|u1", 3), "right": ("|u1", 3)}  # dtype and number of channels
    if any(sample.disparity for sample in samples):
        arrays["disparity"] = ("<f4", 1)
    if any(sample.segmentation for sample in samples):
        arrays["classes"] = ("|u1", 1)
    with ExitStack() as stack:
        streams = {}  # plain files, because writing to a memory map crashes the process if the disk is full
        for name, (dtype, channels) in arrays.items():
            temporary = stack.enter_context(atomic_path(folder / f"{name}.npy"))
            streams[name] = stack.enter_context(temporary.open("wb"))
            header = {"descr": dtype, "fortran_order": False, "shape": (len(samples), channels, *image_size)}
            np.lib.format.write_array_header_1_0(streams[name], header)
        decoded = StereoDataset(samples, image_size)
        for pair in load(decoded.__getitem__, range(len(samples)), workers=workers):
            for name, stream in streams.items():
                stream.write(getattr(pair, name).numpy().tobytes())
    description = _description(samples, image_size, known)
    description["sha256"] = {name: sha256(folder / f"{name}.npy") for name in arrays}
    write_json(folder / "cache.json", description)


def _description(samples: Sequence[StereoSample], image_size: tuple[int, int], known: Known | None) -> dict[str, Any]:
    """Return the working size, the number of pairs and a hash of their files, which identify a cache's contents."""
    return {
        "image_size": list(image_size),
        "number_of_pairs": len(samples),
        "list_of_pairs": pairs_digest(samples, known),
    }


def _find_change(
    stored: dict[str, Any], samples: Sequence[StereoSample], image_size: tuple[int, int], known: Known | None
) -> str | None:
    """Return the first property that differs between a cache and the pairs, such as ``image size``, or None.

    Args:
        stored: the description of the cache.
        samples: the pairs.
        image_size: their working size (H, W).
        known: hashes of their files.
    """
    for key, value in _description(samples, image_size, known).items():
        if stored.get(key) != value:
            return key.replace("_", " ")
    return None


def _read_description(folder: Path) -> dict[str, Any]:
    """Read ``cache.json``, which describes the cached pairs and contains the hashes of the arrays."""
    stored: dict[str, Any] = {}
    try:
        stored = read_json(folder / "cache.json")
        is_valid = stored["sha256"].keys() <= ARRAYS
    except OSError, ValueError, KeyError, TypeError, AttributeError:
        is_valid = False
    if not is_valid:
        raise _refusal(folder, "cache.json is missing or damaged")
    return stored


def _open_array(folder: Path, name: str) -> np.memmap:
    try:
        return np.lib.format.open_memmap(folder / f"{name}.npy", mode="r")
    except Exception as error:  # a damaged header surfaces as almost any exception
        raise _refusal(folder, f"{name}.npy is missing or truncated") from error


def _refusal(folder: Path, reason: str) -> SupError:
    return SupError(f"{folder}: {reason}; delete the folder and run again")
