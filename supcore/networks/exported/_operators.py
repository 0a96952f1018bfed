"""Operators of ONNX that onnx2pytorch computes wrongly: equal ones that it gets right, and the name of any other."""

import warnings
from collections.abc import Iterator, Mapping, Sequence

import numpy as np
import onnx
import torch
from onnx import helper, numpy_helper
from onnx2pytorch import ConvertModel

from supcore.errors import NoGradientError
from supcore.networks.exported.trial import new_session

# The kinds of Resize that it knows, by mode and coordinates, and for nearest neighbors by their rounding.
_KNOWN_RESIZES = {
    (b"linear", b"half_pixel"),
    (b"linear", b"pytorch_half_pixel"),
    (b"linear", b"align_corners"),
    (b"nearest", b"asymmetric", b"floor"),
}
_MOST_DIFFERENCE = 1e-3  # of the largest value of an output


def replace_misread_operators(model: onnx.ModelProto) -> None:
    """Count the axis of each Gather from the first, and write other kinds of Resize as products; in place.

    The inputs of the graph have fixed shapes, and what is constant has been computed.
    """
    graph = model.graph
    if not any(node.op_type == "Resize" or _is_misread(node) for node in graph.node):
        return
    inferred = onnx.shape_inference.infer_shapes(model).graph
    shapes = {tensor.name: list(tensor.dims) for tensor in graph.initializer}
    for value in (*inferred.input, *inferred.value_info, *inferred.output):
        shapes[value.name] = [side.dim_value for side in value.type.tensor_type.shape.dim]

    nodes: list[onnx.NodeProto] = []
    for node in graph.node:
        # The kinds of coordinates disagree on where a single row or column lies.
        shrinks_to_one = node.op_type == "Resize" and 1 in shapes.get(node.output[0], [])[2:]
        shape = shapes.get(node.input[0], []) if _is_misread(node) or shrinks_to_one else []
        if shape and node.op_type != "Resize":
            next(attribute for attribute in node.attribute if attribute.name == "axis").i += len(shape)
        is_resized_image = node.op_type == "Resize" and len(shape) == 4 and all(shape)
        nodes += _resize_by_products(model, node, shape) if is_resized_image else [node]
    copies = [onnx.NodeProto.FromString(node.SerializeToString()) for node in nodes]
    del graph.node[:]
    graph.node.extend(copies)


def _is_misread(node: onnx.NodeProto) -> bool:
    settings = {attribute.name: helper.get_attribute_value(attribute) for attribute in node.attribute}
    if node.op_type in ("Gather", "GatherElements"):
        return bool(settings.get("axis", 0) < 0)
    if node.op_type != "Resize":
        return False
    kind = [settings.get("mode", b"nearest"), settings.get("coordinate_transformation_mode", b"half_pixel")]
    if kind[0] == b"nearest":
        kind.append(settings.get("nearest_mode", b"round_prefer_floor"))
    return tuple(kind) not in _KNOWN_RESIZES or bool(settings.get("antialias"))


def _resize_by_products(model: onnx.ModelProto, node: onnx.NodeProto, shape: Sequence[int]) -> list[onnx.NodeProto]:
    """Every kind of Resize of N×C×H×W is a matrix for the columns and one for the rows. ONNX Runtime tells them.

    Returns:
        Nodes with the same result; the node itself if its sizes are computed, or if it changes other axes.
    """
    constants = {
        tensor.name: numpy_helper.to_array(tensor) for tensor in model.graph.initializer if tensor.name in node.input
    }
    if not all(name in constants for name in node.input[1:] if name):
        return [node]
    session = new_session(_alone(model, node, {node.input[0]: np.zeros(shape, np.float32)}, constants), 1)

    def resized(values: np.ndarray) -> np.ndarray:
        return np.asarray(session.run(None, {node.input[0]: np.ascontiguousarray(values, np.float32)})[0])

    *others, height, width = shape
    if list(resized(np.zeros(shape)).shape[:2]) != others:
        return [node]

    if resized(np.zeros(shape)).any() or not np.allclose(resized(np.ones(shape)), 1, atol=1e-3):
        raise NoGradientError("it has the operator Resize with a region beyond the image; export it with a padding")

    def matrix(axis: int) -> np.ndarray:
        """What becomes of each row or column, side × new side. Every map of a pass carries another one."""
        side, maps = shape[axis], int(np.prod(others))
        parts = []
        for start in range(0, side, maps):
            lines = np.eye(maps, side, start, np.float32).reshape(*others, *((side, 1) if axis == 2 else (1, side)))
            result = resized(np.broadcast_to(lines, (*others, height, width)))
            parts.append((result[..., 0] if axis == 2 else result[..., 0, :]).reshape(maps, -1))
        return np.concatenate(parts)[:side]

    name = node.output[0]
    model.graph.initializer.append(numpy_helper.from_array(matrix(2), f"{name}_rows"))
    model.graph.initializer.append(numpy_helper.from_array(matrix(3), f"{name}_columns"))
    return [
        helper.make_node("MatMul", [node.input[0], f"{name}_columns"], [f"{name}_wide"]),
        helper.make_node("Transpose", [f"{name}_wide"], [f"{name}_turned"], perm=[0, 1, 3, 2]),
        helper.make_node("MatMul", [f"{name}_turned", f"{name}_rows"], [f"{name}_tall"]),
        helper.make_node("Transpose", [f"{name}_tall"], [name], perm=[0, 1, 3, 2]),
    ]


def wrong_operator(model: onnx.ModelProto, inputs: Sequence[np.ndarray]) -> str:
    """The first operator that onnx2pytorch fails on or computes differently, with its attributes; or an empty text.

    Each kind of node is tried once, alone, on the values that ONNX Runtime has at its place for these inputs.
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
    """Whether the first output of a file has these values in onnx2pytorch."""
    try:
        with warnings.catch_warnings(action="ignore"), torch.no_grad():
            output = ConvertModel(onnx.load_from_string(file)).eval()(*map(torch.tensor, inputs))
        found = np.asarray(output[0] if isinstance(output, list) else output).astype(float)
    except Exception:  # those of the package have no class in common
        return False
    tolerance = _MOST_DIFFERENCE * np.abs(np.nan_to_num(expected, posinf=0, neginf=0)).max(initial=0)
    return found.shape == expected.shape and np.allclose(found, expected, rtol=0, atol=tolerance, equal_nan=True)


def _values_at(model: onnx.ModelProto, names: set[str], inputs: Mapping[str, np.ndarray]) -> dict[str, np.ndarray]:
    """The values of some tensors within a graph."""
    opened = onnx.ModelProto.FromString(model.SerializeToString())
    del opened.graph.output[:]
    opened.graph.output.extend(onnx.ValueInfoProto(name=name) for name in sorted(names))
    return dict(zip(sorted(names), new_session(opened.SerializeToString(), 1).run(None, inputs), strict=True))


def _alone(
    model: onnx.ModelProto, node: onnx.NodeProto, inputs: Mapping[str, np.ndarray], constants: Mapping[str, np.ndarray]
) -> bytes:
    """A file with one node of a model, for inputs like these."""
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
    """Its attributes that are one number or word, as ``name=value``."""
    for attribute in node.attribute:
        value = helper.get_attribute_value(attribute)
        if isinstance(value, bytes | int):
            yield f"{attribute.name}={value.decode(errors='replace') if isinstance(value, bytes) else value}"
