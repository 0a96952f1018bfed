"""Regress disparities from a coarse logit volume without upsampling the whole volume to the image size.

For a published network, the upsampled volume takes 126 MB per pair, and PyTorch saves several such volumes for the
backward pass. Linear interpolation along one axis is a product with a small matrix, so this module applies these
products to a few image rows at a time. The upsampled logits stay in the CPU cache, are then discarded, and are
recomputed in the backward pass. In an accelerated network on a CPU, a compiled kernel does the same for a few columns
at a time.

Sums have a fixed order, so results do not depend on the number of threads, and a GPU needs no atomic additions.
"""

from collections.abc import Iterator
from functools import partial, reduce
from typing import Any

import torch
import torch.nn.functional as F
from torch import Tensor

from supcore.networks.fast.compiled_convolution import kernels_apply
from supcore.networks.fast.row_bands import SMALLEST_LOGIT
from supcore.networks.layers.regression import expected_disparity
from supcore.ops.compiled_soft_argmin import compiled_soft_argmin, plain_soft_argmin
from supcore.ops.convolution_kernels import convolution_backend
from supcore.ops.second_derivatives import plain_gradients
from supcore.utils.runtime.device import at_least_float32, full_precision, is_exporting

# Number of upsampled logits per block: small enough for the CPU cache, or large enough to keep a GPU busy.
_BLOCK = {"cpu": 1 << 18}
_LARGE_BLOCK = 1 << 25


def soft_argmin(
    logits: Tensor, size: tuple[int, int, int], *, align_corners: bool, accelerated: bool = False
) -> Tensor:
    """Upsample a logit volume trilinearly, and compute the expected disparity under its softmax.

    It equals, up to rounding::

        enlarged = F.interpolate(logits, size, mode="trilinear", align_corners=align_corners)
        expected_disparity(enlarged.squeeze(1))

    Saves 63 % of the time and 93 % of the memory.

    Args:
        logits: N×1×d×h×w, larger is better.
        size: (D, H, W), number of disparities and size of the images.
        align_corners: as in :func:`torch.nn.functional.interpolate`.
        accelerated: whether to use our compiled kernel where it applies.

    Returns:
        N×1×H×W disparities in pixels, from 0 to D - 1, at least float32.
    """
    if is_exporting():
        enlarged = F.interpolate(logits, size, mode="trilinear", align_corners=align_corners)
        return expected_disparity(enlarged.squeeze(1))
    by_kernels = accelerated and kernels_apply(logits)
    with full_precision(logits):
        volume = at_least_float32(logits).squeeze(1)
        coarse_size = volume.shape[1:]
        matrices = []
        for coarse, fine in zip(coarse_size, size, strict=True):
            matrices.append(_interpolation(coarse, fine, align_corners, volume))
        if torch.compiler.is_compiling():
            _, rows, columns = matrices
            return _fusible(torch.matmul(rows, torch.matmul(volume, columns.t())), size[0], align_corners)
        if by_kernels:
            depths, rows, columns = matrices
            return compiled_soft_argmin(torch.matmul(volume, columns.t()), depths, rows, convolution_backend())
        disparity: Tensor = _SoftArgmin.apply(volume, *matrices)
        return disparity


def _interpolation(coarse: int, fine: int, align_corners: bool, like: Tensor) -> Tensor:
    """Return the fine×coarse matrix that interpolates linearly along one axis."""
    identity = torch.eye(coarse, device=like.device, dtype=like.dtype).unsqueeze(0)
    return F.interpolate(identity, fine, mode="linear", align_corners=align_corners)[0].t().contiguous()


