"""Forms of operators that onnx2pytorch gets wrong by itself give the values of ONNX Runtime."""

from types import SimpleNamespace

import numpy as np
import onnx
import onnxruntime
import pytest
import torch

from supcore.networks.onnx.gradients import TorchGraph
from supcore.networks.onnx.load_check import new_session

IMAGE, VOLUME = [1, 2, 5, 6], [1, 2, 3, 5, 6]
LINEAR = 'Resize<mode="linear"'


@pytest.mark.parametrize(
    ("opset", "shape", "constant", "node"),
    [
        (18, IMAGE, "float[2] c = {2, 3}", f"{LINEAR}, axes=[3, 2]>(x, , c)"),
        (18, IMAGE, "int64[1] c = {9}", f"{LINEAR}, axes=[-1]>(x, , , c)"),
        (18, IMAGE, "int64[2] c = {9, 9}", f'{LINEAR}, axes=[2, 3], keep_aspect_ratio_policy="not_larger">(x, , , c)'),
        (18, VOLUME, "float[3] c = {4, 2, 2}", f"{LINEAR}, axes=[2, 3, 4]>(x, , c)"),
        (13, VOLUME, "float[5] c = {1, 1, 2, 2, 2}", f'{LINEAR}, coordinate_transformation_mode="asymmetric">(x, , c)'),
        (13, IMAGE, "float[4] c = {1, 2, 2, 1}", f"{LINEAR}>(x, , c)"),
        (13, IMAGE, "float[4] c = {1, 1, 1.5, 0.7}", f"{LINEAR}>(x, , c)"),
        (13, [1, 2, 6], "int64[3] c = {1, 2, 8}", "Resize(x, , , c)"),
        (10, IMAGE, "float[4] c = {1, 1, 2, 2}", f"{LINEAR}>(x, c)"),
        (9, IMAGE, "float[4] c = {1, 1, 2, 2}", 'Upsample<mode="linear">(x, c)'),
        (13, IMAGE, "float[6] c = {0, 1, 2, 3, 4, 5}", "MatMul(x, c)"),
        (24, IMAGE, "float c = {0.5}", "Greater(x, c) mask = Cast<to=1>(z) z2 = Mul(mask, x)"),
    ],
)
def test_a_form_of_an_operator_is_converted(opset, shape, constant, node, tmp_path):
    if opset > onnx.defs.onnx_opset_version():
        pytest.skip("this version of onnx does not know the operator set")
    if "axes=[-1]" in node and tuple(map(int, onnxruntime.__version__.split(".")[:2])) < (1, 24):
        pytest.skip("ONNX Runtime 1.20 to 1.23 crash on it; a user's file then fails its trial in another process")
    last = "z2" if "z2" in node else "z"
    graph = f"g (float{shape} x) => (float[] y) <{constant}> {{z = {node} y = Neg({last})}}"
    onnx.save(onnx.parser.parse_model(f'<ir_version: 10, opset_import: ["": {opset}]> {graph}'), tmp_path / "a.onnx")
    values = np.random.default_rng(0).random(shape, np.float32)
    (expected,) = new_session(str(tmp_path / "a.onnx"), 1).run(None, {"x": values})
    file = SimpleNamespace(path=tmp_path / "a.onnx", inputs=[SimpleNamespace(name="x", kind="float32")])
    (output,) = TorchGraph(file, [shape])([torch.tensor(values, requires_grad=True)])
    assert output.requires_grad
    torch.testing.assert_close(output.detach().numpy(), expected)
