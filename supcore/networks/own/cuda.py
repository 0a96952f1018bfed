"""Run code that names CUDA on the chosen device. PyTorch stays as it is.

Three means reach three kinds of calls:

- a ``TorchFunctionMode`` those with tensors, such as ``x.cuda()`` and ``device="cuda"``;
- a deserializer, which PyTorch lets packages register, ``torch.load`` of what was saved on a GPU;
- ``torch.cuda.synchronize()`` and ``torch.cuda.FloatTensor`` have no hook. So in a user's files that name
  ``torch.cuda``, ``import torch`` gives a stand-in, which passes everything else on.
"""

import builtins
import re
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager, nullcontext
from contextvars import ContextVar
from functools import cache
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from pathlib import Path
from types import ModuleType
from typing import Any

import torch
from torch import Tensor
from torch.overrides import TorchFunctionMode

from supcore.imports.own_sources import is_installed
from supcore.networks.own._copies import as_with_gpu

_DEVICE: ContextVar[torch.device | None] = ContextVar("device of a user's code", default=None)
_NAMES_THE_MODULE = re.compile(rb"\.cuda\.|torch\.cuda|import .*\bcuda\b")
# What the functions of torch.cuda that need a GPU do without one.
_WITHOUT_GPU: dict[str, Callable[..., Any]] = {
    "current_device": lambda: 0,
    "device": lambda device: nullcontext(),
    "reset_peak_memory_stats": lambda device=None: None,
    "set_device": lambda device: None,
    "synchronize": lambda device=None: None,
}


@contextmanager
def redirected(device: torch.device, *, names_cuda: bool) -> Iterator[None]:
    """Within the block, what is meant for any GPU goes to one device.

    Args:
        device: the chosen one.
        names_cuda: False leaves only ``torch.load``. Looking at every call of PyTorch slows a small network down.
    """
    _register_deserializer()
    with ExitStack() as stack:
        stack.callback(_DEVICE.reset, _DEVICE.set(device))
        if names_cuda:
            finder = _Finder()
            sys.meta_path.insert(sys.meta_path.index(PathFinder), finder)
            stack.callback(sys.meta_path.remove, finder)
            stack.enter_context(_OnDevice(device))
        yield


# ---- calls with tensors ----------------------------------------------------------------------------------------------
class _OnDevice(TorchFunctionMode):
    """Context in which tensors that are meant for any GPU go to one device."""

    def __init__(self, device: torch.device) -> None:
        super().__init__()
        self.device = device

    def __torch_function__(
        self, func: Callable[..., Any], types: Any, args: tuple[Any, ...] = (), kwargs: dict[str, Any] | None = None
    ) -> Any:
        kwargs = kwargs or {}
        # A mode is off within the functions that it is asked about. But a backward pass runs a user's code, too.
        if func is torch.autograd.backward and hasattr(torch.overrides, "redispatch_function"):
            with self:
                return torch.overrides.redispatch_function(func, types, args, kwargs)
        return as_with_gpu(self._call(func, args, kwargs), func, args, kwargs)

    def _call(self, func: Callable[..., Any], args: tuple[Any, ...], kwargs: dict[str, Any]) -> Any:
        if func is Tensor.cuda:
            return args[0].to(self.device)
        if func is Tensor.type and len(args) > 1 and "cuda." in str(args[1]):
            kind = re.findall(r"cuda\.(\w+)", str(args[1]))[0]
            return args[0].to(self.device, getattr(torch, kind).dtype)
        if func is Tensor.to and len(args) > 1 and _is_gpu(args[1]):
            args = (args[0], self.device, *args[2:])
        if _is_gpu(kwargs.get("device")):
            kwargs = {**kwargs, "device": self.device}
        return func(*args, **kwargs)


class AsOnGpu(TorchFunctionMode):
    """Context in which ``is_cuda`` is true of every tensor, for code that has no other branch."""

    def __torch_function__(
        self, func: Callable[..., Any], types: Any, args: tuple[Any, ...] = (), kwargs: dict[str, Any] | None = None
    ) -> Any:
        return getattr(func, "__self__", None) is Tensor.is_cuda or func(*args, **(kwargs or {}))


def _is_gpu(device: object) -> bool:
    """A number names a GPU, too. That of ``get_device()`` is -1 on a CPU."""
    return type(device) is int or (isinstance(device, str | torch.device) and str(device).startswith("cuda"))


# ---- files that were saved on a GPU ----------------------------------------------------------------------------------
@cache
def _register_deserializer() -> None:
    """It comes before PyTorch's own, and does nothing outside of :func:`redirected`."""
    torch.serialization.register_package(9, lambda storage: None, _restored)


def _restored(storage: Any, location: str) -> Any:
    device = _DEVICE.get()
    if device is None or not location.startswith("cuda"):
        return None
    return storage.cuda(device) if device.type == "cuda" else storage


# ---- the module torch.cuda -------------------------------------------------------------------------------------------
class _CudaStandIn(ModuleType):
    """``torch.cuda`` for code that runs on a CPU. Whether there is a GPU, it answers truly."""

    def __getattr__(self, name: str) -> Any:
        device = _DEVICE.get()
        if device is None or device.type != "cpu":
            return getattr(torch.cuda, name)
        return _WITHOUT_GPU.get(name) or getattr(torch if name.endswith("Tensor") else torch.cuda, name)


class _TorchStandIn(ModuleType):
    cuda = _CudaStandIn("torch.cuda")

    def __getattr__(self, name: str) -> Any:
        return getattr(torch, name)

    def __setattr__(self, name: str, value: Any) -> None:
        setattr(torch, name, value)


_STAND_INS = {torch: _TorchStandIn("torch"), torch.cuda: _TorchStandIn.cuda}


def _import(*arguments: Any, **named: Any) -> Any:
    """The statement ``import`` in a user's file."""
    module = builtins.__import__(*arguments, **named)
    return _STAND_INS.get(module, module) if isinstance(module, ModuleType) else module


class _Loader(SourceFileLoader):
    def exec_module(self, module: ModuleType) -> None:
        vars(module)["__builtins__"] = {**vars(builtins), "__import__": _import}
        super().exec_module(module)
        if vars(module).get("torch") is torch:  # by `from other import *`
            vars(module)["torch"] = _STAND_INS[torch]


class _Finder:
    """Gives the files of a user that name ``torch.cuda`` to :class:`_Loader`."""

    def find_spec(self, name: str, path: Sequence[str] | None, target: ModuleType | None = None) -> ModuleSpec | None:
        spec = PathFinder.find_spec(name, path, target)
        if spec is None or type(spec.loader) is not SourceFileLoader or name.partition(".")[0] == "supcore":
            return None
        file = Path(spec.loader.path)
        if is_installed(file) or not _NAMES_THE_MODULE.search(file.read_bytes()):
            return None
        spec.loader = _Loader(name, str(file))
        return spec
