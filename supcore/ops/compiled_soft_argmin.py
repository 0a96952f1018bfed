"""Differentiable soft-argmin of linearly upsampled logits, computed by our CPU kernels."""

from functools import partial
from typing import Any

import torch
from torch import Tensor

from supcore.ops.convolution_kernels import Interpolation, Volume, kernels
from supcore.ops.second_derivatives import plain_gradients


def compiled_soft_argmin(logits: Tensor, depths: Tensor, rows: Tensor, instructions: str) -> Tensor:
    """Upsample logits along the disparity and row axes, and compute the expected disparity under their softmax.

    Args:
        logits: N×d×h×W, float32 on the CPU; larger is better.
        depths: the matrix D×d that interpolates linearly along the disparities, float32 on the CPU.
        rows: the matrix H×h that interpolates linearly along the rows.
        instructions: the instruction set (``avx2``, ``avx512`` or ``neon``), which the CPU must support.

    Returns:
        N×1×H×W disparities in pixels, from 0 to D - 1.
    """
    if logits.shape[1:-1] != (depths.shape[1], rows.shape[1]):
        raise ValueError(f"soft-argmin: logits of {tuple(logits.shape)} do not fit the interpolation")
    if not all(tensor.dtype == torch.float32 and tensor.is_cpu for tensor in (logits, depths, rows)):
        raise ValueError("soft-argmin: the kernel needs torch.float32 on cpu")
    disparity: Tensor = _SoftArgmin.apply(logits, Neighbors(depths), Neighbors(rows), instructions)
    return disparity


def plain_soft_argmin(depths: Tensor, rows: Tensor, logits: Tensor) -> Tensor:
    """Compute :func:`compiled_soft_argmin` with PyTorch's operators, materializing the whole upsampled volume."""
    enlarged = torch.einsum("ed,ndhw->nehw", depths, rows @ logits)
    candidates = torch.arange(len(depths)).to(logits).view(-1, 1, 1)
    return (enlarged.softmax(dim=1) * candidates).sum(dim=1, keepdim=True)


class Neighbors:
    """A linear interpolation in the kernel's format. Keeps alive the tensors that ``pointers`` refers to."""

    def __init__(self, matrix: Tensor) -> None:
        self.matrix = matrix
        fine, coarse = matrix.shape
        self.lower = (matrix > 0).byte().argmax(dim=1)
        self.share = 1 - matrix[torch.arange(fine, device="cpu"), self.lower]
        self.pointers = Interpolation(coarse, fine, self.lower.data_ptr(), self.share.data_ptr())


class _SoftArgmin(torch.autograd.Function):
    """Soft-argmin that saves only the coarse logits, and recomputes their softmax in the backward pass."""

    @staticmethod
    def forward(ctx: Any, logits: Tensor, depths: Neighbors, rows: Neighbors, instructions: str) -> Tensor:
        ctx.save_for_backward(logits)
        ctx.settings = (depths, rows, instructions)
        disparity = logits.new_empty(len(logits), 1, len(rows.lower), logits.shape[-1])
        _call(kernels(instructions).regress, logits, depths, rows, disparity)
        return disparity

    @staticmethod
    def backward(ctx: Any, grad: Tensor) -> tuple[Tensor | None, ...]:
        (logits,) = ctx.saved_tensors
        depths, rows, instructions = ctx.settings
        if torch.is_grad_enabled():
            plain = partial(plain_soft_argmin, depths.matrix, rows.matrix)
            return *plain_gradients(plain, grad, logits), None, None, None
        grad_logits = logits.new_empty(logits.shape)
        _call(kernels(instructions).regression_gradient, logits, depths, rows, grad.contiguous(), grad_logits)
        return grad_logits, None, None, None


def _call(kernel: Any, logits: Tensor, depths: Neighbors, rows: Neighbors, *tensors: Tensor) -> None:
    """Run a kernel on the logits and additional contiguous tensors. The last tensor receives the output."""
    logits = logits.contiguous()
    volume = Volume(len(logits), logits.shape[-1], depths.pointers, rows.pointers, logits.data_ptr())
    if not kernel(volume, *(tensor.data_ptr() for tensor in tensors), torch.get_num_threads()):
        raise MemoryError("not enough memory for a soft-argmin")
