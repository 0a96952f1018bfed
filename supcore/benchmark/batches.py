"""How many pairs the benchmark passes through a network at once: by the device, its memory and its limits."""

import re
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any, TypeVar

import torch
from torch.overrides import TorchFunctionMode

from supcore.benchmark.checks import predict
from supcore.benchmark.pairs import image_size_of
from supcore.data.dataset import StereoPair, stack_pairs
from supcore.errors import SupError, lack_of_memory
from supcore.networks import StereoNetwork
from supcore.networks._spec.architecture import Architecture

ON_CPU = 4  # for the smallest networks; the others gain nothing from more than one pair
MOST_PIXELS_ON_CPU = 100_000  # of one view; batches of larger ones leave the cache
ON_GPU = 64  # until its memory runs out
MOST_PIXELS_ON_GPU = 64 * 256 * 320  # of one view, over a batch
MOST_CHANGE_BY_BATCH = 0.01  # px on average; more is no rounding
# Many of a GPU's kernels count elements in 32 bits. Beyond that they fail, or return zeros (issue 141831 of PyTorch).
_MOST_ELEMENTS = 2**31 - 1
# How cuDNN, CUDA and PyTorch refuse a tensor that is too large. The GPU can be used again after each of them.
_TOO_LARGE = re.compile(
    "STATUS_NOT_SUPPORTED|invalid configuration argument|INT_MAX|32-bit index|canUse32BitIndexMath|numeric_limits<int"
)

Item = TypeVar("Item")
Result = TypeVar("Result")


@dataclass
class Batches:
    """The size of batches, which is halved whenever a GPU lacks the memory for one, or refuses its size."""

    size: int = 1

    @classmethod
    def suiting(cls, network: StereoNetwork, pairs: Sequence[StereoPair]) -> "Batches":
        """The batches for a network and pairs of one size. Pairs that would affect each other go one at a time."""
        height, width = image_size_of(pairs)
        if network.device.type == "cpu":
            return cls(ON_CPU if network._has_few_channels and height * width <= MOST_PIXELS_ON_CPU else 1)
        if _has_onnx_file(network) or not _keeps_pairs_apart(network, pairs):
            return cls(1)
        by_pixels = MOST_PIXELS_ON_GPU // (height * width)
        by_elements = _MOST_ELEMENTS // _largest_tensor(network, pairs[0])
        return cls(max(1, min(ON_GPU, by_pixels, by_elements)))

    def attempt(self, work: Callable[[int], Result]) -> Result:
        """The result of some work with the largest size that fits."""
        while True:
            try:
                return work(self.size)
            except RuntimeError as error:
                if self.size == 1 or not _is_too_large(error):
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


def _is_too_large(error: RuntimeError) -> bool:
    """Whether a smaller batch may avoid an error."""
    return isinstance(error, torch.OutOfMemoryError) or bool(lack_of_memory(error) or _TOO_LARGE.search(str(error)))


def _has_onnx_file(network: StereoNetwork) -> bool:
    """Such a file runs on the CPU, whatever the device. There, a batch that exhausts the memory ends the process."""
    return any(isinstance(part, StereoNetwork) and Architecture.of(part).is_onnx for part in network.modules())


class _Sizes(TorchFunctionMode):
    """Context that notes the number of elements of the largest tensor that is computed."""

    largest = 1

    def __torch_function__(
        self, func: Callable[..., Any], types: Any, args: tuple[Any, ...] = (), kwargs: dict[str, Any] | None = None
    ) -> Any:
        result = func(*args, **(kwargs or {}))
        if isinstance(result, torch.Tensor):
            self.largest = max(self.largest, result.numel())
        return result


def _largest_tensor(network: StereoNetwork, pair: StereoPair) -> int:
    """The number of elements of the largest tensor in the prediction for one pair."""
    left, right = pair.views(network.device)
    with _Sizes() as sizes:
        network.predict(left, right)
    return sizes.largest


def _keeps_pairs_apart(network: StereoNetwork, pairs: Sequence[StereoPair]) -> bool:
    """Whether a pair gets the same disparities in a batch as alone. Batch statistics and random numbers prevent it."""
    if Architecture.of(network).is_built_in:
        return not network.takes_generator
    left, right = stack_pairs([pairs[0], pairs[len(pairs) - 1]]).views(network.device)
    alone = predict(network, left[1:], right[1:])
    try:
        in_batch = predict(network, left, right)[1:]
    except (RuntimeError, AssertionError, ValueError, SupError):  # code that was written for one pair
        return False
    return float((in_batch - alone).abs().mean()) < MOST_CHANGE_BY_BATCH
