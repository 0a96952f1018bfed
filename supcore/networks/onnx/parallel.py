"""Apply a single-pair function to a batch of stereo pairs in parallel, with one thread per pair.

The operators of a small network are too short to parallelize well across cores, but whole pairs parallelize well.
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
    """Compute the N×1×H×W disparity maps of all pairs in parallel, with gradients if either view requires them.

    Args:
        function: maps two 1×3×H×W views to a 1×1×H×W disparity map. It must be thread-safe.
        left: N×3×H×W.
        right: N×3×H×W.
    """
    if left.requires_grad or right.requires_grad:
        return _SideBySide.apply(function, left, right)
    return torch.cat(_in_threads(function, left.split(1), right.split(1)))


class _SideBySide(torch.autograd.Function):
    """Builds a separate autograd graph per pair, because PyTorch would backpropagate a shared graph in one thread."""

    @staticmethod
    def forward(ctx: Any, function: OfOnePair, left: Tensor, right: Tensor) -> Tensor:
        lefts = [view.clone().requires_grad_() for view in left.detach().split(1)]
        rights = [view.clone().requires_grad_() for view in right.detach().split(1)]
        maps = _in_threads(function, lefts, rights)  # unlike this thread, the workers have grad mode enabled
        ctx.save_for_backward(*maps, *lefts, *rights)
        return torch.cat(maps)

    @staticmethod
    def backward(ctx: Any, *gradients: Tensor) -> tuple[None, Tensor, Tensor]:
        if torch.is_grad_enabled():
            raise RuntimeError("an ONNX file has no second derivatives; leave out create_graph")

        def of_one_pair(gradient: Tensor, disparity: Tensor, left: Tensor, right: Tensor) -> Sequence[Tensor]:
            # Allow repeated backward passes. Each pair's graph is freed along with the saved tensors anyway.
            return torch.autograd.grad(disparity, (left, right), gradient, retain_graph=True)

        saved, count = ctx.saved_tensors, len(gradients[0])
        maps, lefts, rights = saved[:count], saved[count : 2 * count], saved[2 * count :]
        of_lefts, of_rights = zip(*_in_threads(of_one_pair, gradients[0].split(1), maps, lefts, rights), strict=True)
        return None, torch.cat(of_lefts), torch.cat(of_rights)


def _in_threads(function: Callable[..., Any], *arguments: Sequence[Tensor]) -> list[Any]:
    """Run ``map`` in a thread pool with as many workers as PyTorch has threads."""
    return list(_pool(torch.get_num_threads(), os.getpid()).map(function, *arguments))


@cache
def _pool(threads: int, process: int) -> ThreadPoolExecutor:
    """Return a cached thread pool per process. New threads would be a third slower, because they allocate memory."""
    return ThreadPoolExecutor(threads)
