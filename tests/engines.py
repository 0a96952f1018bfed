"""Run an exported file in the engines and precisions in which users deploy it."""

import os
import sys
from functools import partial

import torch

# Both engines would report to their makers. OpenVINO does not if it cannot import its package for that.
os.environ["ORT_DISABLE_TELEMETRY"] = "1"
sys.modules["openvino_telemetry"] = None


def onnx_runtime(content):
    from supcore.networks.onnx.load_check import new_session

    return partial(new_session(content, 1).run, None)


def openvino(content):
    from openvino import Core

    core = Core()
    settings = {"INFERENCE_NUM_THREADS": 1, "INFERENCE_PRECISION_HINT": "f32"}  # some CPUs default to bfloat16
    compiled = core.compile_model(core.read_model(content), "CPU", settings)
    return lambda inputs: compiled(inputs).to_tuple()


def engines(file, kinds=(onnx_runtime, openvino)):
    """Yield a name and a function from two views to the named outputs, for float32 and float16 in each engine."""
    import onnx
    from onnxruntime.transformers.float16 import convert_float_to_float16

    model = onnx.load(file)
    names = [output.name for output in model.graph.output]

    def outputs(run, left, right):
        arrays = run({"left": left.contiguous().numpy(), "right": right.contiguous().numpy()})
        return dict(zip(names, map(torch.tensor, arrays), strict=True))

    precisions = {"float32": model, "float16": convert_float_to_float16(onnx.load(file), keep_io_types=True)}
    for kind in kinds:
        for precision, converted in precisions.items():
            yield f"{kind.__name__}, {precision}", partial(outputs, kind(converted.SerializeToString()))
