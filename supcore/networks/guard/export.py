"""Export a guarded network to one ONNX file, and compare that file with PyTorch."""

from __future__ import annotations

import copy
import io
import logging
import warnings
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, redirect_stderr, redirect_stdout
from pathlib import Path
from typing import TYPE_CHECKING, Any

import torch
from torch import Tensor, nn

from supcore import __version__
from supcore.errors import SupError, sanitized
from supcore.networks.eval_mode import evaluation_mode
from supcore.networks.guard import VERSION
from supcore.networks.guard.alignment import raised
from supcore.networks.guard.network import GuardedNetwork, GuardState
from supcore.networks.output_checks import network_name
from supcore.networks.registry import check_onnx_packages
from supcore.networks.spec.architecture import Architecture
from supcore.networks.spec.origin_and_options import origin_of
from supcore.utils.files import atomic_path

if TYPE_CHECKING:
    from onnx import GraphProto, ModelProto, TensorProto

    from supcore.networks.onnx.onnx_file import OnnxFile

INPUTS = ("left", "right")
# The difference from PyTorch that counts as wrong in each output, in its unit.
TOLERANCES = {"disparity": 0.5, "confidence": 0.1, "offset": 0.1, "roll": 0.05, "replaced": 0.02, "evidence": 0.02}
MOST_WRONG = 0.005  # the fraction of wrong values, since rounding can tip a decision of the check
OPSET = 18  # the oldest that PyTorch's exporter writes, which most engines support
_DOMAIN = "supcore"  # of the node that stands for the graph of a guarded ONNX file


def export_guarded(network: GuardedNetwork, pair: Sequence[Tensor], path: str | Path) -> None:
    """Write a guarded network to one ONNX file, after comparing the file with PyTorch.

    The file's inputs ``left`` and ``right`` are 1×3×H×W RGB images in [0, 1]. Its outputs are the 1×1×H×W maps
    ``disparity`` and ``confidence``, and the state: ``offset``, ``roll``, ``replaced`` and ``evidence``.

    Args:
        network: the result of :func:`~supcore.guard`, on the CPU. Its main network may be an ONNX file.
        pair: a typical left and right image, each 1×3×H×W in [0, 1]. The file accepts only their size.
        path: the file to write.

    Raises:
        SupError: the network cannot be exported, or the file differs from PyTorch. Nothing is written.
    """
    check_onnx_packages(str(path), ("onnx", "onnxruntime", "onnxscript"))
    _check_arguments(network, pair, path)
    left, right = (view.detach().float().contiguous() for view in pair)
    pairs = [(left, right), (left, raised(right, torch.linspace(1.5, 2.5, right.shape[3]).view(1, 1, 1, -1)))]
    with evaluation_mode(network), torch.no_grad():
        # These predictions also complete the auto-detection of a user's module, which cannot run in the exporter.
        expected = [_Outputs(network)(*views) for views in pairs]
        try:
            content = _model(network, left, right).SerializeToString()
            found = _run(content, pairs)
        except Exception as error:  # neither the exporter's exceptions nor those of ONNX have a common base class
            raise SupError(f"{path}: not written, because {_refusal(network, error)}") from None

    for of_file, of_pytorch in zip(found, expected, strict=True):
        for (name, tolerance), values, right_values in zip(TOLERANCES.items(), of_file, of_pytorch, strict=True):
            wrong = _wrong_fraction(values, right_values, tolerance)
            if wrong > MOST_WRONG:
                raise SupError(
                    f"{path}: not written, because {100 * wrong:.1f} % of its output {name} differ from PyTorch's; use "
                    "a main network in float32 that neither draws random numbers nor branches on its images"
                )
    with atomic_path(path) as temporary:
        temporary.write_bytes(content)


def _wrong_fraction(values: Tensor, expected: Tensor, tolerance: float) -> float:
    """Return the fraction of values that differ by more than the tolerance. NaN, meaning unknown, equals only NaN."""
    is_right = torch.isclose(values, expected, rtol=0, atol=tolerance, equal_nan=True)
    return float((~is_right).float().mean())


