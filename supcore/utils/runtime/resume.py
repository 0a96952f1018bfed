"""Checkpoints from which an interrupted job resumes.

A checkpoint is a zip archive of JSON and safetensors data, so it needs no pickle and loads in any PyTorch version. The
archive's checksums reveal damaged files.
"""

import hashlib
import io
import json
import logging
import math
import re
import zipfile
from collections.abc import Mapping, Set
from contextlib import suppress
from dataclasses import fields, is_dataclass
from pathlib import Path
from typing import Any, cast

import numpy as np
import torch
from safetensors.torch import load, save
from torch import Tensor, nn

from supcore.errors import SupError, file_errors
from supcore.migrations.checkpoints import comparable_jobs
from supcore.utils.cache.archive import MOST_REPLACED, Archive, discard, link_or_copy
from supcore.utils.cache.hashing import digest_of
from supcore.utils.cache.stale_reasons import changed_settings
from supcore.utils.files import atomic_path
from supcore.utils.files.tensors import first_line, read_torch, refuse_zip_bomb
from supcore.utils.imports.code_hash import own_code_hash
from supcore.utils.runtime.fingerprint import fingerprint_of
from supcore.utils.runtime.stage_versions import VERSIONS

logger = logging.getLogger(__name__)

OWN_CODE_KEY = "source_files"
_FIRST_RECORDED = {"zoo": 3}  # version assumed if a checkpoint stores no network version; 1 for other stages
# The files in the zip.
_VALUES = "values.json"
_TENSORS = "tensors.safetensors"


def network_identity(network: nn.Module) -> dict[str, Any]:
    """Identify a network by its class, options, precision, and the hashes of its weights and of any user code."""
    if hasattr(type(network), "guard_identity"):
        guarded = cast(Any, network)
        return network_identity(guarded.main) | {"guard": guarded.guard_identity()}
    if hasattr(network, "_foreign"):
        cast(Any, network)._foreign.complete_options(network)
    digest = hashlib.sha256()
    # `accelerate` changes the weights, so it stores the weights that identify the network in this attribute.
    weights = vars(network).get("identifying_weights") or network.state_dict()
    for name, value in _on_cpu(weights).items():
        digest.update(name.encode())
        digest.update(_bytes_of(value))

    options: Any = getattr(network, "options", None)
    has_named_options = is_dataclass(options) and not isinstance(options, type)
    identity = {
        "class": f"{type(network).__module__}.{type(network).__qualname__}",
        "options": _decisive_options(options) if has_named_options else str(options),
        "precision": getattr(network, "precision", "float32"),
        "weights": digest.hexdigest(),
    }
    code = own_code_hash(network)
    if code is not None:
        identity[OWN_CODE_KEY] = code
    if vars(network).get("_opened_hashes"):
        identity["opened_files"] = vars(network)["_opened_hashes"]
    stage = _stage_of(network, has_own_code=code is not None)
    if stage is not None and VERSIONS[stage] > _FIRST_RECORDED.get(stage, 1):
        identity["version"] = VERSIONS[stage]
    return identity


def _stage_of(network: nn.Module, has_own_code: bool) -> str | None:
    """Return the key in ``VERSIONS`` for an external network (ONNX, zoo or user code); None for built-in networks."""
    module = type(network).__module__
    if module.startswith("supcore.networks.onnx."):
        return "onnx"
    if module.startswith("supcore.networks.zoo."):
        return "zoo"
    return "modules" if has_own_code else None


def _on_cpu(weights: Mapping[str, Any]) -> dict[str, Any]:
    """Copy a state dict's dense GPU tensors to the CPU, flattened, in one transfer per dtype instead of hundreds."""
    groups: dict[Any, list[str]] = {}
    for name, value in weights.items():
        if isinstance(value, Tensor) and not value.is_cpu and value.layout == torch.strided and not value.is_quantized:
            groups.setdefault((value.device, value.dtype), []).append(name)
    on_cpu = dict(weights)
    for names in groups.values():
        flat = [weights[name].detach().flatten() for name in names]
        on_cpu.update(zip(names, torch.cat(flat).cpu().split(list(map(len, flat))), strict=True))
    return on_cpu


