"""Choose the batch size according to the device, its memory and its tensor size limits."""

import re
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any

import torch
from torch.overrides import TorchFunctionMode

from supcore.data.dataset import StereoPair, stack_pairs
from supcore.errors import SupError, lack_of_memory
from supcore.networks.base import StereoNetwork
from supcore.networks.spec.architecture import Architecture
from supcore.utils.runtime.device import forked_random_state

ON_CPU = 4  # the CPU batch size for the smallest networks; larger networks do not benefit from batching
# The maximum pixels per view for batching on a CPU. Batches of larger images do not fit into the CPU cache.
MOST_PIXELS_ON_CPU = 100_000
ON_GPU = 64  # the initial GPU batch size, which is reduced if memory runs out
MOST_PIXELS_ON_GPU = 64 * 256 * 320  # the maximum pixels per view in a GPU batch, summed over its pairs
_FEWER_IF_LARGE = 4  # larger networks fill a GPU with this many times fewer pixels
# Many GPU kernels use 32-bit indices, and fail or return zeros for larger tensors (PyTorch issue 141831).
_MOST_ELEMENTS = 2**31 - 1
# The error messages of cuDNN, CUDA and PyTorch for oversized tensors. The GPU remains usable after these errors.
_TOO_LARGE = re.compile(
    "STATUS_NOT_SUPPORTED|invalid configuration argument|INT_MAX|32-bit index|canUse32BitIndexMath|numeric_limits<int"
)


def suitable_size(network: StereoNetwork, pairs: Sequence[StereoPair]) -> int:
    """Choose the batch size for a network and pairs of equal size. It is 1 if the network accepts no batch."""
    height, width = pairs[0].disparity.shape[-2:]
    if network.device.type == "cpu":
        return ON_CPU if network._has_few_channels and height * width <= MOST_PIXELS_ON_CPU else 1
    if _has_onnx_file(network) or not _accepts_batches(network, pairs[0]):
        return 1
    by_pixels = MOST_PIXELS_ON_GPU // (height * width * (1 if network._has_few_channels else _FEWER_IF_LARGE))
    by_elements = _MOST_ELEMENTS // _largest_tensor(network, pairs[0])
    return max(1, min(ON_GPU, by_pixels, by_elements))


@dataclass
class Batches:
    """A batch size that is halved whenever a batch runs out of memory or exceeds a GPU's tensor size limit."""

    size: int = 1

    def attempt[Result](self, work: Callable[[int], Result]) -> Result:
        """Call ``work`` with the batch size, halving the size and retrying while the batch is too large."""
        while True:
            try:
                return work(self.size)
            except RuntimeError as error:
                if self.size == 1 or not _is_too_large(error):
                    raise
            self.size //= 2

    def map[Item, Result](self, work: Callable[[Sequence[Item]], list[Result]], items: Sequence[Item]) -> list[Result]:
        """Apply ``work`` to the items in batches, and return one result per item."""
        results: list[Result] = []

        def next_batch(size: int) -> list[Result]:
            return work(items[len(results) : len(results) + size])

        while len(results) < len(items):
            results.extend(self.attempt(next_batch))
        return results


def _is_too_large(error: RuntimeError) -> bool:
    """Return whether a smaller batch may avoid the error."""
    return isinstance(error, torch.OutOfMemoryError) or bool(lack_of_memory(error) or _TOO_LARGE.search(str(error)))


def _has_onnx_file(network: StereoNetwork) -> bool:
    """Return whether any part is an ONNX model, which runs on the CPU, where running out of memory is fatal."""
    return any(isinstance(part, StereoNetwork) and Architecture.of(part).is_onnx for part in network.modules())


class _Sizes(TorchFunctionMode):
    """A context manager that records the number of elements of the largest tensor computed within it."""

    largest = 1

    def __torch_function__(
        self, func: Callable[..., Any], types: Any, args: tuple[Any, ...] = (), kwargs: dict[str, Any] | None = None
    ) -> Any:
        result = func(*args, **(kwargs or {}))
        if isinstance(result, torch.Tensor):
            self.largest = max(self.largest, result.numel())
        return result


def _largest_tensor(network: StereoNetwork, pair: StereoPair) -> int:
    """Return the number of elements of the largest tensor in the forward pass for one pair."""
    left, right = pair.views(network.device)
    with forked_random_state(left.device), _Sizes() as sizes:
        network.predict(left, right)
    return sizes.largest


def _accepts_batches(network: StereoNetwork, pair: StereoPair) -> bool:
    """Return whether a search can pass several pairs at once."""
    if Architecture.of(network).is_built_in:
        return True
    if network.takes_generator:  # the candidates of a batch would receive different random numbers
        return False
    left, right = stack_pairs([pair, pair]).views(network.device)
    try:
        with forked_random_state(left.device):
            network.predict(left, right)
    except RuntimeError, AssertionError, ValueError, SupError:
        return False
    return True
