"""Semi-global matching (Hirschmüller, PAMI 2008), and filling of pixels without a match."""

from collections.abc import Iterable, Sequence

import torch
import torch.nn.functional as F
from torch import Tensor


@torch.no_grad()
def semi_global_disparity(costs: Tensor, small: float, large: float) -> Tensor:
    """Compute the disparity of every pixel by semi-global matching, with subpixel precision.

    Costs are summed along eight paths to every pixel, with penalties for changes of disparity. Pixels that fail the
    left-right consistency check are filled with the disparity of the background.

    Args:
        costs: N×H×W×D costs of matching left column x with right column x - d; smaller is better.
        small: penalty for a change of disparity by 1 between neighbors on a path.
        large: penalty for larger changes.

    Returns:
        N×1×H×W, from 0 to D - 1.
    """
    total = aggregate(costs, small, large)
    left = lowest(total)
    right = lowest(seen_from_the_right(total))
    confirmed = torch.where(agrees(left, right), left, torch.nan)
    return fill_from_background(confirmed).unsqueeze(1)


def aggregate(costs: Tensor, small: float, large: float) -> Tensor:
    """Sum of the path costs of all eight directions (equation 13 of the paper), N×H×W×D."""
    total = torch.zeros_like(costs)
    penalties = (small, large)

    # Aggregate along the six vertical and diagonal directions.
    rows = costs.movedim(1, 0)
    row_sums = total.movedim(1, 0)
    _walk(rows, row_sums, range(len(rows)), (-1, 0, 1), penalties)
    _walk(rows, row_sums, reversed(range(len(rows))), (-1, 0, 1), penalties)

    # Aggregate along the two horizontal directions.
    columns = costs.movedim(2, 0)
    column_sums = total.movedim(2, 0)
    _walk(columns, column_sums, range(len(columns)), (0,), penalties)
    _walk(columns, column_sums, reversed(range(len(columns))), (0,), penalties)
    return total


def _walk(
    lines: Tensor, sums: Tensor, order: Iterable[int], slants: Sequence[int], penalties: tuple[float, float]
) -> None:
    """Add the costs of paths that cross the lines, which are rows or columns, to ``sums``.

    At each step to the next line, a path shifts sideways by its entry in ``slants``, in pixels.
    """
    carried = lines.new_zeros(len(slants), *lines.shape[1:])
    for line in order:
        paths = lines[line] + carried
        sums[line] += paths.sum(dim=0)
        onward = _cheapest_change(paths, *penalties)
        carried = torch.stack([_moved(path, slant) for path, slant in zip(onward, slants, strict=True)])


def _cheapest_change(paths: Tensor, small: float, large: float) -> Tensor:
    """Return the minimum cost of reaching each disparity from the previous pixel, ...×D, minus the overall minimum."""
    least = paths.amin(dim=-1, keepdim=True)
    best = torch.minimum(paths, least + large)
    best[..., 1:] = torch.minimum(best[..., 1:], paths[..., :-1] + small)
    best[..., :-1] = torch.minimum(best[..., :-1], paths[..., 1:] + small)
    return best - least


def _moved(carried: Tensor, slant: int) -> Tensor:
    """Shift an N×L×D tensor by ``slant`` along L. Vacated positions are set to zero, which starts new paths."""
    length = carried.shape[1]
    before = max(slant, 0)
    behind = max(-slant, 0)
    padded = F.pad(carried, (0, 0, before, behind))
    return padded[:, behind : behind + length]


def lowest(costs: Tensor) -> Tensor:
    """Return the subpixel argmin of ...×D costs, by fitting a parabola to the minimum and its two neighbors."""
    least, index = costs.min(dim=-1, keepdim=True)
    last = costs.shape[-1] - 1
    before = costs.gather(-1, (index - 1).clamp(0, last))
    after = costs.gather(-1, (index + 1).clamp(0, last))
    bend = before + after - 2 * least
    inner = (index > 0) & (index < last) & bend.isfinite() & (bend > 0)
    shift = torch.where(inner, (before - after) / (2 * bend), 0)
    return (index + shift).squeeze(-1)


def seen_from_the_right(costs: Tensor) -> Tensor:
    """Re-index N×H×W×D costs for the right view (right column x, left column x + d); inf outside the image."""
    width, disparities = costs.shape[2:]
    columns = torch.arange(width, device=costs.device).unsqueeze(1) + torch.arange(disparities, device=costs.device)
    moved = costs.gather(2, columns.clamp(max=width - 1).expand_as(costs))
    return moved.masked_fill(columns >= width, torch.inf)


def agrees(left: Tensor, right: Tensor) -> Tensor:
    """Return the left-right consistency mask of N×H×W maps: whether matching pixels differ by at most 1 px."""
    # The column of each left pixel's match in the right view, and the disparity there.
    columns = torch.arange(left.shape[2], device=left.device) - left.round().long()
    matched = right.gather(2, columns.clamp(min=0))
    return (columns >= 0) & ((matched - left).abs() <= 1)


def fill_from_background(disparity: Tensor) -> Tensor:
    """Fill NaN in ...×H×W maps as KITTI's development kit fills sparse submissions.

    A gap receives the smaller of its two neighbors in the row, since occluded pixels belong to the background. Empty
    rows are filled in the same way from above and below. An empty map becomes 0.
    """
    for axis in (-1, -2):  # fill along the rows first, then along the columns
        from_before = _carried_on(disparity, axis)
        from_behind = _carried_on(disparity.flip(axis), axis).flip(axis)
        disparity = torch.fmin(from_before, from_behind)  # fmin returns NaN only if both values are NaN
    return disparity.nan_to_num(nan=0.0)


def _carried_on(values: Tensor, axis: int) -> Tensor:
    """Replace every NaN by the last preceding value along the axis that is not NaN, if there is one."""
    positions = torch.arange(values.shape[axis], device=values.device)
    if axis == -2:
        positions = positions.unsqueeze(-1)
    last = torch.where(values.isnan(), 0, positions).cummax(dim=axis).values
    return values.gather(axis, last)
