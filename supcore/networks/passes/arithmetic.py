"""The precision and the memory format of a pass on a GPU.

A search only has to find a strong perturbation, whose error is then measured exactly. It may therefore use the matrix
units of the GPU: in bfloat16 for PSMNet, DeepPruner and AANet, and in TensorFloat-32 for all others.
``SUPCORE_GPU_PASSES=plain`` makes every pass exact, and disables CUDA graphs and compilation.
"""

import os
from collections.abc import Iterator
from contextlib import contextmanager, nullcontext
from dataclasses import dataclass
from typing import Any, Literal

import torch
from torch import Tensor, nn

from supcore.errors import SupError
from supcore.networks.base import StereoNetwork, StereoOutput, precision_of
from supcore.networks.guard.network import GuardedNetwork, unguarded
from supcore.ops.allocation import CHANNELS_LAST
from supcore.utils.process.torch_settings import restoring_torch_settings
from supcore.utils.runtime.device import fast_precision, use_full_float32
from supcore.utils.runtime.provenance import USED_BACKENDS

VARIABLE = "SUPCORE_GPU_PASSES"


def is_tuned(device: torch.device) -> bool:
    """Return whether passes on a device may use a lower precision, CUDA graphs and compilation."""
    if device.type != "cuda":
        return False
    wish = os.environ.get(VARIABLE) or "auto"
    if wish not in ("auto", "plain"):
        raise SupError(f"{VARIABLE}: {wish!r} is not one of auto, plain")
    return wish == "auto"


def pass_precision(network: StereoNetwork, exact: bool) -> str:
    """Return the precision of a pass's convolutions: ``float32``, ``tf32`` or ``bfloat16``."""
    precision = precision_of(network)
    may_be_lower = not exact and precision == "float32" and network._mean.dtype == torch.float32
    if not may_be_lower or not is_tuned(network.device) or fast_precision(network.device) == "float32":
        return precision
    # A subclass has not been measured, so it does not inherit the attribute.
    return "bfloat16" if vars(type(network)).get("_searches_in_bfloat16") else "tf32"


@contextmanager
def arithmetic(network: StereoNetwork, exact: bool) -> Iterator[None]:
    """Allow TensorFloat-32 only to the convolutions of a search, whatever PyTorch's global settings are."""
    if network.device.type != "cuda":
        yield
        return
    precision = pass_precision(network, exact)
    if precision != precision_of(network):
        USED_BACKENDS["search_precision"] = precision
    with restoring_torch_settings():
        use_full_float32()  # matrix products interpolate disparities, for which 10 bits are too few
        if precision != "float32":
            torch.backends.cudnn.allow_tf32 = True
        yield


@dataclass(frozen=True)
class Forward:
    """One kind of forward pass, as a function of the views and of the network's options.

    Attributes:
        network: the frozen network.
        maps: ``prediction`` calls the network's ``predict``. ``finest`` and ``all`` are the maps that a loss needs.
        exact: see :class:`~supcore.networks.passes.Passes`.
    """

    network: StereoNetwork
    maps: Literal["prediction", "finest", "all"]
    exact: bool

    def __call__(self, left: Tensor, right: Tensor, **options: Any) -> StereoOutput:
        """Run the network as its user would, with all hooks."""
        with self._autocast():
            if self.maps == "prediction":
                return StereoOutput(self.network.predict(left, right, **options))
            output: StereoOutput = self.network(left, right, **options)
            return output

    def tuned(self, compiles: bool = False) -> Any:
        """Return a faster function with the same arguments, for an unaltered built-in network on a GPU."""
        call = _Call(self.network, self.maps)
        # The matrix units need the channels last. Arranging the weights in every pass leaves the network as it is, and
        # lets a CUDA graph see weights that have changed.
        weights = {}
        if pass_precision(self.network, self.exact) != "float32" and not unguarded(self.network)._has_few_channels:
            weights = {name: weight for name, weight in call.named_parameters() if weight.dim() in CHANNELS_LAST}
        if compiles:
            call.forward = torch.compile(call.forward, dynamic=False)  # type: ignore[method-assign]

        def run(left: Tensor, right: Tensor, **options: Any) -> StereoOutput:
            arranged = {name: each.to(memory_format=CHANNELS_LAST[each.dim()]) for name, each in weights.items()}
            with self._autocast():
                if not arranged:
                    return call(left, right, **options)
                return torch.func.functional_call(call, arranged, (left, right), options, tie_weights=False)

        return run

    def _autocast(self) -> Any:
        # The network applies its own precision. With float32, it leaves this context in effect.
        if pass_precision(self.network, self.exact) != "bfloat16" or precision_of(self.network) == "bfloat16":
            return nullcontext()
        return torch.autocast("cuda", torch.bfloat16)


class _Call(nn.Module):
    """A built-in network that computes only the maps that are needed."""

    def __init__(self, network: StereoNetwork, maps: str) -> None:
        super().__init__()
        self.network = network
        self.maps = maps

    def forward(self, left: Tensor, right: Tensor, **options: Any) -> StereoOutput:
        """Run the network on N×3×H×W views in [0, 1]."""
        if self.maps == "all" or (self.maps == "finest" and isinstance(self.network, GuardedNetwork)):
            output: StereoOutput = self.network(left, right, **options)
            return output
        return StereoOutput(self.network._run(left, right, True, finest_only=True, **options)[0])
