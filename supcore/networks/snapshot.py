"""Record the complete state of a module, and restore it in place.

A state dict is not enough, because a user's code can also change attributes, lists, and unregistered tensors.
"""

from argparse import Namespace
from collections import deque
from collections.abc import Iterator
from contextlib import suppress
from types import SimpleNamespace
from typing import Any

import numpy as np
import torch
from torch import Tensor, nn

_LAZY_TYPES = (nn.UninitializedParameter, nn.UninitializedBuffer)
_PLAIN_TYPES = (type(None), bool, int, float, complex, str, bytes, np.generic, torch.dtype)


class Snapshot:
    """The attributes of a module and its submodules: their containers, tensors, arrays and plain values.

    Other objects that the module refers to, such as a trainer with its optimizer and its data, are not included.
    """

    def __init__(self, module: nn.Module) -> None:
        self._containers: list[tuple[Any, Any]] = []  # each mutable container, with a shallow copy
        self._tensors: list[tuple[Tensor, Tensor]] = []  # each dense tensor, with a copy on the CPU
        self._lazy: list[tuple[Tensor, type, Tensor]] = []
        self._arrays: list[tuple[np.ndarray, np.ndarray]] = []
        self._generators: list[tuple[torch.Generator, Tensor]] = []
        self._plain_values: list[Any] = []
        for value in _reachable(module):
            self._record(value)

    def _record(self, value: Any) -> None:
        if isinstance(value, _PLAIN_TYPES):
            self._plain_values.append(repr(value))
        elif isinstance(value, dict):
            self._containers.append((value, dict(value)))
        elif isinstance(value, list | set | deque):
            self._containers.append((value, list(value)))
        elif isinstance(value, _LAZY_TYPES):
            self._lazy.append((value, type(value), value.data))
        elif isinstance(value, Tensor):
            # Some tensors have no plain array of values, such as sparse, nested, quantized and sharded tensors.
            with suppress(RuntimeError, TypeError):
                self._tensors.append((value, _plain_copy(value)))
        elif isinstance(value, np.ndarray) and value.flags.writeable and not isinstance(value, np.memmap):
            self._arrays.append((value, value.copy()))
        elif isinstance(value, torch.Generator):
            self._generators.append((value, value.get_state()))

    @torch.no_grad()
    def restore(self) -> None:
        """Restore the recorded state. Objects keep their identity, so an optimizer still refers to the parameters."""
        for container, content in self._containers:
            _refill(container, content)
        for tensor, kind, data in self._lazy:  # make the tensors of lazy modules uninitialized again
            tensor.data = data
            tensor.__class__ = kind
        for tensor, value in self._tensors:
            if tensor.shape != value.shape or tensor.dtype != value.dtype:
                tensor.data = value.to(tensor.device, copy=True)
            elif not _have_same_bytes(_plain_copy(tensor), value):
                _overwrite(tensor, value)
        for array, values in self._arrays:
            if array.shape == values.shape and array.tobytes() != values.tobytes():
                array[...] = values
        for generator, state in self._generators:
            generator.set_state(state)

    def equals(self, other: Snapshot, ignored: frozenset[int] = frozenset()) -> bool:
        """Return whether two snapshots of one module have the same values, apart from the tensors with these ids."""
        tensors = [value for tensor, value in self._tensors if id(tensor) not in ignored]
        other_tensors = [value for tensor, value in other._tensors if id(tensor) not in ignored]
        arrays, other_arrays = ([values.tobytes() for _, values in each._arrays] for each in (self, other))
        if self._plain_values != other._plain_values or arrays != other_arrays or len(tensors) != len(other_tensors):
            return False
        return all(map(_have_same_bytes, tensors, other_tensors, strict=True))


def _reachable(module: nn.Module) -> Iterator[Any]:
    """Yield the attributes of a module and its submodules, and the contents of containers, in a fixed order."""
    layers = {id(layer) for layer in module.modules()}
    waiting: deque[Any] = deque([module])
    visited: dict[int, Any] = {}  # holds on to the objects, so that no id is reused
    while waiting:
        value = waiting.popleft()
        if not isinstance(value, _PLAIN_TYPES):
            if id(value) in visited:
                continue
            visited[id(value)] = value
        yield value
        if isinstance(value, dict):
            waiting.extend(dict.values(value))
        elif isinstance(value, list | tuple | set | deque):
            waiting.extend(value)
        elif isinstance(value, SimpleNamespace | Namespace) or id(value) in layers:
            waiting.append(vars(value))


def _refill(container: Any, content: Any) -> None:
    """Restore the content of a container, unless it is unchanged. A subclass may forbid all changes."""
    if isinstance(container, dict):
        now, before = [*container, *dict.values(container)], [*content, *content.values()]
    else:
        now, before = list(container), content
    if len(now) == len(before) and all(one is other for one, other in zip(now, before, strict=True)):
        return
    container.clear()
    if isinstance(container, dict | set):
        container.update(content)
    else:
        container.extend(content)


def _plain_copy(tensor: Tensor) -> Tensor:
    """Copy a tensor into a contiguous, ordinary tensor on the CPU, whatever its strides and its class are."""
    if tensor.layout != torch.strided or tensor.is_quantized:
        raise TypeError(tensor.layout)
    with torch.inference_mode(False):
        return torch.empty(tensor.shape, dtype=tensor.dtype, device="cpu").copy_(tensor.detach())


def _overwrite(tensor: Tensor, values: Tensor) -> None:
    """Write values into a tensor, even if it was created in inference mode or its elements share memory."""
    distinct = tuple(slice(None) if stride else slice(1) for stride in tensor.stride())
    with torch.inference_mode(tensor.is_inference()), torch.no_grad():
        tensor[distinct].copy_(values[distinct])


def _have_same_bytes(first: Tensor, second: Tensor) -> bool:
    """Compare two results of :func:`_plain_copy` by their bytes, so that NaN equals NaN."""
    if first.shape != second.shape or first.dtype != second.dtype:
        return False
    return first.view(-1).view(torch.uint8).equal(second.view(-1).view(torch.uint8))
