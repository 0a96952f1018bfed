"""Read stereo pairs and their ground truth at the working size, from datasets or from a user's own files."""

import mmap
import os
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextvars import copy_context
from dataclasses import dataclass, replace
from functools import partial
from operator import call
from pathlib import Path
from typing import Any

import cv2
import numpy as np
import torch
from torch import Tensor
from torch.utils.data import Dataset

from supcore.data.encodings import SATURATED, numbered, range_text
from supcore.data.file_hashes import Known, contents_digest, reading_counts
from supcore.data.gray_levels import doubts_about_levels
from supcore.data.image_io import (
    read_class_map,
    read_disparity,
    read_image_size,
    read_mask,
    saturate,
    stored_map,
)
from supcore.data.layouts.own import check_listed_pairs, listed_pairs, listed_pairs_encoding
from supcore.data.manifest import CROP, StereoSample
from supcore.data.plausibility import check_pairs, doubt_cropping, views_of
from supcore.errors import SupError
from supcore.utils.files.lookup import is_dir, is_file
from supcore.utils.files.package_files import resolve_path
from supcore.utils.runtime.device import upload
from supcore.utils.validation.limits import LONGEST_SIDE, check_limit
from supcore.utils.validation.plausibility import report_failed_checks

FARTHEST = 65535  # the 16-bit value of a depth beyond the range of the file, such as that of the sky


@dataclass
class StereoPair:
    """One stereo pair, or a batch of pairs with a leading dimension N.

    Attributes:
        left: 3×H×W uint8 RGB.
        right: 3×H×W uint8 RGB.
        disparity: 1×H×W float32 of the left view, in pixels at this resolution; 0 means no ground truth.
        classes: 1×H×W uint8 Cityscapes train ids; 255 where unknown.
    """

    left: Tensor
    right: Tensor
    disparity: Tensor
    classes: Tensor

    def views(self, device: torch.device | str = "cpu") -> tuple[Tensor, Tensor]:
        """Return both views on ``device`` as network inputs: N×3×H×W float32 in [0, 1], with N = 1 for one pair."""
        left = to_unit_range(upload(self.left, device))
        right = to_unit_range(upload(self.right, device))
        is_batch = left.dim() == 4
        return (left, right) if is_batch else (left[None], right[None])

    def _to(self, device: torch.device | str) -> StereoPair:
        """Return the pair on ``device``, with unchanged dtypes."""
        return StereoPair(*(upload(part, device) for part in vars(self).values()))

    @property
    def _nbytes(self) -> int:
        """The size of all four tensors in bytes."""
        return sum(part.nbytes for part in vars(self).values())


class StereoDataset(Dataset[StereoPair]):
    """The stereo pairs of a manifest.

    Args:
        samples: the pairs, as :func:`supcore.data.manifest.read_manifest` returns them.
        image_size: working size (H, W); None keeps the stored size. As in the paper's code, 8-bit images are resized
            with Lanczos interpolation, and disparities with nearest-neighbor interpolation and scaled by the width
            ratio. Pairs whose ``fit`` is ``crop`` are cropped instead.
        keep_in_memory: decode each pair only once; intended for small datasets.
        known: cached hashes of the files, see :func:`supcore.data.file_hashes.known_contents`.
    """

    def __init__(
        self,
        samples: Sequence[StereoSample],
        image_size: tuple[int, int] | None = None,
        *,
        keep_in_memory: bool = False,
        known: Known | None = None,
    ) -> None:
        check_limit("image_size", image_size, LONGEST_SIDE)
        self.samples = list(samples)
        self.image_size = image_size
        self._memory: dict[int, _KeptPair] | None = {} if keep_in_memory else None
        self._known = known
        self._has_warned = False  # warn about too few gray levels only once, not in every epoch

    def __len__(self) -> int:
        return len(self.samples)

    def __getitem__(self, index: int) -> StereoPair:
        if self._memory is None:
            return self._load(index)
        if index not in self._memory:
            self._memory[index] = _KeptPair(self._load(index))
        return self._memory[index].pair()

    def _load(self, index: int) -> StereoPair:
        sample = self.samples[index]
        views, levels = views_of(sample)
        doubts = doubts_about_levels(levels)
        if doubts and not self._has_warned:
            report_failed_checks(*doubts)
            self._has_warned = True
        return _completed(sample, views, self.image_size)

    def visible(self, index: int) -> Tensor | None:
        """Return the mask of left-view pixels that both cameras see: 1×H×W bool at the working size, or None."""
        sample = self.samples[index]
        if not sample.visible:
            return None
        mask = read_mask(sample.visible)
        _check_size(sample.visible, mask, read_image_size(sample.left))
        seen = _crop(mask.astype(np.uint8), sample, self.image_size)
        if self.image_size is not None:
            seen = _resize(seen, self.image_size)
        return torch.from_numpy(seen > 0)[None]

    def identity(self) -> dict[str, Any]:
        """Return the working size, the number of pairs and a content hash, which identify the dataset."""
        return {
            "image_size": None if self.image_size is None else list(self.image_size),
            "pairs": len(self),
            "contents": pairs_digest(self.samples, self._known),
        }


