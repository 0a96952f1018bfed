"""Make the guard's decisions differentiable.

Every decision is a *margin*: a smooth value that is positive where the answer is yes. Attacks follow its gradient.
"""

from torch import Tensor

SOFTNESS = 0.15  # the change of a margin over which attacks see a decision change


def soft_step(margin: Tensor) -> Tensor:
    """Return a smooth form of ``margin > 0``, in (0, 1)."""
    # Without the limits, gradients become denormal numbers, which slow down a CPU's backward pass several times.
    return (margin / SOFTNESS).clamp(-12, 12).sigmoid()
