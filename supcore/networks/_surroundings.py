"""What a user's code finds while it runs: the modules of its own repository, and the chosen device in place of CUDA."""

import logging
import re
import traceback
import warnings
from collections.abc import Callable, Iterator
from contextlib import contextmanager, nullcontext
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Any

import torch
from torch import Tensor
from torch.overrides import TorchFunctionMode

from supcore.errors import SupError, lack_of_memory, sanitized
from supcore.networks._repositories import Repository

logger = logging.getLogger(__name__)

_LIBRARIES = (Path(torch.__file__).parent, *(Path(__file__).parents[1] / part for part in ("networks", "ops")))


@dataclass(frozen=True)
class Surroundings:
    """Call it with a device for a context around the user's code.

    Attributes:
        name: of the network.
        repository: of its code.
        names_cuda: whether that may name a GPU. Looking at every call of PyTorch slows a small network down.
    """

    name: str
    repository: Repository
    names_cuda: bool = True

    @contextmanager
    def __call__(self, device: torch.device) -> Iterator[None]:
        try:
            mode = _OnDevice(device) if self.names_cuda else nullcontext()
            with self.repository.entered(), warnings.catch_warnings(record=True) as caught, mode:
                yield
            # Code for an older PyTorch would repeat them in every pass.
            for warning in caught:
                _warn_once(f"network {self.name}: {sanitized(warning.message, 300)}")
        except SupError:
            raise
        except (Exception, SystemExit) as error:
            problem = _lack(error, device)
            if problem is None:
                raise
            raise SupError(f"network {self.name}: {place_of(error)} {problem}") from error


@cache
def _warn_once(message: str) -> None:
    logger.warning(message)


def place_of(error: BaseException) -> str:
    """The innermost line of a user's code that an error has passed."""
    for frame in reversed(traceback.extract_tb(error.__traceback__)):
        file = Path(frame.filename)
        if file.suffix == ".py" and not any(map(file.is_relative_to, _LIBRARIES)):
            return f"{file.name}, line {frame.lineno},"
    return "its code"


def _lack(error: BaseException, device: torch.device) -> str | None:
    """What the code needs that is not here, with the remedy; None for any other error."""
    if isinstance(error, SystemExit) and isinstance(error.__context__, ImportError):
        error = error.__context__
    # A NameError follows an import that was allowed to fail.
    if isinstance(error, ImportError | NameError) and error.name:
        return f"needs {error.name} ({sanitized(error, 120)}); install or compile it, or choose options without it"
    needs_gpu = isinstance(error, Exception) and re.search("cuda|nvidia", str(error), re.IGNORECASE)
    if needs_gpu and device.type == "cpu" and not lack_of_memory(error):
        return f"runs on a GPU only ({sanitized(error, 120)}); use --device cuda, or choose options without that part"
    return None


class _OnDevice(TorchFunctionMode):
    """Context in which tensors that are meant for any GPU go to one device."""

    def __init__(self, device: torch.device) -> None:
        super().__init__()
        self.device = device

    def __torch_function__(
        self, func: Callable[..., Any], types: Any, args: tuple[Any, ...] = (), kwargs: dict[str, Any] | None = None
    ) -> Any:
        kwargs = kwargs or {}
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
