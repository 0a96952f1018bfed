"""Safely extract files from untrusted archives: only regular files, and only to paths inside the target folder."""

import lzma
import struct
import tarfile
import tempfile
import zipfile
import zlib
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from fnmatch import fnmatchcase
from functools import partial
from pathlib import Path, PurePosixPath, PureWindowsPath
from shutil import copyfileobj
from typing import IO, Any

from supcore.errors import SupError, sanitized
from supcore.utils.files import atomic_folder, require_regular

# Maps the name of each file in an archive to a function that opens the file.
Openers = dict[str, Callable[[], Any]]

_USUAL = (zipfile.ZIP_STORED, zipfile.ZIP_DEFLATED)  # LZMA is excluded: like xz, it may allocate gigabytes of memory
_DAMAGE = (zipfile.BadZipFile, tarfile.TarError, zlib.error, EOFError, OSError, RuntimeError, ValueError)
_SEVEN_ZIP = b"7z\xbc\xaf\x27\x1c"  # the magic number of 7z files
_HEADER = 512  # bytes added per archive member when the unpacked size is checked
_LONGEST_HEADER = 1 << 14


def extract_member(archive: Path, member: str, target: Path, *, limit: int = 4 << 30) -> None:
    """Copy one file out of an archive.

    Args:
        archive: a zip, tar or 7z file.
        member: the name of the file in the archive. Leading folders may be omitted if the name remains unique.
        target: where to write the file.
        limit: the maximum unpacked size of the whole archive, in bytes.
    """
    with _opened(archive, limit) as files:
        found = _named(files, member)
        if len(found) != 1:
            listed = sanitized(", ".join(files), 300)
            count = f"{len(found)} files" if found else "no"
            raise SupError(f"{archive}: contains {count} {member}, but {listed}; correct 'member'")
        _copy(files[found[0]], target)


def _named(files: Openers, member: str) -> list[str]:
    """Return the archive member with exactly this name, or else all members whose paths end with the name."""
    if member in files:
        return [member]
    return [name for name in files if name.endswith(f"/{member}")]


def unpack(archive: Path, folder: Path, pattern: str = "*", *, limit: int = 8 << 30) -> list[Path]:
    """Unpack the files whose names match ``pattern`` into a new folder, and return their sorted paths."""
    with _opened(archive, limit) as files:
        chosen = sorted(name for name in files if fnmatchcase(name, pattern))
        if not chosen:
            listed = sanitized(", ".join(files), 300)
            raise SupError(f"{archive}: no file matches {pattern}, among {listed}; is it the right archive?")
        with atomic_folder(folder) as unfinished:
            for name in chosen:
                _copy(files[name], unfinished / name)
    return [folder / name for name in chosen]


def unpack_together(archives: Sequence[Path], folder: Path, pattern: str, *, limit: int = 8 << 30) -> None:
    """Unpack several archives into one new folder, stripping the leading folders of their paths.

    Args:
        archives: zip, tar or 7z files.
        folder: the target folder, which is created only after all archives have been unpacked.
        pattern: a glob pattern for the end of the paths to unpack. The matching part becomes the path below ``folder``:
            ``*/*.png`` unpacks ``any/scene/left.png`` to ``scene/left.png``.
        limit: the maximum unpacked size of each archive, in bytes.
    """
    levels = len(PurePosixPath(pattern).parts)
    with atomic_folder(folder) as unfinished:
        for archive in archives:
            with _opened(archive, limit) as files:
                for place, name in _places(archive, files, pattern, levels).items():
                    _copy(files[name], unfinished / place)


def _places(archive: Path, files: Openers, pattern: str, levels: int) -> dict[Path, str]:
    """Return the non-hidden archive members that match a pattern, keyed by their last ``levels`` path components."""
    places: dict[Path, str] = {}
    for name in files:
        path = PurePosixPath(name)
        if not path.match(pattern) or path.name.startswith("."):
            continue
        place = Path(*path.parts[-levels:])
        if place in places:
            both = sanitized(f"{places[place]} and {name}", 300)
            raise SupError(f"{archive}: contains both {both}; unpack it yourself, and specify the folder that you want")
        places[place] = name
    if not places:
        listed = sanitized(", ".join(files), 300)
        raise SupError(f"{archive}: no file matches {pattern}, among {listed}; is it the right archive?")
    return places


