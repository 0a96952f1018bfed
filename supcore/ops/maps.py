"""CPU kernels for bilinear upsampling and spatial propagation; see ``csrc/convolution/maps.h``."""

from collections.abc import Callable, Sequence
from functools import lru_cache
from typing import Any

import torch
import torch.nn.functional as F
from torch import Tensor

from supcore.ops.compiled_soft_argmin import Neighbors
from supcore.ops.convolution_kernels import kernels
from supcore.ops.frozen.convolution import check_readable
from supcore.ops.second_derivatives import plain_gradients


def enlarged(maps: Tensor, size: Sequence[int], instructions: str) -> Tensor:
    """Compute ``F.interpolate(maps, size, mode="bilinear")``, up to rounding, for N×C×h×w float32 on the CPU."""
    check_readable("maps", maps, maps.shape[:4])
    axes = (_neighbors(maps.shape[2], size[0]), _neighbors(maps.shape[3], size[1]))
    result: Tensor = _Enlarge.apply(maps, axes, False, instructions)
    return result


@lru_cache(maxsize=64)
def _neighbors(coarse: int, fine: int) -> Neighbors:
    """Return PyTorch's linear interpolation from length ``coarse`` to ``fine``, in the kernel's format."""
    identity = torch.eye(coarse, dtype=torch.float32, device="cpu")
    return Neighbors(F.interpolate(identity[None], fine, mode="linear")[0].t())


class _Enlarge(torch.autograd.Function):
    """Bilinear upsampling or its adjoint. Each is the backward pass of the other."""

    @staticmethod
    def forward(ctx: Any, maps: Tensor, axes: Sequence[Neighbors], is_adjoint: bool, instructions: str) -> Tensor:
        ctx.settings = (axes, not is_adjoint, instructions)
        rows, columns = (axis.pointers for axis in axes)
        size = (rows.coarse, columns.coarse) if is_adjoint else (rows.fine, columns.fine)
        maps = maps.contiguous()
        result = maps.new_empty((*maps.shape[:2], *size))
        coarse, fine = (result, maps) if is_adjoint else (maps, result)
        settings = (maps.shape[0] * maps.shape[1], is_adjoint, torch.get_num_threads())
        if not kernels(instructions).enlarge(rows, columns, coarse.data_ptr(), fine.data_ptr(), *settings):
            raise MemoryError("not enough memory for an interpolation")
        return result

    @staticmethod
    def backward(ctx: Any, grad: Tensor) -> tuple[Tensor | None, ...]:
        return _Enlarge.apply(grad, *ctx.settings), None, None, None


def propagated(features: Tensor, gates: Tensor, plain: Callable[[Tensor, Tensor], Tensor], instructions: str) -> Tensor:
    """Compute AnyNet's spatial propagation with the compiled kernel. Returns N×C×h×w.

    Args:
        features: N×C×h×w, float32 on the CPU.
        gates: N×3C×h×w, before they are normalized.
        plain: the equivalent function in PyTorch's operators, used for second derivatives.
        instructions: the CPU's instruction set.
    """
    batch, channels, height, width = features.shape
    check_readable("features", features, features.shape)
    check_readable("gates", gates, (batch, 3 * channels, height, width))
    result: Tensor = _Propagate.apply(_channels_last(features), _channels_last(gates), plain, instructions)
    return result


def _channels_last(maps: Tensor) -> Tensor:
    return maps.contiguous(memory_format=torch.channels_last)


class _Propagate(torch.autograd.Function):
    """Autograd function for the spatial propagation kernel. The inputs must be channels-last."""

    @staticmethod
    def forward(ctx: Any, features: Tensor, gates: Tensor, plain: Callable[..., Tensor], instructions: str) -> Tensor:
        result = torch.empty_like(features, memory_format=torch.channels_last)
        pointers = [tensor.data_ptr() for tensor in (features, gates, result)]
        kernels(instructions).propagate(*pointers, None, None, *features.shape, torch.get_num_threads())
        ctx.save_for_backward(features, gates, result)
        ctx.settings = (plain, instructions)
        return result

    @staticmethod
    def backward(ctx: Any, grad: Tensor) -> tuple[Tensor | None, ...]:
        features, gates, result = map(_channels_last, ctx.saved_tensors)
        plain, instructions = ctx.settings
        if torch.is_grad_enabled():
            return *plain_gradients(plain, grad, features, gates), None, None
        of_features = grad.clone(memory_format=torch.channels_last)
        of_gates = torch.empty_like(gates, memory_format=torch.channels_last)
        pointers = [tensor.data_ptr() for tensor in (features, gates, result, of_features, of_gates)]
        kernels(instructions).propagate(*pointers, *features.shape, torch.get_num_threads())
        return of_features, of_gates, None, None
