"""Replace ONNX operators that onnx2pytorch computes incorrectly, and identify any remaining faulty operator."""

import warnings
from collections.abc import Iterator, Mapping, Sequence
from itertools import cycle
from typing import Any

import numpy as np
import onnx
import torch
from onnx import helper, numpy_helper
from onnx2pytorch import ConvertModel

from supcore.errors import NoGradientError
from supcore.networks.onnx.load_check import new_session

# Resize variants that onnx2pytorch supports: (mode, coordinate transformation), plus the rounding mode for "nearest".
_KNOWN_RESIZES = {
    (b"linear", b"half_pixel"),
    (b"linear", b"pytorch_half_pixel"),
    (b"linear", b"align_corners"),
    (b"nearest", b"asymmetric", b"floor"),
}
# Attributes from newer opsets that onnx2pytorch rejects. They can be removed if they have these default values.
_UNKNOWN_DEFAULTS = {
    ("BatchNormalization", "training_mode"): 0,
    ("Cast", "round_mode"): b"up",
    ("CastLike", "round_mode"): b"up",
    ("SpaceToDepth", "mode"): b"DCR",
}
_MOST_DIFFERENCE = 1e-3  # tolerance, relative to the largest absolute value of an output


def replace_misread_operators(model: onnx.ModelProto) -> None:
    """Rewrite operators, in place, into forms that onnx2pytorch supports.

    The graph must have fixed input shapes, and its constants must already be folded.
    """
    graph = model.graph
    inferred = onnx.shape_inference.infer_shapes(model).graph
    shapes = {tensor.name: list(tensor.dims) for tensor in graph.initializer}
    constants = set(shapes)
    for value in (*inferred.input, *inferred.value_info, *inferred.output):
        shapes[value.name] = [side.dim_value for side in value.type.tensor_type.shape.dim]

    nodes: list[onnx.NodeProto] = []
    for node in graph.node:
        shape = shapes.get(node.input[0], []) if node.input else []
        for attribute in list(node.attribute):
            default = _UNKNOWN_DEFAULTS.get((node.op_type, attribute.name))
            if default is not None and helper.get_attribute_value(attribute) == default:
                node.attribute.remove(attribute)
            elif node.op_type in ("Gather", "GatherElements") and attribute.name == "axis" and attribute.i < 0:
                attribute.i += len(shape)

        # onnx2pytorch treats every constant MatMul operand as a 2-D linear weight, so hide it behind an Identity.
        if node.op_type == "MatMul" and node.input[1] in constants and len(shapes[node.input[1]]) != 2:
            nodes.append(helper.make_node("Identity", [node.input[1]], [f"{node.output[0]}_factor"]))
            node.input[1] = nodes[-1].output[0]

        if len(shape) > 2 and all(shape) and _needs_products(node, shape, shapes.get(node.output[0], [])):
            nodes += _by_products(model, node, shape)
        elif node.op_type == "MaxPool" and _needs_own_padding(node):
            nodes += _padded_before(model, node)
        else:
            nodes.append(node)
    copies = [onnx.NodeProto.FromString(node.SerializeToString()) for node in nodes]
    del graph.node[:]
    graph.node.extend(copies)


def _settings(node: onnx.NodeProto) -> dict[str, Any]:
    return {attribute.name: helper.get_attribute_value(attribute) for attribute in node.attribute}


def _needs_products(node: onnx.NodeProto, shape: list[int], new_shape: list[int]) -> bool:
    """Return whether a node is a Resize, AveragePool or Pad variant that must be rewritten as matrix products."""
    settings = _settings(node)
    if node.op_type == "AveragePool":
        return _is_padded_widely(node) or max(settings.get("dilations", [1])) > 1
    if node.op_type == "Pad":  # PyTorch cannot replicate-pad or reflect-pad the batch and channel axes
        return settings.get("mode", b"constant") != b"constant" and bool(new_shape) and new_shape[:2] != shape[:2]
    return node.op_type == "Resize" and _is_misread_resize(node, shape, new_shape)


def _is_padded_widely(node: onnx.NodeProto) -> bool:
    """Return whether a pooling node's padding exceeds half its window, which PyTorch rejects."""
    settings = _settings(node)
    return any(2 * pad > side for pad, side in zip(settings.get("pads", ()), cycle(settings["kernel_shape"])))