def _bytes_of(entry: Any) -> bytes:
    """Serialize a state dict entry to bytes. Entries of quantized layers and extra states may not be tensors."""
    if isinstance(entry, Tensor):
        values = entry.detach().cpu()
        values = values.dequantize() if values.is_quantized else values.to_dense()
        return values.contiguous().view(-1).view(torch.uint8).numpy().tobytes()  # NumPy has no bfloat16
    if isinstance(entry, torch.ScriptObject):  # quantized layers store their packed weights as a ScriptObject
        return _bytes_of(entry.__getstate__())
    if isinstance(entry, Mapping):
        return _bytes_of(list(entry.items()))
    if isinstance(entry, list | tuple):
        return b"".join(map(_bytes_of, entry))
    return repr(_plain(entry)).encode()


def _decisive_options(options: Any) -> dict[str, Any]:
    """Convert an options dataclass to plain values, omitting the defaults of fields that older checkpoints lack."""
    values = {}
    for option in fields(options):
        value = getattr(options, option.name)
        if not option.metadata.get("only if set") or value != option.default:
            values[option.name] = _plain(value)
    if "reference_width" in values and values["reference_width"] == abs(values.get("factor") or 0):
        del values["reference_width"]  # older checkpoints express a fraction of the width by `factor` alone
    return values


def _plain(value: Any) -> Any:
    """Convert a value to a JSON-serializable form that equals itself (unlike NaN) and is stable across processes."""
    if isinstance(value, float) and math.isnan(value):
        return "NaN"
    if value is None or isinstance(value, str | int | float):
        return value
    if isinstance(value, Tensor | np.ndarray | np.generic):
        return _plain(value.tolist())
    if is_dataclass(value) and not isinstance(value, type):
        return _decisive_options(value)
    if isinstance(value, Mapping):
        return {_plain(key): _plain(item) for key, item in value.items()}
    if isinstance(value, tuple):
        return tuple(map(_plain, value))
    if isinstance(value, list):
        return list(map(_plain, value))
    if isinstance(value, Set):
        return sorted(map(_plain, value), key=str)
    return re.sub(r" at 0x[0-9a-f]+", "", str(value))


# ---- files -----------------------------------------------------------------------------------------------------------
def save_checkpoint(path: str | Path, state: Mapping[str, Any]) -> None:
    """Write tensors, numbers, text, booleans and None, in mappings, lists and tuples, atomically.

    Raises:
        SupError: the file cannot be written.
        TypeError: the state contains a value of another type.
    """
    tensors: dict[int, tuple[str, Tensor]] = {}
    values = json.dumps(_encoded(state, tensors))
    stored = {name: tensor.detach().cpu().contiguous().clone() for name, tensor in tensors.values()}
    buffer = io.BytesIO()
    with zipfile.ZipFile(buffer, "w") as archive:
        archive.writestr(zipfile.ZipInfo(_VALUES), values)
        archive.writestr(zipfile.ZipInfo(_TENSORS), save(stored))
    with atomic_path(path) as temporary:
        temporary.write_bytes(buffer.getvalue())


def load_checkpoint(path: str | Path, job: dict[str, Any]) -> dict[str, Any] | None:
    """Load the state that this job saved at ``path``. Return None if there is no matching checkpoint.

    A checkpoint of a different job is archived in a hidden location next to ``path``, and is restored when that job is
    restarted.

    Args:
        path: the checkpoint file.
        job: everything that the result depends on, compared with the state's entry ``job``. Differences are logged.
    """
    path = Path(path)
    archive = Archive(path.with_name(f".{path.name}.replaced"))
    changes = []
    if path.is_file():
        state = read_checkpoint(path)
        changes = _changes(state["job"], job)
        if not changes:
            return state
        with file_errors(f"{path}: cannot be kept aside", "make room, or delete it"):
            link_or_copy(path, archive.place(digest_of(fingerprint_of(state["job"]))), may_link=False)

    # Another process of the same training run may already have restored the matching checkpoint, so check `path` too.
    for file in [*archive.copies(), path]:
        with suppress(SupError):
            state = read_checkpoint(file)
            if not _changes(state["job"], job):
                with suppress(OSError):
                    file.replace(path)
                return state
    discard(archive.copies()[MOST_REPLACED:])
    if changes:
        line = "%s: checkpoint of a job with different %s; starting over"
        logger.warning(line, path, ", ".join(sorted(changes)))
        logger.info("%s: the checkpoint was archived, and is restored if you return to its settings", path)
    return None


