"""The L∞ and L2 constraints of per-image attacks, each with its step direction and its projection.

All tensors are N×2×3×H×W: the left and the right views of N pairs. Each view has its own bound.
"""
# ruff: noqa: D102  (the class Bound documents both methods)

from abc import ABC, abstractmethod
from dataclasses import dataclass

import torch
from torch import Tensor

from supcore.attack.options import Norm

_VIEW = (-3, -2, -1)  # the channel, row and column dimensions of a view


@dataclass(frozen=True)
class Bound(ABC):
    """The base class of the L∞ and L2 constraints.

    Attributes:
        epsilon: the largest change, in intensity units.
    """

    epsilon: float

    @abstractmethod
    def direction(self, gradients: Tensor) -> Tensor:
        """Return the step direction for the gradients.

        Each view's direction has size 1 in the norm of this bound, or size 0 if the view's gradient is zero.
        """

    @abstractmethod
    def project(self, views: Tensor, clean: Tensor) -> Tensor:
        """Project the views to within epsilon of the ``clean`` views, and clamp them to [0, 1]."""


class LinfBound(Bound):
    """No element changes by more than epsilon."""

    def direction(self, gradients: Tensor) -> Tensor:
        return gradients.sign()

    def project(self, views: Tensor, clean: Tensor) -> Tensor:
        return views.clamp(clean - self.epsilon, clean + self.epsilon).clamp(0, 1)


class L2Bound(Bound):
    """The root mean square of the changes, over all elements of a view, is at most epsilon."""

    def direction(self, gradients: Tensor) -> Tensor:
        # Divide the gradients by their largest element first, because the squares of small values would underflow.
        smallest = torch.finfo(gradients.dtype).tiny
        scaled = gradients / gradients.abs().amax(dim=_VIEW, keepdim=True).clamp(min=smallest)
        return scaled / _root_mean_square(scaled).clamp(min=smallest)

    def project(self, views: Tensor, clean: Tensor) -> Tensor:
        change = views - clean
        excess = (_root_mean_square(change) / self.epsilon).clamp(min=1)
        return (clean + change / excess).clamp(0, 1)


BOUNDS: dict[Norm, type[Bound]] = {"linf": LinfBound, "l2": L2Bound}


def _root_mean_square(changes: Tensor) -> Tensor:
    """Return the root mean square of each view, N×2×1×1×1."""
    return changes.square().mean(dim=_VIEW, keepdim=True).sqrt()
