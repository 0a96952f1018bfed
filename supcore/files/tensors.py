"""Read and write tensor files safely: only tensors and plain values are ever unpickled."""

import argparse
import json
import pickle
import re
import struct
import zipfile
from collections.abc import Iterator, Mapping
from pathlib import Path, PurePosixPath
from typing import Any

import numpy as np
import torch
from safetensors import SafetensorError, safe_open
from safetensors.torch import save
from torch import Tensor

from supcore.errors import OldPyTorchError, SupError, file_errors, sanitized
from supcore.files import atomic_path


class _NumberType:
    """Replaces ``numpy.dtype`` in pickles.

    With a damaged pickle, NumPy's own class may crash Python, or allocate as much memory as the pickle claims to need.
    """

    def __init__(self, name: str, *_: Any) -> None:
        if not re.fullmatch("b1|[fiu][1248]", name):
            raise ValueError(f"unknown type of numbers {name!r}")
        self.type = np.dtype(name)

    def __setstate__(self, state: Any) -> None:
        if state[1] not in ("<", ">", "|"):
            raise ValueError(f"unknown byte order {state[1]!r}")
        self.type = self.type.newbyteorder(state[1])


def _scalar(number_type: _NumberType, content: bytes | str) -> Any:
    """A NumPy scalar from its bytes, or from the text of Python 2."""
    if isinstance(content, str):
        content = content.encode("latin-1")
    return np.frombuffer(content, number_type.type)[0]


class _Settings(dict[str, Any]):
    """Replaces the dictionaries in which PyTorch Lightning saves the settings of a training."""


# Objects that training scripts save beside the weights: settings, paths, and losses as NumPy scalars. The module of
# NumPy's scalars has two names, an old and a new one.
_HARMLESS: list[Any] = [
    argparse.Namespace,
    (PurePosixPath, "pathlib.PosixPath"),
    (PurePosixPath, "pathlib.WindowsPath"),
    (_Settings, "lightning_fabric.utilities.data.AttributeDict"),
    (_Settings, "pytorch_lightning.utilities.parsing.AttributeDict"),
    (_NumberType, "numpy.dtype"),
    (_scalar, "numpy.core.multiarray.scalar"),
    (_scalar, "numpy._core.multiarray.scalar"),
]
_DTYPES = {torch.float64, torch.float32, torch.float16, torch.bfloat16, torch.int64, torch.int32, torch.int16}
_DTYPES |= {torch.int8, torch.uint8, torch.bool}
_KEY = "supcore"
_LFS_POINTER = b"version https://git-lfs.github.com/spec/"  # what a clone has without Git LFS
SAFE_PYTORCH = "2.10"  # older ones can be made to run code by a file of tensors (CVE-2026-24747)


def write_tensors(path: str | Path, tensors: Mapping[str, Tensor], metadata: Mapping[str, Any]) -> None:
    """Write safetensors, atomically; ``metadata`` (plain values) goes into the header.

    All metadata is one entry of the header, as sorted JSON. Safetensors writes several entries in random order, and
    equal content should give equal bytes.
    """
    # Some norms of RAFT-Stereo have two names; safetensors wants a copy for each.
    stored = {name: value.detach().cpu().contiguous().clone() for name, value in tensors.items()}
    header = {_KEY: json.dumps(dict(metadata), sort_keys=True)}
    content = save(stored, metadata=header)  # save_file would leave a temporary file when killed
    with atomic_path(path) as temporary:
        temporary.write_bytes(content)


def read_tensors(path: str | Path, *, only_header: bool = False) -> tuple[dict[str, Tensor], dict[str, Any]]:
    """The tensors of a safetensors file, or none of them, and the metadata that :func:`write_tensors` put into it."""
    path = existing(path)
    try:
        with safe_open(path, framework="pt") as file:
            header = json.loads((file.metadata() or {}).get(_KEY, "{}"))
            if not isinstance(header, dict):
                raise ValueError("its header contains no names")
            tensors = {name: file.get_tensor(name) for name in ([] if only_header else file.keys())}
    except (SafetensorError, OSError, ValueError, RecursionError) as error:
        raise SupError(
            f"{path}: damaged safetensors file ({first_line(error)}); create or download it again"
        ) from error
    check_tensors(path, tensors)
    return tensors, header


def read_torch(path: str | Path) -> Any:
    """The content of a file that ``torch.save`` wrote, if it has only tensors and plain values.

    Raises:
        SupError: the file is missing or damaged, has other objects, which could run code, or tensors of unusual types;
            or this version of PyTorch has no safe reader.
    """
    path = existing(path)
    if torch.__version__ < SAFE_PYTORCH:
        raise OldPyTorchError(
            f"{path}: PyTorch {torch.__version__} reads safetensors only; {SAFE_PYTORCH} or newer converts it by "
            "save_weights(load_pretrained(NETWORK, WEIGHTS), FILE), or a SUP by StereoPerturbation.load(SUP).save(FILE)"
        )
    try:
        refuse_zip_bomb(path)
        with torch.serialization.safe_globals(_HARMLESS):
            content = torch.load(path, map_location="cpu", weights_only=True)
    except SupError:
        raise
    except Exception as error:  # damaged bytes surface as almost any exception
        raise _unreadable(path, error) from error
    check_tensors(path, content)
    return content