def _fusible(volume: Tensor, disparities: int, align_corners: bool) -> Tensor:
    """Upsample N×d×H×W logits to D disparities and regress them, in a form that a compiler fuses into one kernel.

    Each term holds one disparity of every interval between two coarse levels, so no step needs an index.
    """
    levels = volume.shape[1]
    # Disparity i lies at the coarse level (slope · i + shift) / unit.
    slope, shift, unit = 2 * levels, levels - disparities, 2 * disparities
    if align_corners:
        slope, shift, unit = levels - 1, 0, disparities - 1
    if slope == 0:
        return volume[:, :1] * 0 + (disparities - 1) / 2

    # The intervals begin at the levels -1 … d - 1. Beyond the outer levels, the logits are constant.
    interval = torch.arange(-1, levels, device=volume.device).view(-1, 1, 1)
    padded = torch.cat((volume[:, :1], volume, volume[:, -1:]), dim=1)
    first = -((shift - unit * interval) // slope)
    logits = []
    for number in range(-(-unit // slope)):
        disparity = first + number
        distance = slope * disparity + shift - unit * interval
        exists = (distance < unit) & (disparity >= 0) & (disparity < disparities)
        between = torch.lerp(padded[:, :-1], padded[:, 1:], distance.to(volume.dtype) / unit)
        logits.append(torch.where(exists, between, -torch.inf))

    largest = reduce(torch.maximum, logits).detach().amax(dim=1, keepdim=True)
    weights = [(each - largest).exp() for each in logits]
    total = reduce(torch.add, weights).sum(dim=1, keepdim=True)
    weighted = reduce(torch.add, [weight * (first + number) for number, weight in enumerate(weights)])
    return weighted.sum(dim=1, keepdim=True) / total


class _SoftArgmin(torch.autograd.Function):
    """Soft-argmin of an N×d×h×w volume, by interpolation matrices: ``depths`` D×d, ``rows`` H×h, ``columns`` W×w."""

    @staticmethod
    def forward(volume: Tensor, depths: Tensor, rows: Tensor, columns: Tensor) -> Tensor:
        wide = torch.matmul(volume, columns.t())  # the result has shape N×d×h×W
        disparity = volume.new_empty(len(volume), 1, len(rows), len(columns))
        for block, near in _blocks(depths, rows, columns):
            coarse = torch.matmul(rows[block, near], wide[:, :, near]).flatten(2)
            disparity[:, 0, block] = _expected_disparities(coarse, depths).unflatten(1, (-1, len(columns)))
        return disparity

    @staticmethod
    def setup_context(ctx: Any, inputs: tuple[Any, ...], output: Tensor) -> None:
        ctx.save_for_backward(*inputs, output)

    @staticmethod
    def backward(ctx: Any, grad: Tensor) -> tuple[Tensor | None, ...]:
        volume, depths, rows, columns, disparity = ctx.saved_tensors
        wide = torch.matmul(volume, columns.t())
        if torch.is_grad_enabled():
            (grad_wide,) = plain_gradients(partial(plain_soft_argmin, depths, rows), grad, wide)
            return torch.matmul(grad_wide, columns), None, None, None
        grad_wide = torch.zeros_like(wide)
        for block, near in _blocks(depths, rows, columns):
            coarse = torch.matmul(rows[block, near], wide[:, :, near]).flatten(2)
            grad_block = grad[:, 0, block].flatten(1)
            disparity_block = disparity[:, 0, block].flatten(1)
            grad_coarse = _gradients(grad_block, disparity_block, coarse, depths)
            grad_wide[:, :, near] += torch.matmul(rows[block, near].t(), grad_coarse.unflatten(2, (-1, len(columns))))
        return torch.matmul(grad_wide, columns), None, None, None


def _blocks(depths: Tensor, rows: Tensor, columns: Tensor) -> Iterator[tuple[slice, slice]]:
    """Yield blocks of image rows, each with the rows of the coarse volume that it is interpolated from."""
    fine, coarse = rows.shape
    block_size = _BLOCK.get(rows.device.type, _LARGE_BLOCK)
    count = max(1, block_size // (len(depths) * len(columns)))
    for first in range(0, fine, count):
        last = min(fine, first + count) - 1
        # With corners aligned or not, row r lies within one row of r · coarse / fine.
        nearest_first = max(0, first * coarse // fine - 1)
        nearest_last = last * coarse // fine + 2
        yield slice(first, last + 1), slice(nearest_first, nearest_last + 1)


def _expected_disparities(coarse: Tensor, depths: Tensor) -> Tensor:
    """Compute the N×P expected disparities of P pixels from their N×d×P logits at the coarse disparities."""
    # One matrix product computes both the sum of the weights and the weighted sum of the disparities.
    factors = torch.stack((torch.ones_like(depths[:, 0]), _candidates(depths)))
    total, weighted = torch.matmul(factors, _softmax_weights(coarse, depths)).unbind(1)
    return weighted / total


def _gradients(grad: Tensor, disparity: Tensor, coarse: Tensor, depths: Tensor) -> Tensor:
    """Backpropagate the gradient of P pixels' disparities to their N×d×P coarse logits.

    For an upsampled logit with softmax probability p and candidate disparity d, the derivative is p (d - disparity).
    """
    weights = _softmax_weights(coarse, depths)
    factor = grad.unsqueeze(1) / weights.sum(1, keepdim=True)
    distance = _candidates(depths).unsqueeze(1) - disparity.unsqueeze(1)
    grad_logits = weights.mul_(distance).mul_(factor)  # multiply in place, so that the block stays in the CPU cache
    return torch.matmul(depths.t(), grad_logits)


def _softmax_weights(coarse: Tensor, depths: Tensor) -> Tensor:
    """Return the unnormalized softmax weights of the upsampled logits, N×D×P. The caller may overwrite them."""
    logits = torch.matmul(depths, coarse)
    return logits.sub_(logits.amax(1, keepdim=True)).clamp_(min=SMALLEST_LOGIT).exp_()


def _candidates(depths: Tensor) -> Tensor:
    return torch.arange(len(depths), device=depths.device, dtype=depths.dtype)
