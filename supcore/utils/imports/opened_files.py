"""Track the files that a user's network reads, such as a checkpoint, since they affect its results.

A Python audit hook reports the files that Python opens, but not the files that native code opens. Calls to common
native loaders are therefore detected separately. Other files must be declared under ``networks.<name>.files``.

Weights are tracked wherever they are. In caches, system folders and installed packages, other files are tracked only
if the user's own code opens them, because libraries keep files there that change without affecting any result.
"""

import os
import re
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
_WEIGHTS = re.compile(
    r"\.(bin|ckpt|h5|joblib|np[yz]|onnx|params|pickle|pkl|pth?|safetensors|tar|weights)$", re.IGNORECASE
)
# Libraries that, like the standard library, open files on behalf of their caller.
_READERS = ("torch", "numpy", "safetensors", "onnx", "onnxruntime", "joblib")
_MACHINE = ("/proc", "/sys", "/etc")
_SYSTEM = ("/dev", "/usr/lib", "/usr/share", "/usr/include", "/System", "/Library", f"{sys.base_prefix}/share")

# The files that have been read, each with whether the user's own code has opened it.
_NOTED: ContextVar[dict[Path, bool] | None] = ContextVar("opened files", default=None)
_HASHES: dict[str, dict[Path, str]] = {}  # keyed by network name


def opened_files(name: str) -> dict[Path, str]:
    """Return the SHA-256 of each file that a network's code has read in this process, excluding its known sources."""
    return dict(_HASHES.get(name, {}))


@contextmanager
def noting_opened_files(name: str, *, builds: bool = False) -> Iterator[None]:
    """Track the files that a network's code reads within the block.

    Files that it also writes are ignored, except for weights that it downloads to a cache.

    Args:
        name: the name of the network.
        builds: whether the network is being built. Only then are function calls traced, which slows Python down.
    """
    _listen()
    noted: dict[Path, bool] = {}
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
    files = [file for file, is_direct in noted.items() if _is_input(file, is_direct)]
    sources = own_sources(name) if any(file.suffix == ".py" for file in files) else set()
    for file in files:
        if file.resolve() in sources:
            continue
        with suppress(OSError, ValueError):
            is_written = started <= file.stat().st_ctime_ns <= time.time_ns()
            is_download = _WEIGHTS.search(file.name) and _is_in_cache(file)
            if (builds or file not in hashes) and file.is_file() and (is_download or not is_written):
                hashes[file] = sha256(file)


@cache
def _listen() -> None:
    sys.addaudithook(_note_event)  # audit hooks cannot be removed, so this function is cached


def _note_event(event: str, arguments: tuple[Any, ...]) -> None:
    if event == "open" and not arguments[2] & (os.O_WRONLY | os.O_RDWR):
        _note(arguments[0], sys._getframe().f_back)


def _note_call(frame: FrameType, event: str, returned: Any) -> None:
    code = frame.f_code
    if event == "call" and code.co_name in _LOADERS and _LOADERS[code.co_name] in code.co_varnames:
        _note(frame.f_locals.get(_LOADERS[code.co_name]), frame)
    if event != "return":
        return

    # `safe_open` is a native class whose arguments are invisible, so note the paths that its caller has at hand.
    paths = []
    if "safe_open" in code.co_names:
        paths += [*frame.f_locals.values(), *code.co_consts, *map(frame.f_globals.get, code.co_names)]
    if frame.f_back is not None and "safe_open" in frame.f_back.f_code.co_names:
        paths.append(returned)
    for path in paths:
        if isinstance(path, str | Path) and str(path).endswith(".safetensors"):
            _note(path, frame)


def _note(path: Any, frame: FrameType | None) -> None:
    noted = _NOTED.get()
    if noted is None or not isinstance(path, str | os.PathLike):
        return
    text = os.fsdecode(path)
    with suppress(ValueError):
        text = source_from_cache(text) if text.endswith(".pyc") else text
    file = Path(os.path.normpath(Path(text).absolute()))
    noted[file] = noted.get(file, False) or (file.suffix != ".py" and _is_users_call(frame))


def _is_users_call(frame: FrameType | None) -> bool:
    """Return whether the user's own code has made a call, either directly or through libraries that only read files."""
    while frame is not None:
        package = str(frame.f_globals.get("__name__")).partition(".")[0]
        if package == "importlib" or frame.f_code.co_filename.startswith("<frozen importlib"):
            return False
        if package not in sys.stdlib_module_names and package not in _READERS:
            return package != "supcore" and not is_installed(Path(frame.f_code.co_filename))
        if package == "torch" and frame.f_globals["__name__"] != "torch.serialization":
            return False  # compiled extensions and kernels, which PyTorch caches
        frame = frame.f_back
    return False


def _is_input(file: Path, is_direct: bool) -> bool:
    """Return whether a file may affect a network's results. ``is_direct`` is whether the user's code has opened it."""
    if _WEIGHTS.search(file.name):
        return True
    others: list[Any] = [*_MACHINE, Path(__file__).parents[2]]
    others += [SHIPPED / "config/weights.yaml", SHIPPED / "resources/streets"]
    if any(map(file.is_relative_to, others)) or file.parent.suffix in (".egg-info", ".dist-info"):
        return False
    if is_direct:
        return True
    is_of_system = any(map(file.is_relative_to, _SYSTEM))
    return not (is_of_system or is_installed(file) or _is_in_cache(file) or ".snakemake" in file.parts)


def _is_in_cache(file: Path) -> bool:
    """Return whether a file is in one of the folders in which programs keep downloads and settings."""
    folders: list[Any] = [Path.home() / ".cache", Path.home() / ".config"]
    variables = ("XDG_CACHE_HOME", "XDG_CONFIG_HOME", "TORCH_EXTENSIONS_DIR")
    folders += filter(None, map(os.environ.get, variables))
    return any(map(file.is_relative_to, folders))
