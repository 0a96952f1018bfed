"""Compute a 3-D convolution with few channels and few disparities as one 2-D convolution.

PyTorch convolves 8 or 16 channels at a time, so a layer with 1 or 4 channels leaves most SIMD lanes idle. This module
folds the D disparities into the channel axis. The kernel becomes a band matrix that connects only neighboring
disparities.
"""

import torch
import torch.nn.functional as F
from torch import Tensor

from supcore.networks.fast.convolution_3d import Convolution3d
from supcore.utils.runtime.device import is_exporting

MOST_CHANNELS = 64  # limit for the 2-D convolution; with more channels, the zeros in its kernel cancel the gain


class ThinConvolution3d(Convolution3d):
    """The same as ``nn.Conv3d(inputs, outputs, 3, padding=1, bias=False)``, up to rounding.

    Saves 68 % of the time of :class:`Convolution3d`, with four channels and five disparities.
    """

    def __init__(self, inputs: int, outputs: int) -> None:
        super().__init__(inputs, outputs, 3, padding=1, bias=False)

    def by_pytorch(self, volume: Tensor) -> Tensor:
        """Convolve an N×C×D×H×W volume with PyTorch, as a 2-D convolution if that is faster."""
        disparities = volume.shape[2]
        if is_exporting() or volume.device.type != "cpu" or not self._is_thin(disparities):
            return super().by_pytorch(volume)
        kernel, bias = _banded(self.weight, self.bias, disparities)
        return F.conv2d(volume.flatten(1, 2), kernel, bias, padding=1).unflatten(1, (-1, disparities))

    def _is_thin(self, disparities: int) -> bool:
        return disparities * min(self.in_channels, self.out_channels) <= MOST_CHANNELS


def _banded(weight: Tensor, bias: Tensor | None, disparities: int) -> tuple[Tensor, Tensor | None]:
    """Build the weight and bias of the equivalent 2-D convolution. A bias exists only after batch norm folding."""
    # Kernel tap t connects input disparity d + t - 1 to output disparity d.
    taps = torch.arange(3).view(3, 1, 1)
    targets = torch.arange(disparities).view(-1, 1)
    band = (targets + taps - 1 == torch.arange(disparities)).to(weight)  # the result has shape 3×D×D
    kernel = torch.einsum("octyx,tde->odceyx", weight, band).flatten(2, 3).flatten(0, 1)
    return kernel, None if bias is None else bias.repeat_interleave(disparities)
