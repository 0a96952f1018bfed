"""Read and write tensor files safely: only tensors and plain values are ever unpickled."""

import json
import re
import struct
import zipfile
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

import torch
from safetensors import SafetensorError, safe_open
from safetensors.torch import load, save
from torch import Tensor

from supcore.errors import SupError, file_errors, sanitized
from supcore.utils.files import atomic_path
from supcore.utils.files.compressed import decompressed, is_compressed
from supcore.utils.files.lookup import is_file
from supcore.utils.files.pickles import ForbiddenError
from supcore.utils.files.saved_objects import UnusualTensorError
from supcore.utils.files.torch_formats import read_archive, read_pickles

_DTYPES = {torch.float64, torch.float32, torch.float16, torch.bfloat16, torch.int64, torch.int32, torch.int16}
_DTYPES |= {torch.int8, torch.uint8, torch.bool}
_KEY = "supcore"
_LFS_POINTER = b"version https://git-lfs.github.com/spec/"  # start of the stub that a clone without Git LFS contains
_ZIP = b"PK\x03\x04"


def write_tensors(path: str | Path, tensors: Mapping[str, Tensor], metadata: Mapping[str, Any]) -> None:
    """Write a safetensors file atomically, storing ``metadata`` (plain values) in its header.

    All metadata is stored in a single header entry, as JSON with sorted keys. This makes the file deterministic, since
    safetensors writes multiple entries in random order.
    """
    # Clone the tensors, since safetensors rejects shared memory, as in RAFT-Stereo's aliased normalization layers.
    stored = {name: value.detach().cpu().contiguous().clone() for name, value in tensors.items()}
    header = {_KEY: json.dumps(dict(metadata), sort_keys=True)}
    try:
        # Serialize in memory, because `save_file` would leave a temporary file if the process is killed.
        content = save(stored, metadata=header)
    except KeyError as error:  # raised by safetensors for an unsupported dtype
        raise SupError(f"{path}: not written, because safetensors cannot store {error}; use another type") from error
    with atomic_path(path) as temporary:
        temporary.write_bytes(content)


def read_tensors(path: str | Path, *, only_header: bool = False) -> tuple[dict[str, Tensor], dict[str, Any]]:
    """Read the tensors of a safetensors file, unless ``only_header``, and the metadata from :func:`write_tensors`."""
    tensors, header = read_unchecked_tensors(path, only_header=only_header)
    check_tensors(existing(path), tensors)
    return tensors, header


def read_unchecked_tensors(path: str | Path, *, only_header: bool = False) -> tuple[dict[str, Tensor], dict[str, Any]]:
    """Like :func:`read_tensors`, but leave the validation of the tensors to the caller."""
    path = existing(path)
    try:
        with safe_open(path, framework="pt") as file:
            header = json.loads((file.metadata() or {}).get(_KEY, "{}"))
            if not isinstance(header, dict):
                raise ValueError("its header contains no names")
            if only_header:
                return {}, header
            if is_compressed(path):
                return load(decompressed(path)), header
            tensors = {name: file.get_tensor(name) for name in file.keys()}  # noqa: SIM118, the file is not iterable
    except (SafetensorError, OSError, KeyError, ValueError, RecursionError) as error:
        raise SupError(
            f"{path}: damaged safetensors file ({first_line(error)}); create or download it again"
        ) from error
    return tensors, header


def read_torch(path: str | Path) -> Any:
    """Safely load a file written by ``torch.save``, which may contain only tensors and plain values.

    Both of PyTorch's formats are supported with every PyTorch version, and all tensors are loaded onto the CPU.

    Raises:
        SupError: the file is missing or damaged, or contains objects that could run code or unsupported tensor types.
    """
    content = read_unchecked_torch(path, placeholders=False)
    check_tensors(existing(path), content)
    return content


def read_unchecked_torch(path: str | Path, *, placeholders: bool) -> Any:
    """Like :func:`read_torch`, but leave the validation of the tensors to the caller.

    With ``placeholders``, unknown objects are replaced instead of refused. The network loader uses this option, because
    it needs only part of the content.
    """
    path = existing(path)
    with path.open("rb") as stream:
        begin = stream.read(512)
    if not re.match(re.escape(_ZIP) + rb"|\x80[\x02-\x05]", begin):
        raise _foreign(path, begin)
    try:
        refuse_zip_bomb(path)
        if begin.startswith(_ZIP) and _is_other_zip(path):
            raise _foreign(path, begin)
        read = read_archive if begin.startswith(_ZIP) else read_pickles
        return read(path, placeholders=placeholders)
    except SupError:
        raise
    except ForbiddenError as error:
        culprit = f"{first_line(error)} in it" if str(error) else "its content"
        raise SupError(
            f"{path}: refused, {culprit} could run code; save the tensors alone, as "
            "torch.save(network.state_dict(), FILE) does"
        ) from error
    except UnusualTensorError as error:
        raise _unusual(path, str(error)) from error
    except Exception as error:  # damaged bytes surface as almost any exception
        raise SupError(f"{path}: damaged or not a PyTorch file ({first_line(error)}); download it again") from error