def _unreadable(path: Path, error: Exception) -> SupError:
    """The error for a file that PyTorch does not read: another kind of file, one with code in it, or a damaged one."""
    with path.open("rb") as stream:
        begin = stream.read(512)
    is_zip_or_pickle = re.match(rb"PK\x03\x04|\x80[\x02-\x05]", begin) is not None
    # PyTorch raises a RuntimeError for files of its earliest versions, which are tar archives.
    is_foreign = not is_zip_or_pickle and not (isinstance(error, RuntimeError) and b"ustar" in begin)
    if is_foreign and re.fullmatch(rb"[\t\n\r -~]*|\0*", begin):  # text or nothing, as a failed download leaves
        return SupError(f"{path}: is neither a PyTorch nor a safetensors file; choose another, or download it again")
    if is_foreign or (isinstance(error, RuntimeError) and _is_other_zip(path)):
        return SupError(
            f"{path}: is neither a PyTorch nor a safetensors file; choose another, or convert it. Weights in another "
            "format, such as NumPy's or raw numbers: load them into the network, and call save_weights"
        )

    if isinstance(error, pickle.UnpicklingError) and re.search("Unsupported|GLOBAL", str(error)):
        named = re.search(r"GLOBAL ([\w.]+)", str(error))
        culprit = f"{named[1]} in it" if named else "its content"
        return SupError(
            f"{path}: refused, {culprit} could run code; save the tensors alone, as "
            "torch.save(network.state_dict(), FILE) does"
        )
    return SupError(f"{path}: damaged or not a PyTorch file ({first_line(error)}); download it again")


def _is_other_zip(path: Path) -> bool:
    """Whether a file is a whole zip archive that PyTorch did not write, such as NumPy's ``.npz``."""
    try:
        with zipfile.ZipFile(path) as archive:
            return not any(name.endswith("data.pkl") for name in archive.namelist())
    except (zipfile.BadZipFile, OSError, ValueError, NotImplementedError):
        return False


def read_either(path: str | Path) -> Any:
    """The content of a safetensors or a PyTorch file. The first bytes tell which one it is."""
    return read_tensors(path) if is_safetensors(path) else read_torch(path)


def refuse_zip_bomb(path: Path) -> None:
    """Raise for a compressed zip. PyTorch writes none, but it would read one that unpacks to more than the memory."""
    size = path.stat().st_size
    with path.open("rb") as stream:
        if stream.read(4) != b"PK\x03\x04":
            return
        stream.seek(max(size - 98, 0))
        if not _is_plain_zip_end(stream.read(), size):
            raise zipfile.BadZipFile("its list of content is not at its end")
    with zipfile.ZipFile(path) as archive:
        unpacked = sum(member.file_size for member in archive.infolist())
        is_program = any(name.endswith("/constants.pkl") for name in archive.namelist())
    if is_program:
        raise SupError(
            f"{path}: is a TorchScript program, which could run code; if you trust it, save its weights alone by "
            "torch.save(torch.jit.load(PROGRAM).state_dict(), FILE)"
        )
    if unpacked > size:
        raise SupError(f"{path}: refused, it would unpack to {unpacked} bytes; save it without compression")


def _is_plain_zip_end(end: bytes, size: int) -> bool:
    """Whether Python and PyTorch, which search in two ways, find the same list of members.

    Args:
        end: the last 98 bytes. In large files these are the 64-bit record of the list (56 bytes), the position of this
            record (20), and the old record (22). Small files have only the old record.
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
    """Raise if a tensor is no plain array of numbers, or larger than its storage."""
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
        kind = f"{tensor.dtype}, {tensor.layout}, {shape}"
        raise SupError(f"{path}: refused, it contains a tensor of an unusual kind ({kind}); save plain numbers")


def _tensors(content: Any) -> Iterator[Tensor]:
    """Every tensor in nested mappings and lists. A list may even contain itself."""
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
    """Whether a file begins like safetensors: the header's length in eight bytes, then JSON."""
    path = existing(path)
    with path.open("rb") as stream:
        begin = stream.read(9)
    return begin[8:] == b"{" and int.from_bytes(begin[:8], "little") <= path.stat().st_size


def existing(path: str | Path) -> Path:
    """The path of a file that can be opened; raises a SupError for others."""
    path = Path(path)
    with file_errors(f"{path}: cannot be opened", "check the path and its permissions"):
        if not path.is_file():
            raise SupError(f"{path}: file not found; check the path")
        with path.open("rb") as stream:
            is_pointer = stream.read(len(_LFS_POINTER)) == _LFS_POINTER
    if is_pointer:
        raise SupError(
            f"{path}: is a pointer of Git LFS, not the file; run `git lfs pull` in the repository that it is from"
        )
    return path


def first_line(error: Exception) -> str:
    """The first line of an exception's message, shortened; the type of an exception without a message."""
    lines = str(error).splitlines() or [type(error).__name__]
    return sanitized(lines[0], 300)
