"""Estimate the vertical offset and the roll of the right camera from one pair, and remove them.

Patches of the right view are searched in the left view, in every column and in the nearby rows. The offset and the roll
form a line across the columns. The line on which all patches together match best is chosen, so a repeating pattern
supports each of its repetitions, and the rest of the scene decides. The search needs no disparities, so both networks
run only once, on the aligned views.

A false offset would do as much harm as an attack. Only vertical contrast that is stronger than a perturbation counts,
and the views stay untouched unless they match better on the line than without an offset, over their whole height.
"""

import math
from functools import reduce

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

LEAST_FIT = 0.5  # the correlation above which a patch counts
DISTINCT = 0.15  # the lead over the correlations two rows away that earns a full vote
TOLERANCE = 0.6  # rows; the standard deviation of the kernel with which a vote supports a line
COST = 0.002  # a match loses this fraction per squared row of offset, so the nearest repetition of a pattern wins
LEAST_SHARE = 0.15  # the support that a line needs, in full votes per patch that matches in any row
LEAST_OFFSET = 0.35  # rows, as a root mean square; smaller offsets cost little, and occur in calibrated rigs

# Each band, which is a row of the grid of patches, counts at most once. Otherwise, a single long edge could decide,
# such as that of a black border, which has different heights in the two views.
CLEAR_GAIN = 0.3  # the change of a band's summed correlations at which it counts fully as better or worse
LEAST_BANDS = 2.5  # this many bands must match better,
BANDS_PER_WORSE = 3.0  # and this many more for each band that matches worse


def misalignment(left: Tensor, right: Tensor) -> Tensor:
    """Return how far the right view is too low in each column, as N×1×1×W pixels; exactly 0 for a calibrated pair.

    Args:
        left: N×3×H×W in [0, 1].
        right: the right images, in the same shape and range.
    """
    count, _, height, width = map(int, left.shape)
    steps = math.ceil(height / MOST_SIZE[0]), max(3, math.ceil(width / MOST_SIZE[1]))
    if height // steps[0] < 2 * REACH + LEAST_BANDS * PATCH + 3 or width // steps[1] < 4 * PATCH:
        return 0 * right[:, :1, :1]  # too small for a search
    center, slope, margin = _estimate(_edges(left, steps), _edges(right, steps))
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
    gray = _window_sums(images[:, 0] + images[:, 1] + images[:, 2], steps, steps)
    differences = (gray[:, 2:] - gray[:, :-2]) * (255 / 3 / math.prod(steps) / SATURATION)
    strong = (differences - differences.clamp(-FAINT / SATURATION, FAINT / SATURATION)).tanh()
    return (strong[:, 1:] + strong[:, :-1]) / 2  # sharp peaks would pull the votes toward whole rows


def _window_sums(maps: Tensor, size: tuple[int, int], stride: tuple[int, int]) -> Tensor:
    """Sum N×H×W maps over windows, without padding. On a CPU, this is several times faster than pooling."""
    height, width = map(int, maps.shape[1:])
    rows = [maps[:, first : height - size[0] + first + 1 : stride[0]] for first in range(size[0])]
    maps = reduce(torch.add, rows)
    columns = [maps[:, :, first : width - size[1] + first + 1 : stride[1]] for first in range(size[1])]
    return reduce(torch.add, columns)


