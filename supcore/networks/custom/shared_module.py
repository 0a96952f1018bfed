"""The wrapper of a module that its user keeps training or using, and that must therefore not be changed."""

import inspect
from collections.abc import Iterator
from contextlib import contextmanager, nullcontext, suppress
from itertools import chain
from typing import Any

import torch
import torch.distributed as dist
from torch import Tensor, nn

from supcore.networks.custom.load_before_eval import has_own_modes
from supcore.networks.custom.module_network import ModuleNetwork
from supcore.networks.custom.wrappers import on_this_rank
from supcore.networks.eval_mode import evaluation_mode
from supcore.networks.snapshot import Snapshot


class SharedModule(ModuleNetwork):
    """Follows the device and the dtype of its module, and switches the module's mode only for the length of a call."""

    @property
    def device(self) -> torch.device:
        """The module's current device."""
        tensors = chain(self.net.parameters(), self.net.buffers(), [self._mean])
        return next(tensors).device

    def _run(self, left: Tensor, right: Tensor, extra_block: bool, **options: Any) -> list[Tensor]:
        with nullcontext() if self.training else evaluation_mode(self):
            return super()._run(left, right, extra_block, **options)

    def _forward(self, views: tuple[Tensor, ...]) -> Any:
        # A tensor that the module caches in inference mode would break its training and every attack.
        needs_gradients = torch.is_grad_enabled()
        alone = on_this_rank(self.net) if dist.is_available() and dist.is_initialized() else nullcontext()
        with torch.inference_mode(False), torch.set_grad_enabled(needs_gradients), alone:
            return super()._forward(tuple(view.clone() if view.is_inference() else view for view in views))

    def _complete_options(self) -> None:
        # This method is called before every use of the module, which its user may have moved or converted since.
        dtypes = {parameter.dtype for parameter in self.net.parameters() if parameter.is_floating_point()}
        dtype = dtypes.pop() if len(dtypes) == 1 else self._mean.dtype
        with torch.inference_mode(False):
            self._mean = self._mean.to(self.device, dtype)
            self._std = self._std.to(self.device, dtype)
        super()._complete_options()

    @contextmanager
    def _around_evaluation(self) -> Iterator[None]:
        """Undo all effects of the module's ``eval()`` after the block. For example, LoRA layers merge their weights."""
        snapshot = Snapshot(self.net) if has_own_modes(self) else None
        try:
            yield
        finally:
            if snapshot is not None:
                snapshot.restore()


def sources_of_classes(network: nn.Module) -> list[bytes]:
    """Return the source code of the methods of the layers that are defined in a script or a notebook."""
    sources = []
    for kind in {type(layer) for layer in network.modules() if type(layer).__module__ == "__main__"}:
        for method in filter(inspect.isfunction, vars(kind).values()):
            with suppress(OSError):
                sources.append(inspect.getsource(method).encode())
    return sources
