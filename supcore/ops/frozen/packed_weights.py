"""Choose the algorithm for a frozen convolution, and pack its weight into the layout that the algorithm reads."""

from functools import cache

import torch
import torch.nn.functional as F
from torch import Tensor

from supcore.ops.convolution_kernels import PANEL, Method

# Interpolation points of the Winograd transform, in addition to infinity; see csrc/convolution/winograd.h.
POINTS = (0.0, 0.625, -0.625, 1.5, -1.5)


def choose_method(weight: Tensor, stride: tuple[int, ...], dilation: tuple[int, ...]) -> Method:
    """Choose the fastest algorithm from the weight's shape (outputs×inputs×kernel), the stride and the dilation."""
    outputs, inputs, *kernel = weight.shape
    if outputs <= 4 and inputs >= 4 * outputs:
        return Method.FEW_OUTPUTS
    is_dilated_in_depth = len(kernel) == 3 and dilation[0] > 1
    # With fewer than 8 input channels, the Winograd transforms cost more than they save.
    if set(kernel) == {3} and set(stride) == {1} and not is_dilated_in_depth and inputs >= 8:
        return Method.WINOGRAD
    return Method.DIRECT


def pack(weight: Tensor, method: Method, lanes: int) -> Tensor:
    """Pack an outputs×inputs×kernel weight into the layout for ``method`` and SIMD vectors of ``lanes`` values."""
    taps = weight.flatten(2).transpose(1, 2)  # the result has shape outputs×taps×inputs
    if method == Method.FEW_OUTPUTS:
        return filled_up(taps, lanes)

    panels = filled_up(taps.permute(1, 2, 0), PANEL * lanes).unflatten(2, (-1, PANEL * lanes))
    if method == Method.DIRECT:
        return panels.permute(2, 0, 1, 3).contiguous()  # panels×taps×inputs×channels of a panel

    # Winograd weight transform U = G g Gᵀ, in float64 so that only the result is rounded. The layout is
    # positions×panels×inputs×channels of a panel.
    kernels = panels.transpose(1, 2).flatten(1).double()
    transform = _kernel_transform(weight.dim() - 2)
    packed = weight.new_empty(len(transform), kernels.shape[1])
    for positions, rows in zip(packed.split(6), transform.split(6), strict=True):  # small chunks stay in the cache
        positions.copy_(rows @ kernels)
    return packed


def side_by_side(weight: Tensor, pixels: int, stride: int) -> Tensor:
    """Build the weight of a convolution that outputs several adjacent pixels of a row as one pixel's channels.

    In channels-last layout, its output is identical in memory to the original output. It fills SIMD vectors that a
    convolution with few output channels would leave mostly idle.

    Args:
        weight: outputs×inputs×kernel.
        pixels: the number of adjacent output pixels to combine.
        stride: the horizontal stride. The new convolution has ``pixels`` times this stride.
    """
    last = pixels - 1
    return torch.cat([F.pad(weight, (pixel * stride, (last - pixel) * stride)) for pixel in range(pixels)])


def filled_up(values: Tensor, unit: int) -> Tensor:
    """Return a contiguous, aligned copy whose last axis is zero-padded to a multiple of ``unit``."""
    return F.pad(values, (0, -values.shape[-1] % unit)).clone(memory_format=torch.contiguous_format)


@cache
def _kernel_transform(axes: int) -> Tensor:
    """Return the Winograd weight transform G for two or three axes, as a positions×taps matrix.

    In 3-D, depth is the last axis of the positions and the first axis of the taps.
    """
    rows = []
    for point in POINTS:
        denominator = 1.0
        for other in POINTS:
            if other != point:
                denominator *= point - other
        rows.append([point**power / denominator for power in range(3)])
    along_one = torch.tensor([*rows, [0.0, 0.0, 1.0]], dtype=torch.float64, device="cpu")
    if axes == 2:
        return torch.kron(along_one, along_one)
    return torch.einsum("iy,jx,kz->ijkzyx", along_one, along_one, along_one).reshape(6**3, 3**3)