def unfinished_job(path: str | Path) -> dict[str, Any]:
    """Return the description of the job that saved the checkpoint at ``path``; empty if there is no checkpoint."""
    if not Path(path).is_file():
        return {}
    return cast(dict[str, Any], read_checkpoint(Path(path))["job"])


def is_checkpoint(path: str | Path) -> bool:
    """Return whether :func:`save_checkpoint` has written a file, which need not exist."""
    # The first entry's name follows its header of 30 bytes, so the directory of an untrusted archive is not parsed.
    with suppress(OSError), Path(path).open("rb") as stream:
        return stream.read(30 + len(_VALUES))[30:] == _VALUES.encode()
    return False


def read_checkpoint(path: Path) -> dict[str, Any]:
    """Read the state in a checkpoint of any job.

    Raises:
        SupError: the file is damaged.
    """
    try:
        state = dict(read_state(path))
        return state | {"job": dict(state["job"])}
    except Exception as error:  # damaged bytes surface as almost any exception
        reason = first_line(error).removeprefix(f"{path}: ")
        raise SupError(f"{path}: unreadable checkpoint ({reason}); delete it to start this job over") from error


def _changes(stored_job: dict[str, Any], job: dict[str, Any]) -> list[str]:
    stored_job, job = comparable_jobs(stored_job, job)
    return [change.words for change in changed_settings(fingerprint_of(stored_job), fingerprint_of(job))]


def read_state(path: Path) -> Any:
    """Read a checkpoint written by :func:`save_checkpoint` or by ``torch.save``.

    Raises:
        SupError: the file contains unsupported values.
        Exception: of almost any kind, if the file is damaged.
    """
    refuse_zip_bomb(path)
    with zipfile.ZipFile(path) as archive:
        damaged_part = archive.testzip()
        if damaged_part is not None:  # PyTorch would load corrupted values without an error
            raise zipfile.BadZipFile(f"its part {damaged_part} is damaged")
        if _VALUES not in archive.namelist():
            return read_torch(path)
        values = json.loads(archive.read(_VALUES))
        tensors = load(archive.read(_TENSORS))
    return _decoded(values, tensors)


def _encoded(value: Any, tensors: dict[int, tuple[str, Tensor]]) -> Any:
    """Encode a value for JSON, tagging its type, because JSON supports neither tuples nor non-string keys.

    Args:
        value: a checkpoint state, or a part of it.
        tensors: collects (name, tensor) under the ``id`` of each tensor, so that no tensor is stored twice.
    """
    if isinstance(value, Tensor):
        next_name = str(len(tensors))
        name, _ = tensors.setdefault(id(value), (next_name, value))
        return {"tensor": name}
    if isinstance(value, Mapping):
        pairs = []
        for key, item in value.items():
            pairs.append([_encoded(key, tensors), _encoded(item, tensors)])
        return {"mapping": pairs}
    if isinstance(value, tuple):
        return {"tuple": [_encoded(item, tensors) for item in value]}
    if isinstance(value, list):
        return {"list": [_encoded(item, tensors) for item in value]}
    return value


def _decoded(value: Any, tensors: Mapping[str, Tensor]) -> Any:
    """Restore a value that was encoded by :func:`_encoded`."""
    if not isinstance(value, dict):
        return value
    ((kind, content),) = value.items()
    if kind == "tensor":
        return tensors[content]
    if kind == "mapping":
        return {_decoded(key, tensors): _decoded(item, tensors) for key, item in content}
    items = [_decoded(item, tensors) for item in content]
    return {"list": items, "tuple": tuple(items)}[kind]
