"""Split a network's ``grid_sample`` calls to respect the batch size limit on GPUs, without patching PyTorch.

RAFT and its descendants pass ``grid_sample`` one batch entry per feature-map cell of each pair. PyTorch forwards the
call to cuDNN, which rejects more than 65,535 entries (PyTorch issue 88380). A single large pair can exceed this limit,
so smaller batches do not help.
"""

from collections.abc import Callable
from contextlib import AbstractContextManager, nullcontext
from typing import Any

import torch
import torch.nn.functional as F
from torch.overrides import TorchFunctionMode

from supcore.utils.runtime.device import is_exporting

MOST_ENTRIES = 2**16 - 1


def sampling_in_parts(device: torch.device) -> AbstractContextManager[Any]:
    """Return a context in which ``grid_sample`` accepts any batch size on a GPU. It has no effect on other devices."""
    return SamplingInParts() if device.type == "cuda" and not is_exporting() else nullcontext()


class SamplingInParts(TorchFunctionMode):
    """Run ``grid_sample`` in chunks of at most :data:`MOST_ENTRIES` entries. Values and gradients are unchanged."""

    def __torch_function__(
        self, func: Callable[..., Any], types: Any, args: tuple[Any, ...] = (), kwargs: dict[str, Any] | None = None
    ) -> Any:
        kwargs = kwargs or {}
        # PyTorch disables a mode inside intercepted calls. Re-enable it, because backward reruns checkpointed blocks.
        if func is torch.autograd.backward and hasattr(torch.overrides, "redispatch_function"):
            with self:
                return torch.overrides.redispatch_function(func, types, args, kwargs)
        is_sampling = func in (F.grid_sample, torch.grid_sampler) and len(args) >= 2
        if not is_sampling or len(args[0]) <= MOST_ENTRIES or len(args[0]) != len(args[1]):
            return func(*args, **kwargs)

        maps, grid, *settings = args
        parts = zip(maps.split(MOST_ENTRIES), grid.split(MOST_ENTRIES), strict=True)
        return torch.cat([func(*part, *settings, **kwargs) for part in parts])