class _KeptPair:
    """A copy of a pair in its own memory mapping, outside the C heap.

    Any long-lived heap allocation, even a tensor's header, fragments the large blocks that are freed after decoding and
    prediction. A pair that is kept as ordinary tensors therefore occupies two to three times its size.
    """

    def __init__(self, pair: StereoPair) -> None:
        _, self._height, self._width = pair.left.shape
        # The float32 tensor is stored first, so that its memory address is aligned.
        tensors = (pair.disparity, pair.left, pair.right, pair.classes)
        self._bytes = mmap.mmap(-1, sum(tensor.nbytes for tensor in tensors), access=mmap.ACCESS_COPY)
        for tensor in tensors:
            self._bytes.write(tensor.numpy().data)

    def __reduce__(self) -> tuple[Any, ...]:
        """Pickle the tensors, since a mapping cannot be pickled."""
        return _KeptPair, (self.pair(),)

    def pair(self) -> StereoPair:
        """Return the pair as tensors that share the mapping's memory."""
        pixels = self._height * self._width
        disparity = np.frombuffer(self._bytes, np.float32, pixels)
        planes = np.frombuffer(self._bytes, np.uint8, offset=disparity.nbytes)
        left, right, classes = np.split(planes, [3 * pixels, 6 * pixels])
        arrays = (array.reshape(-1, self._height, self._width) for array in (left, right, disparity, classes))
        return StereoPair(*map(torch.from_numpy, arrays))


def pairs_digest(samples: Sequence[StereoSample], known: Known | None = None) -> str:
    """Return one hash of all file contents, followed by the number of pairs with each non-default read option."""
    files: list[str] = []
    for sample in samples:
        files += sample.files
    return contents_digest(files, known) + reading_counts(samples)


def load_pair(sample: StereoSample, image_size: tuple[int, int] | None = None) -> StereoPair:
    """Read and check one stereo pair, and resize or crop it."""
    return StereoDataset([sample], image_size)[0]


def _completed(sample: StereoSample, views: Sequence[np.ndarray], image_size: tuple[int, int] | None) -> StereoPair:
    """Build a pair from two H×W×3 uint8 views: read its disparity and class maps, and resize or crop everything."""
    left, right = views
    stored_size = left.shape[:2]
    disparity = read_ground_truth(sample) if sample.disparity else np.zeros(stored_size, np.float32)
    classes = read_class_map(sample.segmentation) if sample.segmentation else np.full(stored_size, 255, np.uint8)
    _check_size(sample.right, right, stored_size)
    _check_size(sample.disparity, disparity, stored_size)
    _check_size(sample.segmentation, classes, stored_size)

    size = image_size or stored_size
    left, right, disparity, classes = (_crop(array, sample, image_size) for array in (left, right, disparity, classes))
    return _pair_at(size, left, right, disparity, classes)


def resized_pair(pair: StereoPair, size: tuple[int, int]) -> StereoPair:
    """Resize a pair in memory to (H, W), exactly as a pair from files is resized."""
    left, right = (view.permute(1, 2, 0).contiguous().numpy() for view in (pair.left, pair.right))
    return _pair_at(size, left, right, pair.disparity[0].numpy(), pair.classes[0].numpy())


