"""Read the two formats of ``torch.save``: a zip archive since PyTorch 1.6, and a sequence of pickles before.

PyTorch's own safe loader is not used. In version 2.16 it rejects the old format, in which many stereo networks were
published, and in versions before 2.10 it can be exploited to run code (CVE-2026-24747).
"""

import sys
import zipfile
from collections.abc import Callable
from functools import partial
from io import BytesIO
from pathlib import Path
from typing import IO, Any

import torch

from supcore.utils.files.pickles import unpickle
from supcore.utils.files.saved_objects import Storage, allowed_names, names_for_weights, set_state, whole_numbers

_MAGIC_NUMBER = 0x1950A86A20F9469CFC6C
_VERSION = 1001
# The chunk size, in bytes, in which storages are read.
_PIECE = 1 << 20


def read_archive(path: Path, placeholders: bool) -> Any:
    """Read a file in PyTorch's zip format, which contains ``data.pkl`` and one member in ``data/`` for each storage.

    With ``placeholders``, unknown objects are replaced instead of rejected.
    """
    with zipfile.ZipFile(path) as archive:
        folder = archive.namelist()[0].split("/")[0]
        storages = _Storages(path.stat().st_size)
        with _opened(archive, f"{folder}/data.pkl") as member:
            # Without a length, read() would allocate the compressed size that the untrusted header states.
            pickled = member.read(archive.getinfo(member.name).file_size + 1)
        content = _reader(BytesIO(pickled), storages, placeholders)()

        byte_order = "little"
        if f"{folder}/byteorder" in archive.namelist():
            with _opened(archive, f"{folder}/byteorder") as member:
                byte_order = member.read(16).decode()
        for key, storage in storages.by_key.items():
            with _opened(archive, f"{folder}/data/{key}") as member:
                _fill(storage, member, byte_order)
                if member.read(1):
                    raise ValueError("a storage is longer than its tensors declare")
    return content


def read_pickles(path: Path, placeholders: bool) -> Any:
    """Read a file in the format that PyTorch used before version 1.6.

    The file has five pickles: a magic number, a version, the sizes of C types, the content, and the storage keys. Each
    storage follows, as its element count in eight bytes and then its elements, all little-endian. With
    ``placeholders``, unknown objects in the content are replaced instead of rejected.
    """
    stream = BytesIO(path.read_bytes())
    storages = _Storages(path.stat().st_size)
    next_pickle = _reader(stream, storages, placeholders=False)
    for expected in (_MAGIC_NUMBER, _VERSION):
        number = next_pickle()
        if not isinstance(number, int) or number != expected:
            raise ValueError("it does not begin like one")
    next_pickle()
    content = _reader(stream, storages, placeholders)()

    keys = next_pickle()
    is_list_of_names = isinstance(keys, list) and all(isinstance(key, str) for key in keys)
    if not is_list_of_names or len(keys) != len(storages.by_key) or set(keys) != set(storages.by_key):
        raise ValueError("its storages are not those of its tensors")
    for key in keys:
        storage = storages.by_key[key]
        count = int.from_bytes(stream.read(8), "little")
        if count * storage.dtype.itemsize != len(storage.content):
            raise ValueError("a storage differs in size from what its tensors declare")
        _fill(storage, stream, "little")
    return content


class _Storages:
    """Allocates the storages that a file's tensors refer to. Their total size is limited to the file size.

    Attributes:
        by_key: the allocated storages, whose data is read later.
    """

    def __init__(self, file_size: int) -> None:
        self.by_key: dict[str, Storage] = {}
        self._bytes_left = file_size

    def __call__(self, reference: Any) -> Storage:
        """Return the storage for a persistent ID: ``("storage", dtype, key, device, length[, view])``."""
        if not isinstance(reference, tuple) or reference[0] != "storage" or not isinstance(reference[2], str):
            raise ValueError("it refers to something that is not a storage")
        key: str = reference[2]
        _, dtype, _, _, count, part = (*reference[:6], None)[:6]
        if not isinstance(dtype, torch.dtype):
            raise ValueError("a storage has no type")

        if key not in self.by_key:
            size = whole_numbers([count])[0] * dtype.itemsize
            self._bytes_left -= size
            if self._bytes_left < 0:
                raise ValueError("its tensors are larger than the file")
            self.by_key[key] = Storage(dtype, torch.empty(size, dtype=torch.uint8, device="cpu"))
        whole = self.by_key[key].content
        if part is None:
            return Storage(dtype, whole)

        # Before PyTorch 0.4, a storage could be a view of another storage.
        first, length = (number * dtype.itemsize for number in whole_numbers(part[1:]))
        if first + length > len(whole):
            raise ValueError("a storage reaches beyond its end")
        return Storage(dtype, torch.from_numpy(whole.numpy()[first : first + length]))


def _reader(stream: BytesIO, storages: _Storages, placeholders: bool) -> Callable[[], Any]:
    """Return a function that reads the next pickle from a stream."""
    allowed = names_for_weights() if placeholders else allowed_names()
    classes = {value for value in allowed.values() if isinstance(value, type)}
    persistent = partial(_referred_object, storages)
    return partial(unpickle, stream, allowed, persistent, partial(set_state, classes), placeholders=placeholders)


def _referred_object(storages: _Storages, reference: Any) -> Any:
    """Resolve a persistent ID to a storage or to a module class, which the old format saves with its source code."""
    if isinstance(reference, tuple) and reference[0] == "module":
        return reference[1]
    return storages(reference)


def _opened(archive: zipfile.ZipFile, name: str) -> IO[bytes]:
    """Open a member of a zip archive. Its checksum is verified once the member has been read to the end."""
    member = archive.getinfo(name)
    # Other compression methods are rejected, because their decompressed size cannot be limited.
    if member.compress_type not in (zipfile.ZIP_STORED, zipfile.ZIP_DEFLATED):
        raise ValueError("it is compressed")
    if member.CRC == 0:  # PyTorch can be configured to omit checksums
        member.CRC = None  # type: ignore[assignment]
    return archive.open(member)


def _fill(storage: Storage, stream: IO[bytes], byte_order: str) -> None:
    """Read the bytes of a storage in chunks, to avoid holding a second copy in memory."""
    if byte_order not in ("little", "big"):
        raise ValueError("unknown byte order")
    content = storage.content.numpy()
    for first in range(0, len(content), _PIECE):
        piece = content[first : first + _PIECE].data
        read = stream.read(len(piece))
        if len(read) != len(piece):
            raise ValueError("it ends within a tensor")
        piece[:] = read
    if byte_order != sys.byteorder:
        width = storage.dtype.itemsize // (2 if storage.dtype.is_complex else 1)
        content.view(f"u{width}").byteswap(inplace=True)
