"""How many pairs the benchmark passes through a network at once: by the device, and by its memory."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import TypeVar

import torch

from supcore.benchmark.checks import predict
from supcore.benchmark.pairs import image_size_of
from supcore.data.dataset import StereoPair, stack_pairs
from supcore.errors import SupError
from supcore.networks import NETWORKS, StereoNetwork

ON_CPU = 4  # for the smallest networks; the others gain nothing from more than one pair
MOST_PIXELS_ON_CPU = 100_000  # of one view; batches of larger ones leave the cache
ON_GPU = 64  # until its memory runs out
MOST_PIXELS_ON_GPU = 64 * 256 * 320  # of one view, over a batch
MOST_CHANGE_BY_BATCH = 0.01  # px on average; more is no rounding

Item = TypeVar("Item")
Result = TypeVar("Result")


@dataclass
class Batches:
    """The size of batches, which is halved whenever the memory of a GPU runs out."""

    size: int = 1

    @classmethod
    def suiting(cls, network: StereoNetwork, pairs: Sequence[StereoPair]) -> "Batches":
        """The batches for a network and pairs of one size. Pairs that would affect each other go one at a time."""
        height, width = image_size_of(pairs)
        if network.device.type == "cpu":
            return cls(ON_CPU if network._has_few_channels and height * width <= MOST_PIXELS_ON_CPU else 1)
        if not _keeps_pairs_apart(network, pairs):
            return cls(1)
        return cls(min(ON_GPU, max(1, MOST_PIXELS_ON_GPU // (height * width))))

    def attempt(self, work: Callable[[int], Result]) -> Result:
        """The result of some work with the largest size that fits."""
        while True:
            try:
                return work(self.size)
            except torch.OutOfMemoryError:
                if self.size == 1:
                    raise
            self.size //= 2

    def map(self, work: Callable[[Sequence[Item]], list[Result]], items: Sequence[Item]) -> list[Result]:
        """A result for each item, from a function that takes a batch of them."""
        results: list[Result] = []

        def next_batch(size: int) -> list[Result]:
            return work(items[len(results) : len(results) + size])

        while len(results) < len(items):
            results.extend(self.attempt(next_batch))
        return results


def _keeps_pairs_apart(network: StereoNetwork, pairs: Sequence[StereoPair]) -> bool:
    """Whether a pair gets the same disparities in a batch as alone. Batch statistics and random numbers prevent it."""
    if network.architecture in NETWORKS:
        return not network.takes_generator
    left, right = stack_pairs([pairs[0], pairs[len(pairs) - 1]]).views(network.device)
    alone = predict(network, left[1:], right[1:])
    try:
        in_batch = predict(network, left, right)[1:]
    except (RuntimeError, AssertionError, ValueError, SupError):  # code that was written for one pair
        return False
    return float((in_batch - alone).abs().mean()) < MOST_CHANGE_BY_BATCH
