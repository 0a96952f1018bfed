"""Run code that hard-codes CUDA on the selected device, without patching PyTorch.

Three mechanisms handle three kinds of calls:

- A ``TorchFunctionMode`` redirects tensor operations, such as ``x.cuda()`` and ``device="cuda"``.
- A registered deserializer redirects ``torch.load`` of tensors that were saved on a GPU.
- ``torch.cuda.synchronize()`` and ``torch.cuda.FloatTensor`` have no hook. In a user's files that mention
  ``torch.cuda``, ``import torch`` therefore returns a proxy module, which forwards everything else to PyTorch.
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

from supcore.networks.custom.device_copies import as_with_gpu
from supcore.utils.imports.source_files import is_installed

_DEVICE: ContextVar[torch.device | None] = ContextVar("device of a user's code", default=None)
_NAMES_THE_MODULE = re.compile(rb"\.cuda\.|torch\.cuda|import .*\bcuda\b")
# Replacements for the functions of torch.cuda that need a GPU.
_WITHOUT_GPU: dict[str, Callable[..., Any]] = {
    "current_device": lambda: 0,
    "device": lambda device: nullcontext(),
    "reset_peak_memory_stats": lambda device=None: None,
    "set_device": lambda device: None,
    "synchronize": lambda device=None: None,
}


@contextmanager
def redirected(device: torch.device, *, names_cuda: bool) -> Iterator[None]:
    """Redirect all uses of a GPU to ``device`` within the block.

    Args:
        device: the device to use instead.
        names_cuda: False redirects only ``torch.load``, because intercepting every call slows down small networks.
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
    """Mode that redirects tensors from any GPU to the selected device."""

    def __init__(self, device: torch.device) -> None:
        super().__init__()
        self.device = device

    def __torch_function__(
        self, func: Callable[..., Any], types: Any, args: tuple[Any, ...] = (), kwargs: dict[str, Any] | None = None
    ) -> Any:
        kwargs = kwargs or {}
        # PyTorch disables a mode inside intercepted calls. Re-enable it, because backward can run a user's code.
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
    """Mode in which ``is_cuda`` is True for every tensor, for code that has no CPU branch."""

    def __torch_function__(
        self, func: Callable[..., Any], types: Any, args: tuple[Any, ...] = (), kwargs: dict[str, Any] | None = None
    ) -> Any:
        return getattr(func, "__self__", None) is Tensor.is_cuda or func(*args, **(kwargs or {}))


def _is_gpu(device: object) -> bool:
    """Return whether a device argument refers to a GPU. Any integer does, even the -1 of ``get_device()`` on a CPU."""
    return type(device) is int or (isinstance(device, str | torch.device) and str(device).startswith("cuda"))


# ---- files that were saved on a GPU ----------------------------------------------------------------------------------
@cache
def _register_deserializer() -> None:
    """Register a deserializer that precedes PyTorch's own and is active only within :func:`redirected`."""
    torch.serialization.register_package(9, lambda storage: None, _restored)


def _restored(storage: Any, location: str) -> Any:
    device = _DEVICE.get()
    if device is None or not location.startswith("cuda"):
        return None
    return storage.cuda(device) if device.type == "cuda" else storage


# ---- the module torch.cuda -------------------------------------------------------------------------------------------
class _CudaStandIn(ModuleType):
    """A proxy for ``torch.cuda`` in code that runs on the CPU. ``is_available()`` still returns the true value."""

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
    """Replace ``__import__`` in a user's file, returning proxies for ``torch`` and ``torch.cuda``."""
    module = builtins.__import__(*arguments, **named)
    return _STAND_INS.get(module, module) if isinstance(module, ModuleType) else module


class _Loader(SourceFileLoader):
    def exec_module(self, module: ModuleType) -> None:
        vars(module)["__builtins__"] = {**vars(builtins), "__import__": _import}
        super().exec_module(module)
        if vars(module).get("torch") is torch:  # the real module was imported through `from other import *`
            vars(module)["torch"] = _STAND_INS[torch]


class _Finder:
    """Import hook that loads a user's files with :class:`_Loader` if they mention ``torch.cuda``."""

    def find_spec(self, name: str, path: Sequence[str] | None, target: ModuleType | None = None) -> ModuleSpec | None:
        spec = PathFinder.find_spec(name, path, target)
        if spec is None or type(spec.loader) is not SourceFileLoader or name.partition(".")[0] == "supcore":
            return None
        file = Path(spec.loader.path)
        if is_installed(file) or not _NAMES_THE_MODULE.search(file.read_bytes()):
            return None
        spec.loader = _Loader(name, str(file))
        return spec
