"""Convert the stereo pairs that users pass to ``make_sup``, ``evaluate_pairs`` and ``benchmark`` into datasets."""

import os
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from hashlib import sha256
from pathlib import Path
from typing import Any, cast

import torch
from torch import Tensor

from supcore.data.dataset import StereoDataset, StereoPair, load_pair, resized_pair, stored_pair
from supcore.data.image_io import read_image_size
from supcore.data.items import READ_ADVICE, described, pair_of
from supcore.data.manifest import CROP, StereoSample
from supcore.data.plausibility import CHECKED_PAIRS, are_accepted, check_pairs, check_pairs_in_memory, doubt_cropping
from supcore.errors import SupError
from supcore.utils.runtime.device import forked_random_state
from supcore.utils.runtime.seeding import derived_seed
from supcore.utils.validation.inputs import InputError

Read = Callable[[Any], Sequence[Any]]

_REMEDY = "pass a list such as [(left, right), ...] with images or their paths, or a dataset"
_KEPT_BYTES = 2**30  # training items beyond this size are read again for every step


def given_pairs(
    items: Any, read: Read | None = None, image_size: tuple[int, int] | None = None, seed: int = 0
) -> StereoDataset:
    """Return a user's list or dataset as a ``StereoDataset``. Of a dataset of images, only the first item is read.

    Args:
        items: the list or dataset.
        read: maps an item to ``(left, right)`` or ``(left, right, disparity)``.
        image_size: (H, W) to resize the pairs to; None keeps their size.
        seed: the seed of the random numbers that a dataset draws, for example for crops.

    Raises:
        InputError: ``items`` is not a list or a dataset, or is empty.
    """
    if read is not None and not callable(read):
        raise InputError(f"read: must be a function that maps an item to a stereo pair, got {described(read)}")
    if _is_unindexed_collection(items):
        items = list(items)
    is_indexed = hasattr(items, "__len__") and hasattr(items, "__getitem__")
    if not is_indexed or isinstance(items, str | Mapping):
        remedy = "pass its attribute dataset" if hasattr(items, "dataset") else _REMEDY
        raise InputError(f"pairs: got a {type(items).__name__}; {remedy}")
    if not len(items):
        raise InputError(f"pairs: is empty; {_REMEDY}")

    # A subclass of StereoDataset keeps its own methods, unless it has skipped the constructor of its base class.
    if read is None and type(items) is StereoDataset:
        _check_files(items.samples)
        return items if image_size in (None, items.image_size) else StereoDataset(items.samples, image_size)
    is_complete = isinstance(items, StereoDataset) and {"samples", "image_size"} <= set(dir(items))
    if read is None and is_complete and image_size in (None, items.image_size):
        return cast(StereoDataset, items)

    # Items that name files are identified and checked like files, whichever container holds them.
    pairs = GivenPairs(items, read, image_size, seed)
    samples = pairs.all_files()
    if samples is None:
        return pairs
    _check_files(samples)
    return StereoDataset(samples, image_size)


def _check_files(samples: Sequence[StereoSample]) -> None:
    if not are_accepted(samples):  # `find_pairs` has checked its own results
        check_pairs(samples, stored_pair)


def _is_unindexed_collection(items: Any) -> bool:
    """Return whether the items can be listed repeatedly but not by position, as in a set or in a pandas series."""
    if not isinstance(items, Iterable) or isinstance(items, Iterator) or hasattr(items, "dataset"):
        return False
    return not hasattr(items, "__getitem__") or hasattr(items, "iloc")


