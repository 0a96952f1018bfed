"""Compute the first 3-D convolution of DeepPruner's sampled cost volume without materializing the volume."""

import torch
import torch.nn.functional as F
from torch import Tensor

from supcore.networks.fast.alterations import is_altered
from supcore.networks.fast.channels_last import planes_format
from supcore.networks.fast.convolution_3d import Convolution3d


def convolve_matching_volume(
    layer: Convolution3d, left: Tensor, right: Tensor, samples: Tensor, *context: Tensor
) -> Tensor:
    """Convolve a volume of left features, right features warped by each sample, the samples, and context.

    Saves 34 % of the time, and needs 8 to 38 % more memory.

    Left features and context are the same for every sample. Their kernel taps along the sample axis are therefore
    summed first, which leaves three 2-D convolutions: one for the first sample and one for the last, which lack a
    neighbor, and one for all others.

    Args:
        layer: a 3×3×3 convolution with stride 1 and padding 1.
        left: N×C×H×W.
        right: the same shape.
        samples: int64 N×S×H×W disparities in feature map pixels, with S at least 2.
        *context: N×c×H×W maps.

    Returns:
        N×outputs×S×H×W.
    """
    if is_altered(layer):
        repeated = [maps.unsqueeze(2).expand(-1, -1, samples.shape[1], -1, -1) for maps in (left, *context)]
        parts = (repeated[0], warp_right(right, samples), samples.unsqueeze(1), *repeated[1:])
        convolved: Tensor = layer(torch.cat(parts, dim=1))
        return convolved

    channels = left.shape[1]
    context_channels = layer.in_channels - 2 * channels - 1
    of_left, of_right, of_samples, of_context = layer.weight.split([channels, channels, 1, context_channels], dim=1)

    # Convolve the left features and context for the first sample, the inner samples, and the last sample.
    taps = torch.cat((of_left, of_context), dim=1)
    kernels = torch.cat((taps[:, :, 1:].sum(2), taps.sum(2), taps[:, :, :2].sum(2)))
    kernels = kernels.contiguous(memory_format=planes_format(layer))
    planes = F.conv2d(torch.cat((left, *context), dim=1), kernels, padding=1).unflatten(1, (3, -1))
    first, inner, last = planes.unsqueeze(3).unbind(1)
    # Build the volume in the memory format of the convolution outputs that are added to it below.
    planes_in_order = (first, *[inner] * (samples.shape[1] - 2), last)
    if planes_format(layer) == torch.contiguous_format:
        volume = torch.cat(planes_in_order, dim=2)
    else:
        volume = torch.cat([plane.movedim(1, 4) for plane in planes_in_order], dim=1).movedim(4, 1)

    # Add the remaining terms one at a time to reduce peak memory. The samples have no gradient, so convolving them
    # separately needs no backward pass.
    volume.add_(layer.convolve(warp_right(right, samples), of_right))
    return volume.add_(layer.convolve(samples.unsqueeze(1).to(right.dtype), of_samples, layer.bias))


def warp_right(right: Tensor, samples: Tensor) -> Tensor:
    """Warp right features to the left view by each disparity.

    Args:
        right: N×C×H×W.
        samples: int64 N×S×H×W non-negative disparities in feature map pixels.

    Returns:
        N×C×S×H×W: ``right`` at column x - sample, or zero where that column is outside the image.
    """
    batch, channels, height, width = right.shape
    # Prepend a column of zeros, which out-of-range samples then read.
    padded = F.pad(right, (1, 0))
    index = torch.arange(1, width + 1, device=right.device) - samples
    index = index.clamp(min=0)
    # Merge the sample axis into the width axis, so that the backward pass of `gather` allocates no 5-D volume.
    index = index.transpose(1, 2).reshape(batch, 1, height, -1)
    warped = padded.gather(3, index.expand(-1, channels, -1, -1))
    return warped.view(batch, channels, height, -1, width).transpose(2, 3)
