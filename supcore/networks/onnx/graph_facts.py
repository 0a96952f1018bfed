"""Helpers to annotate, inspect and replace the nodes of a traced FX graph."""

from collections.abc import Callable, Sequence
from typing import Any

import torch
from torch import Tensor, fx


def note_facts(module: fx.GraphModule, inputs: Sequence[Tensor]) -> None:
    """Run the graph once, and store ``shape``, ``dtype`` and, for constants, ``value`` in each node's ``meta``."""
    with torch.no_grad():
        _Observer(module).run(*inputs)


class _Observer(fx.Interpreter):
    def run_node(self, n: fx.Node) -> Any:
        result = super().run_node(n)
        if isinstance(result, Tensor):
            n.meta |= {"shape": tuple(result.shape), "dtype": result.dtype}
            if n.op != "placeholder" and all(map(is_constant, n.all_input_nodes)):
                n.meta["value"] = result
        return result


def is_constant(node: fx.Node) -> bool:
    """Return whether a node is a tensor that does not depend on the images."""
    return "value" in node.meta


def calls(node: Any, *functions: Any) -> bool:
    """Return whether ``node`` is a call to one of ``functions`` without keyword arguments such as ``alpha``."""
    return isinstance(node, fx.Node) and node.target in functions and not node.kwargs.keys() - {"memory_format"}


def added(before: fx.Node, function: Callable[..., Tensor], *arguments: Any) -> fx.Node:
    """Insert a call node ahead of ``before`` and return it. Its value is precomputed if its inputs are constant."""
    with before.graph.inserting_before(before):
        node = before.graph.call_function(function, arguments)
    if all(map(is_constant, node.all_input_nodes)):
        node.meta["value"] = function(*fx.node.map_arg(arguments, lambda argument: argument.meta["value"]))
    return node


def substitute(node: fx.Node, function: Callable[..., Tensor], *arguments: Any) -> None:
    """Replace all uses of a node with a call to an equivalent function."""
    new = added(node, function, *arguments)
    new.meta |= node.meta
    node.replace_all_uses_with(new)
