"""Rewrite the traced graph of an ONNX file to use our compiled kernels."""

import math
from collections.abc import Sequence
from statistics import median
from typing import Any

import torch
from torch import Tensor, fx, nn

from supcore.networks.fast.compiled_convolution import Convolution2d, TransposedConvolution2d, compile_convolution
from supcore.networks.fast.convolution_3d import Convolution3d, TransposedConvolution3d, aten_convolution
from supcore.networks.fast.fusion import ELU, RELU, Activation, fused
from supcore.networks.onnx.fused_distances import fuse_distance, gather_whole_rows
from supcore.networks.onnx.graph_facts import calls, is_constant, note_facts, substitute

aten = torch.ops.aten
FEW_CHANNELS = 8  # up to this median channel count, a graph's convolutions are faster in channels-first layout
MOST_COPIES = 4  # up to this many copies, `repeat` has a faster backward pass if it is written as a concatenation
_CONVOLUTIONS = (aten.convolution.default, aten_convolution)
# Layer classes, keyed by the weight's number of dimensions and whether the convolution is transposed.
_LAYERS: dict[tuple[int, bool], Any] = {
    (4, False): Convolution2d,
    (4, True): TransposedConvolution2d,
    (5, False): Convolution3d,
    (5, True): TransposedConvolution3d,
}


def rewrite(module: fx.GraphModule, inputs: Sequence[Tensor]) -> None:
    """Rewrite a graph in place to use our kernels. This changes memory layouts, so verify the results afterward."""
    graph = module.graph
    for node in graph.nodes:
        _without_side_effect(node)
    note_facts(module, inputs)
    channels = [node.meta["shape"][1] for node in graph.nodes if calls(node, *_CONVOLUTIONS)]
    has_few_channels = bool(channels) and median(channels) <= FEW_CHANNELS

    # Fuse the distance volumes before other operators are replaced, because their pattern uses the exported operators.
    steps = [_simplify, gather_whole_rows, fuse_distance, _replace_slow_operator]
    steps.append(lambda node: _fuse_convolution(node, has_few_channels))
    for step in steps:
        for node in list(graph.nodes):
            if node.users and not is_constant(node):
                step(node)
        graph.eliminate_dead_code()
    _store_constants(module)
    module.recompile()


def _without_side_effect(node: Any) -> None:
    """Make an in-place operator such as ``relu_`` out-of-place. This is safe: later nodes already use its output."""
    schema = getattr(node.target, "_schema", None)
    if schema is not None and schema.is_mutable and node.users:
        operator = getattr(aten, schema.name.removeprefix("aten::").removesuffix("_"))
        node.target = getattr(operator, schema.overload_name or "default")


def _simplify(node: Any) -> None:
    if calls(node, aten.view.default, aten._unsafe_view.default):
        node.target = aten.reshape.default  # unlike `view`, `reshape` accepts any memory layout
    elif calls(node, aten.alias.default):
        node.replace_all_uses_with(node.args[0])
    elif calls(node, aten.amin.default, aten.amax.default) and node.args[1:] == ([0],):
        stacked = node.args[0]  # onnx2pytorch computes an elementwise min or max by stacking two tensors
        if calls(stacked, aten.stack.default) and len(stacked.args) == 1 and len(stacked.args[0]) == 2:
            substitute(node, torch.minimum if node.target is aten.amin.default else torch.maximum, *stacked.args[0])


def _replace_slow_operator(node: Any) -> None:
    """Speed up ``repeat`` and ``remainder``, which exporters use for nearest upsampling and negative indices."""
    if calls(node, aten.repeat.default):
        values, factors = node.args
        if len(factors) == len(values.meta["shape"]) and 1 < math.prod(factors) <= MOST_COPIES:
            substitute(node, _repeated, values, factors)
    elif calls(node, aten.remainder.Scalar) and node.meta["dtype"] == torch.int64 and math.prod(node.meta["shape"]):
        substitute(node, _wrapped, *node.args)


def _repeated(values: Tensor, factors: Sequence[int]) -> Tensor:
    """Compute ``values.repeat(factors)`` by concatenation, whose backward pass adds whole slices and is faster."""
    for axis, factor in enumerate(factors):
        if factor > 1:
            values = torch.cat([values] * factor, dim=axis)
    return values


def _wrapped(indices: Tensor, length: int) -> Tensor:
    """Return ``indices % length``, skipping the division if all indices are already in range."""
    lowest, highest = indices.aminmax()
    return indices if lowest >= 0 and highest < length else indices % length


def _fuse_convolution(node: Any, has_few_channels: bool) -> None:
    """Fuse a convolution with the residual addition and activation that follow it, if nothing else uses its output."""
    layer = _layer(node) if calls(node, *_CONVOLUTIONS) else None
    if layer is None:
        return
    compile_convolution(layer, has_few_channels=has_few_channels)

    last, shortcut = node, None
    following = _only_user(last)
    if calls(following, aten.add.Tensor) and len(following.all_input_nodes) == 2:
        (other,) = set(following.all_input_nodes) - {node}
        if other.meta["shape"] == node.meta["shape"]:
            last, shortcut = following, other
    activation = _activation(_only_user(last))
    if activation is not None:
        last = _only_user(last)

    def convolve(input: Tensor, plus: Tensor | None) -> Tensor:
        return fused(layer, input, plus=plus, then=activation)

    substitute(last, convolve, node.args[0], shortcut)


def _layer(node: Any) -> nn.Module | None:
    """Build a layer from a convolution node, or return None if it is unsupported or its weights are not constant."""
    _, weight, bias, stride, padding, dilation, is_transposed, extra, groups = node.args
    layer_class = _LAYERS.get((len(node.meta["shape"]), is_transposed))
    if layer_class is None or not is_constant(weight) or not (bias is None or is_constant(bias)):
        return None
    settings = {"stride": stride, "padding": padding, "dilation": dilation, "groups": groups, "device": "meta"}
    if is_transposed:
        settings["output_padding"] = extra
    layer = layer_class(node.args[0].meta["shape"][1], node.meta["shape"][1], weight.meta["shape"][2:], **settings)
    layer.weight = nn.Parameter(weight.meta["value"], requires_grad=False)
    layer.bias = None if bias is None else nn.Parameter(bias.meta["value"], requires_grad=False)
    return layer


def _only_user(node: fx.Node) -> Any:
    return next(iter(node.users)) if len(node.users) == 1 else None


def _activation(node: Any) -> Activation | None:
    if calls(node, aten.leaky_relu.default):
        return Activation("leaky_relu", node.args[1] if len(node.args) > 1 else 0.01)
    if calls(node, aten.elu.default) and set(node.args[1:]) <= {1}:
        return ELU
    return RELU if calls(node, aten.relu.default) else None


def _store_constants(module: fx.GraphModule) -> None:
    """Store image-independent values as buffers, and free all other cached values."""
    graph = module.graph
    for node in list(graph.nodes):
        if node.op == "call_function" and is_constant(node) and not all(map(is_constant, node.users)):
            module.register_buffer(f"value_of_{node.name}", node.meta["value"])
            with graph.inserting_before(node):
                node.replace_all_uses_with(graph.get_attr(f"value_of_{node.name}"))
    for node in graph.nodes:
        node.meta.clear()
    graph.eliminate_dead_code()
    needed = {node.target for node in graph.nodes if node.op == "get_attr"}
    for name in module._buffers.keys() - needed:
        delattr(module, name)