class GivenPairs(StereoDataset):
    """A user's list or dataset, whose items are converted on demand. See :func:`given_pairs` for the arguments."""

    def __init__(self, items: Any, read: Read | None, image_size: tuple[int, int] | None, seed: int) -> None:
        super().__init__([], image_size)
        self._items = items
        self._read = read
        self._seed = seed
        self._files: dict[int, StereoSample | None] = {}  # for each item that has been read
        self._first: tuple[Any, Any] | None = None

    def __len__(self) -> int:
        return len(self._items)

    def __getitem__(self, index: int) -> StereoPair:
        original = self.original(index)
        if isinstance(original, StereoSample):
            return load_pair(original, self.image_size)
        return original if self.image_size is None else resized_pair(original, self.image_size)

    def visible(self, index: int) -> Tensor | None:
        """Return the occlusion mask of an item that names files. Items in memory have none."""
        files = self.files(index)
        return None if files is None else StereoDataset([files], self.image_size).visible(0)

    def files(self, index: int) -> StereoSample | None:
        """Return the files that an item names, or None if it contains images."""
        if index not in self._files:
            self._item(index)
        return self._files[index]

    def all_files(self) -> list[StereoSample] | None:
        """Return the files of all items, or None as soon as an item contains images."""
        samples = []
        for index in range(len(self)):
            files = self.files(index)
            if files is None:
                return None
            samples.append(files)
        return samples

    def original(self, index: int) -> StereoSample | StereoPair:
        """Read an item, and return its files or its images at their own size, on the CPU."""
        item, parts = self._item(index)
        try:
            return _converted(parts)
        except InputError as error:
            received = described(item)
            if self._read is not None:
                received += f", for which read returned {described(parts)}"
            raise InputError(f"pairs[{index}]: {error}; the item is {received}; {READ_ADVICE}") from None

    def _item(self, index: int) -> tuple[Any, Any]:
        """Return an item, and the result of ``read`` for it. The first item is kept, because it is inspected early."""
        if index == 0 and self._first is not None:
            return self._first
        # With a fixed seed, a dataset's random crop is the same on every access, and the user's random state is kept.
        with forked_random_state(torch.device("cpu"), derived_seed(self._seed, "item", index)):
            item = self._items[index]
            parts = item if self._read is None else self._parts(item, index)
        self._files[index] = _files_of(parts)
        if index == 0:
            self._first = item, parts
        return item, parts

    def _parts(self, item: Any, index: int) -> Any:
        assert self._read is not None
        try:
            return self._read(item)
        except SupError:
            raise
        except Exception as error:  # a user's function may raise any exception
            raise InputError(
                f"pairs[{index}]: read raised {type(error).__name__}({str(error)[:100]}); the item is "
                f"{described(item)}; {READ_ADVICE}"
            ) from error


class ChosenPairs(StereoDataset):
    """The pairs of a dataset that an optimization uses, cropped to ``image_size``. See :func:`chosen_pairs`."""

    def __init__(
        self,
        pairs: StereoDataset,
        indices: Sequence[int],
        kept: Mapping[int, tuple[StereoSample | StereoPair, StereoPair]],
        image_size: tuple[int, int],
        digest: str,
    ) -> None:
        super().__init__([], image_size)
        self._pairs = pairs
        self._indices = indices
        self._kept = kept
        self._digest = digest

    def __len__(self) -> int:
        return len(self._indices)

    def __getitem__(self, index: int) -> StereoPair:
        assert self.image_size is not None
        return cropped_pair(self._both(index)[1], self.image_size)

    def original(self, index: int) -> StereoSample | StereoPair:
        """Return the files of a pair, or its images before they are cropped."""
        return self._both(index)[0]

    def _both(self, index: int) -> tuple[StereoSample | StereoPair, StereoPair]:
        return self._kept.get(self._indices[index]) or _read_once(self._pairs, self._indices[index])

    def visible(self, index: int) -> None:
        """Return None, because the selection of a SUP uses no occlusion masks."""

    def identity(self) -> dict[str, Any]:
        """Return the size, the number and a hash of the pairs, which identify them in a checkpoint."""
        return {"image_size": list(self.image_size or ()), "pairs": len(self), "contents": self._digest}


