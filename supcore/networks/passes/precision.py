"""The precision and the memory format of a pass.

A search only has to find a strong perturbation, whose error is then measured exactly. It may therefore use the matrix
units of a GPU: in bfloat16 for PSMNet, DeepPruner and AANet, and in TensorFloat-32 for all others. Exact predictions
use TensorFloat-32 only for the architectures in :data:`REPORTED_PRECISIONS`. ``SUPCORE_GPU_PASSES=plain`` keeps
every pass in the network's own precision, and disables CUDA graphs and compilation.
"""

import os
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, nullcontext
from dataclasses import dataclass
from typing import Any, Literal

import torch
from torch import Tensor, nn
from torch.overrides import TorchFunctionMode

from supcore.errors import SupError
from supcore.networks.base import StereoNetwork, StereoOutput, precision_of
from supcore.networks.guard.network import GuardedNetwork, unguarded
from supcore.ops.allocation import CHANNELS_LAST
from supcore.utils.process.torch_settings import restoring_torch_settings
from supcore.utils.runtime.device import fast_precision, has_full_float32_on_cpu, use_full_float32, without_autocast
from supcore.utils.runtime.provenance import USED_BACKENDS

VARIABLE = "SUPCORE_GPU_PASSES"
# The precision with TensorFloat-32 only in 3-D convolutions. An attack amplifies the rounding of a feature extractor.
MIXED_TF32 = "mixed-tf32"
# The architectures whose mean D1 over 25 frames changes by less than 0.01 points in a lower precision, both clean and
# attacked. See tests/benchmarks/tensor_float.py, and its results in reference_results/gpu/.
REPORTED_PRECISIONS = {
    "psmnet": MIXED_TF32,
    "psmnet_deform25": MIXED_TF32,
    "deeppruner": MIXED_TF32,
    "psmnet_deform25_patchmatch": MIXED_TF32,
    "aanet": "tf32",  # it has no 3-D convolutions
}


def is_tuned(device: torch.device) -> bool:
    """Return whether passes on a device may use a lower precision, CUDA graphs and compilation."""
    if device.type != "cuda":
        return False
    wish = os.environ.get(VARIABLE) or "auto"
    if wish not in ("auto", "plain"):
        raise SupError(f"{VARIABLE}: {wish!r} is not one of auto, plain")
    return wish == "auto"


def pass_precision(network: StereoNetwork, exact: bool) -> str:
    """Return the precision of the convolutions in a pass for a loss: ``float32``, ``tf32`` or ``bfloat16``."""
    if exact or not _may_be_lower(network):
        return precision_of(network)
    # A subclass has not been measured, so it does not inherit the attribute.
    return "bfloat16" if vars(type(network)).get("_searches_in_bfloat16") else "tf32"


def reported_precision(network: StereoNetwork) -> str:
    """Return the precision of the convolutions in the predictions from which errors are reported."""
    is_guarded = isinstance(network, GuardedNetwork)  # it has the architecture of its main network
    if network.architecture in REPORTED_PRECISIONS and not is_guarded and _may_be_lower(network):
        return REPORTED_PRECISIONS[network.architecture]
    return precision_of(network)


def _may_be_lower(network: StereoNetwork) -> bool:
    """Return whether a network is in float32, on a GPU whose matrix units it may use."""
    if not is_tuned(network.device) or fast_precision(network.device) == "float32":
        return False
    return precision_of(network) == "float32" and network._mean.dtype == torch.float32


@contextmanager
def using_precision(device: torch.device, precision: str) -> Iterator[None]:
    """Suspend the caller's autocast and global settings. Only ``tf32`` and ``bfloat16`` allow TensorFloat-32."""
    with ExitStack() as stack:
        stack.enter_context(without_autocast(device))
        # Saving the settings takes as long as several layers of a small network, so a CPU does it only if necessary.
        if device.type == "cuda" or not has_full_float32_on_cpu():
            stack.enter_context(restoring_torch_settings())
            use_full_float32()  # matrix products interpolate disparities, for which 10 bits are too few
        if device.type == "cuda" and precision in ("tf32", "bfloat16"):
            torch.backends.cudnn.allow_tf32 = True
        yield


class VolumesInTf32(TorchFunctionMode):
    """A context that allows TensorFloat-32 to 3-D convolutions. It leaves all other operations in full float32."""

    def __torch_function__(
        self, func: Callable[..., Any], types: Any, args: tuple[Any, ...] = (), kwargs: dict[str, Any] | None = None
    ) -> Any:
        """Run an operation. cuDNN reads the setting at the call, so a CUDA graph keeps its effect."""
        if func is not torch.conv3d and func is not torch.conv_transpose3d:
            return func(*args, **(kwargs or {}))
        torch.backends.cudnn.allow_tf32 = True
        try:
            return func(*args, **(kwargs or {}))
        finally:
            use_full_float32()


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

    @property
    def precision(self) -> str:
        """The precision of the convolutions: ``float32``, ``mixed-tf32``, ``tf32`` or ``bfloat16``."""
        if self.exact and self.maps == "prediction":
            return reported_precision(self.network)
        return pass_precision(self.network, self.exact)

    def record_precision(self) -> None:
        """Note a precision other than the network's own for the metadata file of the running job."""
        if self.precision != precision_of(self.network):
            USED_BACKENDS["reported_precision" if self.exact else "search_precision"] = self.precision

    def __call__(self, left: Tensor, right: Tensor, **options: Any) -> StereoOutput:
        """Run the network as its user would, with all hooks."""
        with self._lowered():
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
        if self.precision != "float32" and not unguarded(self.network)._has_few_channels:
            dimensions = (5,) if self.precision == MIXED_TF32 else tuple(CHANNELS_LAST)
            weights = {name: weight for name, weight in call.named_parameters() if weight.dim() in dimensions}
        if compiles:
            call.forward = torch.compile(call.forward, dynamic=False)  # type: ignore[method-assign]

        def run(left: Tensor, right: Tensor, **options: Any) -> StereoOutput:
            arranged = {name: each.to(memory_format=CHANNELS_LAST[each.dim()]) for name, each in weights.items()}
            with self._lowered():
                if not arranged:
                    return call(left, right, **options)
                return torch.func.functional_call(call, arranged, (left, right), options, tie_weights=False)

        return run

    def _lowered(self) -> Any:
        """Return the context that applies a precision which :func:`using_precision` and the network do not."""
        if self.precision == MIXED_TF32:
            return VolumesInTf32()
        # The network applies its own precision. With float32, it leaves this context in effect.
        if self.precision != "bfloat16" or precision_of(self.network) == "bfloat16":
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
