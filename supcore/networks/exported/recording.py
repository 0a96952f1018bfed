"""Record the operators that a function runs, to repeat them without the Python around them.

onnx2pytorch interprets its graph at every call, which takes a fifth of a step and lets no other thread run. PyTorch's
own tracers do not fit: `make_fx` takes more than ten seconds for HITNet, and `jit.trace` is deprecated.
"""

import operator
from collections.abc import Callable, Sequence
from typing import Any

import torch
from torch import Tensor, fx, nn
from torch.utils._python_dispatch import TorchDispatchMode

from supcore.networks.fast.convolution_3d import aten_convolution


def recorded(function: Callable[..., Sequence[Tensor]], inputs: Sequence[Tensor]) -> fx.GraphModule:
    """What a function does with tensors of these shapes and types, as a module that threads can share.

    Wherever the function looks at the values of a tensor, the module repeats the choice that it made for these inputs.
    So compare the two on others.
    """
    recorder = _Recorder(inputs)
    with torch.no_grad(), recorder:
        outputs = function(*inputs)
    recorder.graph.output([recorder.argument(output) for output in outputs])
    recorder.graph.eliminate_dead_code()
    return fx.GraphModule(recorder.constants, recorder.graph)


class _Recorder(TorchDispatchMode):
    """Adds a node to ``graph`` for every operator. Tensors that none has made are buffers of ``constants``."""

    def __init__(self, inputs: Sequence[Tensor]) -> None:
        super().__init__()
        self.graph = fx.Graph()
        self.constants = nn.Module()
        # Tensors are hashed by their identity.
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
        """The node of a tensor; any other value as it is."""
        if not isinstance(value, Tensor):
            return value
        if value not in self.nodes:
            name = f"constant_{len(self.nodes)}"
            self.constants.register_buffer(name, value)
            self.nodes[value] = self.graph.create_node("get_attr", name)
        return self.nodes[value]


def _substitute(function: Any, args: Sequence[Any]) -> Any:
    """What repeats an operator best: mostly itself."""
    # Later views need the recorded layout in memory, which all kernels give only to a contiguous volume.
    if function is torch.ops.aten.convolution.default and args[0].dim() == 5 and args[0].is_contiguous():
        return aten_convolution
    if function is torch.ops.aten.native_batch_norm.default and args[5]:
        return _instance_norm
    return function


def _instance_norm(features: Tensor, weight: Tensor | None, bias: Tensor | None, *settings: Any) -> tuple[Tensor]:
    """A batch norm by the statistics of its input, as which PyTorch computes an instance norm.

    The backward pass of PyTorch's operator is wrong if the features and their gradient have different orders in memory.
    """
    axes = (0, *range(2, features.dim()))
    per_channel = (1, -1, *[1] * (features.dim() - 2))
    centered = features - features.mean(axes, keepdim=True)
    factor = torch.rsqrt((centered * centered).mean(axes, keepdim=True) + settings[-1])
    if weight is not None:
        factor = factor * weight.reshape(per_channel)
    return (centered * factor if bias is None else centered * factor + bias.reshape(per_channel),)