def _copy(opener: Callable[[], IO[bytes]], target: Path) -> None:
    target.parent.mkdir(parents=True, exist_ok=True)
    with opener() as source, target.open("wb") as stream:
        copyfileobj(source, stream)


@contextmanager
def _opened(archive: Path, limit: int) -> Iterator[Openers]:
    """Open an archive, and yield a mapping from the names of its regular files to functions that open them.

    Raises:
        SupError: the archive is damaged, unpacks to more than ``limit`` bytes, or has a path that escapes its folder.
    """
    try:
        require_regular(archive)
        with archive.open("rb") as stream:
            begin = stream.read(len(_SEVEN_ZIP))  # zipfile.is_zipfile accepts a tar whose last member is a zip
        if begin == _SEVEN_ZIP:
            with tempfile.TemporaryDirectory() as folder:
                yield _files_of_7z(archive, Path(folder), limit)
            return
        if begin.startswith(b"PK"):
            with zipfile.ZipFile(archive) as opened_zip:
                yield _files_of_zip(opened_zip, limit)
            return
        mode: Any = {b"\x1f\x8b": "r:gz", b"BZ": "r:bz2"}.get(begin[:2], "r:")
        with tarfile.open(archive, mode, tarinfo=_TarInfo) as opened_tar:
            yield _files_of_tar(opened_tar, limit)
    except _DAMAGE as error:
        remedy = "choose another folder, or delete it to download it again"
        raise SupError(f"{archive}: cannot be unpacked ({sanitized(error, 300)}); {remedy}") from error


def _files_of_zip(archive: zipfile.ZipFile, limit: int) -> Openers:
    files: Openers = {}
    size = 0
    for member in archive.infolist():
        size += member.file_size + _HEADER
        _check_size(size, limit)
        if not member.is_dir() and member.compress_type in _USUAL:
            files[_checked_name(member.filename)] = partial(archive.open, member)
    return files


def _files_of_tar(archive: tarfile.TarFile, limit: int) -> Openers:
    """Return functions that open the regular files of a tar archive, keyed by name. Links and devices are skipped."""
    files: Openers = {}
    size = 0
    for member in archive:
        size += member.size + _HEADER
        _check_size(size, limit)
        if member.isreg() and not member.name.endswith("/"):
            files[_checked_name(member.name)] = partial(archive.extractfile, member)
    return files


def _files_of_7z(archive: Path, folder: Path, limit: int) -> Openers:
    """Unpack the regular files of a 7z archive into ``folder``, and return functions that open them.

    All files are unpacked up front because they are compressed as one stream.
    """
    import py7zr  # imported lazily, to avoid adding 0.1 s to the planning of every workflow run
    from py7zr.exceptions import AbsolutePathError, ArchiveError, PasswordRequired

    names = {}
    size = 0
    try:
        with py7zr.SevenZipFile(archive, max_extract_size=limit) as opened:
            for member in opened.list():
                size += member.uncompressed + _HEADER
                _check_size(size, limit)
                if member.is_file:
                    names[member.filename] = _checked_name(member.filename)
            opened.extract(folder, targets=list(names))
    except (ArchiveError, AbsolutePathError, PasswordRequired, lzma.LZMAError, struct.error) as error:
        raise ValueError(f"{type(error).__name__}: {error}") from error
    return {name: partial((folder / name).open, "rb") for name in names.values()}


def _check_size(size: int, limit: int) -> None:
    if size > limit:
        raise ValueError("it unpacks to more than is allowed")


def _checked_name(name: str) -> str:
    """Normalize an archive member's name. Raise an error if it would escape the target folder on any platform."""
    path = PurePosixPath(name)
    is_outside = not path.parts or ".." in path.parts or "\\" in name or bool(PureWindowsPath(name).anchor)
    if is_outside or not name.isprintable():
        raise ValueError(f"{name!r} is not a path below its folder")
    return str(path)


class _TarInfo(tarfile.TarInfo):
    """Rejects tar headers that make Python loop forever (CVE-2025-8194) or exhaust the memory."""

    def _block(self, count: int) -> int:
        has_content = self.isreg() or self.isdir()
        if count < 0 or (count > _LONGEST_HEADER and not has_content):
            raise tarfile.ReadError(f"a header of {count} bytes")
        return super()._block(count)  # type: ignore[misc]
