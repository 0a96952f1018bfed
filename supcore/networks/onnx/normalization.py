"""Infer an ONNX file's expected input range from the normalization at the start of its graph, if there is one.

Testing on real images is unreliable: some networks predict almost the same for any range, and weak networks can even
improve with a wrong range. A graph that starts with ``x / 255``, or subtracts ImageNet's mean, reveals its input range.
"""

from collections import Counter, defaultdict
from collections.abc import Iterator
from itertools import product
from typing import Any

import numpy as np
import onnx
from numpy.typing import NDArray
from onnx import numpy_helper

from supcore.networks.autodetect.conventions import RANGES
from supcore.networks.options import OnnxValues

Numbers = NDArray[np.float64]

_ARITHMETIC = {"Add": np.add, "Sub": np.subtract, "Mul": np.multiply, "Div": np.divide}
# These operators change neither the values of their first input nor its color channel order.
_NEUTRAL = ("Identity", "Cast", "Reshape", "Unsqueeze", "Transpose", "Pad", "Concat", "Split", "Slice")
_TOLERANCE = 0.005  # relative to the width of a range; constants may be rounded to float16


def stated_conventions(graph: onnx.GraphProto, name: str) -> dict[str, Any]:
    """Infer the options ``values`` and ``bgr`` if the graph maps its input ``name`` from one known range to another."""
    steps = list(_first_steps(graph, name))
    fits: Counter[tuple[OnnxValues, bool]] = Counter()  # per (range, order): steps that yield another known range
    for values, bgr in product(RANGES, (False, True)):
        order = slice(None, None, -1 if bgr else 1)
        ends = _ends(values)[:, order]
        for operation, constant in steps:
            with np.errstate(all="ignore"):
                ends = operation(ends, constant)
            if any(other != values and _are_alike(ends[:, order], _ends(other)) for other in RANGES):
                fits[values, bgr] += 1
    if len({values for values, _ in fits}) != 1:
        return {}

    # Per-channel constants fit only one channel order (RGB or BGR).
    (values, bgr), count = fits.most_common(1)[0]
    return {"values": values} if fits[values, not bgr] == count else {"values": values, "bgr": bgr}


def _ends(values: OnnxValues) -> Numbers:
    """Return the values of black and white in an input range, as a 2×3 array with RGB columns."""
    mean, deviation = RANGES[values]
    return (np.array([[0.0], [1.0]]) - mean) / deviation


def _are_alike(ends: Numbers, expected: Numbers) -> bool:
    return bool((np.abs(ends - expected) <= _TOLERANCE * (expected[1] - expected[0])).all())


def _first_steps(graph: onnx.GraphProto, name: str) -> Iterator[tuple[np.ufunc, Numbers]]:
    """Yield the arithmetic operations with constants that are applied to an input, up to the first other operator."""
    constants = _small_constants(graph)
    readers = defaultdict(list)
    for node in graph.node:
        for source in node.input:
            if node.op_type != "Shape":
                readers[source].append(node)

    while readers[name] and all(_is_plain(node, name, constants) for node in readers[name]):
        node = readers.pop(name)[0]
        if node.op_type in _ARITHMETIC:
            (other,) = set(node.input) - {name}
            yield _ARITHMETIC[node.op_type], constants[other]
        name = node.output[0]


def _is_plain(node: onnx.NodeProto, name: str, constants: dict[str, Numbers]) -> bool:
    """Return whether a node forwards the tensor ``name``, either unchanged or after arithmetic with a constant."""
    if node.op_type in _ARITHMETIC:
        first, second = node.input
        is_commutative = node.op_type in ("Add", "Mul")
        return second in constants or (is_commutative and first in constants)
    if node.op_type == "Slice" and len(node.input) == 5:  # a negative step may reverse the channel order
        return node.input[4] in constants and bool((constants[node.input[4]] > 0).all())
    return node.op_type in _NEUTRAL and (node.op_type == "Concat" or node.input[0] == name)


def _small_constants(graph: onnx.GraphProto) -> dict[str, Numbers]:
    """Return the constants that have one or three elements, flattened and keyed by name."""
    tensors = {tensor.name: tensor for tensor in graph.initializer}
    for node in graph.node:
        if node.op_type == "Constant" and node.attribute[0].name == "value":
            tensors[node.output[0]] = node.attribute[0].t
        elif node.op_type in ("Identity", "Cast", "Reshape", "Unsqueeze") and node.input[0] in tensors:
            tensors[node.output[0]] = tensors[node.input[0]]

    constants = {}
    for name, tensor in tensors.items():
        is_numeric = tensor.data_type != onnx.TensorProto.STRING
        if is_numeric and not tensor.external_data and np.prod(tensor.dims) in (1, 3):
            constants[name] = numpy_helper.to_array(tensor).astype(np.float64).ravel()
    return constants
