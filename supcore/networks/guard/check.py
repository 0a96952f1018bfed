"""Decide from the two views where a network's disparities can be trusted.

Aligned by the right disparity, the views look alike. A universal perturbation does not know the scene's texture, so it
cannot make a wrong disparity fit where the scene has texture.

Every decision is a *margin*: a smooth map that is positive where the answer is yes. Attacks follow its gradient. A
change of any constant here needs new attacks, because those that it was tuned against flatter it.

All values stay within the range and the resolution of float16, to which users convert an export.
"""

import math
from collections.abc import Sequence
from typing import NamedTuple

import torch
import torch.nn.functional as F
from torch import Tensor

from supcore.networks.fast.channels_last import for_padded_pooling
from supcore.networks.guard.margins import SOFTNESS, soft_step
from supcore.networks.layers.warping import sample_at_disparity

CELL = 8  # px; the side of the cells in which the views are compared
WINDOW = 5  # the side of the neighborhood that decides about a cell, in cells
BRIGHTNESS_REACH = 8  # px; the mean within this reach is subtracted, since two cameras differ in brightness

# Gray levels, of 255. A perturbation adds up to `FAINT` levels of texture, so only stronger texture raises the limit.
LEAST_LIMIT = 1.5  # the mismatch that is accepted on any surface
FAINT = 5.0
LIMIT_PER_TEXTURE = 0.3
STRONG = 9.0  # above this texture, it suffices to fit about as well as the fallback
ABOUT_AS_WELL = 1.05
# Views match if their mismatch is below this multiple of their texture. That of unrelated views is 1.4.
MATCH = 0.9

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
# For the same reason, the fallback replaces a surface that is not flat, such as foliage, only if the main network's
# mismatch exceeds its own by this factor. This costs robustness, so it does not apply to images that are lower than
# a region, where the networks resolve little more detail than the fallback.
CLEARLY_BETTER = 1.16

# The fallback cannot find disparities beyond its range, so it does not replace them. An attack could hide there. They
# are therefore refuted if the fallback matches the views better at this fraction of a region's pixels of that kind.
LEAST_REFUTED = 0.25

LEAST_EVIDENCE = 0.1  # the fraction of matching cells in a region below which the confidence falls toward 0


class Verdict(NamedTuple):
    """The N×1×H×W results of the check. All but ``confidence`` are margins.

    Attributes:
        kept: whether the guard returns the main network's disparity, because nothing speaks clearly against it.
        confirmed: whether that disparity is kept, makes the views match, and is more likely right than wrong.
        evidence: whether the disparity of either network makes the views match.
        confidence: how likely the main network's disparity is right, in [0, 1].
    """

    kept: Tensor
    confirmed: Tensor
    evidence: Tensor
    confidence: Tensor


def check(left: Tensor, right: Tensor, main: Tensor, fallback: Tensor, search_range: float = math.inf) -> Verdict:
    """Check the main network's disparities against the images, and against those of the fallback.

    Args:
        left: N×3×H×W in [0, 1].
        right: the right images, in the same shape and range.
        main: the finite N×1×H×W disparities of the main network, in pixels.
        fallback: those of the fallback.
        search_range: the largest disparity that the fallback can find, in pixels.
    """
    # Every second row suffices, because the rows are smoothed.
    size = left.shape[2:]
    detail = _detail(_smoothed_gray(left))
    right = _smoothed_gray(right)
    mismatch, texture = _mismatch_and_texture(detail, right, main[:, :, ::2])
    mismatch_of_fallback, texture_of_fallback = _mismatch_and_texture(detail, right, fallback[:, :, ::2])

    # Compare each disparity with the images.
    lead = torch.log(mismatch_of_fallback / mismatch)
    is_close = torch.log((LEAST_LIMIT + LIMIT_PER_TEXTURE * (texture - FAINT).clamp(min=0)) / mismatch)
    fits = torch.maximum(is_close, torch.minimum(lead + math.log(ABOUT_AS_WELL), torch.log(texture / STRONG)))
    matches = torch.log(MATCH * texture / mismatch)
    fallback_matches = torch.log(MATCH * texture_of_fallback / mismatch_of_fallback)
    evidence = torch.maximum(matches, fallback_matches)

    # Find the disparities about which the fallback knows nothing.
    search_range = min(search_range, int(size[1]))
    of_main = _in_cells(main[:, :, ::2])
    is_nearer = (of_main - search_range) / CELL
    nearer = soft_step(is_nearer)
    refuted = nearer * soft_step(torch.minimum(fallback_matches, -lead))
    is_unrefuted = torch.log((LEAST_REFUTED * _box(nearer, *REGION) + 1e-4) / (_box(refuted, *REGION) + 1e-4))
    is_beyond = (main > search_range) & (_in_pixels(is_unrefuted.detach(), size, "nearest") > 0)
    difference = (main - fallback).abs().masked_fill(is_beyond, 0)

    # Count the disputes of each region.
    differs = _in_cells(soft_step((difference[:, :, ::2] - DISPUTE) / (2 * DISPUTE)))
    flatness = torch.log(MOST_BEND / (_bend(_in_cells(fallback[:, :, ::2])) + 1e-3))
    is_flat = soft_step(flatness)
    disputed = _box(soft_step(-fits) * differs * is_flat, *REGION) / (_box(is_flat, *REGION) + FEW_FLAT)
    kept = torch.maximum(fits, torch.log(MOST_DISPUTED / (disputed + 1e-4)) / 2)
    if int(size[0]) >= CELL * REGION[0]:
        kept = torch.maximum(kept, torch.minimum(-flatness, lead + math.log(CLEARLY_BETTER)))
    kept = _in_pixels(torch.maximum(kept, torch.minimum(is_nearer, is_unrefuted)), size)
    kept = kept.masked_fill(is_beyond & (kept <= 0), SOFTNESS)  # the cells miss the outlines of near objects

    # The log-odds of a right disparity, from a logistic regression on clean and attacked pairs.
    difference_around = _box(_in_cells(difference[:, :, ::2]), WINDOW, WINDOW)
    odds = 4.6 - 1.15 * torch.log(1 + difference_around) - 0.45 * torch.log(_bend(of_main) + 0.2)
    # Without any evidence, as in black frames, the two networks may agree by chance.
    odds = odds - 10 * (1 - _box(soft_step(3 * evidence), *REGION) / LEAST_EVIDENCE).clamp(min=0)
    confidence = (_in_pixels(odds, size) - 2 * torch.log(1 + difference)).sigmoid()
    confirmed = torch.minimum(torch.minimum(kept, _in_pixels(matches, size)), confidence - 0.5)
    return Verdict(kept, confirmed, _in_pixels(evidence, size, "nearest"), confidence)


