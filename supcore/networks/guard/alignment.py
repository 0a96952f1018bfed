"""Estimate the vertical offset and the roll of the right camera from one pair, and remove them.

Patches of the right view are searched in the left view, in every column and in the nearby rows. Each patch votes for
its vertical offset, and a line through the votes gives the offset and the roll. The search needs no disparities, so
both networks run only once, on the aligned views.

A false offset would do as much harm as an attack. Only vertical contrast that is stronger than a perturbation can vote,
and the views stay untouched unless many of the votes agree on the line.
"""

import math

import torch
import torch.nn.functional as F
from torch import Tensor

from supcore.networks.guard.margins import soft_step

REACH = 7  # rows that are searched in each direction; offsets of up to 6 rows are found
PATCH = 8  # the side of a patch, in the shrunk images
MOST_PATCHES = 16  # per row and per column of their grid
MOST_SIZE = (768, 320)  # larger images are shrunk, which limits the time

# Gray levels, of 255, between the rows above and below a pixel.
FAINT = 11.0  # this much of each difference is ignored; a perturbation with ε = 0.02 causes up to 10.2
SATURATION = 24.0  # stronger differences hardly count more, since they depend on the camera
LEAST_ENERGY = 0.02  # keeps patches with hardly any edge from correlating

LEAST_FIT = 0.5  # the correlation above which a patch votes
DISTINCT = 0.15  # the lead over the correlations two rows away that earns a full vote
TOLERANCE = 0.6  # rows; the standard deviation of the kernel with which a vote supports a line
LEAST_OFFSET = 0.35  # rows, as a root mean square; smaller offsets cost little, and occur in calibrated rigs
# The support that a line needs: this many full votes, plus this fraction of all votes.
LEAST_VOTES = 1.5
LEAST_SHARE = 0.5


def misalignment(left: Tensor, right: Tensor) -> Tensor:
    """Return how far the right view is too low in each column, as N×1×1×W pixels; exactly 0 for a calibrated pair.

    Args:
        left: N×3×H×W in [0, 1].
        right: the right images, in the same shape and range.
    """
    count, _, height, width = map(int, left.shape)
    steps = math.ceil(height / MOST_SIZE[0]), max(3, math.ceil(width / MOST_SIZE[1]))
    if height // steps[0] < 2 * REACH + PATCH + 3 or width // steps[1] < 4 * PATCH:
        return 0 * right[:, :1, :1]  # too small for a search
    offsets, votes, places = _votes(_edges(left, steps), _edges(right, steps))
    center, slope = _line(offsets, votes, places)

    support = (votes * _closeness(offsets - center - slope * places)).sum(dim=1, keepdim=True)
    is_large = torch.log((center.square() + slope.square() / 3 + 1e-3) / LEAST_OFFSET**2) / 2
    is_clear = torch.log((support + 0.01) / (LEAST_VOTES + LEAST_SHARE * votes.sum(dim=1, keepdim=True)))
    margin = torch.minimum(is_large, is_clear)
    rows = steps[0] * (center + slope * torch.linspace(-1, 1, width, device=left.device, dtype=left.dtype))

    # Attacks receive the gradient of a smooth decision, which grows as they approach a realignment.
    smooth = rows * soft_step(margin)
    return (torch.where(margin > 0, rows, 0).detach() + (smooth - smooth.detach())).view(count, 1, 1, width)


def raised(images: Tensor, rows: Tensor) -> Tensor:
    """Move each column of N×C×H×W images in [0, 1] up by N×1×1×W pixels, by cubic interpolation. 0 changes nothing."""
    count, channels, height, width = map(int, images.shape)
    whole = rows.detach().floor()
    index = (torch.arange(-1, height + 2, device=images.device)[:, None] + whole.long()).clamp(0, height - 1)
    pixels = (index * width + torch.arange(width, device=images.device)).flatten(2)  # faster than a gather of rows
    moved = images.flatten(2).gather(2, pixels.expand(count, channels, -1)).unflatten(2, (height + 3, width))

    # The weights of Catmull and Rom.
    part = rows - whole
    rest = 1 - part
    weights = -part * rest**2 / 2, rest * (1 + part - 1.5 * part**2), part * (1 + rest - 1.5 * rest**2)
    result = moved[:, :, 3:] * (-rest * part**2 / 2)
    for first, weight in enumerate(weights):
        result = torch.addcmul(result, moved[:, :, first : first + height], weight)
    slack = (rows == 0).to(images.dtype)  # images may slightly exceed their range, and must then stay as they are
    return result.clamp(-slack, 1 + slack)


def slope_of(rows: Tensor) -> Tensor:
    """Return by how many pixels the N×1×…×W offsets of :func:`misalignment` grow per column, as N×1×1×1."""
    return (rows[:, :, :1, -1:] - rows[:, :, :1, :1]) / max(int(rows.shape[3]) - 1, 1)


def _edges(images: Tensor, steps: tuple[int, int]) -> Tensor:
    """Shrink N×3×H×W images, and return their strong vertical differences as N×h×w values in (-1, 1)."""
    gray = F.avg_pool2d(images.sum(dim=1, keepdim=True), steps)[:, 0]
    differences = (gray[:, 2:] - gray[:, :-2]) * (255 / 3 / SATURATION)
    strong = (differences - differences.clamp(-FAINT / SATURATION, FAINT / SATURATION)).tanh()
    return (strong[:, 1:] + strong[:, :-1]) / 2  # sharp peaks would pull the votes toward whole rows


