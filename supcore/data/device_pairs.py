"""Bring stereo pairs to a GPU ahead of their use, and keep them there while they fit."""

import os
from collections.abc import Iterator, Sequence

import torch

from supcore.data.dataset import StereoDataset, StereoPair, load, load_batches, stack_pairs

MOST_WORKERS = 8
MEMORY_SHARE = 1 / 16  # of the GPU memory that the process may use; the rest is left to the passes
_BYTES_WITHOUT_CUDA = 2**30


class DevicePairs:
    """The pairs of a dataset on a device, with 8-bit views. No method makes the host wait for the device.

    Args:
        pairs: the dataset.
        device: the device. On a CPU, nothing is kept, because the dataset has its own caches.
        workers: the number of threads that decode pairs in advance, see :func:`workers_for`.
    """

    def __init__(self, pairs: StereoDataset | Sequence[StereoPair], device: torch.device, workers: int = 0) -> None:
        self._pairs = pairs
        self._device = device
        self._workers = workers_for(pairs, device, workers)
        self._kept: dict[int, StereoPair] = {}

    def batches(self, batches: Sequence[list[int]]) -> Iterator[StereoPair]:
        """Yield the batches of pairs with these indices, in their order."""
        if self._device.type == "cpu":
            yield from load_batches(self._pairs, batches, workers=self._workers)
            return
        indices = []
        for batch in batches:
            indices += batch
        loaded = load(lambda index: self._kept.get(index) or self._pairs[index], indices, workers=self._workers)
        for batch in batches:
            yield stack_pairs([self._on_device(index, next(loaded)) for index in batch])

    def _on_device(self, index: int, pair: StereoPair) -> StereoPair:
        pair = self._kept.get(index) or pair._to(self._device)
        # A part of a larger dataset is not worth keeping: most attacks see each of its pairs only once.
        if len(self._pairs) * pair._nbytes <= room_for_pairs(self._device):
            self._kept[index] = pair
        return pair


def room_for_pairs(device: torch.device) -> int:
    """Return the number of bytes that a cache of pairs may occupy on a device."""
    if device.type != "cuda":
        return _BYTES_WITHOUT_CUDA
    allowed = torch.cuda.get_per_process_memory_fraction(device.index)  # less than 1 for a job that shares the GPU
    return int(MEMORY_SHARE * allowed * torch.cuda.get_device_properties(device).total_memory)


def workers_for(pairs: StereoDataset | Sequence[StereoPair], device: torch.device, workers: int) -> int:
    """Return ``workers``, or several threads if it is 0 and a GPU would have to wait for the decoding of files."""
    # A user's dataset may draw random numbers, or be unsafe in threads.
    if workers or device.type == "cpu" or type(pairs) is not StereoDataset:
        return workers
    return min(MOST_WORKERS, len(os.sched_getaffinity(0)))
