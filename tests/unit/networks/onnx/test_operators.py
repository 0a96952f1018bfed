"""ONNX's own test cases of the operators that we convert or rewrite: each is right with its gradient, or is refused."""

import warnings
from functools import cache
from importlib import import_module
from types import SimpleNamespace

import numpy as np
import onnx
import pytest
import torch
from onnx import numpy_helper
from onnx.backend.test.case import node as node_cases

from supcore.networks.onnx.gradients import TorchGraph, blamed_operator
from supcore.networks.onnx.load_check import new_session

# By the modules that have their cases.
OPERATORS = [
    "abs", "add", "cast", "clip", "concat", "conv", "convtranspose", "elu", "gather",
    "gatherelements", "identity", "leakyrelu", "matmul", "max", "min", "mod", "quantizelinear",
    "reducel1", "reducesum", "relu", "reshape", "resize", "sub", "tile", "transpose", "batch_normalization",
    "instance_normalization",
]  # fmt: skip


@cache
def cases(operator):
    """Importing a module makes its cases. Making those of all operators takes a minute."""
    known = len(node_cases._NodeTestCases)
    with warnings.catch_warnings(action="ignore"):
        import_module(f"{node_cases.__name__}.{operator}")
    return [case for case in node_cases._NodeTestCases[known:] if "expanded" not in case.name]


def as_network(case):
    """The case with one input of floats, and all others stored, as in a network; None if no gradient can pass it."""
    ((inputs, _),) = case.data_sets
    inputs = [numpy_helper.to_array(value) if isinstance(value, onnx.TensorProto) else value for value in inputs]
    model = onnx.ModelProto.FromString(case.model.SerializeToString())
    graph = model.graph
    if getattr(inputs[0], "dtype", None) != np.float32 or not inputs[0].size:
        return None
    for declared, value in zip(graph.input[1:], inputs[1:], strict=True):
        graph.initializer.append(numpy_helper.from_array(np.asarray(value), declared.name))
    del graph.input[1:]
    (node,) = graph.node
    if node.op_type == "QuantizeLinear":  # which a network undoes at once
        attributes = {each.name: each.i for each in node.attribute if each.name in ("axis", "block_size")}
        graph.node.append(
            onnx.helper.make_node("DequantizeLinear", [*node.output, *node.input[1:]], ["z"], **attributes)
        )
        graph.output[0].CopyFrom(onnx.helper.make_tensor_value_info("z", onnx.TensorProto.FLOAT, None))
    # The cases ask for the newest versions, which ONNX Runtime does not know yet.
    model.ir_version = min(model.ir_version, 10)
    model.opset_import[0].version = min(model.opset_import[0].version, 21)
    return model, np.nan_to_num(inputs[0], posinf=9, neginf=-9)


def outcome(model, values, path, by_kernels):
    name = model.graph.input[0].name
    operator = model.graph.node[0].op_type
    try:
        session = new_session(model.SerializeToString(), 1)
        expected = session.run(None, {name: values})[0].astype(float)
    except Exception:
        return "refused by ONNX Runtime"
    onnx.save(model, path)
    file = SimpleNamespace(path=path, inputs=[SimpleNamespace(name=name, kind="float32")])
    try:
        graph = TorchGraph(file, [values.shape], by_kernels=by_kernels)
        found = graph([torch.tensor(values)])[0].numpy()
    except Exception as error:
        is_named = operator in f"{error} {blamed_operator(file, [torch.tensor(values)])}"
        return "refused" if is_named else f"WRONG: fails without its name, {error}"

    # Rounding is left out on purpose, so that there is a gradient.
    rounds = operator in ("QuantizeLinear", "Cast")
    rounding = numpy_helper.to_array(model.graph.initializer[0]).max() / 2 if operator == "QuantizeLinear" else 0
    if found.shape != expected.shape or not np.allclose(found, expected, 1e-3, 1e-4 + rounding, equal_nan=True):
        return "WRONG: values"

    # The gradient against finite differences, beside the kinks of the cases, and where float32 resolves a step.
    draw = np.random.default_rng(0)
    point = (values.clip(-600, 600) + draw.uniform(0.1, 0.2, values.shape)).astype(np.float32)
    weights = draw.normal(size=expected.shape)
    tensor = torch.tensor(point, requires_grad=True)
    (gradient,) = torch.autograd.grad((graph([tensor])[0] * torch.tensor(weights)).sum(), tensor)
    step = (2e-3 * np.where(gradient.numpy() < 0, -1, 1)).astype(np.float32)

    def run(at):
        at = np.asarray(at)
        return graph([torch.tensor(at)])[0].numpy() if rounds else session.run(None, {name: at})[0]

    slope = np.nansum((run(point + step).astype(float) - run(point - step)) * weights) / 4e-3
    return "right" if slope == pytest.approx(float(gradient.abs().nansum()), rel=0.03, abs=0.01) else "WRONG: gradient"


@pytest.mark.promise
@pytest.mark.parametrize("operator", OPERATORS)
def test_each_form_is_right_or_refused_by_name(operator, tmp_path):
    outcomes = {}
    for case in cases(operator):
        network = as_network(case)
        for by_kernels in (False, True) if network else ():
            outcomes[case.name, by_kernels] = outcome(*network, tmp_path / "case.onnx", by_kernels)
    assert {"right", "refused"} & set(outcomes.values())
    assert {name: text for name, text in outcomes.items() if text.startswith("WRONG")} == {}


WIDE = {"kernel_shape": [3, 3], "pads": [2, 0, 1, 2], "strides": [1, 2]}


@pytest.mark.parametrize(
    ("operator", "opset", "attributes"),
    [
        ("AveragePool", 13, WIDE | {"count_include_pad": 1}),
        ("AveragePool", 19, {"kernel_shape": [2, 2], "dilations": [2, 3], "ceil_mode": 1, "strides": [2, 2]}),
        ("MaxPool", 10, WIDE),
        ("MaxPool", 13, WIDE),
        ("Pad", 10, {"mode": "reflect", "pads": [0, 1, 0, 2, 0, 2, 1, 0]}),
    ],
)
def test_forms_that_pytorch_lacks_are_right(operator, opset, attributes, tmp_path):
    values = np.random.default_rng(0).permutation(168).reshape(1, 3, 7, 8).astype(np.float32) - 200
    image = onnx.helper.make_tensor_value_info("x", onnx.TensorProto.FLOAT, values.shape)
    node = onnx.helper.make_node(operator, ["x"], ["y"], **attributes)
    graph = onnx.helper.make_graph([node], "form", [image], [onnx.ValueInfoProto(name="y")])
    model = onnx.helper.make_model(graph, opset_imports=[onnx.helper.make_opsetid("", opset)], ir_version=10)
    assert outcome(model, values, tmp_path / "form.onnx", by_kernels=False) == "right"
