"""The shapes and derivatives of our compiled operators, which autograd and ``torch.compile`` need."""

from functools import partial
from typing import Any

import torch
from torch import Tensor


def register_derivatives(namespace: str) -> None:
    """Register shapes and derivatives of ``<namespace>::deform_conv2d`` and ``<namespace>::deform_conv2d_backward``."""
    forward = f"{namespace}::deform_conv2d"
    backward = f"{namespace}::deform_conv2d_backward"
    backward_operator = getattr(torch.ops, namespace).deform_conv2d_backward
    torch.library.register_fake(forward, _empty_output)
    torch.library.register_fake(backward, _empty_gradients)
    torch.library.register_autograd(forward, partial(_gradients, backward_operator), setup_context=_save)
    torch.library.register_autograd(backward, _refuse)


def _empty_output(input: Tensor, offset: Tensor, weight: Tensor, *_: Any) -> Tensor:
    """Return an uninitialized tensor with the shape, dtype and memory format of the operator's output."""
    shape = (input.shape[0], weight.shape[0], *offset.shape[-2:])
    return torch.empty(shape, dtype=input.dtype, device=input.device, memory_format=_memory_format(input))


def _empty_gradients(
    grad: Tensor, input: Tensor, offset: Tensor, weight: Tensor, *steps_and_mask: Any
) -> tuple[Tensor, ...]:
    """Return uninitialized gradients for the input, offsets, weight and mask. Unneeded gradients have size 0."""
    *_, mask, needs = steps_and_mask
    gradients = []
    for tensor, is_needed in zip((input, offset, weight, mask), needs, strict=True):
        if tensor is None:
            gradients.append(offset.new_empty(0))
        elif is_needed:
            gradients.append(tensor.new_empty(tensor.shape))
        else:
            gradients.append(tensor.new_empty(0))
    if needs[0]:
        gradients[0] = gradients[0].contiguous(memory_format=_memory_format(input))
    return tuple(gradients)


def _memory_format(input: Tensor) -> torch.memory_format:
    """Return the format of the output and input gradient: channels-last for such inputs, otherwise contiguous."""
    if input.is_contiguous():
        return torch.contiguous_format
    if input.is_contiguous(memory_format=torch.channels_last):
        return torch.channels_last
    return torch.contiguous_format


def _save(ctx: Any, inputs: tuple[Any, ...], output: Tensor) -> None:
    """Save the tensors for the backward pass, and the stride, padding and dilation as ``ctx.steps``."""
    input, offset, weight, _, *steps, mask = inputs
    ctx.steps = steps
    ctx.save_for_backward(input, offset, weight, mask)


def _gradients(backward_operator: Any, ctx: Any, grad: Tensor) -> tuple[Tensor | None, ...]:
    """Gradients of the forward operator's arguments, in their order; None where none is needed."""
    input, offset, weight, mask = ctx.saved_tensors
    needs_input, needs_offset, needs_weight, needs_bias, *_, needs_mask = ctx.needs_input_grad

    gradients: list[Tensor | None] = [None, None, None, None]
    needs = [needs_input, needs_offset, needs_weight, needs_mask]
    if any(needs):
        computed = backward_operator(grad, input, offset, weight, *ctx.steps, mask, needs)
        gradients = [gradient if is_needed else None for gradient, is_needed in zip(computed, needs, strict=True)]
    grad_input, grad_offset, grad_weight, grad_mask = gradients
    grad_bias = grad.sum((0, 2, 3)) if needs_bias else None
    return grad_input, grad_offset, grad_weight, grad_bias, None, None, None, grad_mask


def _refuse(ctx: Any, *grads: Tensor) -> None:
    raise RuntimeError("deform_conv2d: second derivatives are not implemented; differentiate once only")