def _smoothed_gray(images: Tensor) -> Tensor:
    """Return every second row of the gray levels, averaged over 3×3 pixels."""
    gray = F.pad(images.sum(dim=1, keepdim=True), (1, 1, 1, 1), "replicate")
    rows = gray[:, :, :-2:2] + gray[:, :, 1:-1:2] + gray[:, :, 2::2]
    return (rows[..., :-2] + rows[..., 1:-1] + rows[..., 2:]) * (255 / 27)


def _detail(gray: Tensor) -> Tensor:
    """Subtract the local brightness from each row."""
    padded = F.pad(gray, (BRIGHTNESS_REACH, BRIGHTNESS_REACH, 0, 0), "replicate")
    sums = padded[..., 1:]
    for doubling in range(BRIGHTNESS_REACH.bit_length()):  # a cumulative sum would overflow in float16
        sums = sums[..., : -(2**doubling)] + sums[..., 2**doubling :]
    return gray - (sums + padded[..., : -2 * BRIGHTNESS_REACH]) / (2 * BRIGHTNESS_REACH + 1)


def _mismatch_and_texture(detail: Tensor, right: Tensor, disparity: Tensor) -> tuple[Tensor, Tensor]:
    """Return the difference between the aligned views and their contrast, in gray levels, around each cell."""
    aligned = _detail(sample_at_disparity(right, disparity))
    columns = torch.arange(disparity.shape[3], device=disparity.device)
    is_visible = (disparity <= columns.to(disparity.dtype)).to(detail.dtype)
    parts = [(detail - aligned).abs() * is_visible, (detail.abs() + aligned.abs()) * is_visible, is_visible]
    mismatch, contrast, visible = _box(_in_cells(torch.cat(parts, dim=1)), WINDOW, WINDOW).chunk(3, dim=1)

    # A disparity that points out of the right view must not pass for lack of evidence.
    doubt = 0.02
    return (mismatch + doubt * 4 * LEAST_LIMIT) / (visible + doubt), contrast / (2 * visible + doubt) + 1e-3


def _bend(disparity: Tensor) -> Tensor:
    """Return how far the rows of a map of cells deviate from straight lines around each cell, in pixels."""
    padded = F.pad(disparity, (BEND_REACH, BEND_REACH, 0, 0), "replicate")
    second_difference = 2 * disparity - padded[..., : -2 * BEND_REACH] - padded[..., 2 * BEND_REACH :]
    return _box(second_difference.abs(), 3, WINDOW)


def _in_cells(maps: Tensor) -> Tensor:
    """Average maps that contain every second row over each cell."""
    height, width = maps.shape[2:]
    padded = F.pad(maps, (0, -width % CELL, 0, -height % (CELL // 2)), "replicate")
    return F.avg_pool2d(padded, (CELL // 2, CELL))


def _in_pixels(cells: Tensor, size: Sequence[int], mode: str = "bilinear") -> Tensor:
    """Interpolate maps of cells to the size of the images."""
    return F.interpolate(cells, scale_factor=CELL, mode=mode)[:, :, : size[0], : size[1]]


def _box(maps: Tensor, height: int, width: int) -> Tensor:
    """Average over windows with odd sides, which are cut off at the border."""
    maps = F.avg_pool2d(for_padded_pooling(maps), (1, width), 1, (0, width // 2), count_include_pad=False)
    return F.avg_pool2d(for_padded_pooling(maps), (height, 1), 1, (height // 2, 0), count_include_pad=False)
