"""Decide from the two views where a network's disparities can be trusted.

Aligned by the right disparity, the views look alike. A universal perturbation does not know the scene's texture, so it
cannot make a wrong disparity fit where the scene has texture.

Every decision is a *margin*: a smooth map that is positive where the answer is yes. Attacks follow its gradient. A
change of any constant here needs new attacks, because those that it was tuned against flatter it.
"""

from typing import NamedTuple

import torch
import torch.nn.functional as F
from torch import Tensor

from supcore.networks.fast.channels_last import for_padded_pooling
from supcore.networks.layers.warping import sample_at_disparity

CELL = 8  # px; the side of the cells in which the views are compared
WINDOW = 5  # the side of the neighborhood that decides about a cell, in cells
BRIGHTNESS_WIDTH = 17  # px; the mean over this width is subtracted, since two cameras differ in brightness

# Gray levels, of 255. A perturbation adds up to `FAINT` levels of texture, so only stronger texture raises the limit.
LEAST_LIMIT = 1.5  # the mismatch that is accepted on any surface
FAINT = 5.0
LIMIT_PER_TEXTURE = 0.3
STRONG = 9.0  # above this texture, it suffices to fit about as well as the fallback
ABOUT_AS_WELL = 1.05

# At occlusions and reflections, no disparity fits. They are rare, whereas an attack affects whole regions.
REGION = (25, 81)  # the height and width of a region, in cells
MOST_DISPUTED = 0.25  # the disputed fraction of flat cells up to which a region keeps the main network's disparities
# An unconfirmed pixel is disputed if the two networks differ by more than this many pixels. With a larger value, an
# attack could move the fallback by 2 px and the main network by 4 px, without any dispute.
DISPUTE = 1.0
# Near the edges of objects, occlusions prevent a confirmation, and the fallback is imprecise. Disputes therefore count
# only on flat surfaces, where the fallback's second difference over `BEND_REACH` cells stays below `MOST_BEND` px.
BEND_REACH = 2
MOST_BEND = 0.7
FEW_FLAT = 0.05  # a region whose fraction of flat cells is far below this value has too little evidence for a dispute

SOFTNESS = 0.15  # the change of a margin over which attacks see a decision change


class Margins(NamedTuple):
    """The decisions of the check, as N×1×H×W maps that are positive where the answer is yes.

    Attributes:
        confirmed: whether the images confirm the main network's disparity.
        kept: whether the guard returns that disparity, because it is confirmed or its region is hardly disputed.
    """

    confirmed: Tensor
    kept: Tensor


def check(left: Tensor, right: Tensor, main: Tensor, fallback: Tensor) -> Margins:
    """Check the main network's disparities against the images, and against those of the fallback.

    Args:
        left: N×3×H×W in [0, 1].
        right: the right images, in the same shape and range.
        main: the finite N×1×H×W disparities of the main network, in pixels.
        fallback: those of the fallback.
    """
    # Every second row suffices, because the rows are smoothed.
    size = left.shape[2:]
    left, right = _smoothed_gray(left), _smoothed_gray(right)
    main, fallback = main[:, :, ::2], fallback[:, :, ::2]
    detail = _detail(left)
    mismatch, texture = _mismatch_and_texture(detail, right, main)
    mismatch_of_fallback, _ = _mismatch_and_texture(detail, right, fallback)

    fits = torch.log((LEAST_LIMIT + LIMIT_PER_TEXTURE * (texture - FAINT).clamp(min=0)) / mismatch)
    fits_as_well = torch.log(ABOUT_AS_WELL * mismatch_of_fallback / mismatch)
    confirmed = torch.maximum(fits, torch.minimum(fits_as_well, torch.log(texture / STRONG)))

    differs = _in_cells(soft_step(((main - fallback).abs() - DISPUTE) / (2 * DISPUTE)))
    is_flat = soft_step(torch.log(MOST_BEND / _bend(_in_cells(fallback))))
    disputed = _box(soft_step(-confirmed) * differs * is_flat, *REGION) / (_box(is_flat, *REGION) + FEW_FLAT)
    kept = torch.maximum(confirmed, torch.log(MOST_DISPUTED / disputed) / 2)
    in_pixels = F.interpolate(torch.cat([confirmed, kept], dim=1), scale_factor=CELL, mode="bilinear")
    return Margins(*in_pixels[:, :, : size[0], : size[1]].chunk(2, dim=1))


def soft_step(margin: Tensor) -> Tensor:
    """Return a smooth form of ``margin > 0``, in (0, 1)."""
    # Without the limits, gradients become denormal numbers, which slow down a CPU's backward pass several times.
    return (margin / SOFTNESS).clamp(-12, 12).sigmoid()


def _smoothed_gray(images: Tensor) -> Tensor:
    """Return every second row of the gray levels, averaged over 3×3 pixels."""
    gray = F.pad(images.float().sum(dim=1, keepdim=True), (1, 1, 1, 1), "replicate")
    rows = gray[:, :, :-2:2] + gray[:, :, 1:-1:2] + gray[:, :, 2::2]
    return (rows[..., :-2] + rows[..., 1:-1] + rows[..., 2:]) * (255 / 27)


def _detail(gray: Tensor) -> Tensor:
    """Subtract the local brightness from each row."""
    reach = BRIGHTNESS_WIDTH // 2
    sums = F.pad(gray, (reach + 1, reach, 0, 0), "replicate").cumsum(dim=3)
    return gray - (sums[..., BRIGHTNESS_WIDTH:] - sums[..., :-BRIGHTNESS_WIDTH]) / BRIGHTNESS_WIDTH


def _mismatch_and_texture(detail: Tensor, right: Tensor, disparity: Tensor) -> tuple[Tensor, Tensor]:
    """Return the difference between the aligned views and their contrast, in gray levels, around each cell."""
    aligned = _detail(sample_at_disparity(right, disparity))
    columns = torch.arange(disparity.shape[3], device=disparity.device)
    is_visible = (disparity <= columns).to(detail.dtype)
    parts = [(detail - aligned).abs() * is_visible, (detail.abs() + aligned.abs()) * is_visible, is_visible]
    mismatch, contrast, visible = _box(_in_cells(torch.cat(parts, dim=1)), WINDOW, WINDOW).chunk(3, dim=1)

    # A disparity that points out of the right view must not pass for lack of evidence.
    doubt = 0.02
    return (mismatch + doubt * 4 * LEAST_LIMIT) / (visible + doubt), contrast / (2 * visible + doubt) + 1e-3


def _bend(disparity: Tensor) -> Tensor:
    """Return how far the rows of a map of cells deviate from straight lines around each cell, in pixels; above 0."""
    padded = F.pad(disparity, (BEND_REACH, BEND_REACH, 0, 0), "replicate")
    second_difference = 2 * disparity - padded[..., : -2 * BEND_REACH] - padded[..., 2 * BEND_REACH :]
    return _box(second_difference.abs(), 3, WINDOW) + 1e-3


def _in_cells(maps: Tensor) -> Tensor:
    """Average maps that contain every second row over each cell."""
    height, width = maps.shape[2:]
    padded = F.pad(maps, (0, -width % CELL, 0, -height % (CELL // 2)), "replicate")
    return F.avg_pool2d(padded, (CELL // 2, CELL))


def _box(maps: Tensor, height: int, width: int) -> Tensor:
    """Average over windows with odd sides, which are cut off at the border."""
    maps = F.avg_pool2d(for_padded_pooling(maps), (1, width), 1, (0, width // 2), count_include_pad=False)
    return F.avg_pool2d(for_padded_pooling(maps), (height, 1), 1, (height // 2, 0), count_include_pad=False)