def _pair_at(
    size: tuple[int, int], left: np.ndarray, right: np.ndarray, disparity: np.ndarray, classes: np.ndarray
) -> StereoPair:
    """Build a pair of (H, W) from two uint8 views with channels last, a disparity map and a class map."""
    left = resize_image(left, size)
    right = resize_image(right, size)
    disparity = resize_disparity(disparity, size)
    classes = _resize(classes, size)
    return StereoPair(
        left=torch.from_numpy(left.transpose(2, 0, 1).copy()),
        right=torch.from_numpy(right.transpose(2, 0, 1).copy()),
        disparity=torch.from_numpy(disparity[None].copy()),
        classes=torch.from_numpy(classes[None].copy()),
    )


def stored_pair(sample: StereoSample) -> tuple[np.ndarray, np.ndarray, np.ndarray]:
    """Read a pair at its stored size: both views, H×W×3 uint8 RGB, and H×W float32 disparities, 0 where unknown."""
    views, _ = views_of(sample)  # the caller checks gray levels for many pairs at once, in `check_pairs`
    pair = _completed(replace(sample, segmentation=""), views, None)
    return pair.left.permute(1, 2, 0).numpy(), pair.right.permute(1, 2, 0).numpy(), pair.disparity[0].numpy()


def read_ground_truth(sample: StereoSample) -> np.ndarray:
    """Read the left view's disparity as H×W float32, in pixels at the stored size; 0 if unknown or masked out.

    Args:
        sample: a pair with a disparity file.
    """
    encoding = numbered(sample.encoding)
    if encoding is None:
        disparity = read_disparity(sample.disparity)
    else:
        kind, number = encoding
        if kind == "scale":
            disparity = read_disparity(sample.disparity, number)
        else:
            disparity = _from_depth(sample.disparity, number, in_meters=kind == "meters")
    if sample.encoding == SATURATED:
        disparity = saturate(disparity)
    if sample.mask:
        mask = read_mask(sample.mask)
        _check_size(sample.mask, mask, disparity.shape, "disparity map")
        disparity = np.where(mask, disparity, np.float32(0))
    return disparity


def _from_depth(path: str, product: float, *, in_meters: bool) -> np.ndarray:
    """Read a depth map and return the disparity ``product`` / depth, or 0 where the depth is unknown."""
    depth, _ = stored_map(path)
    if in_meters and depth.dtype.kind in "iu":
        raise SupError(
            f"{path}: the unit of its depth is unknown; specify the stored value for 1 m, such as 1000, with "
            "--disparity-scale, or as disparity_scale in a configuration"
        )
    known = np.isfinite(depth) & (depth > 0)
    if depth.dtype.kind != "f":
        known &= depth < FARTHEST
    divisor = np.where(known, depth, 1)
    return np.where(known, product / divisor, 0).astype(np.float32)


def stack_pairs(pairs: Sequence[StereoPair]) -> StereoPair:
    """Stack pairs of equal size into a batch."""
    return StereoPair(
        torch.stack([p.left for p in pairs]),
        torch.stack([p.right for p in pairs]),
        torch.stack([p.disparity for p in pairs]),
        torch.stack([p.classes for p in pairs]),
    )


def to_unit_range(image: Tensor) -> Tensor:
    """Convert 8-bit values to float32 in [0, 1]."""
    # Given a Python number, a GPU would multiply by its reciprocal, which changes the last bit of some values.
    return image.to(torch.float32) / torch.full((), 255, dtype=torch.float32, device=image.device)


def resize_image(image: np.ndarray, size: tuple[int, int]) -> np.ndarray:
    """Resize an H×W×3 uint8 image to ``size`` (H, W) with Lanczos, as the paper's code does. Edges may ring."""
    return _resize(image, size, cv2.INTER_LANCZOS4)


def resize_disparity(disparity: np.ndarray, size: tuple[int, int]) -> np.ndarray:
    """Resize H×W float32 disparities to ``size`` by nearest neighbor, and scale the values by the width ratio."""
    ratio = np.float32(size[1] / disparity.shape[1])
    return (_resize(disparity, size) * ratio).astype(np.float32)


def _resize(array: np.ndarray, size: tuple[int, ...], interpolation: int = cv2.INTER_NEAREST) -> np.ndarray:
    if array.shape[:2] == tuple(size):
        return array
    return cv2.resize(array, (size[1], size[0]), interpolation=interpolation)


