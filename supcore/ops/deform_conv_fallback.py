"""Deformable convolution as a composition of PyTorch's operators, for machines without a compiler.

On a CPU, it takes a quarter of the time of torchvision's implementation, but 3.5 times the memory.
"""

import torch
import torch.nn.functional as F
from torch import Tensor

from supcore.utils.runtime.device import full_precision

Pair = tuple[int, int]


def composed_deform_conv2d(
    input: Tensor,
    offset: Tensor,
    weight: Tensor,
    bias: Tensor | None,
    stride: Pair,
    padding: Pair,
    dilation: Pair,
    mask: Tensor | None,
) -> Tensor:
    """Sample the input with ``grid_sample``, and multiply the samples by the weight.

    The arguments are as for :func:`~supcore.ops.deform_conv2d`, which validates them and casts them to one dtype.
    """
    batch, channels, height, width = input.shape
    outputs, group_channels, kernel_height, kernel_width = weight.shape
    rows, columns = offset.shape[-2:]  # the size of the output
    taps = kernel_height * kernel_width
    groups = channels // group_channels
    offset_groups = offset.shape[1] // (2 * taps)

    def positions(count: int, step: int, start: int = 0) -> Tensor:
        """Return ``count`` positions along one axis: start, start + step, and so on."""
        return torch.arange(count, device=input.device, dtype=input.dtype) * step + start

    with full_precision(input):
        # Sampling positions of each kernel tap for each output pixel, before offsets: taps×rows×1 and taps×1×columns.
        tap_y = positions(kernel_height, dilation[0], -padding[0]).repeat_interleave(kernel_width)
        tap_x = positions(kernel_width, dilation[1], -padding[1]).repeat(kernel_height)
        grid_y = tap_y.view(-1, 1, 1) + positions(rows, stride[0]).view(1, -1, 1)
        grid_x = tap_x.view(-1, 1, 1) + positions(columns, stride[1]).view(1, 1, -1)

        # Add the offsets, and normalize for grid_sample with align_corners=False: pixel p is at (2p + 1) / size - 1.
        offset = offset.reshape(batch * offset_groups, taps, 2, rows, columns)
        y = (2 * (grid_y + offset[:, :, 0]) + 1) / height - 1
        x = (2 * (grid_x + offset[:, :, 1]) + 1) / width - 1
        grid = torch.stack((x, y), dim=-1).view(batch * offset_groups, taps * rows, columns, 2)

        # Sample the input for all taps, and multiply by the modulation mask.
        features = input.reshape(batch * offset_groups, channels // offset_groups, height, width)
        samples = F.grid_sample(features, grid, mode="bilinear", padding_mode="zeros", align_corners=False)
        if mask is not None:
            factors = mask.reshape(batch, offset_groups, 1, taps, rows, columns)
            samples = samples.view(batch, offset_groups, -1, taps, rows, columns) * factors

        # The convolution is a matrix product for each group.
        samples = samples.reshape(batch, groups, group_channels * taps, rows * columns)
        matrix = weight.reshape(1, groups, outputs // groups, group_channels * taps)
        result = (matrix @ samples).view(batch, outputs, rows, columns)
        if bias is None:
            return result
        return result + bias.view(1, -1, 1, 1)