def _needs_own_padding(node: onnx.NodeProto) -> bool:
    """Return whether a MaxPool's padding must and can be moved into a separate Pad node.

    This is not possible if the node returns indices, which would shift, or uses ``ceil_mode``, which would add a
    window.
    """
    return _is_padded_widely(node) and len(node.output) == 1 and not _settings(node).get("ceil_mode")


def _padded_before(model: onnx.ModelProto, node: onnx.NodeProto) -> list[onnx.NodeProto]:
    """Split a MaxPool into a Pad with the lowest float32 value and a MaxPool without padding."""
    (attribute,) = [attribute for attribute in node.attribute if attribute.name == "pads"]
    begins, ends = np.split(np.array(attribute.ints), 2)
    pads, value = np.array([0, 0, *begins, 0, 0, *ends]), np.finfo(np.float32).min
    names = [f"{node.output[0]}_{part}" for part in ("pads", "value", "padded")]
    if max(opset.version for opset in model.opset_import if opset.domain in ("", "ai.onnx")) < 11:
        padding = helper.make_node("Pad", [node.input[0]], names[2:], pads=pads.tolist(), value=float(value))
    else:
        model.graph.initializer.extend(map(numpy_helper.from_array, (pads, np.array(value)), names[:2], strict=True))
        padding = helper.make_node("Pad", [node.input[0], *names[:2]], names[2:])
    node.attribute.remove(attribute)
    node.input[0] = names[2]
    return [padding, node]


def _is_misread_resize(node: onnx.NodeProto, shape: list[int], new_shape: list[int]) -> bool:
    settings = _settings(node)
    if "axes" in settings or settings.get("antialias"):
        return True
    # PyTorch cannot resize the batch or channel axis, and the coordinate modes differ for an output of length 1.
    if (new_shape and new_shape[:2] != shape[:2]) or 1 in new_shape[2:]:
        return True
    if len(node.input) == 2:  # opset 10, which has a different default coordinate mode
        return True
    kind = [settings.get("mode", b"nearest"), settings.get("coordinate_transformation_mode", b"half_pixel")]
    if kind[0] == b"nearest":
        kind.append(settings.get("nearest_mode", b"round_prefer_floor"))
    return tuple(kind) not in _KNOWN_RESIZES


def _by_products(model: onnx.ModelProto, node: onnx.NodeProto, shape: Sequence[int]) -> list[onnx.NodeProto]:
    """Express a Resize, AveragePool or Pad as one matrix product per axis, measuring the matrices with ONNX Runtime.

    Returns:
        The equivalent nodes, or the original node if its size inputs are not constant.
    """
    constants = {
        tensor.name: numpy_helper.to_array(tensor) for tensor in model.graph.initializer if tensor.name in node.input
    }
    if not all(name in constants for name in node.input[1:] if name):
        return [node]
    session = new_session(_alone(model, node, {node.input[0]: np.zeros(shape, np.float32)}, constants), 1)

    def resized(values: np.ndarray) -> np.ndarray:
        return np.asarray(session.run(None, {node.input[0]: np.ascontiguousarray(values, np.float32)})[0])

    of_zeros = resized(np.zeros(shape))
    # The first output value for an all-ones input. It is below 1 if average pooling includes the padding.
    corner = resized(np.ones(shape)).flat[0]
    if of_zeros.any() or not corner > 0:
        raise NoGradientError(
            f"it has the operator {node.op_type} with a region beyond the image; export it with a Pad"
        )
    first = next((axis for axis in (0, 1) if of_zeros.shape[axis] != shape[axis]), 2)  # first axis to transform
    maps = int(np.prod(shape[:first]))

    def matrix(axis: int) -> np.ndarray:
        """Measure the operator's old length × new length matrix for an axis. Each channel tests another unit input."""
        sides = [side if other < first or other == axis else 1 for other, side in enumerate(shape)]
        parts = []
        for start in range(0, shape[axis], maps):
            result = resized(np.broadcast_to(np.eye(maps, shape[axis], start).reshape(sides), shape))
            parts.append(np.moveaxis(result, axis, -1).reshape(maps, -1, result.shape[axis])[:, 0].copy())
        return np.concatenate(parts)[: shape[axis]]

    # Each step multiplies the last axis and rotates it to the front, so the axes end up in their original order.
    last = len(shape) - 1
    turn = [*range(first), last, *range(first, last)]
    nodes = []
    source = node.input[0]
    for axis in range(last, first - 1, -1):
        name = f"{node.output[0]}_axis{axis}"
        # Every measured matrix includes the factor `corner`. Divide it out of all but one, so that it applies once.
        factors = matrix(axis) if axis == last else matrix(axis) / corner
        model.graph.initializer.append(numpy_helper.from_array(factors, f"{name}_matrix"))
        nodes.append(helper.make_node("MatMul", [source, f"{name}_matrix"], [name]))
        source = node.output[0] if axis == first else f"{name}_turned"
        nodes.append(helper.make_node("Transpose", [name], [source], perm=turn))
    return nodes


