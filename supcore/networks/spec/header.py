"""Read the network metadata in the header of a weights file, without importing PyTorch or safetensors."""

import json
import os
from pathlib import Path
from typing import Any, BinaryIO

_LONGEST_HEADER = 10**8  # bytes, the limit of safetensors


def read_entries(stream: BinaryIO) -> tuple[dict[str, Any], dict[str, Any]] | None:
    """Read the header of a safetensors file, and leave the stream at the first tensor.

    Returns:
        The metadata that supcore wrote, and the type, shape and offsets of each tensor by name. None if the file has
        another format, is damaged, or was written by another program.
    """
    length = int.from_bytes(stream.read(8), "little")
    if length > min(_LONGEST_HEADER, os.fstat(stream.fileno()).st_size):
        return None
    try:
        entries = json.loads(stream.read(length))
        metadata = json.loads(entries.pop("__metadata__")["supcore"])
    except ValueError, KeyError, TypeError, AttributeError, RecursionError:
        return None
    return (metadata, entries) if isinstance(metadata, dict) else None


def read_header(path: Path) -> dict[str, Any]:
    """Return the metadata that supcore wrote into a file, or an empty dict. Damage is reported later, by loading."""
    try:
        if not path.is_file():  # opening a pipe would block
            return {}
        with path.open("rb") as stream:
            entries = read_entries(stream)
    except OSError:
        return {}
    return entries[0] if entries else {}
