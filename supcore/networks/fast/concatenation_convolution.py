"""Compute the first 3-D convolution of a concatenation cost volume without materializing the volume.

The volume repeats the left features for every disparity d and shifts the right features by d columns, so a 3×3×3
convolution computes the same sums many times. The volume is undefined (zero) where x < d. In terms of the offset e = x
- d, each output value is the sum of two parts:

- The contribution of the right features depends only on e. One 2-D convolution with a 3×5 kernel computes it.
- The contribution of the left features depends on x, and on which of the kernel's 3×3 taps along d and x are defined.
  All taps are defined for e >= 2, and none for e < -2. Five 2-D convolutions, for e = -2 … 2, therefore compute it.

This holds in the interior of the volume. At the first disparity, the last disparity and the last column, some taps fall
into the padding, so these faces are convolved separately.
"""

from collections.abc import Iterator
from typing import Any

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from supcore.networks.fast.alterations import is_altered
from supcore.networks.fast.channels_last import memory_format, planes_format
from supcore.networks.layers.cost_volume import concatenation_volume, shifted
from supcore.utils.runtime.device import is_exporting

OFFSETS = range(-2, 3)


def convolve_concatenation_volume(left: Tensor, right: Tensor, disparities: int, layer: nn.Conv3d) -> Tensor:
    """Compute ``layer(concatenation_volume(left, right, disparities))``, up to rounding.

    Saves 83 % of the time and 71 % of the memory.

    Args:
        left: N×C×H×W features, at least two columns.
        right: the same shape.
        disparities: D, at least 2.
        layer: a 3×3×3 convolution of 2C channels, stride 1, padding 1.

    Returns:
        N×outputs×D×H×W.
    """
    if is_exporting() or is_altered(layer):
        convolved: Tensor = layer(concatenation_volume(left, right, disparities))
        return convolved
    if left.is_cuda and left.dtype != torch.float32 and left.dtype != torch.float64:
        # The matrix units convolve the whole volume in less time than the many small steps below take to launch.
        convolved = layer(_whole_volume(left, right, disparities))
        return convolved
    left_weight, right_weight = layer.weight.chunk(2, dim=1)

    # Masks over the 3 depth × 3 column taps, for each offset e: the taps that are defined, and the taps that read the
    # right features at column x - d + e.
    depth = torch.arange(3, device=left.device).view(3, 1)
    column = torch.arange(3, device=left.device)
    offsets = torch.arange(OFFSETS.start, OFFSETS.stop, device=left.device).view(-1, 1, 1)
    is_defined = (depth - column <= offsets).to(left.dtype)
    reads_beside = (column - depth == offsets).to(left.dtype)

    # Sum the selected 3-D taps to obtain the 2-D kernels.
    left_kernels = torch.einsum("ocdhw,edw->eochw", left_weight, is_defined).flatten(0, 1)
    left_kernels = _in_order_of(layer, left_kernels)
    right_kernel = torch.einsum("ocdhw,edw->oche", right_weight, reads_beside)
    right_kernel = _in_order_of(layer, right_kernel)

    lefts = F.conv2d(left, left_kernels, padding=1).unflatten(1, (len(OFFSETS), -1))
    rights = F.conv2d(F.pad(right, (4, 2)), right_kernel, padding=(1, 0))
    front, back, side = _convolve_faces(left, right, disparities, layer)
    result: Tensor = _Assemble.apply(lefts, rights, front, back, side)
    if layer.bias is None:
        return result
    return result.add_(layer.bias.to(result.dtype).view(-1, 1, 1, 1))


def _whole_volume(left: Tensor, right: Tensor, disparities: int) -> Tensor:
    """Compute ``concatenation_volume`` in channels-last format, with a few operations for all disparities."""
    width = left.shape[3]
    is_defined = torch.arange(width, device=left.device) >= torch.arange(disparities, device=left.device).view(-1, 1, 1)
    lefts = left.permute(0, 2, 3, 1).unsqueeze(1) * is_defined.unsqueeze(3)
    padded = F.pad(right.permute(0, 2, 3, 1), (0, 0, disparities - 1, 0))
    rights = padded.unfold(2, width, 1).permute(0, 2, 1, 4, 3).flip(1)
    return torch.cat((lefts, rights), dim=4).permute(0, 4, 1, 2, 3)


def _in_order_of(layer: nn.Conv3d, kernels: Tensor) -> Tensor:
    """Convert 2-D convolution weights to the layer's memory format, so that their outputs have that format too."""
    return kernels.contiguous(memory_format=planes_format(layer))


