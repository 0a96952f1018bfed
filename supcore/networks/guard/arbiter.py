"""The arbiter: a small network that judges the disparities of the main network and of the fallback.

It sees neither the images nor the disparities themselves, but maps that describe how well they fit: the texture, the
mismatch of the views under each disparity, the shape of each surface, and the difference between the two. It therefore
knows little about the scenes and the networks of its training, and a new kind of harm is fixed by new training data.

All values stay within the range and the resolution of float16, to which users convert an export.
"""

from itertools import pairwise
from typing import NamedTuple

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from supcore.networks.layers.warping import sample_at_disparity

CELL = 4  # px; the side of the cells that the arbiter sees
CHANNELS = (16, 32, 48, 64)  # of the U-Net, from the cells to 1/8 of their resolution
SLOPE = 0.1  # of the leaky ReLUs
_MAPS = 25


class Verdict(NamedTuple):
    """The arbiter's answers as log-odds, so that positive values mean yes. All but ``perturbed`` are N×1×H×W.

    Attributes:
        kept: whether the guard should return the main network's disparity.
        right: whether that disparity is right.
        evidence: whether the views match under the disparity of either network.
        perturbed: N×1×1×1, whether a perturbation was added to the pair.
    """

    kept: Tensor
    right: Tensor
    evidence: Tensor
    perturbed: Tensor


