"""Trace the operators that a function runs, so that they can be replayed without the surrounding Python code.

onnx2pytorch interprets its graph on every call, which takes a fifth of an attack step and blocks other threads.
PyTorch's tracers are unsuitable: `make_fx` takes more than ten seconds for HITNet, and `jit.trace` is deprecated.
"""

import operator
from collections.abc import Callable, Sequence
from typing import Any

import torch
from torch import Tensor, fx, nn
from torch.utils._python_dispatch import TorchDispatchMode

from supcore.networks.fast.convolution_3d import aten_convolution


def recorded(function: Callable[..., Sequence[Tensor]], inputs: Sequence[Tensor]) -> fx.GraphModule:
    """Trace a function for the shapes and dtypes of ``inputs``, and return a thread-safe module.

    Data-dependent control flow is fixed to the path taken for ``inputs``, so verify the module on other inputs.
    """
    recorder = _Recorder(inputs)
    with torch.no_grad(), recorder:
        outputs = function(*inputs)
    recorder.graph.output([recorder.argument(output) for output in outputs])
    recorder.graph.eliminate_dead_code()
    return fx.GraphModule(recorder.constants, recorder.graph)


class _Recorder(TorchDispatchMode):
    """Adds a node to ``graph`` for every operator call. Tensors that no operator produced become ``constants``."""

    def __init__(self, inputs: Sequence[Tensor]) -> None:
        super().__init__()
        self.graph = fx.Graph()
        self.constants = nn.Module()
        # Maps each tensor to its graph node. Tensors are hashed by identity, not by value.
        self.nodes = {tensor: self.graph.placeholder(f"input_{number}") for number, tensor in enumerate(inputs)}

    def __torch_dispatch__(self, function: Any, types: Any, args: Any = (), kwargs: Any = None) -> Any:
        result = function(*args, **kwargs or {})
        if not isinstance(result, Tensor | list | tuple):
            return result

        arguments: Any = fx.node.map_aggregate((args, kwargs or {}), self.argument)
        node = self.graph.call_function(_substitute(function, args), *arguments)
        if isinstance(result, Tensor):
            self.nodes[result] = node
            return result
        for number, part in enumerate(result):
            self.nodes[part] = self.graph.call_function(operator.getitem, (node, number))
        return result

    def argument(self, value: Any) -> Any:
        """Return the graph node for a tensor. Other values are returned unchanged."""
        if not isinstance(value, Tensor):
            return value
        if value not in self.nodes:
            name = f"constant_{len(self.nodes)}"
            self.constants.register_buffer(name, value)
            self.nodes[value] = self.graph.create_node("get_attr", name)
        return self.nodes[value]


def _substitute(function: Any, args: Sequence[Any]) -> Any:
    """Return the function to call when an operator is replayed: usually the operator itself."""
    # Later views need the traced memory layout, and the kernels agree on the output layout only for contiguous inputs.
    if function is torch.ops.aten.convolution.default and args[0].dim() == 5 and args[0].is_contiguous():
        return aten_convolution
    if function is torch.ops.aten.native_batch_norm.default and args[5]:
        return _instance_norm
    return function


def _instance_norm(features: Tensor, weight: Tensor | None, bias: Tensor | None, *settings: Any) -> tuple[Tensor]:
    """Apply batch norm with the input's own statistics, which is how PyTorch implements instance norm.

    The backward pass of PyTorch's operator is wrong if the features and their gradient have different memory layouts.
    """
    axes = (0, *range(2, features.dim()))
    per_channel = (1, -1, *[1] * (features.dim() - 2))
    centered = features - features.mean(axes, keepdim=True)
    factor = torch.rsqrt((centered * centered).mean(axes, keepdim=True) + settings[-1])
    if weight is not None:
        factor = factor * weight.reshape(per_channel)
    return (centered * factor if bias is None else centered * factor + bias.reshape(per_channel),)
