"""Convert the stereo pairs that a caller passes to :func:`~supcore.attack.make_sup` into datasets."""

import os
from collections.abc import Mapping, Sequence
from hashlib import sha256
from typing import Any

import torch
from torch import Tensor

from supcore.checking.inputs import InputError, PairCheck
from supcore.data.dataset import StereoDataset, StereoPair, load_pair
from supcore.data.manifest import StereoSample

_REMEDY = "pass a list such as [(left, right), ...] with images or their paths, or a StereoDataset"
_UNKNOWN_CLASS = 255


def count_pairs(pairs: Any) -> int:
    """Return the length of a list or dataset of pairs, and raise an InputError for anything else or for no pairs."""
    is_indexed = hasattr(pairs, "__len__") and hasattr(pairs, "__getitem__")
    if not is_indexed or isinstance(pairs, str | Mapping):
        raise InputError(f"pairs: got a {type(pairs).__name__}; {_REMEDY}")
    if not len(pairs):
        raise InputError(f"pairs: is empty; {_REMEDY}")
    return len(pairs)


class GivenPairs(StereoDataset):
    """A subset of the caller's list or dataset of pairs. Items are read on demand, and cropped to ``image_size``."""

    def __init__(self, items: Any, indices: Sequence[int], image_size: tuple[int, int], digest: str) -> None:
        super().__init__([], image_size)
        self._items = items
        self._indices = indices
        self._digest = digest

    @classmethod
    def of_one_size(cls, items: Any, *subsets: Sequence[int]) -> list["GivenPairs"]:
        """Check the items in each list of indices, and return one dataset per list, all with the smallest size."""
        heights = []
        widths = []
        digests = []
        for indices in subsets:
            digest = sha256()
            for index in indices:
                pair = _as_pair(items[index], index)
                heights.append(pair.left.shape[1])
                widths.append(pair.left.shape[2])
                for tensor in (pair.left, pair.right, pair.disparity):
                    digest.update(tensor.numpy().tobytes())
            digests.append(digest.hexdigest())
        image_size = (min(heights), min(widths))
        return [cls(items, indices, image_size, digest) for indices, digest in zip(subsets, digests, strict=True)]

    def __len__(self) -> int:
        return len(self._indices)

    def __getitem__(self, index: int) -> StereoPair:
        assert self.image_size is not None
        height, width = self.image_size
        pair = _as_pair(self._items[self._indices[index]], self._indices[index])
        return StereoPair(*(tensor[:, :height, :width] for tensor in vars(pair).values()))

    def visible(self, index: int) -> None:
        """Return None, because the selection of a SUP uses no occlusion masks."""

    def identity(self) -> dict[str, Any]:
        """Return the size, the number and a hash of the pairs, which identify them in a checkpoint."""
        return {"image_size": list(self.image_size or ()), "pairs": len(self), "contents": self._digest}


def _as_pair(item: Any, index: int) -> StereoPair:
    """Read or convert one item. Errors refer to the item by its ``index``."""
    if isinstance(item, StereoPair):
        return item
    if isinstance(item, StereoSample):
        return load_pair(item)
    if not isinstance(item, tuple | list) or len(item) not in (2, 3):
        raise InputError(f"pairs[{index}]: is not a tuple (left, right) or (left, right, disparity); {_REMEDY}")
    if all(isinstance(part, str | os.PathLike) for part in item):
        return load_pair(StereoSample(*map(os.fspath, item)))
    try:
        return _from_tensors(*item)
    except InputError as error:
        raise InputError(f"pairs[{index}]: {error}") from None


def _from_tensors(left: Any, right: Any, disparity: Any = None) -> StereoPair:
    views = [view[None] if isinstance(view, Tensor) and view.dim() == 3 else view for view in (left, right)]
    PairCheck()(*views)
    count, _, height, width = views[0].shape
    if count != 1:
        raise InputError(f"contains a batch of {count} pairs; pass each pair as a separate item")

    if disparity is None:
        disparity = torch.zeros(height, width)
    is_map = isinstance(disparity, Tensor) and disparity.shape[-2:] == (height, width)
    if not is_map or disparity.numel() != height * width:
        raise InputError(f"the disparity must be a tensor of {height}x{width} pixels; correct it, or omit it")
    truth = disparity.detach().cpu().float().reshape(1, height, width).nan_to_num(0, 0, 0)
    left, right = ((255 * view[0].detach().cpu().float().clamp(0, 1)).round().to(torch.uint8) for view in views)
    return StereoPair(left, right, truth, torch.full((1, height, width), _UNKNOWN_CLASS, dtype=torch.uint8))
