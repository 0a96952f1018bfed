"""Auto-PGD (Croce and Hein, ICML 2020), which halves the step size of each sample when its loss stops improving."""

import math
from collections.abc import Callable

import torch
from torch import Tensor

MOMENTUM = 0.75
RISING_SHARE = 0.75

Losses = Callable[[Tensor], Tensor]
Gradients = Callable[[Tensor], tuple[Tensor, Tensor]]
Project = Callable[[Tensor], Tensor]
Direction = Callable[[Tensor], Tensor]
Progress = Callable[[int, Tensor], object]


def checkpoints(steps: int) -> list[int]:
    """Return the steps after which the step size is checked. The intervals shrink from 22 % to 6 % of ``steps``.

    Examples:
        >>> checkpoints(100)
        [22, 41, 57, 70, 80, 87, 93, 99]
    """
    # Use integer percentages, because floating-point rounding in 0.22 + 0.19 would delay a checkpoint by one step.
    previous = 0
    share = 22
    shares = []
    while share <= 100:
        shares.append(share)
        interval = max(share - previous - 3, 6)
        previous = share
        share += interval
    return [math.ceil(share * steps / 100) for share in shares]


def ascend(
    start: Tensor,
    steps: int,
    epsilon: float,
    gradients: Gradients,
    losses: Losses,
    project: Project,
    direction: Direction = torch.sign,
    progress: Progress = lambda step, points: None,
) -> Tensor:
    """Maximize the losses of N points with Auto-PGD, using a separate step size for each point.

    The initial step size is 2 epsilon. At a checkpoint, a point's step size is halved and the point is reset to its
    best iterate if fewer than 75 % of the steps since the last checkpoint increased its loss, or if neither its best
    loss nor its step size has changed since that checkpoint.

    Args:
        start: the N initial points, N×….
        steps: the number of gradient steps.
        epsilon: bound of the perturbation.
        gradients: returns the N losses and their gradients.
        losses: returns the N losses without gradients; used after the last step.
        project: projects points onto the allowed set.
        direction: converts gradients to step directions of unit norm; by default, their signs.
        progress: called after every step with the step number and the best iterate of each point so far.

    Returns:
        The iterate with the highest loss for each point, N×….
    """
    points = start
    previous_points = start
    length = torch.full((len(start),), 2 * epsilon, dtype=start.dtype, device=start.device)
    loss, gradient = gradients(points)

    # The best iterate of each point, to which the point may be reset.
    best_loss = loss
    best_points = points
    best_gradient = gradient

    # Statistics since the last checkpoint.
    last_checkpoint = 0
    rises = torch.zeros_like(loss)
    best_loss_then = best_loss
    was_halved = torch.zeros_like(loss, dtype=torch.bool)

    steps_to_check = set(checkpoints(steps))
    for step in range(1, steps + 1):
        # Step along the gradient, with momentum from the second step on.
        ahead = project(points + _each(length, points) * direction(gradient))
        momentum = MOMENTUM if step > 1 else 1.0
        moved = points + momentum * (ahead - points) + (1 - momentum) * (points - previous_points)
        previous_points = points
        points = project(moved)

        previous_loss = loss
        if step < steps:
            loss, gradient = gradients(points)
        else:
            loss = losses(points)  # no gradient is needed after the last step
        rises = rises + (loss > previous_loss)

        is_best = loss > best_loss
        best_loss = torch.where(is_best, loss, best_loss)
        best_points = torch.where(_each(is_best, points), points, best_points)
        best_gradient = torch.where(_each(is_best, gradient), gradient, best_gradient)
        progress(step, best_points)

        if step not in steps_to_check or step == steps:
            continue

        # At a checkpoint, halve the step size of points without progress, and reset them to their best iterate.
        rises_rarely = rises < RISING_SHARE * (step - last_checkpoint)
        is_stuck = ~was_halved & (best_loss == best_loss_then)
        halves = rises_rarely | is_stuck
        length = torch.where(halves, length / 2, length)
        loss = torch.where(halves, best_loss, loss)
        points = torch.where(_each(halves, points), best_points, points)
        gradient = torch.where(_each(halves, gradient), best_gradient, gradient)

        last_checkpoint = step
        rises = torch.zeros_like(rises)
        best_loss_then = best_loss
        was_halved = halves
    return best_points


def _each(values: Tensor, points: Tensor) -> Tensor:
    """Reshape N values so that they broadcast against ``points``."""
    ones = [1] * (points.dim() - 1)
    return values.view(-1, *ones)
