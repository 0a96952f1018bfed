"""Compress a safetensors file without loss, so that it can be restored byte for byte (storage format 14).

A compressed file is itself a safetensors file, with the name and the metadata of the original. Its only tensor,
``supcore.zlib``, contains the whole original file as a zlib stream.

This module parses the file header itself, because the workflow's planning must not import PyTorch.
"""

import json
import zlib
from pathlib import Path

from supcore.errors import SupError

MOST_BYTES = 2**28  # prevents a small file from requesting unbounded memory; a full-size SUP of 4K images is smaller
_TENSOR = "supcore.zlib"
_LENGTH_BYTES = 8  # a safetensors file begins with the length of its JSON header
_HEADER_START = f'{{"{_TENSOR}":'.encode()


def compressed(original: bytes) -> bytes:
    """Return the compressed form of a safetensors file's content, which must not exceed :data:`MOST_BYTES`."""
    header_end = _LENGTH_BYTES + int.from_bytes(original[:_LENGTH_BYTES], "little")
    original_header = json.loads(original[_LENGTH_BYTES:header_end])
    stream = zlib.compress(original, level=9)

    # The tensor must be the first entry, because `is_compressed` reads only the start of the header.
    header = {_TENSOR: {"dtype": "U8", "shape": [len(stream)], "data_offsets": [0, len(stream)]}}
    header["__metadata__"] = original_header.get("__metadata__", {})
    text = json.dumps(header).encode()
    return len(text).to_bytes(_LENGTH_BYTES, "little") + text + stream


def is_compressed(path: Path) -> bool:
    """Return whether a path is a file with the output of :func:`compressed`."""
    if not path.is_file():
        return False
    with path.open("rb") as file:
        file.seek(_LENGTH_BYTES)
        return file.read(len(_HEADER_START)) == _HEADER_START


def decompressed(path: Path) -> bytes:
    """Return the original content of a compressed file.

    Raises:
        SupError: the file is damaged, or its original content exceeds :data:`MOST_BYTES`.
    """
    content = path.read_bytes()
    header_end = _LENGTH_BYTES + int.from_bytes(content[:_LENGTH_BYTES], "little")
    remedy = "get the file again from the run that made it"
    decompressor = zlib.decompressobj()
    try:
        original = decompressor.decompress(content[header_end:], MOST_BYTES + 1)
    except zlib.error as error:
        raise SupError(f"{path}: its compressed content is damaged ({error}); {remedy}") from error
    if len(original) > MOST_BYTES:
        raise SupError(f"{path}: refused, it would decompress to more than {MOST_BYTES // 2**20} MiB; {remedy}")
    if not decompressor.eof:
        raise SupError(f"{path}: its compressed content is incomplete; {remedy}")
    return original