def _foreign(path: Path, begin: bytes) -> SupError:
    """Create the error for a file in an unsupported format, with a remedy that depends on its first bytes."""
    if re.fullmatch(rb"[\t\n\r -~]*|\0*", begin):  # text or an empty file, typical of a failed download
        return SupError(f"{path}: is neither a PyTorch nor a safetensors file; choose another, or download it again")
    return SupError(
        f"{path}: is neither a PyTorch nor a safetensors file; choose another, or convert it. Weights in another "
        "format, such as NumPy's or raw numbers: load them into the network, and call save_weights"
    )


def _unusual(path: Path, kind: str) -> SupError:
    return SupError(f"{path}: refused, it contains a tensor of an unusual kind ({kind}); save plain numbers")


def _is_other_zip(path: Path) -> bool:
    """Return whether a file is a valid zip archive that PyTorch did not write, such as NumPy's ``.npz``."""
    try:
        with zipfile.ZipFile(path) as archive:
            return not any(name.endswith("data.pkl") for name in archive.namelist())
    except zipfile.BadZipFile, OSError, ValueError, NotImplementedError:
        return False


def read_either(path: str | Path) -> Any:
    """Read a safetensors or a PyTorch file, detecting the format from its first bytes."""
    return read_tensors(path) if is_safetensors(path) else read_torch(path)


def refuse_zip_bomb(path: Path) -> None:
    """Raise an error for a compressed zip, which could exhaust the memory, or for a TorchScript archive."""
    size = path.stat().st_size
    with path.open("rb") as stream:
        if stream.read(4) != _ZIP:
            return
        stream.seek(max(size - 98, 0))
        if not _is_plain_zip_end(stream.read(), size):
            raise zipfile.BadZipFile("its table of contents is not at its end")
    with zipfile.ZipFile(path) as archive:
        unpacked = sum(member.file_size for member in archive.infolist())
        is_program = any(name.endswith("/constants.pkl") for name in archive.namelist())
    if is_program:
        raise SupError(
            f"{path}: is a TorchScript program, which could run code; if you trust it, save only its weights with "
            "torch.save(torch.jit.load(PROGRAM).state_dict(), FILE), in an environment with PyTorch 2.15 or earlier"
        )
    if unpacked > size:
        raise SupError(f"{path}: refused, it would unpack to {unpacked} bytes; save it without compression")


def _is_plain_zip_end(end: bytes, size: int) -> bool:
    """Return whether the zip's end records are standard, so that Python and PyTorch find the same central directory.

    Args:
        end: the last 98 bytes. In large files, these are the ZIP64 end record (56 bytes), its locator (20), and the
            classic end record (22). Small files have only the classic end record.
        size: the size of the file.
    """
    old_record = end[-22:].rjust(22, b"\0")
    signature, *_, length, offset, comment_length = struct.unpack("<4s4H2IH", old_record)
    if comment_length != 0:
        return False

    has_64_bit_record = end[-42:-38] == b"PK\x06\x07"
    if has_64_bit_record:
        (position,) = struct.unpack("<Q", end[-34:-26])
        length, offset = struct.unpack("<2Q", end[40:56])
        return bool(end[:4] == b"PK\x06\x06" and position == size - 98 and length + offset == size - 98)
    return bool(signature == b"PK\x05\x06" and length + offset == size - 22)


def check_tensors(path: Path, content: Any) -> None:
    """Raise an error if any tensor is not a plain dense CPU tensor, or is larger than its storage."""
    for tensor in _tensors(content):
        is_plain = (
            tensor.dtype in _DTYPES
            and tensor.layout is torch.strided
            and tensor.device.type == "cpu"
            and not tensor.is_nested
        )
        if is_plain and tensor.numel() * tensor.element_size() <= tensor.untyped_storage().nbytes():
            continue
        shape = "nested" if tensor.is_nested else tuple(tensor.shape)  # a nested tensor has no shape
        raise _unusual(path, f"{tensor.dtype}, {tensor.layout}, {shape}")


def _tensors(content: Any) -> Iterator[Tensor]:
    """Yield every tensor in nested mappings, lists and tuples, which may contain reference cycles."""
    waiting = [content]
    seen = set()
    while waiting:
        value = waiting.pop()
        if isinstance(value, Tensor):
            yield value
        elif id(value) not in seen and isinstance(value, (Mapping, list, tuple)):
            seen.add(id(value))
            waiting += value.values() if isinstance(value, Mapping) else value


def is_safetensors(path: str | Path) -> bool:
    """Return whether a file begins like safetensors: the header's length in eight bytes, then JSON."""
    path = existing(path)
    with path.open("rb") as stream:
        begin = stream.read(9)
    return begin[8:] == b"{" and int.from_bytes(begin[:8], "little") <= path.stat().st_size


def existing(path: str | Path) -> Path:
    """Return the path after checking that it is a readable file and not a Git LFS pointer; else raise a SupError."""
    path = Path(path)
    with file_errors(f"{path}: cannot be opened", "check the path and its permissions"):
        if not is_file(path):
            raise SupError(f"{path}: file not found; check the path")
        with path.open("rb") as stream:
            is_pointer = stream.read(len(_LFS_POINTER)) == _LFS_POINTER
    if is_pointer:
        raise SupError(
            f"{path}: is a Git LFS pointer, not the file; run `git lfs pull` in the repository that it is from"
        )
    return path


def first_line(error: Exception) -> str:
    """Return the shortened first line of an exception's message, or the name of its type if it has no message."""
    lines = str(error).splitlines() or [type(error).__name__]
    return sanitized(lines[0], 300)