def _refusal(network: GuardedNetwork, error: BaseException) -> str:
    """Describe in one line why an export has failed, and the remedy for this kind of network."""
    problem = f"{network_name(network)} cannot be exported"
    cause: BaseException | None = error
    while cause is not None:
        if isinstance(cause, SupError):  # it states its own remedy
            return f"{problem}: {cause}"
        cause = cause.__cause__

    reason = sanitized(str(error.__cause__ or error).strip().partition("\n")[0], 200)
    if Architecture.of(network).is_onnx:
        remedy = f"export that file again with opset {OPSET} and only standard operators, or run the guard in PyTorch"
    else:
        remedy = "export the main network to ONNX by its own code, and guard that file"
    return f"{problem} ({reason}); {remedy}"


def _check_arguments(network: GuardedNetwork, pair: Sequence[Tensor], path: str | Path) -> None:
    if not isinstance(network, GuardedNetwork):
        raise SupError(f"{path}: not written, because the network is not guarded; pass supcore.guard(network)")
    if not isinstance(pair, Sequence) or len(pair) != 2:
        raise SupError(f"{path}: not written; pass the images as (left, right)")
    network._check_pair(*pair)
    if len(pair[0]) != 1:
        raise SupError(f"{path}: not written, because the images are a batch of {len(pair[0])}; pass one pair")
    if {network.device.type, pair[0].device.type, pair[1].device.type} != {"cpu"}:
        raise SupError(f"{path}: not written; move the network and the images to the CPU")
    size = network.fixed_image_size
    if size is not None and tuple(size) != pair[0].shape[2:]:  # engines differ in how they resize
        raise SupError(
            f"{path}: not written, because {network_name(network)} accepts only images of {size[0]}x{size[1]}; resize "
            "the pair"
        )


class _Outputs(nn.Module):
    """A guarded network that returns the outputs of the file."""

    def __init__(self, network: GuardedNetwork) -> None:
        super().__init__()
        self.network = network
        self.training = False

    def forward(self, left: Tensor, right: Tensor) -> tuple[Tensor, ...]:
        """Return the outputs in the order of ``TOLERANCES``."""
        output = self.network._output(left, right)
        return output.disparity, output.confidence, *output.state


class _StandIn:
    """Takes the place of an ONNX file in the exporter, and becomes a single node that calls the file's graph."""

    def __init__(self, file: OnnxFile) -> None:
        self.file = file
        self.inputs = file.inputs
        self.shapes: list[torch.Size] = []

    def run(self, tensors: Sequence[Tensor]) -> Sequence[Tensor]:
        """Run the file and note the shapes of its outputs; in the exporter, add the node."""
        if not torch.compiler.is_exporting():
            outputs = self.file.run(tensors)
            self.shapes = [output.shape for output in outputs]
            return outputs
        inputs = []
        for given, tensor in zip(self.inputs, tensors, strict=True):
            values = tensor.round().clamp(0, 255) if given.kind == "uint8" else tensor
            inputs.append(values.to(getattr(torch, given.kind)))
        dtypes = [torch.float32] * len(self.shapes)
        return torch.onnx.ops.symbolic_multi_out(
            f"{_DOMAIN}::Main", inputs, dtypes=dtypes, shapes=self.shapes, version=1
        )


def _model(network: GuardedNetwork, left: Tensor, right: Tensor) -> ModelProto:
    """Convert a network to a model that describes itself, and contains nothing about the computer."""
    import onnx

    from supcore.networks.onnx.onnx_content import read_with_data

    inner = None
    opset = OPSET
    if Architecture.of(network).is_onnx:
        main: Any = copy.copy(network.main)
        inner = read_with_data(main.file.path)
        opset = max(opset, _opset_of(inner))
        main.file = _StandIn(main.file)
        main.predict(left, right)
        network = GuardedNetwork(main, network.fallback, network.max_disparity)

    with _silenced():
        names: dict[str, Any] = {
            "input_names": INPUTS,
            "output_names": ["disparity", "confidence", *GuardState._fields],
        }
        program = torch.onnx.export(_Outputs(network), (left, right), opset_version=opset, verbose=False, **names)
    assert program is not None
    model = program.model_proto
    if inner is not None:
        _insert(model, inner)

    _remove_notes(model)
    notes = {"supcore": __version__, "guard": str(VERSION)}
    if origin_of(network.fallback).terms:
        notes["terms"] = f"The guard's fallback is {origin_of(network.fallback).terms}."
    onnx.helper.set_model_props(model, notes)
    return model


