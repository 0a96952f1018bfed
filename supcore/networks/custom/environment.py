"""The environment of a user's code while it runs: its repository's modules, the device, and no ``torch.compile``."""

import logging
import re
import traceback
import warnings
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, nullcontext
from contextvars import ContextVar
from dataclasses import dataclass
from functools import cache
from pathlib import Path

import torch

from supcore.errors import SupError, lack_of_memory, sanitized
from supcore.networks.custom.cuda import redirected
from supcore.networks.custom.device_copies import note_on_gpu
from supcore.networks.custom.eager import running_eagerly
from supcore.networks.custom.repositories import Repository
from supcore.utils.imports.opened_files import noting_opened_files
from supcore.utils.process.default_device import callers_default, default_device
from supcore.utils.process.torch_settings import restoring_torch_settings

logger = logging.getLogger(__name__)

_LIBRARIES = (Path(torch.__file__).parent, *(Path(__file__).parents[2] / part for part in ("networks", "ops")))
# The functions of TorchScript that only compile their first argument, which also runs without them.
_COMPILERS = ("script", "script_method", "interface", "trace")
AWAITS_WEIGHTS = ContextVar("whether weights will be loaded", default=False)
_BUILDING_DEVICE: ContextVar[torch.device | None] = ContextVar("device to build on", default=None)


@contextmanager
def building_on(device: str | torch.device, *, awaits_weights: bool = False) -> Iterator[None]:
    """Import and build a user's code for ``device`` within the block, since that code may keep unregistered tensors.

    If ``awaits_weights`` is set, the caller must then call ``load_weights``, which makes the first ``eval()`` call.
    """
    awaiting = AWAITS_WEIGHTS.set(awaits_weights)
    token = _BUILDING_DEVICE.set(torch.device(device))
    try:
        yield
    finally:
        _BUILDING_DEVICE.reset(token)
        AWAITS_WEIGHTS.reset(awaiting)


def building_device() -> torch.device:
    """Return the device set by :func:`building_on`, or else PyTorch's default device."""
    return _BUILDING_DEVICE.get() or default_device()


@dataclass(frozen=True)
class Surroundings:
    """The environment for a user's code. Calling an instance with a device returns a context manager.

    Attributes:
        name: the name of the network.
        repository: the repository that contains the network's code.
        names_cuda: whether the code may hard-code a GPU, or rely on a copy between devices.
    """

    name: str
    repository: Repository
    names_cuda: bool = True
    _needs_tracing: bool = False  # whether torch.compile must stay on

    def note_on_gpu(self, network: torch.nn.Module, views: Sequence[torch.Tensor]) -> None:
        """Mark a network's buffers and the input images as tensors that the original code would have on the GPU."""
        if self.names_cuda:
            note_on_gpu([*views, *network.buffers()])

    @contextmanager
    def __call__(self, device: torch.device) -> Iterator[None]:
        """Run the user's code in the block, and restore PyTorch's global settings afterward.

        An exception that is caused by a missing package or GPU becomes a one-line ``SupError`` with a remedy.
        """
        try:
            on_device = redirected(device, names_cuda=self.names_cuda)
            # This may import PyTorch's compiler, so do it before the user's modules are active and files are tracked.
            eagerly = nullcontext() if self._needs_tracing else running_eagerly()
            with eagerly, self.repository.entered(), warnings.catch_warnings(record=True) as caught, on_device:
                # Gradient checkpointing would issue this warning in every prediction.
                warnings.filterwarnings("ignore", "None of the inputs have requires_grad")
                with callers_default(), noting_opened_files(self.name), restoring_torch_settings() as restored:
                    yield
            if restored:
                _warn_once(
                    f"network {self.name}: changes global PyTorch settings while it runs ({', '.join(restored)}), "
                    "which can make its results less precise or less reproducible; remove these changes from its code"
                )
            # Log each warning only once: code written for an older PyTorch would repeat it in every forward pass.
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
    """Return the file and line of the innermost traceback frame that belongs to a user's code."""
    for frame in reversed(traceback.extract_tb(error.__traceback__)):
        file = Path(frame.filename)
        if file.suffix == ".py" and not any(map(file.is_relative_to, _LIBRARIES)):
            return f"{file.name}, line {frame.lineno},"
    return "its code"


def _lack(error: BaseException, device: torch.device) -> str | None:
    """Describe the missing package, feature or GPU that caused an error, with a remedy; None for any other error."""
    if isinstance(error, SystemExit) and isinstance(error.__context__, ImportError):
        error = error.__context__
    torchscript = _torchscript_problem(error)
    if torchscript:
        return torchscript
    # A NameError typically results from an optional import that failed.
    if isinstance(error, ImportError | NameError) and error.name:
        return f"needs {error.name} ({sanitized(error, 120)}); install or compile it, or choose options without it"
    needs_gpu = isinstance(error, Exception) and re.search("cuda|nvidia", str(error), re.IGNORECASE)
    if needs_gpu and device.type == "cpu" and not lack_of_memory(error):
        return f"runs on a GPU only ({sanitized(error, 120)}); use --device cuda, or choose options without that part"
    return None


def _torchscript_problem(error: BaseException) -> str | None:
    """Describe an error that is caused by the removal of TorchScript, with a remedy; return None for any other one."""
    if isinstance(error, AttributeError) and error.obj is torch.jit:
        name = error.name
    elif isinstance(error, ImportError) and error.name == "torch.jit":
        name = error.name_from
    else:
        return None
    if torch.__version__ < "2.16":
        return None  # this PyTorch has TorchScript, so the name is wrong
    problem = f"uses torch.jit.{name}, but PyTorch {torch.__version__} has no TorchScript"
    if name not in _COMPILERS:
        return f"{problem}; install an earlier version: pip install 'torch<2.16' torchvision"
    functions = " = ".join(f"torch.jit.{compiler}" for compiler in _COMPILERS)
    return (
        f"{problem}; to run that code as plain Python, begin your network's file with: "
        f"import torch; {functions} = lambda code, *_, **__: code"
    )
