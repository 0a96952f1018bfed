"""Track the files that a user's network reads, such as a checkpoint, since they affect its results.

A Python audit hook reports the files that Python opens, but not the files that native code opens. Therefore, a file
also counts if the user's code passes its path to a call while it is built or first runs, or if a library passes it to a
common native loader. A file whose path only native code knows must be declared under ``networks.<name>.files``.

Weights are tracked wherever they are. In caches, system folders and installed packages, other files are tracked only
if the user's own code opens them, because libraries keep files there that change without affecting any result.
"""

import os
import re
import sys
import time
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, nullcontext, suppress
from contextvars import ContextVar
from functools import cache
from importlib.util import source_from_cache
from pathlib import Path
from types import CodeType, FrameType
from typing import Any
from zoneinfo import TZPATH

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
_SYSTEM = ("/dev", "/usr/lib", "/usr/share", "/usr/include", "/System", "/Library", f"{sys.base_prefix}/share", *TZPATH)

_MONITOR = 4  # an identifier of `sys.monitoring` that is not reserved for debuggers, coverage or profilers
_LONGEST_PATH = 4096

# The files that have been read, each with whether the user's own code has opened it; None if it was opened for writing.
_NOTED: ContextVar[dict[Path, bool | None] | None] = ContextVar("opened files", default=None)
_HASHES: dict[str, dict[Path, str]] = {}  # keyed by network name
_HAS_RUN: set[str] = set()  # the networks that have run since they were built


def opened_files(name: str) -> dict[Path, str]:
    """Return the SHA-256 of each file that a network's code has read in this process, excluding its known sources."""
    return dict(_HASHES.get(name, {}))


@contextmanager
def noting_opened_files(name: str, *, builds: bool = False, known: Iterable[Path] = ()) -> Iterator[None]:
    """Track the files that a network's code reads within the block.

    Files that it also writes are ignored, except for weights that it downloads to a cache.

    Args:
        name: the name of the network.
        builds: whether the network is being built. Only then are the calls of libraries traced, which is slow.
        known: files that are tracked otherwise.
    """
    _listen()
    noted: dict[Path, bool | None] = dict.fromkeys(map(_absolute, known))
    started = time.time_ns()
    watches_calls = builds and sys.getprofile() is None
    token = _NOTED.set(noted)
    if watches_calls:
        sys.setprofile(_note_call)
    is_first = builds or name not in _HAS_RUN
    try:
        with _noting_arguments() if is_first else nullcontext():
            yield
    finally:
        if watches_calls:
            sys.setprofile(None)
        _NOTED.reset(token)

    (_HAS_RUN.discard if builds else _HAS_RUN.add)(name)
    hashes = _HASHES.setdefault(name, {})
    files = [file for file, is_direct in noted.items() if is_direct is not None and _is_input(file, is_direct)]
    sources = own_sources(name) if any(file.suffix == ".py" for file in files) else set()
    for file in files:
        with suppress(OSError, ValueError):  # an argument may be any text, which need not be a valid path
            if file.resolve() in sources:
                continue
            is_written = started <= file.stat().st_ctime_ns <= time.time_ns()
            is_download = _WEIGHTS.search(file.name) and _is_in_cache(file)
            if (builds or file not in hashes) and file.is_file() and (is_download or not is_written):
                hashes[file] = sha256(file)


@cache
def _listen() -> None:
    sys.addaudithook(_note_event)  # audit hooks cannot be removed, so this function is cached


def _note_event(event: str, arguments: tuple[Any, ...]) -> None:
    if event != "open":
        return
    path, _, flags = arguments
    noted = _NOTED.get()
    if not flags & (os.O_WRONLY | os.O_RDWR):
        _note(path, sys._getframe().f_back)
    # A log is no input, even if it is written only later. Weights may be downloaded first, and then read.
    elif noted and flags & os.O_WRONLY and isinstance(path, str | os.PathLike) and not _WEIGHTS.search(str(path)):
        noted[_absolute(path)] = None


@contextmanager
def _noting_arguments() -> Iterator[None]:
    """Note the paths that the user's code passes to any call within the block."""
    if sys.monitoring.get_tool(_MONITOR):  # an enclosing block already does
        yield
        return
    sys.monitoring.use_tool_id(_MONITOR, "supcore")
    try:
        sys.monitoring.register_callback(_MONITOR, sys.monitoring.events.CALL, _note_arguments)
        sys.monitoring.set_events(_MONITOR, sys.monitoring.events.CALL)
        yield
    finally:
        sys.monitoring.set_events(_MONITOR, 0)
        sys.monitoring.free_tool_id(_MONITOR)


def _note_arguments(code: CodeType, offset: int, function: Any, first: Any) -> object:
    if not _is_users_file(code.co_filename):
        return sys.monitoring.DISABLE
    frame = sys._getframe(1)
    values = list(first) if type(first) in (list, tuple) else [first]  # such as the words of a command
    # Python reveals only the first argument, which for a method is its object. The caller holds the others.
    package = str(getattr(getattr(function, "__objclass__", function), "__module__", "")).partition(".")[0]
    is_foreign = package not in (*_READERS, "supcore") and package not in sys.stdlib_module_names
    if is_foreign and not hasattr(function, "__code__") and not hasattr(function, "forward"):
        values += _values_at_hand(frame)
    for value in values:
        _note(value, frame)
    return None


def _values_at_hand(frame: FrameType) -> list[Any]:
    code = frame.f_code
    return [*frame.f_locals.values(), *code.co_consts, *map(frame.f_globals.get, code.co_names)]


@cache
def _is_users_file(name: str) -> bool:
    file = Path(name)
    return not (name.startswith("<") or is_installed(file) or file.is_relative_to(Path(__file__).parents[2]))


def _note_call(frame: FrameType, event: str, returned: Any) -> None:
    code = frame.f_code
    if event == "call" and code.co_name in _LOADERS and _LOADERS[code.co_name] in code.co_varnames:
        _note(frame.f_locals.get(_LOADERS[code.co_name]), frame)
    if event != "return":
        return

    # `safe_open` is a native class whose arguments are invisible, so note the paths that its caller has at hand.
    paths = []
    if "safe_open" in code.co_names:
        paths += _values_at_hand(frame)
    if frame.f_back is not None and "safe_open" in frame.f_back.f_code.co_names:
        paths.append(returned)
    for path in paths:
        if isinstance(path, str | Path) and str(path).endswith(".safetensors"):
            _note(path, frame)


def _note(path: Any, frame: FrameType | None) -> None:
    noted = _NOTED.get()
    if noted is None or not isinstance(path, str | bytes | os.PathLike) or len(os.fspath(path)) > _LONGEST_PATH:
        return
    text = os.fsdecode(path)
    with suppress(ValueError):
        text = source_from_cache(text) if text.endswith(".pyc") else text
    file = _absolute(text)
    if noted.get(file, False) is False:
        noted[file] = file.suffix != ".py" and _is_users_call(frame)


def _absolute(path: str | os.PathLike[str]) -> Path:
    return Path(os.path.normpath(Path(path).absolute()))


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
