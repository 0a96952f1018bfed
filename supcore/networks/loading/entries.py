"""Determine which values of a saved state dict can be loaded into a network."""

import math
import sys
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any, TypeGuard

import numpy as np
import torch
from torch import Tensor

from supcore.errors import SupError, sanitized

# Packed and quantized dtypes are excluded, because PyTorch cannot convert them.
_NUMBER_TYPES = ("float64", "float32", "float16", "bfloat16", "float8_", "complex", "bool")
_INTEGER_TYPES = {"int8", "int16", "int32", "int64", "uint8", "uint16", "uint32", "uint64"}
_PLAIN_TYPES = (type(None), int, float, complex, str, bytes, bytearray, np.generic, torch.dtype, torch.device)
_LAZY_TYPES = (torch.nn.UninitializedParameter, torch.nn.UninitializedBuffer)
_MOST_PLAIN_PARTS = 250_000  # limit on the total number of elements in a state dict's non-tensor entries
# Limit on the total size of copies, for data that is much larger in memory than in the file: tensors created by
# `expand`, and values within containers, which may refer to one long string many times.
_MOST_EXPANDED_BYTES = 2**28


@dataclass(frozen=True, eq=False)
class Unreadable:
    """Placeholder for an entry that cannot be loaded. It causes an error only if the network needs the entry.

    Attributes:
        what: the entry's kind, as in "a tensor of an unusual kind (sparse)".
    """

    what: str

    def error(self, path: str | Path, name: str) -> SupError:
        """Return the error that reports the entry ``name`` as unreadable."""
        return SupError(f"{path}: refused, {sanitized(name)} is {self.what}; save the weights as dense tensors")


def is_placeholder(value: Any) -> bool:
    """Return whether a value is a placeholder for an unknown pickled object; see ``pickle_placeholder.py``."""
    return hasattr(type(value), "is_placeholder")


def is_tensor(value: Any) -> bool:
    """Whether a value was a tensor when it was saved, even if it cannot be read."""
    return isinstance(value, Tensor) or (is_placeholder(value) and value.is_tensor)


def has_shape(value: Any) -> TypeGuard[Tensor]:
    """Return whether a state dict entry is a tensor, excluding the uninitialized tensors of lazy modules."""
    return isinstance(value, Tensor) and not isinstance(value, _LAZY_TYPES)


def memory_of(value: Any) -> tuple[Any, ...] | None:
    """Return a key that is equal for state dict entries that are the same tensor; None if a value has no storage."""
    if has_shape(value) and value.layout == torch.strided and value.data_ptr():
        return value.device, value.data_ptr(), value.dtype, value.shape, value.stride()
    return None


def is_extra_state(name: str) -> bool:
    """Whether an entry is the result of a module's ``get_extra_state``, which can be any object."""
    return name == "_extra_state" or name.endswith("._extra_state")


def checked_entries(entries: Mapping[str, Any]) -> dict[str, Any]:
    """Return the entries as detached tensors, plain values, or :class:`Unreadable`, without pickle placeholders."""
    check = _Check()
    checked: dict[str, Any] = {}
    for name, value in entries.items():
        problem = check.problem(value)
        if problem:
            checked[name] = Unreadable(problem)
        else:
            checked[name] = value.detach() if isinstance(value, Tensor) else value
    return checked


def checked_metadata(metadata: Any) -> dict[str, Any] | None:
    """Return a state dict's ``_metadata``, keeping only modules with plain values; None if there is no metadata."""
    if not isinstance(metadata, dict):
        return None
    check = _Check()
    checked = {}
    for name, values in metadata.items():
        if isinstance(name, str) and isinstance(values, dict) and not check.problem(values):
            # Drop this leftover of `load_state_dict(assign=True)`, which would make loading replace the tensors.
            checked[name] = {key: value for key, value in values.items() if key != "assign_to_params_buffers"}
    return checked


class _Check:
    """Validates the values of one state dict, subject to shared size limits."""

    def __init__(self) -> None:
        self._parts_left = _MOST_PLAIN_PARTS
        self._bytes_left = _MOST_EXPANDED_BYTES

    def problem(self, value: Any) -> str:
        """Describe why a value, or any value nested in it, cannot be loaded; return an empty string if it can."""
        waiting = [value]
        while waiting:
            part = waiting.pop()
            if isinstance(part, dict | list | tuple | set):
                self._parts_left -= len(part)
                if self._parts_left < 0:  # this limit also ends the loop for a container that contains itself
                    return "too large a value"
                waiting += part
                if isinstance(part, dict):
                    waiting += part.values()
                continue
            problem = self._problem_of_leaf(part)
            if problem:
                return problem
            if part is not value and not self._reserve(_size_of(part)):
                return "too large a value"
        return ""

    def _reserve(self, size: int) -> bool:
        """Subtract ``size`` bytes from the remaining budget; return False if the budget is too small."""
        if size > self._bytes_left:
            return False
        self._bytes_left -= size
        return True

    def _problem_of_leaf(self, value: Any) -> str:
        if isinstance(value, _PLAIN_TYPES):
            return ""
        if not is_tensor(value):
            name = value.description if is_placeholder(value) else type(value).__name__
            return f"an object of another kind ({sanitized(name)})"
        if is_placeholder(value):
            return f"a tensor of an unusual kind ({sanitized(value.description)})"

        dtype = str(value.dtype).removeprefix("torch.")
        if not (dtype.startswith(_NUMBER_TYPES) or dtype in _INTEGER_TYPES):
            return f"a tensor of an unusual kind ({value.dtype})"
        if value.is_neg() and dtype.startswith(("uint", "bool", "float8_")):  # PyTorch cannot copy such a view
            return f"a tensor of an unusual kind (negated {value.dtype})"
        size = _size_of(value)
        if size > value.untyped_storage().nbytes() and not self._reserve(size):
            return f"a tensor of an unusual kind (it would expand to {size} bytes)"
        return ""


def _size_of(value: Any) -> int:
    """Return the number of bytes that a copy of a tensor or of a plain value needs."""
    if not isinstance(value, Tensor):
        return sys.getsizeof(value)
    # A reduction over an empty tensor can take as long as if its empty dimensions had one element.
    return math.prod(max(side, 1) for side in value.shape) * value.element_size()