def _votes(left: Tensor, right: Tensor) -> tuple[Tensor, Tensor, Tensor]:
    """Search a grid of P patches of the right view's N×h×w edges in those of the left view.

    Returns:
        By how many rows each patch is too low, and the weight of its vote in [0, 1], both N×P; and the P horizontal
        places of the patches, from -1 at the left border to 1 at the right one.
    """
    height, width = map(int, left.shape[1:])
    tops = REACH + _spread(height - 2 * REACH, left.device)
    starts = _spread(width, left.device)
    places = ((2 * starts + PATCH).to(left.dtype) / width - 1).repeat(tops.shape[0])
    corners = (width * tops[:, None] + starts).flatten()
    patches = _patches(right, corners.expand(left.shape[0], -1))

    # Only the matches around each peak are computed with gradients, which saves attacks most of the time.
    with torch.no_grad():
        correlations, columns = _search(left, patches, tops)
    peak = correlations.argmax(dim=2, keepdim=True)
    around = (peak + torch.arange(-2, 3, device=peak.device)).clamp(0, 2 * REACH)
    first_rows = corners[:, None] // width + REACH - around
    matches = _patches(left, width * first_rows + columns.gather(2, around))
    far_before, before, best, after, far_after = (matches * patches[:, :, None]).mean(dim=3).unbind(2)

    fraction = (after - before) / (2 * (2 * best - before - after).abs() + 1e-3)  # the vertex of a parabola
    # A straight edge fits in several rows, at different columns.
    is_distinct = ((best - torch.maximum(far_before, far_after)) / DISTINCT).clamp(0, 1)
    fits = (2 * (best - LEAST_FIT) / (1 - LEAST_FIT)).clamp(0, 1)
    return (peak[..., 0] - REACH).to(best.dtype) + fraction.clamp(-1, 1), is_distinct * fits, places


def _spread(length: int, device: torch.device) -> Tensor:
    """Return the starts of patches that are evenly spread over a length."""
    count = min(MOST_PATCHES, length // PATCH)
    return torch.arange(count, device=device) * (length - PATCH) // max(count - 1, 1)


def _patches(edges: Tensor, corners: Tensor) -> Tensor:
    """Cut normalized N×…×PATCH² patches from N×h×w edges. The N×… upper left corners are numbered row by row."""
    steps = torch.arange(PATCH, device=edges.device)
    pixels = corners[..., None] + (edges.shape[2] * steps[:, None] + steps).flatten()
    patches = edges.flatten(1).gather(1, pixels.flatten(1)).view(pixels.shape)
    return patches * (patches.square().mean(dim=-1, keepdim=True) + LEAST_ENERGY).rsqrt()


def _search(left: Tensor, patches: Tensor, tops: Tensor) -> tuple[Tensor, Tensor]:
    """Return the best correlation of each patch and its column, N×P×R, if it is too low by -REACH … REACH rows."""
    count, _, width = map(int, left.shape)
    bands = count * int(tops.shape[0])
    offsets = torch.arange(-REACH, REACH + 1, device=left.device)
    rows = tops[:, None] + torch.arange(PATCH, device=left.device) - offsets[:, None, None]

    # The offsets form the batch of a convolution, and each band of rows is a group of its channels.
    strips = left.index_select(1, rows.flatten()).view(count, 2 * REACH + 1, -1, width).transpose(0, 1)
    strips = strips.reshape(2 * REACH + 1, bands, PATCH, width)
    products = F.conv1d(strips.flatten(1, 2), patches.view(-1, PATCH, PATCH), groups=bands)
    energy = F.avg_pool1d(strips.square().mean(dim=2), PATCH, 1)
    best, columns = (products.unflatten(1, (bands, -1)) * (energy + LEAST_ENERGY).rsqrt()[:, :, None]).max(dim=3)
    by_patch = (2 * REACH + 1, count, -1)
    return best.reshape(by_patch).permute(1, 2, 0), columns.reshape(by_patch).permute(1, 2, 0)


def _line(offsets: Tensor, votes: Tensor, places: Tensor) -> tuple[Tensor, Tensor]:
    """Fit ``center + slope * places`` to the offsets, ignoring false matches. Both results are N×1, in rows."""
    # Start from the best line whose ends lie on whole rows.
    ends = torch.arange(1 - REACH, REACH, device=offsets.device).to(offsets.dtype)
    lines = ends[:, None, None] * (1 - places) / 2 + ends[:, None] * (1 + places) / 2
    lines = lines.flatten(0, 1)
    support = (votes.detach()[:, None] * _closeness(offsets.detach()[:, None] - lines)).sum(dim=2)
    line = lines.index_select(0, support.argmax(dim=1))

    for _ in range(3):
        weights = votes * _closeness(offsets - line)
        total = weights.sum(dim=1, keepdim=True) + 0.01
        mean_place = (weights * places).sum(dim=1, keepdim=True) / total
        mean_offset = (weights * offsets).sum(dim=1, keepdim=True) / total
        moments = weights * (places - mean_place)
        # The constant keeps the slope near 0 if all votes come from a few columns.
        spread = (moments * (places - mean_place)).sum(dim=1, keepdim=True) + 0.1
        slope = (moments * offsets).sum(dim=1, keepdim=True) / spread
        center = mean_offset - slope * mean_place
        line = center + slope * places
    return center, slope


def _closeness(distance: Tensor) -> Tensor:
    """Return how much a vote supports a line at this distance in rows, in (0, 1]."""
    return ((distance / TOLERANCE).clamp(-6, 6).square() / -2).exp()
