"""Track the files that a user's network reads, such as a checkpoint, since they affect its results.

A Python audit hook reports the files that Python opens, but not the files that native code opens. Calls to common
native loaders are therefore detected separately. Other files must be declared under ``networks.<name>.files``.
"""

import os
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from functools import cache
from importlib.util import source_from_cache
from pathlib import Path
from types import FrameType
from typing import Any

from supcore.utils.files import sha256
from supcore.utils.files.package_files import SHIPPED
from supcore.utils.imports.source_files import is_installed, own_sources

# Maps a loader function's name to the name of its path argument, for safetensors, TorchScript and ONNX Runtime.
_LOADERS = {"load_file": "filename", "load": "f", "__init__": "path_or_bytes"}
_SYSTEM = ("/proc", "/sys", "/dev", "/etc", "/usr/lib", "/usr/share", "/usr/include", "/System", "/Library")

_NOTED: ContextVar[set[Path] | None] = ContextVar("opened files", default=None)
_HASHES: dict[str, dict[Path, str]] = {}  # keyed by network name


def opened_files(name: str) -> dict[Path, str]:
    """Return the SHA-256 of each file that a network's code has read in this process, excluding its known sources."""
    return dict(_HASHES.get(name, {}))


@contextmanager
def noting_opened_files(name: str, *, builds: bool = False) -> Iterator[None]:
    """Track the files that a network's code reads within the block. Files that it also writes are ignored.

    Args:
        name: the name of the network.
        builds: whether the network is being built. Only then are function calls traced, which slows Python down.
    """
    _listen()
    noted: set[Path] = set()
    started = time.time_ns()
    watches_calls = builds and sys.getprofile() is None
    token = _NOTED.set(noted)
    if watches_calls:
        sys.setprofile(_note_call)
    try:
        yield
    finally:
        if watches_calls:
            sys.setprofile(None)
        _NOTED.reset(token)

    hashes = _HASHES.setdefault(name, {})
    files = list(filter(_is_users, noted))
    sources = own_sources(name) if any(file.suffix == ".py" for file in files) else set()
    for file in files:
        if file.resolve() in sources:
            continue
        with suppress(OSError, ValueError):
            is_written = started <= file.stat().st_ctime_ns <= time.time_ns()
            if (builds or file not in hashes) and file.is_file() and not is_written:
                hashes[file] = sha256(file)


@cache
def _listen() -> None:
    sys.addaudithook(_note_event)  # audit hooks cannot be removed, so this function is cached


def _note_event(event: str, arguments: tuple[Any, ...]) -> None:
    if event == "open" and not arguments[2] & (os.O_WRONLY | os.O_RDWR):
        _note(arguments[0])


def _note_call(frame: FrameType, event: str, _: Any) -> None:
    code = frame.f_code
    if event == "call" and code.co_name in _LOADERS and _LOADERS[code.co_name] in code.co_varnames:
        _note(frame.f_locals.get(_LOADERS[code.co_name]))


def _note(path: Any) -> None:
    noted = _NOTED.get()
    if noted is None or not isinstance(path, str | os.PathLike):
        return
    text = os.fsdecode(path)
    with suppress(ValueError):
        text = source_from_cache(text) if text.endswith(".pyc") else text
    noted.add(Path(os.path.normpath(Path(text).absolute())))


def _is_users(file: Path) -> bool:
    """Return whether a file is the user's, rather than a system file or a package's code, settings or cache."""
    if is_installed(file) or file.parent.suffix in (".egg-info", ".dist-info") or ".snakemake" in file.parts:
        return False
    others: list[Any] = [*_SYSTEM, Path(__file__).parents[2]]
    others += [SHIPPED / "config/weights.yaml", SHIPPED / "resources/streets"]
    others += [Path.home() / ".cache", Path.home() / ".config"]
    others += filter(None, map(os.environ.get, ("XDG_CACHE_HOME", "XDG_CONFIG_HOME", "TORCH_EXTENSIONS_DIR")))
    return not any(map(file.is_relative_to, others))
