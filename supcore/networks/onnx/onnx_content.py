"""Read and hash ONNX files. This module does not import PyTorch, so that workflow planning stays fast."""

import hashlib
from collections.abc import Iterator
from pathlib import Path

import onnx
from google.protobuf.message import DecodeError, Message

from supcore.errors import SupError, file_errors, sanitized
from supcore.utils.files import require_regular, sha256

LARGEST_FILE = 2**31  # the ONNX format's limit in bytes; larger weights are stored as external data


def read_graph(path: Path) -> onnx.ModelProto:
    """Read the model from an ONNX file, without its external data."""
    with file_errors(f"{path}: cannot be read", "check the path"):
        require_regular(path)
        if path.stat().st_size > LARGEST_FILE:
            raise SupError(f"{path}: exceeds the 2 GiB limit for ONNX files; check the path")
        content = path.read_bytes()
    try:
        model = onnx.ModelProto.FromString(content)
    except DecodeError, RecursionError:
        model = onnx.ModelProto()
    if not model.graph.node or not model.graph.output:
        raise SupError(f"{path}: is damaged or not an ONNX file; export or download it again")
    return model


def content_hash(path: Path, model: onnx.ModelProto) -> str:
    """Return the SHA-256 of an ONNX file. With external data, return the SHA-256 of the hashes of all its files.

    Raises:
        SupError: external data is outside of the file's folder, or missing.
    """
    locations: set[str] = set()
    for tensor in _external_tensors(model):
        # A tensor may list several locations. Check all of them, because ONNX Runtime could use any.
        locations.update(str(entry.value) for entry in tensor.external_data if entry.key == "location")
    hashes = [sha256(path)]
    hashes += [sha256(_data_file(path, location)) for location in sorted(locations)]
    return hashes[0] if len(hashes) == 1 else hashlib.sha256(" ".join(hashes).encode()).hexdigest()


def read_with_data(path: Path) -> onnx.ModelProto:
    """Read an ONNX model and embed its external data. ``onnx.load`` is not used, because it rejects symlinked data."""
    model = read_graph(path)
    for tensor in _external_tensors(model):
        entries = _external_entries(tensor)
        with _data_file(path, entries.get("location", "")).open("rb") as data:
            data.seek(int(entries.get("offset", 0)))
            tensor.raw_data = data.read(int(entries.get("length", -1)))
        tensor.data_location = onnx.TensorProto.DEFAULT
        del tensor.external_data[:]
    return model


def _data_file(path: Path, location: str) -> Path:
    """Resolve the path of an external data file that the graph refers to.

    The file must be in the graph's folder. If the graph is a symlink, as in the Hugging Face Hub cache, the file may
    also link into the folder of that symlink's target.

    Raises:
        SupError: the file is outside these folders, or missing.
    """
    folders = (path.parent.resolve(), path.resolve().parent)
    data = (folders[0] / location).resolve() if location.isprintable() else None
    if data is None or not any(data.is_relative_to(folder) for folder in folders):
        raise SupError(f"{path}: refused, its external data {sanitized(location)} is outside of its folder")
    if not data.is_file():
        raise SupError(f"{path}: its external data {sanitized(location)} is missing; put it next to the ONNX file")
    return data


def _external_entries(tensor: onnx.TensorProto) -> dict[str, str]:
    """Return a tensor's external data entries: ``location``, and optionally ``offset`` and ``length`` in bytes."""
    return {entry.key: str(entry.value) for entry in tensor.external_data}


def _external_tensors(message: Message) -> Iterator[onnx.TensorProto]:
    """Yield all tensors with external data, including those in attributes, subgraphs and functions."""
    if isinstance(message, onnx.TensorProto):
        if message.external_data:
            yield message
        return
    for field, value in message.ListFields():
        if field.message_type is not None:
            for part in [value] if isinstance(value, Message) else value:
                yield from _external_tensors(part)