def _estimate(left: Tensor, right: Tensor) -> tuple[Tensor, Tensor, Tensor]:
    """Estimate the line ``center + slope * places`` from the N×h×w edges of the two views.

    Returns:
        The center and the slope in rows, and the margin of the decision to realign the views. Each is N×1.
    """
    width = int(left.shape[2])
    tops, corners, places = _grid(left)
    bands = int(tops.shape[0])
    patches = _patches(right, corners.expand(left.shape[0], -1))

    # Find the best of some coarse lines, and the peak of each patch's correlations next to that line.
    with torch.no_grad():
        correlations, columns = _search(left, patches, tops)
        start = _coarse_line(correlations.unflatten(1, (bands, -1)), places).repeat(1, bands)
        is_far = (torch.arange(-REACH, REACH + 1, device=left.device).to(start.dtype) - start[..., None]).abs() > 1.5
        peak = correlations.masked_fill(is_far, -1).argmax(dim=2, keepdim=True)

    # Only the matches around each peak and without an offset have gradients, which saves attacks most of the time.
    around = (peak + torch.arange(-2, 3, device=peak.device)).clamp(0, 2 * REACH)
    tried = torch.cat([around, torch.full_like(peak, REACH)], dim=2)
    matches = _patches(left, width * (corners[:, None] // width + REACH - tried) + columns.gather(2, tried))
    around_peak, unmoved = (matches * patches[:, :, None]).mean(dim=3).split([5, 1], dim=2)

    # Refine the line.
    places = places.repeat(bands)
    peak_offset = (peak[..., 0] - REACH).to(start.dtype)
    fractions, votes = _votes(around_peak)
    center, slope = _refined_line(start, peak_offset + fractions, votes, places)

    # If the drift exceeds the reach, many patches match by chance, but few of them peak on the line.
    line = center + slope * places
    support = (votes * _closeness(peak_offset + fractions - line)).sum(dim=1, keepdim=True)
    matched = _fits(correlations.amax(dim=2)).sum(dim=1, keepdim=True)
    is_peak = torch.log((support + 0.01) / (LEAST_SHARE * matched + 0.01))

    # The views must match better on the line than without an offset.
    moved = _interpolated(around_peak, (line - peak_offset)[..., None]) * (1 - COST * line.square()[..., None])
    gains = _fits(torch.maximum(moved, unmoved)) * (moved - unmoved)
    is_better = _is_better(gains[..., 0].unflatten(1, (bands, -1)))
    is_large = torch.log((center.square() + slope.square() / 3 + 1e-3) / LEAST_OFFSET**2) / 2
    return center, slope, torch.minimum(torch.minimum(is_peak, is_better), is_large)


def _grid(edges: Tensor) -> tuple[Tensor, Tensor, Tensor]:
    """Spread B bands of K patches over N×h×w edges.

    Returns:
        The first row of each band; the upper left corners of all P = B·K patches, numbered row by row; and the K
        horizontal places of a band's patches, from -1 at the left border to 1 at the right one.
    """
    height, width = map(int, edges.shape[1:])
    tops = REACH + _spread(height - 2 * REACH, edges.device)
    starts = _spread(width, edges.device)
    return tops, (width * tops[:, None] + starts).flatten(), (2 * starts + PATCH).to(edges.dtype) / width - 1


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
    energy = _window_sums(left.square(), (PATCH, PATCH), (1, 1)) / PATCH**2
    scale = (energy + LEAST_ENERGY).rsqrt() / PATCH**2
    scale = scale.index_select(1, rows[..., 0].flatten()).view(count, 2 * REACH + 1, -1, width - PATCH + 1)
    scale = scale.transpose(0, 1).flatten(1, 2)
    best, columns = (products.unflatten(1, (bands, -1)) * scale[:, :, None]).max(dim=3)
    by_patch = (2 * REACH + 1, count, -1)
    return best.reshape(by_patch).permute(1, 2, 0), columns.reshape(by_patch).permute(1, 2, 0)


def _coarse_line(correlations: Tensor, places: Tensor) -> Tensor:
    """Return the N×K offsets, in rows, of the line that has the highest N×B×K×R correlations and ends on half rows."""
    ends = torch.arange(-2 * REACH, 2 * REACH + 1, device=places.device).to(places.dtype) / 2
    lines = (ends[:, None, None] * (1 - places) / 2 + ends[:, None] * (1 + places) / 2).flatten(0, 1)
    of_columns = correlations.clamp(min=0).square().mean(dim=1)
    scores = _interpolated(of_columns, lines.T[None]).mean(dim=1) * (1 - COST * lines.square().mean(dim=1))
    return lines.index_select(0, scores.argmax(dim=1))


def _interpolated(values: Tensor, rows: Tensor) -> Tensor:
    """Read N×P×R values by parabolas, at N×P×L or 1×P×L fractional rows, which are counted from the middle value."""
    reach = int(values.shape[2]) // 2
    rows = rows.clamp(-reach, reach)
    nearest = rows.detach().round().clamp(1 - reach, reach - 1)
    index = (nearest.long() + reach - 1).expand(values.shape[0], -1, -1)
    before, middle, after = values[..., :-2], values[..., 1:-1], values[..., 2:]
    slope = ((after - before) / 2).gather(2, index)
    bend = ((after + before) / 2 - middle).gather(2, index)
    part = rows - nearest
    return middle.gather(2, index) + part * (slope + part * bend)


def _votes(around_peak: Tensor) -> tuple[Tensor, Tensor]:
    """Return by how many rows the N×P×5 correlations peak after their middle, and a weight in [0, 1], both N×P."""
    far_before, before, best, after, far_after = around_peak.unbind(2)
    fractions = (after - before) / (2 * (2 * best - before - after).abs() + 1e-3)  # the vertex of a parabola
    # A straight edge fits in several rows, at different columns.
    is_distinct = ((best - torch.maximum(far_before, far_after)) / DISTINCT).clamp(0, 1)
    return fractions.clamp(-1, 1), is_distinct * _fits(best)


def _fits(correlations: Tensor) -> Tensor:
    """Return how much a patch with this correlation counts, in [0, 1]."""
    return (2 * (correlations - LEAST_FIT) / (1 - LEAST_FIT)).clamp(0, 1)


def _refined_line(line: Tensor, offsets: Tensor, votes: Tensor, places: Tensor) -> tuple[Tensor, Tensor]:
    """Fit ``center + slope * places`` to the N×P offsets near a line. Both results are N×1, in rows."""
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


def _is_better(gains: Tensor) -> Tensor:
    """Return the N×1 margin by which the views match better, from the N×B×K gains in the patches' correlations."""
    of_bands = gains.sum(dim=2) / CLEAR_GAIN
    better = of_bands.clamp(0, 1).sum(dim=1, keepdim=True)
    worse = (-of_bands).clamp(0, 1).sum(dim=1, keepdim=True)
    return torch.log((better + 0.01) / (LEAST_BANDS + BANDS_PER_WORSE * worse))