def _layer(inputs: int, outputs: int, kernel: int = 3, stride: int = 1) -> list[nn.Module]:
    return [nn.Conv2d(inputs, outputs, kernel, stride, kernel // 2), nn.LeakyReLU(SLOPE, True)]


class Arbiter(nn.Module):
    """A U-Net over cells of 4×4 pixels. Its coarsest level also sees the means of each row and of the whole image."""

    def __init__(self) -> None:
        super().__init__()
        finest, coarsest = CHANNELS[0], CHANNELS[-1]
        self.local = nn.Sequential(*_layer(_MAPS, 2 * finest, 1), *_layer(2 * finest, finest, 1))
        self.down = nn.ModuleList()
        self.across = nn.ModuleList()
        self.up = nn.ModuleList()
        for fine, coarse in pairwise(CHANNELS):
            self.down.append(nn.Sequential(*_layer(fine, coarse, stride=2), *_layer(coarse, coarse)))
            self.across.insert(0, nn.Conv2d(coarse, fine, 1))
            self.up.insert(0, nn.Sequential(*_layer(fine, fine)))
        self.context = nn.Sequential(*_layer(3 * coarsest, coarsest, 1), *_layer(coarsest, coarsest))
        self.head = nn.Conv2d(finest, 5, 1)
        assert self.head.bias is not None
        self.head.bias.data = torch.tensor([1.0, 0, 0, 0, 0])  # an untrained arbiter keeps the main network
        self.alarm = nn.Sequential(*_layer(coarsest, coarsest // 2, 1), nn.Conv2d(coarsest // 2, 1, 1))

    def forward(self, left: Tensor, right: Tensor, main: Tensor, fallback: Tensor) -> Verdict:
        """Judge two disparity maps.

        Args:
            left: N×3×H×W in [0, 1].
            right: the right images, in the same shape and range.
            main: the finite N×1×H×W disparities of the main network in pixels, which may be negative.
            fallback: those of the fallback.
        """
        height, width = map(int, left.shape[2:])
        maps = _maps_of_fit(*(_padded(each, CELL) for each in (left, right, main, fallback)))
        maps = _padded(maps, 2 ** len(self.down)).contiguous(memory_format=torch.channels_last)

        levels = [self.local(maps)]
        for down in self.down:
            levels.append(down(levels[-1]))
        features = levels.pop()
        of_rows = features.mean(dim=3, keepdim=True)
        means = [of_rows.expand_as(features), of_rows.mean(dim=2, keepdim=True).expand_as(features)]
        features = features + self.context(torch.cat([features, *means], dim=1))
        perturbed = self.alarm(features).mean(dim=3, keepdim=True).mean(dim=2, keepdim=True)
        for across, up in zip(self.across, self.up, strict=True):
            features = levels.pop() + F.interpolate(across(features), scale_factor=2, mode="bilinear")
            features = features + up(features)

        # Within a cell, the answers depend on how far the two disparities are apart at each pixel.
        answers = F.interpolate(self.head(features).contiguous(), scale_factor=CELL, mode="bilinear")
        kept, kept_slope, is_right, right_slope, evidence = answers[:, :, :height, :width].chunk(5, dim=1)
        distance = torch.log(1 + (main - fallback).abs())
        return Verdict(kept + kept_slope * distance, is_right + right_slope * distance, evidence, perturbed)


def _maps_of_fit(left: Tensor, right: Tensor, main: Tensor, fallback: Tensor) -> Tensor:
    """Describe each cell by N×25×h×w values of about unit size. The sides of the inputs are multiples of ``CELL``."""
    # Averaging pairs of rows halves the time. One map keeps their difference, which could hide a perturbation.
    of_left = _details(left)
    of_right = _details(right)
    between_rows = (left[:, 1:2, ::2] - left[:, 1:2, 1::2]) * 255
    brightness = _in_cells(left[:, 1:2, ::2])
    maps = [_level(of_left), _level(between_rows), torch.log(1 + 8 * brightness.abs()) - 1]

    main, fallback = main[:, :, ::2], fallback[:, :, ::2]
    columns = torch.arange(main.shape[3], device=main.device).to(main.dtype)
    for disparity in (main, fallback):
        aligned = sample_at_disparity(of_right, disparity)
        coarse = _in_cells(disparity)
        is_visible = _in_cells(((columns - disparity) / CELL).clamp(-1, 1))
        maps += [_level(of_left - aligned), _level(aligned[:, :2]), is_visible]
        maps += [torch.log((coarse - _mean_along(coarse, axis, 2)).abs() + 0.2) for axis in (2, 3)]

    difference = main - fallback
    signed = _in_cells(difference)
    in_thresholds = difference.abs() / (0.05 * fallback).clamp(min=3)
    maps += [torch.log(1 + _in_cells(difference.abs())), F.softsign(signed / 4), _in_cells(in_thresholds.clamp(max=2))]
    maps.append(F.softsign(_in_cells(main) / 4).clamp(max=0))  # the fallback cannot find negative disparities
    return torch.cat(maps, dim=1)


def _details(images: Tensor) -> Tensor:
    """Return the fine and the coarse texture of the brightness, and that of the color, as N×3×(H/2)×W gray levels.

    The local means are subtracted, since two cameras differ in brightness and color.
    """
    red, green, blue = (images[:, :, ::2] + images[:, :, 1::2]).chunk(3, dim=1)
    gray = (red + green + blue) * (255 / 6)
    color = (red + 0.5 * blue - 1.5 * green) * (255 / 4)
    smooth = _mean_along(gray, 3, 2)
    return torch.cat([gray - smooth, smooth - _mean_along(smooth, 3, 8), color - _mean_along(color, 3, 4)], dim=1)


def _mean_along(maps: Tensor, axis: int, reach: int) -> Tensor:
    """Average over the neighbors within ``reach``, a power of two, along axis 2 or 3. The border is repeated."""
    length = int(maps.shape[axis])
    padded = F.pad(maps, (reach, reach, 0, 0) if axis == 3 else (0, 0, reach, reach), "replicate")
    sums = padded.narrow(axis, 1, length + 2 * reach - 1)
    for doubling in range(reach.bit_length()):  # a cumulative sum would overflow in float16
        remaining = int(sums.shape[axis]) - 2**doubling
        sums = sums.narrow(axis, 0, remaining) + sums.narrow(axis, 2**doubling, remaining)
    return (sums + padded.narrow(axis, 0, length)) / (2 * reach + 1)


def _level(differences: Tensor) -> Tensor:
    """Return the logarithm of the mean absolute gray level in each cell."""
    return torch.log(_in_cells(differences.abs()) + 0.25) - 0.5


def _in_cells(maps: Tensor) -> Tensor:
    """Average maps that contain every second row over each cell."""
    return F.avg_pool2d(maps, (CELL // 2, CELL))


def _padded(maps: Tensor, unit: int) -> Tensor:
    """Repeat the last rows and columns until both sides are multiples of ``unit``."""
    rows, columns = (-int(side) % unit for side in maps.shape[2:])
    return F.pad(maps, (0, columns, 0, rows), "replicate") if rows or columns else maps
