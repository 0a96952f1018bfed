"""Separate the library's default device from that of its caller, who may be inside ``with torch.device("cuda")``."""

from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext
from contextvars import ContextVar

import torch

_OF_CALLER: ContextVar[torch.device | None] = ContextVar("default device of the caller", default=None)


def default_device() -> torch.device:
    """Return the device on which new tensors are created."""
    # In older PyTorch versions, `torch.get_default_device` ignores an enclosing `with torch.device(...)`.
    return torch.empty(0).device


@contextmanager
def cpu_as_default() -> Iterator[None]:
    """Create tensors on the CPU within the block. Data loading and seeded random numbers depend on that."""
    default = default_device()
    if default.type == "cpu":
        yield
        return
    token = _OF_CALLER.set(default)
    try:
        with torch.device("cpu"):
            yield
    finally:
        _OF_CALLER.reset(token)


def callers_default() -> AbstractContextManager[object]:
    """Return a context that undoes :func:`cpu_as_default`, for a user's network that relies on the default device."""
    return _OF_CALLER.get() or nullcontext()
