"""Store the entries of a state dict that are not tensors, such as extra states, in the JSON header of safetensors."""

from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

import numpy as np
import torch
from torch import Tensor

from supcore.errors import SupError

_FORMAT = 9  # format version of files with non-tensor entries; other files are written unchanged
_KEY = "plain_entries"
_SEQUENCES = {"list": list, "tuple": tuple, "set": set}


def header_for(state: Mapping[str, Any]) -> dict[str, Any]:
    """Return header fields that store the non-tensor entries. Unsupported objects are omitted; loading warns."""
    encoded = {}
    for name, value in state.items():
        if not isinstance(value, Tensor):
            with suppress(TypeError, RecursionError):
                encoded[name] = _encoded(value)
    return {"format": _FORMAT, _KEY: encoded} if encoded else {}


def entries_in(path: str | Path, header: Mapping[str, Any]) -> dict[str, Any]:
    """Decode the non-tensor entries that :func:`header_for` has stored in a header."""
    try:
        return {name: _decoded(value) for name, value in header.get(_KEY, {}).items()}
    except (AttributeError, LookupError, OverflowError, RuntimeError, TypeError, ValueError) as error:
        raise SupError(f"{path}: the entry {_KEY} of its header is damaged; create or download it again") from error


def _encoded(value: Any) -> Any:
    """Encode a value for JSON: scalars as they are, and other values as a list that starts with a type tag."""
    if isinstance(value, np.generic):
        value = value.item()
    if value is None or isinstance(value, int | float | str):
        return value
    if isinstance(value, bytes):
        return ["bytes", value.hex()]
    if isinstance(value, torch.dtype):
        return ["dtype", str(value).removeprefix("torch.")]
    if isinstance(value, Tensor) and not value.is_complex():
        return ["tensor", _encoded(value.dtype), list(value.shape), value.flatten().tolist()]
    if isinstance(value, dict):
        return ["dict", *([_encoded(key), _encoded(item)] for key, item in value.items())]
    if isinstance(value, set):
        return ["set", *sorted(map(_encoded, value), key=repr)]  # sorted, so that equal weights yield equal files
    if isinstance(value, list | tuple):
        return ["list" if isinstance(value, list) else "tuple", *map(_encoded, value)]
    raise TypeError(type(value).__name__)


def _decoded(value: Any) -> Any:
    if not isinstance(value, list):
        return value
    kind, *parts = value
    if kind == "bytes":
        return bytes.fromhex(parts[0])
    if kind == "dtype":
        dtype = vars(torch)[parts[0]]
        if not isinstance(dtype, torch.dtype):
            raise TypeError(parts[0])
        return dtype
    if kind == "tensor":
        return torch.tensor(parts[2], dtype=_decoded(parts[0]), device="cpu").reshape(parts[1])
    if kind == "dict":
        return {_decoded(key): _decoded(item) for key, item in parts}
    return _SEQUENCES[kind](map(_decoded, parts))
