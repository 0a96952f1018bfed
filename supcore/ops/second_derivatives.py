"""Second derivatives of fast operators, computed from their plain PyTorch equivalents.

PyTorch's ``once_differentiable`` is not a safe alternative: ``torch.autograd.grad`` silently omits the affected terms.
"""

from collections.abc import Callable

import torch
from torch import Tensor


def plain_gradients(plain: Callable[..., Tensor], grad: Tensor, *inputs: Tensor) -> tuple[Tensor, ...]:
    """Backpropagate ``grad`` through ``plain``, and return input gradients that are themselves differentiable.

    Use this in a backward pass that runs with gradients enabled, that is, with ``create_graph=True``.
    """
    pull_back = torch.func.vjp(plain, *inputs)[1]
    return tuple(pull_back(grad))
