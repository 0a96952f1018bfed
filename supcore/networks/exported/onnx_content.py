"""The graph in an ONNX file, and its hash. Without PyTorch, so that a workflow is planned quickly."""

import hashlib
from collections.abc import Iterator
from pathlib import Path

import onnx
from google.protobuf.message import DecodeError, Message

from supcore.errors import SupError, file_errors, sanitized
from supcore.files import require_regular, sha256

LARGEST_FILE = 2**31  # bytes, the limit of the format; larger weights are in files beside it


def read_graph(path: Path) -> onnx.ModelProto:
    """The graph of a file, without its external data."""
    with file_errors(f"{path}: cannot be read", "check the path"):
        require_regular(path)
        if path.stat().st_size > LARGEST_FILE:
            raise SupError(f"{path}: has more than 2 GiB, which no ONNX file can have; check the path")
        content = path.read_bytes()
    try:
        model = onnx.ModelProto.FromString(content)
    except (DecodeError, RecursionError):
        model = onnx.ModelProto()
    if not model.graph.node or not model.graph.output:
        raise SupError(f"{path}: is damaged, or no ONNX file; export or download it again")
    return model


def content_hash(path: Path, model: onnx.ModelProto) -> str:
    """The SHA-256 of a file; if it has external data, that of the hashes of all of its files.

    Raises:
        SupError: external data is outside of the file's folder, or missing.
    """
    folder = path.resolve().parent
    hashes = [sha256(path)]
    for location in sorted(set(_external_locations(model))):
        data = (folder / location).resolve() if location.isprintable() else folder.parent
        if not data.is_relative_to(folder):
            raise SupError(f"{path}: refused, its external data {sanitized(location)} is outside of its folder")
        if not data.is_file():
            raise SupError(f"{path}: its external data {sanitized(location)} is missing; put it beside the file")
        hashes.append(sha256(data))
    return hashes[0] if len(hashes) == 1 else hashlib.sha256(" ".join(hashes).encode()).hexdigest()


def _external_locations(message: Message) -> Iterator[str]:
    """The files that any tensor names, wherever it is: also in attributes, subgraphs and functions."""
    if isinstance(message, onnx.TensorProto):
        yield from (str(entry.value) for entry in message.external_data if entry.key == "location")
        return
    for field, value in message.ListFields():
        if field.message_type is not None:
            for part in [value] if isinstance(value, Message) else value:
                yield from _external_locations(part)
