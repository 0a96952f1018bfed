"""SOAP (Vyas et al., 2024): Adam in the eigenbasis of each layer's gradients, for runs of few steps.

The package ``pytorch-optimizer`` has this optimizer, but cannot be imported next to a broken ``transformers``.
"""

import math
from typing import Any

import torch
from torch import Tensor

# Each axis of a weight tensor has a square basis, unless it is longer than this limit. Short axes are merged up to this
# length, because each axis costs a pass over the tensor.
LONGEST_AXIS = 128
MEAN_DECAY = 0.9  # of the moving average of the gradients
SQUARE_DECAY = 0.99  # of the moving averages of their squares and covariances
STEPS_PER_BASIS = 10


class Soap(torch.optim.Optimizer):
    """SOAP without weight decay. Its first step only computes the bases, and changes no weight.

    The state of a weight has Adam's two moments, and for each axis the covariance ``GG`` of the gradients and its
    eigenvectors ``Q``. Both are empty lists for an axis without a basis. Checkpoints store these names.
    """

    def __init__(self, groups: list[dict[str, Any]], lr: float) -> None:
        super().__init__(groups, {"lr": lr})

    @torch.no_grad()
    def step(self) -> None:  # type: ignore[override]
        """Update the weights that have a gradient."""
        for group in self.param_groups:
            number = group.get("step", 0)
            group["step"] = number + 1
            for weight in group["params"]:
                if weight.grad is None:
                    continue
                state = self.state[weight]
                gradient = weight.grad if weight.ndim == 1 else weight.grad.reshape(_merged_shape(weight))
                if not state:
                    _begin(state, weight, gradient)
                if number > 0:
                    correction = math.sqrt(1 - SQUARE_DECAY**number) / (1 - MEAN_DECAY**number)
                    weight.add_(_direction(state, gradient), alpha=-group["lr"] * correction)
                    _add_covariances(state, gradient)
                    if number % STEPS_PER_BASIS == 0:
                        _refine_bases(state, gradient.shape)


def _merged_shape(weight: Tensor) -> list[int]:
    shape = [1]
    for length in weight.shape:
        if shape[-1] * length <= LONGEST_AXIS:
            shape[-1] *= length
        else:
            shape.append(length)
    return shape


def _begin(state: dict[str, Any], weight: Tensor, gradient: Tensor) -> None:
    """Fill the state of a weight from its first gradient. Vectors, such as biases, get no basis."""
    state.update(exp_avg=torch.zeros_like(weight), exp_avg_sq=torch.zeros_like(weight), GG=[], Q=[])
    for length in gradient.shape:
        state["GG"].append(gradient.new_zeros(length, length) if weight.ndim != 1 and length <= LONGEST_AXIS else [])
    _add_covariances(state, gradient)
    for covariance in state["GG"]:
        state["Q"].append(_eigenvectors(covariance) if len(covariance) else [])


def _eigenvectors(covariance: Tensor) -> Tensor:
    """Return the eigenvectors as columns, by falling eigenvalue."""
    covariance = covariance + 1e-30 * torch.eye(len(covariance)).to(covariance)
    try:
        vectors: Tensor = torch.linalg.eigh(covariance).eigenvectors
    except RuntimeError:  # no convergence, or no kernel for this data type
        vectors = torch.linalg.eigh(covariance.double()).eigenvectors.to(covariance)
    return vectors.flip(1).contiguous()  # as after resuming, since rounding in products depends on the memory layout


def _direction(state: dict[str, Any], gradient: Tensor) -> Tensor:
    """Update Adam's moments, and return its direction in the shape of the weight. The squares are in the bases."""
    mean, squares, bases = state["exp_avg"], state["exp_avg_sq"], state["Q"]
    mean.lerp_(gradient.reshape_as(mean), 1 - MEAN_DECAY)
    squares.lerp_(_rotated(gradient, bases).reshape_as(mean).square(), 1 - SQUARE_DECAY)
    normalized = _rotated(mean.reshape_as(gradient), bases) / (squares.sqrt() + 1e-8).reshape_as(gradient)
    return _rotated(normalized, bases, back=True).reshape_as(mean)


def _rotated(values: Tensor, bases: list[Any], back: bool = False) -> Tensor:
    """Express a tensor in the bases, or undo that. Each pass moves the first axis to the end."""
    for basis in bases:
        values = torch.tensordot(values, basis, ([0], [int(back)])) if len(basis) else values.movedim(0, -1)
    return values


def _add_covariances(state: dict[str, Any], gradient: Tensor) -> None:
    for axis, covariance in enumerate(state["GG"]):
        if len(covariance):
            others = [other for other in range(gradient.ndim) if other != axis]
            covariance.lerp_(torch.tensordot(gradient, gradient, (others, others)).to(covariance), 1 - SQUARE_DECAY)


def _refine_bases(state: dict[str, Any], shape: torch.Size) -> None:
    """Take one step of power iteration. The squares follow the new order of the eigenvalues."""
    squares = state["exp_avg_sq"].reshape(shape)
    for axis, (covariance, basis) in enumerate(zip(state["GG"], state["Q"], strict=True)):
        if len(covariance):
            iterated = covariance @ basis
            order = (basis * iterated).sum(0).argsort(descending=True)
            squares = squares.index_select(axis, order)
            state["Q"][axis] = torch.linalg.qr(iterated[:, order].float()).Q.to(basis).contiguous()
    state["exp_avg_sq"] = squares.reshape_as(state["exp_avg"])