def wrong_operator(model: onnx.ModelProto, inputs: Sequence[np.ndarray]) -> str:
    """Return the name and attributes of the first operator that fails or differs in onnx2pytorch, or an empty string.

    Each kind of node is tested once, in isolation, on the intermediate values that ONNX Runtime computes for
    ``inputs``.
    """
    constants = {tensor.name: numpy_helper.to_array(tensor) for tensor in model.graph.initializer}
    by_kind: dict[tuple[str, str, int], onnx.NodeProto] = {}
    for node in model.graph.node:
        by_kind.setdefault((node.op_type, str(node.attribute), len(node.input)), node)
    values = dict(zip((value.name for value in model.graph.input if value.name not in constants), inputs, strict=True))
    needed = {name for node in by_kind.values() for name in (*node.input, node.output[0])}
    values |= _values_at(model, needed - {"", *constants, *values}, values)

    for node in by_kind.values():
        fed = {name: values[name] for name in node.input if name in values}
        if not _gives(_alone(model, node, fed, constants), list(fed.values()), values[node.output[0]].astype(float)):
            return " ".join([node.op_type, *_attributes(node)])
    return ""


def _gives(file: bytes, inputs: Sequence[np.ndarray], expected: np.ndarray) -> bool:
    """Return whether onnx2pytorch reproduces ``expected`` as the first output of a serialized model."""
    try:
        with warnings.catch_warnings(action="ignore"), torch.no_grad():
            output = ConvertModel(onnx.load_from_string(file)).eval()(*map(torch.tensor, inputs))
        found = np.asarray(output[0] if isinstance(output, list) else output).astype(float)
    except Exception:  # onnx2pytorch's exceptions have no common base class
        return False
    tolerance = _MOST_DIFFERENCE * np.abs(np.nan_to_num(expected, posinf=0, neginf=0)).max(initial=0)
    return found.shape == expected.shape and np.allclose(found, expected, rtol=0, atol=tolerance, equal_nan=True)


def _values_at(model: onnx.ModelProto, names: set[str], inputs: Mapping[str, np.ndarray]) -> dict[str, np.ndarray]:
    """Compute the values of the named intermediate tensors with ONNX Runtime."""
    opened = onnx.ModelProto.FromString(model.SerializeToString())
    del opened.graph.output[:]
    opened.graph.output.extend(onnx.ValueInfoProto(name=name) for name in sorted(names))
    return dict(zip(sorted(names), new_session(opened.SerializeToString(), 1).run(None, inputs), strict=True))


def _alone(
    model: onnx.ModelProto, node: onnx.NodeProto, inputs: Mapping[str, np.ndarray], constants: Mapping[str, np.ndarray]
) -> bytes:
    """Serialize a model that contains only ``node``, with the shapes and dtypes of ``inputs``."""
    declared = []
    for name, value in inputs.items():
        declared.append(helper.make_tensor_value_info(name, helper.np_dtype_to_tensor_dtype(value.dtype), value.shape))
    stored = [numpy_helper.from_array(constants[name], name) for name in dict.fromkeys(node.input) if name in constants]
    graph = helper.make_graph(
        [node], "node", declared, [onnx.ValueInfoProto(name=name) for name in node.output], stored
    )
    single = helper.make_model(graph, opset_imports=model.opset_import, ir_version=model.ir_version)
    return bytes(single.SerializeToString())


def _attributes(node: onnx.NodeProto) -> Iterator[str]:
    """Yield the node's integer and string attributes as ``name=value``."""
    for attribute in node.attribute:
        value = helper.get_attribute_value(attribute)
        if isinstance(value, bytes | int):
            yield f"{attribute.name}={value.decode(errors='replace') if isinstance(value, bytes) else value}"
