"""Find L1 cost volumes, such as HITNet's, in a traced graph, and replace each with a single fused kernel.

Exporters express an L1 cost volume as a gather of right features, optionally an interpolation between two gathers, a
subtraction, an absolute value and a sum. Each intermediate has cells × channels values, where a *cell* is one element
of the cost volume. The kernel never stores these intermediates.
"""

import math
from typing import Any, NamedTuple

import torch
from torch import Tensor, fx

from supcore.networks.onnx.graph_facts import added, calls, substitute
from supcore.ops.convolution_kernels import convolution_backend
from supcore.ops.row_distances import Rows, row_distances

aten = torch.ops.aten
# Operators that only rearrange or repeat the values of their first argument.
_REARRANGING = (
    aten.clone.default,
    aten.expand.default,
    aten.permute.default,
    aten.repeat.default,
    aten.reshape.default,
    aten.slice.Tensor,
    aten.squeeze.dim,
    aten.unsqueeze.default,
)


def gather_whole_rows(node: Any) -> None:
    """Replace ``features[first, second]`` on A×B×C features, which copies element by element, with a row gather."""
    if not calls(node, aten.index.Tensor):
        return
    features, indices = node.args
    kinds = [None if index is None else index.meta["dtype"] for index in indices]
    if len(features.meta["shape"]) == 3 and kinds == [torch.int64, torch.int64]:
        substitute(node, _gathered, features, added(node, _flat_index, *indices, features.meta["shape"]))


def _flat_index(first: Tensor, second: Tensor, shape: tuple[int, ...]) -> Tensor:
    """Combine two indices into a flat row index. Negative indices wrap via the sign bit, which is faster than ``%``."""
    rows, columns = first.int(), second.int()
    return (rows + ((rows >> 31) & shape[0])) * shape[1] + columns + ((columns >> 31) & shape[1])


def _gathered(features: Tensor, index: Tensor) -> Tensor:
    return torch.embedding(features.reshape(-1, features.shape[2]), index)


class _Origin(NamedTuple):
    """The source of one subtraction operand: its node, its channel axis, and its row for each cost volume element."""

    node: Any
    axis: int
    rows: Tensor


def fuse_distance(node: Any) -> None:
    """If the node computes ``(left - gathered).abs().sum(-1)``, replace it with the fused L1 distance kernel."""
    if not (calls(node, aten.sum.dim_IntList) and calls(node.args[0], aten.abs.default)):
        return
    difference = node.args[0].args[0]
    shape = difference.meta["shape"]
    is_over_channels = list(node.args[1] or ()) in ([-1], [len(shape) - 1])
    if not (calls(difference, aten.sub.Tensor) and is_over_channels and node.meta["dtype"] == torch.float32):
        return
    if len(difference.all_input_nodes) < 2:
        return

    for left_side, right_side in (difference.args, difference.args[::-1]):
        samples = _samples(_chain(right_side)[-1])
        right = _origin(_chain(right_side), shape, [-1]) if samples else None
        if samples is None or right is None:
            continue
        left = _origin(_chain(left_side), shape, [-1, 1]) or _origin([left_side], shape, [-1])
        if left is not None:
            _call_kernel(node, left, right, *samples)
            return


def _call_kernel(node: fx.Node, left: _Origin, right: _Origin, features: fx.Node, *of_samples: Any) -> None:
    """Replace ``node`` with the distance kernel. ``of_samples`` is (lower rows, upper rows, interpolation weights).

    The last two are None if there is no interpolation.
    """
    instructions, shape = convolution_backend(), node.meta["shape"]
    axis, own_rows, samples = left.axis, left.rows, right.rows

    def of_cells(values: Tensor) -> Tensor:
        return values.flatten().index_select(0, samples)

    def distances(own: Tensor, other: Tensor, lower: Tensor, upper: Tensor | None, share: Tensor | None) -> Tensor:
        rows = Rows(own_rows, lower, lower if upper is None else upper)
        own = own.movedim(axis, -1).flatten(0, -2)
        return row_distances(rows, own, other.flatten(0, -2), share, instructions).view(shape)

    cells = [None if values is None else added(node, of_cells, values) for values in of_samples]
    substitute(node, distances, left.node, features, *cells)


def _samples(node: Any) -> tuple[Any, Any, Any, Any] | None:
    """Match a gather or ``lower + (upper - lower) * share``; return (features, lower rows, upper rows, share)."""
    if calls(node, _gathered):
        return node.args[0], node.args[1], None, None
    product, start = _split(node, aten.add.Tensor, aten.mul.Tensor)
    step, share = _split(product, aten.mul.Tensor, aten.sub.Tensor)
    if step is None or step.args[1] is not start or step.meta["shape"] != node.meta["shape"]:
        return None
    if calls(share, aten.expand.default):
        share = share.args[0]
    upper, lower = map(_without_reshapes, step.args)
    if not (calls(upper, _gathered) and calls(lower, _gathered) and isinstance(share, fx.Node)):
        return None
    have_one_source = _without_reshapes(upper.args[0]) is _without_reshapes(lower.args[0])
    *cells, channels = node.meta["shape"]
    have_same_rows = upper.meta["shape"] == lower.meta["shape"] and lower.meta["shape"][-1] == channels
    if not (have_one_source and have_same_rows and share.meta["shape"] == (*cells, 1)):
        return None
    return lower.args[0], lower.args[1], upper.args[1], share


def _split(node: Any, operator: Any, inner: Any) -> tuple[Any, Any]:
    """Return the operands of a commutative ``operator``, with the call to ``inner`` first, or (None, None)."""
    for first, second in (node.args, node.args[::-1]) if calls(node, operator) else ():
        if calls(first, inner):
            return first, second
    return None, None


def _without_reshapes(node: Any) -> Any:
    return _without_reshapes(node.args[0]) if calls(node, aten.reshape.default) else node


def _chain(node: Any) -> list[Any]:
    """Trace a node back through operators that only rearrange values. Returns the visited nodes, source last."""
    return [node, *_chain(node.args[0])] if calls(node, *_REARRANGING) else [node]


def _origin(chain: list[Any], shape: tuple[int, ...], axes: list[int]) -> _Origin | None:
    """Find the source row of each cost volume element by passing element indices through the rearranging ``chain``.

    Returns None unless the chain preserves whole feature vectors along one of ``axes``.
    """
    *steps, source = chain
    channels = shape[-1]
    for axis in axes:
        sides = list(source.meta["shape"])
        if len(sides) < 2 or sides.pop(axis) != channels:
            continue
        numbers = torch.arange(math.prod(sides) * channels, dtype=torch.int32).view(*sides, channels).movedim(-1, axis)
        for step in reversed(steps):
            numbers = step.target(numbers, *step.args[1:])
        cells = numbers.expand(shape)
        if (cells.diff() == 1).all() and not (cells[..., 0] % channels).any():
            return _Origin(source, axis, cells[..., 0].flatten() // channels)
    return None
