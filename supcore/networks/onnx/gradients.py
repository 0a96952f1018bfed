"""Run an ONNX graph in PyTorch with onnx2pytorch, to obtain gradients."""

import warnings
from collections import Counter
from collections.abc import Sequence
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory

import numpy as np
import onnx
import onnxruntime
import torch
from onnx import helper, numpy_helper
from onnx2pytorch import ConvertModel
from torch import Tensor

from supcore.errors import NoGradientError, sanitized
from supcore.networks.onnx.load_check import new_session
from supcore.networks.onnx.onnx_content import read_with_data
from supcore.networks.onnx.onnx_file import OnnxFile
from supcore.networks.onnx.operators import replace_misread_operators, wrong_operator
from supcore.networks.onnx.rewriting import rewrite
from supcore.networks.onnx.tracing import recorded


class TorchGraph:
    """An ONNX graph converted to PyTorch for fixed input shapes.

    The conversion can be silently wrong, so compare its outputs with ONNX Runtime's. Quantized graphs run without
    rounding, so their gradient is that of a smooth surrogate.

    Attributes:
        repetitions: the largest number of convolutions that share one weight tensor.
        by_kernels: whether the graph is rewritten to use our compiled kernels.

    Raises:
        NoGradientError: the graph is quantized dynamically.
        Exception: any exception from onnx2pytorch, if it does not support the graph.
    """

    def __init__(self, file: OnnxFile, shapes: Sequence[Sequence[int]], *, by_kernels: bool = False) -> None:
        self.by_kernels = by_kernels
        self.kinds = [getattr(torch, given.kind.replace("float16", "float32")) for given in file.inputs]
        model = _prepared(file, shapes)
        uses = Counter(node.input[1] for node in model.graph.node if node.op_type == "Conv")
        self.repetitions = max(uses.values(), default=0)
        generator = torch.Generator().manual_seed(0)
        noise = [torch.rand(shape, generator=generator) for shape in shapes]
        with warnings.catch_warnings(action="ignore"):
            module = ConvertModel(model).eval().requires_grad_(False)
            self.module = recorded(partial(_outputs, module), self._inputs(noise))
        if by_kernels:
            rewrite(self.module, self._inputs(noise))

    def __call__(self, tensors: Sequence[Tensor]) -> list[Tensor]:
        """Run the graph on one tensor per input, and return all outputs. This method is thread-safe."""
        return self.module(*self._inputs(tensors))

    def _inputs(self, tensors: Sequence[Tensor]) -> list[Tensor]:
        """Cast the inputs to the file's dtypes. Inputs declared as uint8 stay floating-point, to keep gradients."""
        inputs = [
            tensor.to(kind) if kind.is_floating_point else tensor
            for tensor, kind in zip(tensors, self.kinds, strict=True)
        ]
        # Unlike `contiguous`, `clone` also resets the strides of size-1 axes to those used during tracing.
        return [tensor.clone(memory_format=torch.contiguous_format) for tensor in inputs]


def blamed_operator(file: OnnxFile, tensors: Sequence[Tensor]) -> str:
    """Return an error message suffix that names the operator that prevents gradients, or "" if none is found."""
    kinds = [given.kind.replace("float16", "float32") for given in file.inputs]
    inputs = [tensor.detach().numpy().astype(kind) for tensor, kind in zip(tensors, kinds, strict=True)]
    try:
        operator = wrong_operator(_prepared(file, [tensor.shape for tensor in tensors]), inputs)
    except Exception:  # if the diagnosis fails, the message just omits the operator
        return ""
    return f", at the operator {sanitized(operator, 200)}" if operator else ""


def _prepared(file: OnnxFile, shapes: Sequence[Sequence[int]]) -> onnx.ModelProto:
    """Prepare the graph for onnx2pytorch, for inputs of the given shapes."""
    model = _folded(file, shapes)
    if any(node.op_type == "DynamicQuantizeLinear" for node in model.graph.node):
        # The gradient would flow only through each tensor's scale, and thus only through its minimum and maximum.
        raise NoGradientError(
            "it is quantized dynamically; optimize a SUP on the float model, and evaluate it on the quantized one"
        )
    _without_rounding(model.graph)
    replace_misread_operators(model)
    _without_final_casts(model.graph)
    return model


def _outputs(module: ConvertModel, *inputs: Tensor) -> list[Tensor]:
    outputs = module(*inputs)
    return outputs if isinstance(outputs, list) else [outputs]


