"""Find the weights in a file: one of ours, of the authors of a network, or of a training program."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

import torch
from torch import Tensor

from supcore.checking.doubts import Doubt, report
from supcore.errors import SupError, sanitized
from supcore.files.tensorrt_weights import is_tensorrt_weights, read_tensorrt_weights
from supcore.files.tensors import is_safetensors, read_tensors, read_torch

# The entry of a PyTorch file that usually has the weights; "model" is that of GwcNet's files.
_USUAL_KEYS = ("state_dict", "model")


def read_state_dict(path: str | Path, key: str | None = None) -> dict[str, Tensor]:
    """Read a state dict; the prefix ``module.`` of the authors' files is dropped.

    Args:
        path: the file; safetensors and NVIDIA's weights for TensorRT are recognized by their content.
        key: the entry of a PyTorch file that is the state dict, or has a single one. By default ``state_dict`` or
            ``model``, and if these have none, the file itself or its only entry that is a state dict. Within one state
            dict, a key chooses the entries whose names begin with it.
    """
    tensors: Mapping[str, Tensor]
    if Path(path).suffix == ".safetensors" or is_safetensors(path):
        tensors, _ = read_tensors(path)  # empty for a network without weights
        tensors = _below(key, tensors) or tensors
    elif is_tensorrt_weights(path):
        tensors = read_tensorrt_weights(path)
    else:
        tensors = _find_state_dict(path, read_torch(path), key)

    state: dict[str, Tensor] = {}
    for name, value in tensors.items():
        short = name.removeprefix("module.")
        if short in state:
            raise SupError(
                f"{path}: contains {sanitized(short)} with and without 'module.' before it; keep one of them"
            )
        state[short] = value
    return state


def _find_state_dict(path: str | Path, content: Any, key: str | None) -> Mapping[str, Tensor]:
    """The state dict in the content of a PyTorch file, see :func:`read_state_dict`."""
    entries = content if isinstance(content, Mapping) else {}
    searched = entries
    if key is not None:
        if not isinstance(entries.get(key), Mapping):
            for place in (entries, *map(entries.get, _USUAL_KEYS)):
                if _is_state_dict(place) and _below(key, place):
                    return _below(key, place)
            names = ", ".join(map(sanitized, entries)) or "no entries"
            raise SupError(f"{path}: contains no state dict under {key!r}; it has {names}")
        searched = entries[key]
    else:
        for usual_key in _USUAL_KEYS:
            if _state_dicts_in(entries.get(usual_key)):  # some files have settings there
                searched = entries[usual_key]
                _tell_of_other_weights(path, entries, usual_key)
                break

    found = _state_dicts_in(searched)
    if not found:
        raise SupError(f"{path}: contains no state dict (a mapping of names to tensors); is it a weights file?")
    if len(found) > 1:
        names = ", ".join(map(sanitized, found))
        raise SupError(f"{path}: contains several state dicts, {names}; choose one with key")
    (state_dict,) = found.values()
    return state_dict


def _below(key: str | None, tensors: Any) -> dict[str, Tensor]:
    """The entries of a state dict whose names begin with a key and a dot, without these."""
    beginning = f"{(key or '').removesuffix('.')}."
    return {name.removeprefix(beginning): value for name, value in tensors.items() if name.startswith(beginning)}


def _tell_of_other_weights(path: str | Path, entries: Mapping[str, Any], taken: str) -> None:
    """Warn if a file has further weights of the same shapes, such as an average over the training."""

    def shapes(content: Any) -> set[torch.Size]:
        found = set()
        for state in _state_dicts_in(content).values():
            found |= {value.shape for value in state.values() if value.dim() > 1}
        return found

    others = [name for name in entries if name != taken and shapes(entries[name]) & shapes(entries[taken])]
    if others:
        text = f"{path}: has several sets of weights, and {taken} was taken"
        report(Doubt(f"{text}; to choose, give --key (key in a configuration): {', '.join(map(sanitized, others))}"))


def _state_dicts_in(content: Any) -> dict[str, Mapping[str, Tensor]]:
    """The state dicts among the entries of a mapping, by name; if it is one itself, that one alone."""
    if _is_state_dict(content):
        return {"": content}
    if not isinstance(content, Mapping):
        return {}
    return {name: value for name, value in content.items() if _is_state_dict(value)}


def _is_state_dict(content: object) -> bool:
    """Whether a value is a mapping of names to tensors, and not empty."""
    if not isinstance(content, Mapping) or not content:
        return False
    return all(isinstance(name, str) and isinstance(value, Tensor) for name, value in content.items())
