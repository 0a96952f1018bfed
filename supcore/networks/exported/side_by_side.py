"""Compute the pairs of a batch side by side, each in a thread, for a function that takes one pair.

The operators of a small network are too short to be divided among cores; whole pairs are not.
"""

import os
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import cache
from typing import Any

import torch
from torch import Tensor

OfOnePair = Callable[[Tensor, Tensor], Tensor]


def side_by_side(function: OfOnePair, left: Tensor, right: Tensor) -> Tensor:
    """The maps of all pairs, N×1×H×W, with a gradient if a view asks for it.

    Args:
        function: from two views of 1×3×H×W to a map of 1×1×H×W. Several threads call it at once.
        left: N×3×H×W.
        right: N×3×H×W.
    """
    if left.requires_grad or right.requires_grad:
        return _SideBySide.apply(function, left, right)
    return torch.cat(_in_threads(function, left.split(1), right.split(1)))


class _SideBySide(torch.autograd.Function):
    """Each pair has a graph of its own, since PyTorch would go back through a common one in a single thread."""

    @staticmethod
    def forward(ctx: Any, function: OfOnePair, left: Tensor, right: Tensor) -> Tensor:
        lefts = [view.clone().requires_grad_() for view in left.detach().split(1)]
        rights = [view.clone().requires_grad_() for view in right.detach().split(1)]
        maps = _in_threads(function, lefts, rights)  # unlike this thread, they record gradients
        ctx.save_for_backward(*maps, *lefts, *rights)
        return torch.cat(maps)

    @staticmethod
    def backward(ctx: Any, *gradients: Tensor) -> tuple[None, Tensor, Tensor]:
        if torch.is_grad_enabled():
            raise RuntimeError("an ONNX file has no second derivatives; leave out create_graph")

        def of_one_pair(gradient: Tensor, disparity: Tensor, left: Tensor, right: Tensor) -> Sequence[Tensor]:
            # The graphs are freed with the saved tensors, unless the caller retains them.
            return torch.autograd.grad(disparity, (left, right), gradient, retain_graph=True)

        saved, count = ctx.saved_tensors, len(gradients[0])
        maps, lefts, rights = saved[:count], saved[count : 2 * count], saved[2 * count :]
        of_lefts, of_rights = zip(*_in_threads(of_one_pair, gradients[0].split(1), maps, lefts, rights), strict=True)
        return None, torch.cat(of_lefts), torch.cat(of_rights)


def _in_threads(function: Callable[..., Any], *arguments: Sequence[Tensor]) -> list[Any]:
    """As ``map``, with as many calls at once as PyTorch has threads."""
    return list(_pool(torch.get_num_threads(), os.getpid()).map(function, *arguments))


@cache
def _pool(threads: int, process: int) -> ThreadPoolExecutor:
    """Threads that stay, since new ones take a third longer to get their memory. A forked process needs its own."""
    return ThreadPoolExecutor(threads)