def _folded(file: OnnxFile, shapes: Sequence[Sequence[int]]) -> onnx.ModelProto:
    """Return the graph after constant folding by ONNX Runtime, which also removes all shape arithmetic."""
    model = read_with_data(file.path)
    shape_of = {given.name: shape for given, shape in zip(file.inputs, shapes, strict=True)}
    for value in model.graph.input:
        for side, length in zip(value.type.tensor_type.shape.dim, shape_of.get(value.name, ()), strict=False):
            side.dim_value = length
    _without_float16(model.graph)

    with TemporaryDirectory(prefix="supcore-") as folder:
        options = onnxruntime.SessionOptions()
        options.graph_optimization_level = onnxruntime.GraphOptimizationLevel.ORT_ENABLE_BASIC
        options.optimized_model_filepath = str(Path(folder, "folded.onnx"))
        # Disable the special handling of quantization nodes, so that quantized weights are constant-folded, too.
        options.add_session_config_entry("session.disable_quant_qdq", "1")
        new_session(model.SerializeToString(), 1, options)
        return onnx.load(options.optimized_model_filepath)


def _without_rounding(graph: onnx.GraphProto) -> None:
    """Replace each pair of QuantizeLinear and DequantizeLinear by a clip to its range, in place.

    The clip is required, because quantizers remove a ReLU if the quantization range already clips at zero.
    """
    constants = {tensor.name: tensor for tensor in graph.initializer}
    clipped = set()
    for node in graph.node:
        if node.op_type == "QuantizeLinear":
            scale = numpy_helper.to_array(constants[node.input[1]])
            kind = next((each.i for each in node.attribute if each.name == "output_dtype"), 0) or onnx.TensorProto.UINT8
            zero = np.zeros((), helper.tensor_dtype_to_np_dtype(kind))
            if len(node.input) > 2 and node.input[2]:
                zero = numpy_helper.to_array(constants[node.input[2]])
            if scale.size > 1 or zero.dtype.kind not in "iu":
                form = f"with {scale.size} scales to {zero.dtype}"
                raise NoGradientError(f"it has the operator QuantizeLinear {form}; optimize a SUP on the float model")
            levels = np.iinfo(zero.dtype)
            bounds = [f"{node.output[0]}_lowest", f"{node.output[0]}_highest"]
            for name, level in zip(bounds, (levels.min, levels.max), strict=True):
                bound = np.array((level - int(zero.item())) * scale.item(), scale.dtype)
                graph.initializer.append(numpy_helper.from_array(bound, name))
            node.CopyFrom(helper.make_node("Clip", [node.input[0], *bounds], list(node.output)))
            clipped.add(node.output[0])
        elif node.op_type == "DequantizeLinear" and node.input[0] in clipped:
            node.CopyFrom(helper.make_node("Identity", [node.input[0]], list(node.output)))


def _without_float16(graph: onnx.GraphProto) -> None:
    """Convert a graph and its subgraphs from float16 to float32, in place."""
    del graph.value_info[:]  # intermediate types and shapes are inferred again
    half, single = onnx.TensorProto.FLOAT16, onnx.TensorProto.FLOAT
    tensors = list(graph.initializer)
    for node in graph.node:
        for attribute in node.attribute:
            if attribute.HasField("t"):
                tensors.append(attribute.t)
            elif attribute.HasField("g"):
                _without_float16(attribute.g)
            elif node.op_type == "Cast" and attribute.name == "to" and attribute.i == half:
                attribute.i = single
    for tensor in tensors:
        if tensor.data_type == half:
            tensor.CopyFrom(numpy_helper.from_array(numpy_helper.to_array(tensor).astype(np.float32), tensor.name))
    for value in (*graph.input, *graph.output):
        if value.type.tensor_type.elem_type == half:
            value.type.tensor_type.elem_type = single


def _without_final_casts(graph: onnx.GraphProto) -> None:
    """Remove the casts at the graph's outputs, in place, because fixed-point (integer) outputs have no gradient."""
    outputs = {value.name for value in graph.output}
    for node in graph.node:
        if node.op_type == "Cast" and node.output[0] in outputs:
            kind = onnx.TensorProto.DataType.Name(helper.get_node_attr_value(node, "to"))
            if kind.startswith(("FLOAT8", "FLOAT4")):
                raise NoGradientError(f"it ends with the operator Cast to {kind}; export it with outputs in float32")
            node.CopyFrom(helper.make_node("Identity", list(node.input), list(node.output)))