def chosen_pairs(pairs: StereoDataset, validation: Sequence[int], training: Sequence[int]) -> list[ChosenPairs]:
    """Read the pairs of an optimization, and return the validation and training datasets, both with the smallest size.

    Each validation pair is read exactly once, so its perturbed and clean predictions always belong to the same images.
    """
    kept: dict[int, tuple[StereoSample | StereoPair, StereoPair]] = {}
    kept_bytes = 0
    sizes = {}
    digests = []
    for indices in (validation, training):
        digest = sha256()
        for index in indices:
            original, pair = kept.get(index) or _read_once(pairs, index)
            if index not in kept and (indices is validation or kept_bytes < _KEPT_BYTES):
                kept[index] = original, pair
                kept_bytes += sum(tensor.nbytes for tensor in vars(pair).values())
            sizes[f"pairs[{index}]"] = (pair.left.shape[1], pair.left.shape[2])
            for tensor in (pair.left, pair.right, pair.disparity):
                digest.update(tensor.numpy().tobytes())
        digests.append(digest.hexdigest())
    if isinstance(pairs, GivenPairs):
        doubt_pairs([pair for _, pair in kept.values()])
    doubt_cropping(sizes, "resize the pairs")
    heights = [height for height, _ in sizes.values()]
    widths = [width for _, width in sizes.values()]
    image_size = (min(heights), min(widths))
    subsets = zip((validation, training), digests, strict=True)
    return [ChosenPairs(pairs, indices, kept, image_size, digest) for indices, digest in subsets]


def _read_once(pairs: StereoDataset, index: int) -> tuple[StereoSample | StereoPair, StereoPair]:
    """Return the :func:`original_of` a pair and the pair itself, with one access to the user's item."""
    original = pairs.original(index) if isinstance(pairs, GivenPairs) else _converted(pairs[index])
    pair = load_pair(original) if isinstance(original, StereoSample) else original
    return _file_in(pairs, index) or original, pair


def _converted(item: Any) -> StereoSample | StereoPair:
    """Return the files that an item names, or else its images on the CPU."""
    if isinstance(item, StereoPair):
        return StereoPair(*(tensor.detach().cpu() for tensor in (item.left, item.right, item.disparity, item.classes)))
    return _files_of(item) or pair_of(item)


def original_of(pairs: StereoDataset, index: int) -> StereoSample | StereoPair:
    """Return the files of a dataset's pair or, if it has none, its images."""
    if isinstance(pairs, GivenPairs | ChosenPairs):
        return pairs.original(index)
    return _file_in(pairs, index) or _converted(pairs[index])


def stretch_of(pairs: StereoDataset | Sequence[StereoPair], index: int) -> float:
    """Return the vertical resizing factor of a dataset's pair divided by its horizontal one; 1 without resizing."""
    if not isinstance(pairs, StereoDataset) or pairs.image_size is None:
        return 1.0
    original = original_of(pairs, index)
    if isinstance(original, StereoSample) and original.fit == CROP:
        return 1.0
    height, width = read_image_size(original.left) if isinstance(original, StereoSample) else original.left.shape[1:]
    return (pairs.image_size[0] / height) / (pairs.image_size[1] / width)


def _file_in(pairs: StereoDataset, index: int) -> StereoSample | None:
    """Return the files of a pair. A user's subclass of ``StereoDataset`` may have none."""
    samples = getattr(pairs, "samples", ())
    has_file = len(samples) == len(pairs) and isinstance(samples[index], StereoSample)
    return samples[index] if has_file and Path(samples[index].left).is_file() else None


def cropped_pair(pair: StereoPair, size: tuple[int, int]) -> StereoPair:
    """Crop a pair to (H, W) at its right and bottom edges, which leaves its disparities unchanged."""
    height, width = size
    return StereoPair(*(tensor[:, :height, :width] for tensor in vars(pair).values()))


def doubt_pairs(pairs: StereoDataset | Sequence[StereoPair]) -> None:
    """Report if a few evenly spaced pairs are not stereo pairs, or if their ground truth does not fit them."""
    count = min(len(pairs), CHECKED_PAIRS)
    arrays = []
    for number in range(count):
        pair = pairs[(2 * number + 1) * len(pairs) // (2 * count)]
        left, right = (view.permute(1, 2, 0).contiguous().numpy() for view in (pair.left, pair.right))
        arrays.append((left, right, pair.disparity[0].numpy()))
    check_pairs_in_memory(arrays)


def _files_of(item: Any) -> StereoSample | None:
    """Return the files of an item that is a ``StereoSample`` or a tuple of paths, and None for any other item."""
    if isinstance(item, StereoSample):
        return item
    if not isinstance(item, tuple | list) or len(item) not in (2, 3):
        return None
    paths = item[:2] if item[-1] is None and len(item) == 3 else item
    if all(isinstance(path, str | os.PathLike) for path in paths):
        return StereoSample(*map(os.fspath, paths))
    return None