def _crop(array: np.ndarray, sample: StereoSample, size: tuple[int, int] | None) -> np.ndarray:
    """Crop an array to ``size`` from the top left corner, or return it unchanged if the pair is resized instead."""
    if size is None or sample.fit != CROP:
        return array
    if array.shape[0] < size[0] or array.shape[1] < size[1]:
        raise SupError(
            f"{sample.left}: is {array.shape[1]}x{array.shape[0]} px, too small for a crop of {size[1]}x{size[0]}; "
            "choose a smaller image_size, or resize the images (fit)"
        )
    return array[: size[0], : size[1]]


def _check_size(path: str, array: np.ndarray, size: tuple[int, ...], other: str = "left image") -> None:
    """Raise an error if a file's array differs in height or width from another file of the same pair."""
    if array.shape[:2] == size:
        return
    height, width = array.shape[:2]
    raise SupError(f"{path}: is {width}x{height} px, but its {other} is {size[1]}x{size[0]}; correct the pairs")


# ---- batches ---------------------------------------------------------------------------------------------------------


def load_batches(
    pairs: StereoDataset | Sequence[StereoPair], batches: Sequence[list[int]], *, workers: int = 0
) -> Iterator[StereoPair]:
    """Load the given batches in their order.

    Args:
        pairs: the dataset.
        batches: indices of the pairs of each batch.
        workers: number of threads that prefetch batches; 0 for none. It does not affect the results.
    """

    def read_batch(indices: list[int]) -> StereoPair:
        return stack_pairs([pairs[index] for index in indices])

    return load(read_batch, batches, workers=workers)


def load[Key, Item](read: Callable[[Key], Item], keys: Sequence[Key], *, workers: int = 0) -> Iterator[Item]:
    """Yield ``read(key)`` for each key, in order.

    Args:
        read: the function that loads one item.
        keys: the arguments of the successive calls.
        workers: number of threads that prefetch items; 0 for none. It does not affect the results.
    """
    if workers == 0:
        for key in keys:
            yield read(key)
        return
    # Copy the context, so that worker threads handle failed plausibility checks as the caller does.
    reads = (partial(copy_context().run, read, key) for key in keys)
    with ThreadPoolExecutor(workers) as pool:
        yield from pool.map(call, reads, buffersize=2 * workers)


# ---- a user's own files ----------------------------------------------------------------------------------------------


def read_pair(
    left: str | Path,
    right: str | Path,
    image_size: tuple[int, int] | None = None,
    *,
    value_range: Sequence[float] | None = None,
) -> tuple[Tensor, Tensor]:
    """Read a stereo pair in the form that networks and perturbations accept.

    Args:
        left: the left image: PNG, JPEG, WebP, TIFF, PPM or BMP, see :func:`~supcore.data.read_image`. A grayscale image
            is repeated in all three channels.
        right: the right image.
        image_size: (H, W) to resize to, with Lanczos interpolation; None keeps the stored size.
        value_range: the stored values that become 0 and 1 in both views, see
            :func:`~supcore.data.image_io.read_images`; by default, the upper 8 bits are read.

    Returns:
        Left and right view, 1×3×H×W float32 in [0, 1].

    Examples:
        >>> from supcore.data.synthetic import write_scenes
        >>> (row,) = write_scenes("scenes", "driving", count=1, image_size=(64, 128), seed=0)
        >>> left, right = read_pair(row["left"], row["right"])
        >>> left.shape, left.dtype
        (torch.Size([1, 3, 64, 128]), torch.float32)
    """
    sample = StereoSample(left=str(resolve_path(Path(left))), right=str(resolve_path(Path(right))))
    if value_range is not None:
        sample = replace(sample, value_range=range_text(value_range))
    return load_pair(sample, image_size).views()


