"""The pairs on which an attack takes its long rounds, and the reference disparities of its errors."""

import math
from collections.abc import Sequence
from functools import cached_property
from typing import cast

import torch
import torch.nn.functional as F
from torch import Tensor
from torch.utils.data import Dataset, Subset

from supcore.attack.options import Goal
from supcore.attack.search_utils import evenly_spaced
from supcore.data.dataset import StereoDataset, StereoPair
from supcore.data.device_pairs import room_for_pairs
from supcore.metrics import valid_pixels
from supcore.networks import StereoNetwork
from supcore.networks.determinism import repeatable_prediction

Pairs = StereoDataset | Sequence[StereoPair] | Subset[StereoPair]

MOST_PAIRS = 1000  # of a larger dataset, this many evenly spaced pairs are used
_FEWEST_TO_HOLD_OUT = 8
_MOST_VALIDATION_PAIRS = 8
_TRUTH_SHARE = 1 / 3  # the probability of drawing only among the pairs with ground truth, if there are any
_LEAST_CROP_WIDTH = 320  # px


class ReferencePairs:
    """Pairs with the disparity that errors are measured against: ground truth, or else the clean prediction.

    Args:
        networks: the attacked networks. Without ground truth, each has its own reference.
        pairs: the pairs, which are read on demand, and stay on the networks' device while they fit.
        size: (H, W) to which the pairs are cropped or padded, at their right and bottom edges.
        goal: if given, the reference is this target for the clean prediction.
    """

    def __init__(
        self, networks: Sequence[StereoNetwork], pairs: Pairs, size: tuple[int, int], goal: Goal | None = None
    ) -> None:
        self._networks = networks
        self._device = networks[0].device
        self._pairs = pairs
        self._size = size
        self._goal = goal
        self._cached: dict[int, tuple[StereoPair, Tensor]] = {}
        self._cached_bytes = 0

    def __len__(self) -> int:
        return len(self._pairs)

    def __getitem__(self, index: int) -> tuple[Tensor, Tensor, Tensor]:
        """Return both views, 1×3×H×W in [0, 1], and the references of the K networks, 1×K×H×W in pixels."""
        pair, references = self._cached.get(index) or self._read(index)
        left, right = pair.views(self._device)
        return left, right, references

    def draw(self, generator: torch.Generator) -> tuple[Tensor, Tensor, Tensor]:
        """Return a random item. Pairs with ground truth are favored, because they reveal the network's own errors."""
        kind, place = torch.rand(2, generator=generator, device="cpu").tolist()
        indices = self._most_reliable if kind < _TRUTH_SHARE else range(len(self))
        return self[indices[int(place * len(indices))]]

    @cached_property
    def _most_reliable(self) -> Sequence[int]:
        """The indices of the pairs with ground truth, or of all pairs if none has it."""
        return _with_truth(self._pairs, range(len(self))) or range(len(self))

    def padded(self, index: int) -> StereoPair:
        """Return a pair at the common size, on the CPU."""
        pair = self._pairs[index]
        height, width = pair.left.shape[1:]
        padding = (0, self._size[1] - width, 0, self._size[0] - height)  # a negative amount crops
        return StereoPair(*(F.pad(part, padding) for part in vars(pair).values()))

    def _read(self, index: int) -> tuple[StereoPair, Tensor]:
        pair = self.padded(index)
        has_truth = self._goal is None and valid_pixels(pair.disparity).any()
        pair = pair._to(self._device)
        maps = [pair.disparity[None]] * len(self._networks)
        if not has_truth:
            views = pair.views(self._device)
            maps = [repeatable_prediction(network, *views).nan_to_num(0, 0, 0) for network in self._networks]
        references = torch.cat(maps, dim=1)
        if self._goal is not None:
            references = self._goal.disparity(references)
        if self._cached_bytes < room_for_pairs(self._device):
            self._cached[index] = pair, references
            self._cached_bytes += references.nbytes + pair._nbytes
        return pair, references

    def default_crop_size(self) -> tuple[int, int]:
        """Return (h, w) of crops with all rows, which are wide enough to contain the matches of most of their pixels.

        A step on such a crop is cheaper than a step on a whole pair, and its random position prevents overfitting.
        """
        references = torch.cat([self[index][2].flatten() for index in range(len(self))]).cpu()
        disparities = references[valid_pixels(references)]
        if not len(disparities):
            return self._size
        large = float(disparities.kthvalue(math.ceil(0.9 * len(disparities))).values)
        return self._size[0], max(_LEAST_CROP_WIDTH, 64 * math.ceil(4 * large / 64))


def validation_indices(count: int) -> list[int]:
    """Choose the pairs to hold out among ``count`` pairs: a quarter, at most eight, and none of fewer than eight.

    Examples:
        >>> validation_indices(7), validation_indices(12)
        ([], [0, 4, 8])
    """
    if count < _FEWEST_TO_HOLD_OUT:
        return []
    return evenly_spaced(range(count), min(count // 4, _MOST_VALIDATION_PAIRS))


def split_pairs(pairs: Pairs) -> tuple[Pairs, list[StereoPair]]:
    """Return the training pairs, which stay unread, and the validation pairs. Fewer than eight pairs serve as both."""
    held_out = validation_indices(len(pairs))
    others = [index for index in range(len(pairs)) if index not in held_out]
    return _subset(pairs, others), [pairs[index] for index in held_out or others]


def usable_pairs(training: Pairs, validation: Pairs) -> tuple[Pairs, Pairs]:
    """Limit the number of training pairs, and validate on ground truth if any pairs have it.

    A network's clean predictions are biased. Against them, the weaker of two attacks can appear to be the stronger one.
    Training pairs with ground truth therefore replace validation pairs without it.
    """
    indices = evenly_spaced(range(len(training)), MOST_PAIRS)
    with_truth = [validation[index] for index in _with_truth(validation, range(len(validation)))]
    missing = len(validation) - len(with_truth)
    moved = evenly_spaced(_with_truth(training, indices), missing) if missing else []
    with_truth += [training[index] for index in moved]
    if len(indices) >= _FEWEST_TO_HOLD_OUT + len(moved):
        indices = [index for index in indices if index not in moved]
    return _subset(training, indices), with_truth or validation


def _with_truth(pairs: Pairs, indices: Sequence[int]) -> list[int]:
    """Return the indices whose pairs have ground truth."""
    return [index for index in indices if valid_pixels(pairs[index].disparity).any()]


def _subset(pairs: Pairs, indices: Sequence[int]) -> Subset[StereoPair]:
    return Subset(cast(Dataset[StereoPair], pairs), indices)
