"""Keep a network's calls of ``grid_sample`` within the limits of a GPU. PyTorch stays as it is.

RAFT and its descendants give ``grid_sample`` one batch entry for each cell of each pair. PyTorch hands that to cuDNN,
which refuses more than 65,535 entries (issue 88380 of PyTorch). One large pair can have more, so smaller batches are no
remedy.
"""

from collections.abc import Callable
from contextlib import AbstractContextManager, nullcontext
from typing import Any

import torch
import torch.nn.functional as F
from torch.overrides import TorchFunctionMode

from supcore.running.device import is_exporting

MOST_ENTRIES = 2**16 - 1


def sampling_in_parts(device: torch.device) -> AbstractContextManager[Any]:
    """Context in which ``grid_sample`` takes batches of any size on a GPU. On other devices, it does nothing."""
    return SamplingInParts() if device.type == "cuda" and not is_exporting() else nullcontext()


class SamplingInParts(TorchFunctionMode):
    """Context in which ``grid_sample`` gets at most :data:`MOST_ENTRIES` at once. No value or gradient changes."""

    def __torch_function__(
        self, func: Callable[..., Any], types: Any, args: tuple[Any, ...] = (), kwargs: dict[str, Any] | None = None
    ) -> Any:
        kwargs = kwargs or {}
        # A mode is off within the functions that it is asked about. But a backward pass repeats checkpointed blocks.
        if func is torch.autograd.backward and hasattr(torch.overrides, "redispatch_function"):
            with self:
                return torch.overrides.redispatch_function(func, types, args, kwargs)
        is_sampling = func in (F.grid_sample, torch.grid_sampler) and len(args) >= 2
        if not is_sampling or len(args[0]) <= MOST_ENTRIES or len(args[0]) != len(args[1]):
            return func(*args, **kwargs)

        maps, grid, *settings = args
        parts = zip(maps.split(MOST_ENTRIES), grid.split(MOST_ENTRIES), strict=True)
        return torch.cat([func(*part, *settings, **kwargs) for part in parts])
