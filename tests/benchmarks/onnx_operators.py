"""How many of the onnx package's test cases for operators does our conversion to PyTorch get right?

    python -m tests.benchmarks.onnx_operators > reference_results/exports/operators.csv

A case applies if its inputs and outputs are plain tensors, its first input has floats, and ONNX Runtime passes it.
As in a network, that input varies, and the others are constants. Each case also runs in the older opsets to which onnx
can convert it. An operator that fails or differs costs a file its gradients, but never gives a wrong error.
"""

import warnings
from contextlib import suppress
from pathlib import Path
from tempfile import TemporaryDirectory
from types import SimpleNamespace

import numpy as np
import onnx
import pandas as pd
import torch
from onnx.backend.test.case.node import collect_testcases

from supcore.networks.onnx.gradients import TorchGraph
from supcore.networks.onnx.load_check import new_session

OPSETS = (11, 13, 17)  # which exporters often write


def is_plain(value):
    return isinstance(value, np.ndarray | np.generic) and value.size > 0 and value.dtype.char in "fbBhil?"


def agree(outputs, expected):
    for output, truth in zip(outputs, expected, strict=True):
        if output.shape != truth.shape or not np.allclose(output, truth, rtol=1e-3, atol=1e-5, equal_nan=True):
            return False
    return True


def versions_of(case):
    """The case's model with one input, once for each version of its operator that can be had."""
    model = onnx.ModelProto.FromString(case.model.SerializeToString())
    inputs, _ = case.data_sets[0]
    for value, array in zip(model.graph.input[1:], inputs[1:], strict=True):
        model.graph.initializer.append(onnx.numpy_helper.from_array(np.asarray(array), value.name))
    del model.graph.input[1:]
    model.ir_version = 10
    by_version = {}
    for opset in (model.opset_import[0].version, *OPSETS):
        with suppress(Exception):  # there is no such form
            version = onnx.defs.get_schema(model.graph.node[0].op_type, opset).since_version
            if version not in by_version:
                by_version[version] = onnx.version_converter.convert_version(model, opset) if by_version else model
    return by_version.values()


def outcome(model, first, expected, path):
    """``agree``, ``differ`` or ``fail``; None if ONNX Runtime does not pass the case either."""
    name = model.graph.input[0].name
    try:
        if not agree(new_session(model.SerializeToString(), 1).run(None, {name: first}), expected):
            return None
    except Exception:
        return None
    onnx.save(model, path)
    file = SimpleNamespace(path=path, inputs=[SimpleNamespace(name=name, kind="float32")])
    try:
        outputs = TorchGraph(file, [first.shape])([torch.tensor(first)])
        return "agree" if agree([output.numpy() for output in outputs], expected) else "differ"
    except Exception:
        return "fail"


def outcomes(cases, folder):
    for case in cases:
        inputs, expected = case.data_sets[0]
        is_single = len(case.model.graph.node) == 1 and "expanded" not in case.name
        if is_single and inputs and all(map(is_plain, [*inputs, *expected])) and inputs[0].dtype == np.float32:
            for model in versions_of(case):
                result = outcome(model, np.asarray(inputs[0]), expected, Path(folder, "case.onnx"))
                if result:
                    yield model.graph.node[0].op_type, f"{case.name} {model.opset_import[0].version}", result


if __name__ == "__main__":
    with warnings.catch_warnings(action="ignore"), TemporaryDirectory() as scratch:
        rows = pd.DataFrame(outcomes(collect_testcases(None), scratch), columns=["operator", "case", "outcome"])
    print(pd.crosstab(rows["operator"], rows["outcome"]).to_csv(), end="")
