"""Compute the entries of an L1 cost volume with our CPU kernels, without materializing the sampled features."""

import ctypes
import math
from functools import partial
from typing import Any, NamedTuple

import torch
from torch import Tensor

from supcore.ops.convolution_kernels import LANES, kernels
from supcore.ops.second_derivatives import plain_gradients


class Rows(NamedTuple):
    """Feature row indices for n cost entries: the left row (``own``), and the two right rows to interpolate."""

    own: Tensor
    lower: Tensor
    upper: Tensor


def row_distances(rows: Rows, left: Tensor, right: Tensor, share: Tensor | None, instructions: str) -> Tensor:
    """Compute :func:`plain_distances` with the float32 CPU kernel, up to rounding. Invalid row indices give NaN."""
    values = [left, right] if share is None else [left, right, share]
    if not all(tensor.dtype == torch.float32 and tensor.is_cpu for tensor in values):
        raise ValueError("distances: the kernel needs torch.float32 on cpu")
    lengths = {tensor.shape for tensor in (*rows, *values[2:])}
    if left.dim() != 2 or left.shape[1:] != right.shape[1:] or lengths != {(len(rows.own),)}:
        raise ValueError("distances: both views need the same channels, and all cells three rows and a share")
    rows = Rows(*(numbers.to("cpu", torch.int32).contiguous() for numbers in rows))
    distances: Tensor = _Distances.apply(rows, instructions, *(tensor.contiguous() for tensor in values))
    return distances


def plain_distances(rows: Rows, left: Tensor, right: Tensor, share: Tensor | None = None) -> Tensor:
    """Return n L1 distances between rows of ``left`` (R×C) and interpolated rows of ``right`` (S×C).

    ``share`` holds n interpolation weights: 0 selects the lower row, and 1 the upper row. None selects the lower row.
    """
    matched = right[rows.lower]
    if share is not None:
        matched = matched + (right[rows.upper] - matched) * share[:, None]
    return (left[rows.own] - matched).abs().sum(dim=1)


class _Cells(ctypes.Structure):
    """The arguments of the distance kernel; mirrors the structure in ``csrc/convolution/distances.h``."""

    _fields_ = (
        *((name, ctypes.c_int64) for name in ("count", "channels", "left_rows", "right_rows")),
        *((name, ctypes.c_void_p) for name in ("left", "right", "share", "own", "lower", "upper")),
    )


def _cells(rows: Rows, left: Tensor, right: Tensor, share: Tensor | None = None) -> Any:
    """Return a pointer to a ``_Cells`` structure for the given contiguous tensors, which must outlive it."""
    pointers = [None if tensor is None else tensor.data_ptr() for tensor in (left, right, share, *rows)]
    return ctypes.byref(_Cells(len(rows.own), left.shape[1], len(left), len(right), *pointers))


class _Distances(torch.autograd.Function):
    """Autograd function for the L1 distance kernel. It saves only its inputs for the backward pass."""

    @staticmethod
    def forward(ctx: Any, rows: Rows, instructions: str, *values: Tensor) -> Tensor:
        ctx.save_for_backward(*rows, *values)
        ctx.instructions = instructions
        distances = values[0].new_empty(len(rows.own))
        kernels(instructions).distances(_cells(rows, *values), distances.data_ptr(), torch.get_num_threads())
        return distances

    @staticmethod
    def backward(ctx: Any, grad: Tensor) -> tuple[Tensor | None, ...]:
        own, lower, upper, *values = (tensor.contiguous() for tensor in ctx.saved_tensors)
        rows = Rows(own, lower, upper)
        if torch.is_grad_enabled():
            return None, None, *plain_gradients(partial(plain_distances, rows), grad, *values)

        channels = values[0].shape[1]
        lanes = LANES[ctx.instructions]
        of_left, of_right = (grad.new_zeros(len(view), lanes * math.ceil(channels / lanes)) for view in values[:2])
        of_share = grad.new_zeros(len(grad) if len(values) == 3 else 0)
        grad = grad.contiguous()
        pointers = [tensor.data_ptr() for tensor in (grad, of_left, of_right, of_share)]
        kernels(ctx.instructions).distance_gradients(_cells(rows, *values), *pointers, torch.get_num_threads())
        return None, None, *(of_left[:, :channels], of_right[:, :channels], of_share)[: len(values)]
