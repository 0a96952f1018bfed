"""Pack and unpack distilled weights, which are stored in 8 bits and omit the tensors shared with the teacher.

The teacher and the distilled network are identified by the hashes of their tensors, so the teacher's file format does
not matter. Unpacking multiplies each value once in float32, which yields bit-identical weights on every CPU.
"""

import hashlib
from collections.abc import Callable, Mapping
from functools import partial
from pathlib import Path
from typing import Any

import torch
from torch import Tensor

from supcore.data.download import obtain_checkpoint
from supcore.data.download.registry import WeightsEntry
from supcore.errors import SupError
from supcore.networks.loading.finetuning_deltas import BASE
from supcore.networks.loading.state_dicts import read_state_dict
from supcore.utils.files import atomic_path
from supcore.utils.files.package_files import resolve_path
from supcore.utils.files.tensors import read_tensors, write_tensors

_FORMAT = 8
_SCALE = "{}/scale"
_MOST_EXACT = 4096  # tensors up to this size stay in float32: rounding hurts them most and saves little space

_State = Mapping[str, Tensor]


def obtain_weights(
    entry: WeightsEntry, destination: Path, downloads: Path, trial: Callable[[Path], None], cache: Path | None = None
) -> Path:
    """Write a registry entry's checkpoint to ``destination``, like :func:`~supcore.data.download.obtain_checkpoint`.

    Distilled weights are unpacked. For distilled weights and teachers, the written bytes do not depend on which file
    the teacher was obtained from.

    Raises:
        SupError: no source contains the expected tensors, or the file of the distilled weights is damaged.
    """
    read = partial(checked_tensors, entry)
    obtain = partial(obtain_checkpoint, entry, downloads=downloads, read=read, trial=trial, cache=cache)
    if not entry.tensors and not entry.student:
        return obtain(destination)

    state: _State = {}
    header: dict[str, Any] = {}
    with atomic_path(destination) as unfinished:
        if entry.tensors:
            try:
                state = _floating(read(obtain(unfinished)))
            except SupError as error:
                raise SupError(f"{error}; {entry.tensors.remedy(downloads)}") from None
        if entry.student:
            state, header = _unpacked(entry.student.path, state)
            if not _tensors_hash(state).startswith(entry.student.sha256):
                raise SupError(
                    f"{entry.student.path}: lacks the tensors of {entry.label}; restore it, or reinstall supcore"
                )
        write_tensors(unfinished, dict(state), header)
    return destination


def checked_tensors(entry: WeightsEntry, path: Path) -> dict[str, Tensor]:
    """Read the state dict in a checkpoint, and verify its tensors against the registry entry.

    Raises:
        SupError: the file cannot be read, or its tensors do not match the entry's hash.
    """
    state = read_state_dict(path)
    if entry.tensors and not _tensors_hash(state).startswith(entry.tensors.sha256):
        raise SupError(f"{path}: its tensors differ from those of the teacher of the distilled weights")
    return state


def _floating(state: _State) -> dict[str, Tensor]:
    """Return the floating-point tensors in float32. This drops batch norm counters, which only some files contain."""
    return {name: tensor.float() for name, tensor in sorted(state.items()) if tensor.is_floating_point()}


def _tensors_hash(state: _State) -> str:
    digest = hashlib.sha256()
    for name, tensor in _floating(state).items():
        digest.update(f"{name} {list(tensor.shape)}".encode())
        digest.update(tensor.numpy().tobytes())
    return digest.hexdigest()


def _pack(student: _State, teacher: _State, path: Path, metadata: Mapping[str, Any]) -> str:
    """Write distilled weights with one int8 scale per output channel, and return the hash of the rounded tensors."""
    in_teacher = {(tensor.shape, tensor.numpy().tobytes()): name for name, tensor in _floating(teacher).items()}
    copied = {}
    tensors = {}
    for name, tensor in _floating(student).items():
        original = in_teacher.get((tensor.shape, tensor.numpy().tobytes()))
        if original is not None:
            copied[name] = original
        elif tensor.dim() < 2 or tensor.numel() <= _MOST_EXACT:
            tensors[name] = tensor
        else:
            # The lower limit keeps all products away from subnormal numbers, which a CPU may flush to zero.
            scale = tensor.abs().amax(tuple(range(1, tensor.dim())), keepdim=True).clamp(min=1e-20) / 127
            tensors[name] = (tensor / scale).round().to(torch.int8)
            tensors[_SCALE.format(name)] = scale
    base = _tensors_hash(teacher) if copied else None
    write_tensors(path, tensors, {**metadata, "format": _FORMAT, BASE: base, "copied": copied})
    return _tensors_hash(_unpacked(path, teacher)[0])


def _unpacked(path: str | Path, teacher: _State) -> tuple[dict[str, Tensor], dict[str, Any]]:
    """Unpack distilled weights to float32, and return the state dict and the header for the unpacked file."""
    state, header = read_tensors(resolve_path(Path(path)))
    rounded = [name for name, tensor in state.items() if tensor.dtype == torch.int8]
    try:
        for name in rounded:
            state[name] = state[name].float() * state.pop(_SCALE.format(name))
        for name, original in header["copied"].items():
            state[name] = teacher[original].clone()
    except KeyError, AttributeError, RuntimeError:
        raise SupError(f"{path}: was not distilled from this teacher; restore it, or reinstall supcore") from None
    return state, {key: value for key, value in header.items() if key not in ("format", BASE, "copied")}
