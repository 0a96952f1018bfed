"""Compute gradients with respect to images through third-party code."""

from collections.abc import Sequence
from typing import Any

import torch
from torch import Tensor, nn


def image_gradients(loss: Tensor, images: Sequence[Tensor], network: nn.Module) -> list[Tensor | None]:
    """Compute the gradients of ``loss`` with respect to ``images``; None for an image that the loss does not use.

    Unlike ``torch.autograd.grad``, this function supports PyTorch's reentrant ``checkpoint``, which requires a backward
    pass to all leaf tensors. The ``grad`` attributes of the network's parameters are preserved.

    Args:
        loss: a scalar.
        images: leaf tensors of the loss's autograd graph.
        network: the network that computed the loss.
    """
    is_reentrant = any(node.name() == "CheckpointFunctionBackward" for node in operations(loss))
    leaves = [*images, *network.parameters()] if is_reentrant else list(images)
    before = [leaf.grad for leaf in leaves]
    try:
        for leaf in leaves:
            leaf.grad = None
        torch.autograd.backward(loss, inputs=None if is_reentrant else leaves)
        return [image.grad for image in images]
    finally:
        for leaf, gradient in zip(leaves, before, strict=True):
            leaf.grad = gradient


def operations(output: Tensor) -> set[Any]:
    """Return all nodes of a tensor's autograd graph; an empty set if the tensor has no ``grad_fn``."""
    nodes = set()
    pending: list[Any] = [output.grad_fn]
    while pending:
        node = pending.pop()
        if node is not None and node not in nodes:
            nodes.add(node)
            pending += [earlier for earlier, _ in node.next_functions]
    return nodes
