"""Validate an untrusted ONNX file, read its signature, and run it with ONNX Runtime."""

import json
import re
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import numpy as np
import onnx
import torch
from torch import Tensor

from supcore.errors import SupError, sanitized
from supcore.networks.autodetect.inputs import FREE_SIZE, Input
from supcore.networks.onnx import load_check
from supcore.networks.onnx.onnx_content import content_hash, read_graph
from supcore.utils.runtime.device import is_exporting

MOST_PIXELS = 2**24  # maximum number of pixels per input (4096×4096)

_TYPES = {
    onnx.TensorProto.FLOAT: "float32",
    onnx.TensorProto.FLOAT16: "float16",
    onnx.TensorProto.DOUBLE: "float64",
    onnx.TensorProto.UINT8: "uint8",
}
_CHANNELS = (1, 2, 3, 6)  # valid channel counts: gray or color, for one view or both


class OnnxFile:
    """A validated ONNX file that is ready to run.

    Args:
        path: the ONNX file. Its external data must be in the same folder.
        gigabytes: memory limit for a trial that loads the file and runs one prediction.
        seconds: time limit for that trial.
        image_size: (H, W) of each view in the trial, if the file has dynamic input sizes.
        packing: how the two views are arranged in the inputs, if the user specified it.

    Attributes:
        sha256: the hash of the file, including any external data.
        inputs: the graph's inputs, in order.
        output_work: for each output, the number of nodes that it depends on.
        is_quantized: whether the graph computes with fewer than 32 bits.

    Raises:
        SupError: the file is damaged, its inputs are not images, or it exceeds a limit.
    """

    _remedy = "check the file, or specify its conventions as options"

    def __init__(
        self,
        path: Path,
        gigabytes: float,
        seconds: float,
        image_size: tuple[int, int] | None = None,
        packing: str | None = None,
    ) -> None:
        self.path = path
        model = read_graph(path)
        self.sha256 = content_hash(path, model)
        weights = {tensor.name for tensor in model.graph.initializer}
        self.inputs = [_input(path, value) for value in model.graph.input if value.name not in weights]
        self.output_work = _work_of_outputs(model.graph)
        has_halves = any(tensor.data_type == onnx.TensorProto.FLOAT16 for tensor in model.graph.initializer)
        self.is_quantized = has_halves or any("QuantizeLinear" in node.op_type for node in model.graph.node)
        if len(self.inputs) not in (1, 2, 4):
            raise SupError(
                f"{path}: has {len(self.inputs)} inputs, which do not form a stereo pair; export the network with 1, 2 "
                "or 4 inputs"
            )

        self._try_apart(gigabytes, seconds, image_size or FREE_SIZE, packing)
        self._session = load_check.new_session(str(path), torch.get_num_threads())

    def run(self, tensors: Sequence[Tensor]) -> list[Tensor]:
        """Run the file on one tensor per input, and return all outputs as float32 tensors without gradients."""
        if is_exporting():
            raise SupError(f"{self.path}: PyTorch's exporter cannot include an ONNX file; use supcore.export_guarded")
        arrays = {}
        for given, tensor in zip(self.inputs, tensors, strict=True):
            values = tensor.detach().round().clamp(0, 255) if given.kind == "uint8" else tensor.detach()
            arrays[given.name] = np.ascontiguousarray(values.cpu().numpy(), given.kind)
        try:
            outputs = self._session.run(None, arrays)
        except Exception as error:  # ONNX Runtime's exceptions have no common base class
            raise SupError(
                f"{self.path}: fails on inputs of {tuple(tensors[-1].shape)} ({sanitized(error, 200)}); set its option "
                "image_size to the size that it was exported for"
            ) from error
        is_numeric = [isinstance(output, np.ndarray) and output.dtype.kind in "fiu" for output in outputs]
        return [
            torch.from_numpy(output.astype(np.float32)) if is_map else torch.zeros(())
            for output, is_map in zip(outputs, is_numeric, strict=True)
        ]

    def _try_apart(self, gigabytes: float, seconds: float, view_size: tuple[int, int], packing: str | None) -> None:
        """Load and run the file once in a subprocess, under the memory and time limits."""
        height = view_size[0] * (2 if packing == "above" else 1)
        width = view_size[1] * (2 if packing == "beside" else 1)
        inputs = {}
        for number, given in enumerate(self.inputs):
            is_half = len(self.inputs) == 4 and number < 2
            shape = given.shape((height // 2, width // 2) if is_half else (height, width))
            if given.has_open_batch and packing == "batch":
                shape[0] = 2
            inputs[given.name] = (shape, given.kind)
        arguments = [self.path.absolute(), int(gigabytes * 1e9), torch.get_num_threads(), json.dumps(inputs)]
        command = [sys.executable, "-P", load_check.__file__, *map(str, arguments)]
        try:
            tried = subprocess.run(
                command, capture_output=True, text=True, errors="replace", timeout=seconds, check=False
            )
        except subprocess.TimeoutExpired:
            raise SupError(
                f"{self.path}: one prediction takes more than {seconds:g} s; raise its option timeout"
            ) from None
        if tried.returncode == 0:
            return
        if re.search("bad_alloc|allocate|MemoryError|size overflow", tried.stdout + tried.stderr, re.IGNORECASE):
            raise SupError(f"{self.path}: needs more than {gigabytes:g} GB of memory; raise its option memory")
        # Strip the source location and C++ function signature that ONNX Runtime prints before the actual reason.
        message = re.sub(r"\S+\.(cc|cpp|h):\d+ [^(]*\((?:[^()]|\([^()]*\))*\)( const)? ?", "", tried.stdout.strip())
        reason = sanitized(message, 300) or f"it crashes with status {tried.returncode}"
        remedy = "export it again"
        if any(None in given.sides or given.has_open_batch for given in self.inputs):
            remedy += ", or set its options image_size and packing"
        raise SupError(f"{self.path}: ONNX Runtime cannot run it ({reason}); {remedy}")


def _work_of_outputs(graph: onnx.GraphProto) -> list[int]:
    """Count the nodes that each graph output depends on."""
    maker_of = {}
    for number, node in enumerate(graph.node):
        for name in filter(None, node.output):
            maker_of[name] = number

    counts = []
    for output in graph.output:
        needed = set()
        waiting = [output.name]
        while waiting:
            maker = maker_of.get(waiting.pop())
            if maker is not None and maker not in needed:
                needed.add(maker)
                waiting += graph.node[maker].input
        counts.append(len(needed))
    return counts


def _input(path: Path, value: Any) -> Input:
    """Parse a graph input, and raise ``SupError`` unless it is an image or a batch of images."""
    tensor = value.type.tensor_type
    shape = [side.dim_value if side.dim_value > 0 else None for side in tensor.shape.dim]
    described = f"its input {sanitized(value.name)} of {sanitized(shape)}"
    image = shape[-3:]
    if tensor.elem_type not in _TYPES or len(shape) not in (3, 4) or not {image[0], image[2]} & {*_CHANNELS}:
        raise SupError(
            f"{path}: {described} is not an image of 1, 2, 3 or 6 channels in {', '.join(_TYPES.values())}; export the "
            "network with the two views as its only inputs"
        )
    channels_last = image[0] not in _CHANNELS
    height, width, channels = image if channels_last else (*image[1:], image[0])
    batch = None if len(shape) == 3 else shape[0] or 1
    if (batch or 1) * (height or FREE_SIZE[0]) * (width or FREE_SIZE[1]) > MOST_PIXELS:
        raise SupError(f"{path}: {described} has more than {MOST_PIXELS} pixels; export it for smaller images")
    has_open_batch = len(shape) == 4 and shape[0] is None
    kind = _TYPES[tensor.elem_type]
    return Input(value.name, kind, batch, channels or 3, (height, width), channels_last, has_open_batch)