def _opset_of(model: ModelProto) -> int:
    return max(entry.version for entry in model.opset_import if entry.domain in ("", "ai.onnx"))


def _insert(model: ModelProto, inner: ModelProto) -> None:
    """Replace the node of a :class:`_StandIn` with the graph of its file."""
    import onnx
    import onnx.inliner

    inner = onnx.inliner.inline_local_functions(inner)
    if _opset_of(inner) != _opset_of(model):
        inner = onnx.version_converter.convert_version(inner, _opset_of(model))
    graph = inner.graph
    _add_prefix(graph, "main/")
    weights = {tensor.name for tensor in _weights(graph)}
    inputs = [value.name for value in graph.input if value.name not in weights]

    nodes = []
    for node in model.graph.node:
        if node.domain != _DOMAIN:
            nodes.append(copy.deepcopy(node))
            continue
        for outer_name, name in zip(node.input, inputs, strict=True):
            nodes.append(onnx.helper.make_node("Identity", [outer_name], [name]))
        nodes += graph.node
        for value, outer_name in zip(graph.output, node.output, strict=False):
            if outer_name:
                nodes.append(onnx.helper.make_node("Cast", [value.name], [outer_name], to=onnx.TensorProto.FLOAT))
    del model.graph.node[:]
    model.graph.node.extend(nodes)
    model.graph.initializer.extend(graph.initializer)
    model.graph.sparse_initializer.extend(graph.sparse_initializer)

    versions = {entry.domain: entry.version for entry in (*inner.opset_import, *model.opset_import)}
    del versions[_DOMAIN], model.opset_import[:]
    model.opset_import.extend(onnx.helper.make_opsetid(*entry) for entry in versions.items())


def _weights(graph: GraphProto) -> list[TensorProto]:
    """Return the tensors that carry the names of a graph's dense and sparse weights."""
    return [*graph.initializer, *(sparse.values for sparse in graph.sparse_initializer)]


def _add_prefix(graph: GraphProto, prefix: str) -> None:
    """Rename everything in a graph and its subgraphs. ``onnx.compose`` misses the outer names that a subgraph uses."""
    for named in (*graph.input, *graph.output, *graph.value_info, *_weights(graph), *graph.node):
        if named.name:
            named.name = prefix + named.name
    for node in graph.node:
        for names in (node.input, node.output):
            names[:] = [name and prefix + name for name in names]  # an empty name marks an omitted value
        for attribute in node.attribute:
            for subgraph in [attribute.g] if attribute.HasField("g") else attribute.graphs:
                _add_prefix(subgraph, prefix)


def _remove_notes(message: Any) -> None:
    """Remove all descriptions from a part of a model, since exporters store stack traces with paths in them."""
    for field, value in message.ListFields():
        if field.name in ("doc_string", "metadata_props"):
            message.ClearField(field.name)
        elif field.message_type is not None:
            for part in [value] if hasattr(value, "ListFields") else value:
                _remove_notes(part)


def _run(content: bytes, pairs: Sequence[Sequence[Tensor]]) -> list[list[Tensor]]:
    """Return ONNX Runtime's outputs for each pair."""
    from supcore.networks.onnx.load_check import new_session

    session = new_session(content, torch.get_num_threads())
    outputs = []
    for left, right in pairs:
        arrays = session.run(None, {"left": left.numpy(), "right": right.numpy()})
        outputs.append([torch.from_numpy(array) for array in arrays])
    return outputs


@contextmanager
def _silenced() -> Iterator[None]:
    """Hide the exporter's messages, which contain whole graphs if it fails."""
    level = logging.root.manager.disable
    logging.disable()
    try:
        with warnings.catch_warnings(action="ignore"), redirect_stdout(io.StringIO()), redirect_stderr(io.StringIO()):
            yield
    finally:
        logging.disable(level)