def find_pairs(
    left: str | Path,
    right: str | Path,
    disparity: str | Path | None = None,
    *,
    disparity_scale: float | None = None,
    focal_length: float | None = None,
    baseline: float | None = None,
    value_range: Sequence[float] | None = None,
) -> list[StereoSample]:
    """Match the left and right images of two folders into pairs, optionally with ground truth from a third folder.

    Files are matched if their names are equal or contain the same digits, see
    :func:`supcore.data.pairing.counterparts`. Path patterns such as ``cam0_{frame}.png`` and ``cam1_{frame}.png`` also
    work, see :func:`supcore.data.layouts.own.listed_pairs`.

    Args:
        left: folder of left images, a single image, or a pattern.
        right: folder, file or pattern of the right images.
        disparity: folder, file or pattern of the left views' disparity maps, see :func:`supcore.data.read_disparity`.
        disparity_scale: the stored value for a disparity of 1 px; None selects the default of the file format.
        focal_length: the focal length in pixels, if the maps contain depth. ``disparity_scale`` is then the stored
            value for 1 m.
        baseline: the distance between the cameras in meters, if the maps contain depth.
        value_range: the stored values of black and white in all images, see :func:`read_pair`.

    Returns:
        The pairs, sorted by the path of the left image.

    Raises:
        SupError: files are missing, or a few pairs show that the views are swapped, are not rectified or have too few
            gray levels, or that the ground truth does not match the views.
    """
    paths = {"left": resolve_path(Path(left)), "right": resolve_path(Path(right))}
    if disparity is not None:
        paths["disparity"] = resolve_path(Path(disparity))
    if any(path.is_absolute() for path in paths.values()):
        paths = {role: path.absolute() for role, path in paths.items()}

    # Patterns are relative to the deepest existing folder that contains all files, so braces and asterisks in the path
    # of that folder are not treated as placeholders.
    folders = [_existing_folder(path) for path in paths.values()]
    root = Path(os.path.commonpath(folders))
    patterns: dict[str, Any] = {role: path.relative_to(root).as_posix() for role, path in paths.items()}
    stored = {"disparity_scale": disparity_scale, "focal_length": focal_length, "baseline": baseline}
    check_listed_pairs(**patterns, **stored)
    # `index_pairs` is not used here, because it rejects a root folder that the user has no permission to list.
    pairs = listed_pairs(root, **patterns)

    encoding = listed_pairs_encoding(**stored) if disparity else ""
    values = "" if value_range is None else range_text(value_range)
    samples = []
    for pair in pairs:
        for file in pair.values():
            if not is_file(file):
                raise SupError(f"{file}: not found; add it or remove its pair")
        files = {role: str(file) for role, file in pair.items()}
        samples.append(StereoSample(**files, encoding=encoding, value_range=values))
    check_pairs(samples, stored_pair)
    return samples


def _existing_folder(path: Path) -> Path:
    return next(folder for folder in path.parents if is_dir(folder))


def distinct_names(files: Sequence[str | Path]) -> list[str]:
    """Return the file names, or the paths relative to the common parent folder if the names are not unique.

    Examples:
        >>> distinct_names(["rig/a/im0.png", "rig/b/im0.png"]), distinct_names(["rig/a.png", "rig/b.png"])
        (['a/im0.png', 'b/im0.png'], ['a.png', 'b.png'])
    """
    paths = [Path(file) for file in files]
    if len({path.name for path in paths}) == len(paths):
        return [path.name for path in paths]
    common = os.path.commonpath([path.parent for path in paths])
    return [path.relative_to(common).as_posix() for path in paths]


def png_names(files: Sequence[str | Path]) -> list[str]:
    """Return a unique PNG file name for each file, see :func:`distinct_names`."""
    names = distinct_names(files)
    without_suffix = [str(Path(name).with_suffix("")) for name in names]
    if len(set(without_suffix)) == len(names):
        names = without_suffix
    return [f"{name}.png" for name in names]


def cropped(samples: Sequence[StereoSample]) -> list[StereoSample]:
    """Mark pairs to be cropped at the right and bottom instead of resized, which leaves disparities unchanged."""
    return [replace(sample, fit=CROP) for sample in samples]


def whole_tiles(samples: Sequence[StereoSample], tile: tuple[int, int]) -> tuple[int, int]:
    """Return the largest size (H, W) that is a multiple of ``tile`` and fits into every pair.

    Raises:
        SupError: a pair is smaller than the tile, or much smaller than another pair.
    """
    sizes = {sample.left: read_image_size(sample.left) for sample in samples}
    doubt_cropping(sizes, "resize all pairs with --image-size")
    for file, (height, width) in sizes.items():
        if height < tile[0] or width < tile[1]:
            raise SupError(f"{file}: is smaller than a tile of {tile[0]}x{tile[1]}; choose a smaller tile")
    rows_of_tiles = min(height for height, _ in sizes.values()) // tile[0]
    columns_of_tiles = min(width for _, width in sizes.values()) // tile[1]
    return rows_of_tiles * tile[0], columns_of_tiles * tile[1]