def _convolve_faces(left: Tensor, right: Tensor, disparities: int, layer: nn.Conv3d) -> tuple[Tensor, Tensor, Tensor]:
    """Compute the output at the first and last disparity (N×outputs×H×W) and in the last column (N×outputs×D×H)."""
    rights = shifted(right, disparities)
    column = torch.arange(left.shape[-1], device=left.device)

    def volume(disparity: int, columns: slice) -> Tensor:
        """Build the slice of the concatenation volume at one disparity and the given columns, N×2C×H×columns."""
        is_defined = (column >= disparity)[columns].to(left)
        return torch.cat((left[..., columns] * is_defined, rights[disparity][..., columns]), dim=1)

    def convolve(slices: Tensor, kernel: Tensor) -> Tensor:
        """Convolve two neighboring slices of the volume, N×2C×2×…, by a 2-D convolution with twice as many channels."""
        return F.conv2d(slices.flatten(1, 2), _in_order_of(layer, kernel.flatten(1, 2)), padding=1)

    # At the first and last disparity, one of the three taps along the disparity axis falls into the padding.
    everywhere = slice(None)
    front_kernel = layer.weight[:, :, 1:]
    back_kernel = layer.weight[:, :, :2]
    first_two = torch.stack([volume(0, everywhere), volume(1, everywhere)], dim=2)
    front = convolve(first_two, front_kernel)
    last_two = torch.stack([volume(disparities - 2, everywhere), volume(disparities - 1, everywhere)], dim=2)
    back = convolve(last_two, back_kernel)

    # In the last column, one of the three taps along the width falls into the padding.
    last_columns = torch.stack([volume(d, slice(-2, None)) for d in range(disparities)], dim=2)  # N×2C×D×H×2
    side_kernel = layer.weight[..., :2]
    side = convolve(last_columns.movedim(-1, 2), side_kernel.movedim(-1, 2))
    return front, back, side


class _Assemble(torch.autograd.Function):
    """Assemble the N×C×D×H×W output from the left and right contributions and the three separately convolved faces.

    Args:
        lefts: N×5×C×H×W, the left features' part at each offset.
        rights: N×C×H×(W + 2), the right features' part at the offsets -2 … W - 1.
        front: N×C×H×W, the result at the first disparity.
        back: N×C×H×W, the result at the last disparity.
        side: N×C×D×H, the result in the last column.
    """

    @staticmethod
    def forward(lefts: Tensor, rights: Tensor, front: Tensor, back: Tensor, side: Tensor) -> Tensor:
        batch, channels, height, width = front.shape
        disparities = side.shape[2]
        volume = torch.empty(
            (batch, channels, disparities, height, width),
            dtype=front.dtype,
            device=front.device,
            memory_format=memory_format(front, 5),
        ).zero_()
        inside = volume[:, :, 1:-1, :, :-1]
        for level, columns, source in _levels(inside):
            inside[:, :, level, :, columns] = rights[..., source]
            inside[:, :, level, :, level + 3 :] += lefts[:, -1, ..., level + 3 : -1]
        for number, diagonal, columns in _diagonals(inside):
            diagonal += lefts[:, number, ..., columns]
        volume[:, :, 0] = front
        volume[:, :, -1] = back
        volume[..., -1] = side
        return volume

    @staticmethod
    def setup_context(ctx: Any, inputs: tuple[Tensor, ...], output: Tensor) -> None:
        lefts, rights, *_ = inputs
        ctx.left_layout = (lefts.shape, lefts.stride())
        ctx.right_layout = (rights.shape, rights.stride())

    @staticmethod
    def backward(ctx: Any, grad: Tensor) -> tuple[Tensor, ...]:
        lefts = grad.new_empty_strided(*ctx.left_layout).zero_()
        rights = grad.new_empty_strided(*ctx.right_layout).zero_()
        inside = grad[:, :, 1:-1, :, :-1]
        for level, columns, source in _levels(inside):
            rights[..., source] += inside[:, :, level, :, columns]
            lefts[:, -1, ..., level + 3 : -1] += inside[:, :, level, :, level + 3 :]
        for number, diagonal, columns in _diagonals(inside):
            lefts[:, number, ..., columns] = diagonal
        # The last column comes from `side`, so it contributes no gradient to `front` and `back`.
        front = grad[:, :, 0].clone()
        back = grad[:, :, -1].clone()
        front[..., -1] = 0
        back[..., -1] = 0
        return lefts, rights, front, back, grad[..., -1]


def _levels(inside: Tensor) -> Iterator[tuple[int, slice, slice]]:
    """Yield (level, output columns, source columns in ``rights``) for each interior disparity d = level + 1.

    The output columns are those with an offset x - d >= -2; the others are zero. From column ``level + 3`` on, the
    offset is at least 2, so all taps of the left features are defined.
    """
    levels = inside.shape[2]
    width = inside.shape[-1]
    for level in range(levels):
        first = max(0, level - 1)
        if first < width:
            yield level, slice(first, None), slice(first + 1 - level, width + 1 - level)


def _diagonals(inside: Tensor) -> Iterator[tuple[int, Tensor, slice]]:
    """Yield the volume's diagonals with offsets x - d = -2 … 1, where some taps of the left features are undefined.

    Each item consists of the offset's index, the diagonal as an N×C×H×length view, and the columns that it covers.
    """
    for number, offset in enumerate(OFFSETS[:-1]):
        diagonal = inside.diagonal(offset + 1, 2, 4)
        first = max(0, offset + 1)
        yield number, diagonal, slice(first, first + diagonal.shape[-1])
