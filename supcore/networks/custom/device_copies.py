"""Emulate the tensor copies that transfers between CPU and GPU would make, while all tensors stay on one device.

Code may modify ``constant.cuda()`` in place, which is a copy, or ``features.cuda()``, which is not. This module
therefore tracks which tensors would be on the GPU: weights, images, explicitly moved tensors, and all tensors computed
from them.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any
from weakref import WeakValueDictionary

import torch
from torch import Tensor, nn

# The tensors that would be on the GPU, keyed by `id()`.
_ON_GPU: WeakValueDictionary[int, Tensor] = WeakValueDictionary()
_MOVES = {Tensor.cuda, Tensor.cpu, Tensor.to, Tensor.type, Tensor.type_as, torch.as_tensor, torch.asarray}


def note_on_gpu(values: Iterable[Any]) -> None:
    """Mark the tensors in ``values`` as tensors that would be on the GPU."""
    for value in values:
        if type(value) is Tensor:
            _ON_GPU[id(value)] = value


def as_with_gpu(result: Any, function: Callable[..., Any], args: Sequence[Any], kwargs: Mapping[str, Any]) -> Any:
    """Return the result of a call, copied if the call would have moved a tensor between the CPU and the GPU."""
    is_move = function in _MOVES and isinstance(result, Tensor) and args
    place = _destination(function, [*args[1:], *kwargs.values()]) if is_move else None
    if place is None:
        if kwargs.get("device") not in (None, "cpu") or _any_on_gpu(args):
            note_on_gpu(result if isinstance(result, tuple | list) else [result])
        return result

    source = args[0]
    shares_memory = result is source or not isinstance(source, Tensor)  # the source may be a NumPy array
    if shares_memory and place != ("gpu" if _any_on_gpu([source]) else "cpu"):
        result = result.clone()
    if place == "gpu":
        note_on_gpu([result])
    return result


def _destination(function: Callable[..., Any], arguments: Sequence[Any]) -> str | None:
    """Return the device that a call moves a tensor to: ``gpu``, ``cpu`` or ``either``; None for a dtype conversion."""
    if function in (Tensor.cuda, Tensor.cpu):
        return "gpu" if function is Tensor.cuda else "cpu"
    for argument in arguments:
        if isinstance(argument, Tensor):
            return "gpu" if _any_on_gpu([argument]) else "cpu"
        if isinstance(argument, torch.device) or type(argument) is int or "cuda" in str(argument):
            return "gpu"  # any `torch.device`, as in `.to(other.device)`, is assumed to be a GPU
        # A device name may come from an expression such as `"cuda" if torch.cuda.is_available() else "cpu"`.
        if isinstance(argument, str | type):
            return "either"
    return None


def _any_on_gpu(values: Sequence[Any]) -> bool:
    for value in values:
        if isinstance(value, Tensor):
            if id(value) in _ON_GPU or isinstance(value, nn.Parameter):
                return True
        elif isinstance(value, tuple | list) and _any_on_gpu(value):
            return True
    return False
