"""Restore the global PyTorch settings that a user's code changes, for example when it is imported."""

import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from functools import cache, partial
from operator import attrgetter
from typing import Any, NamedTuple


class _Setting(NamedTuple):
    """A global setting, with its name for messages."""

    name: str
    read: Callable[[], Any]
    write: Callable[[Any], object]

    def value(self) -> Any:
        """Return the value, or None if this PyTorch version lacks the setting or cannot report it."""
        # PyTorch raises an error when a legacy TensorFloat-32 flag is read that conflicts with the newer flags.
        with suppress(AttributeError, RuntimeError):
            return self.read()
        return None


@contextmanager
def restoring_torch_settings() -> Iterator[list[str]]:
    """After the block, restore the settings that determine the precision and the reproducibility of results.

    Settings that a network may need in order to run, such as the default dtype, are not restored. If PyTorch has not
    been imported yet, no setting has been chosen, and the function does nothing.

    Yields:
        A list that receives the names of the restored settings when the block ends.
    """
    settings = _settings() if "torch" in sys.modules else []
    values = [setting.value() for setting in settings]
    restored: list[str] = []
    try:
        yield restored
    finally:
        for setting, value in zip(settings, values, strict=True):
            if value is not None and setting.value() != value:
                setting.write(value)
                restored.append(setting.name)


@cache
def _settings() -> list[_Setting]:
    """List the global PyTorch settings to restore. A setting precedes the other settings that it affects."""
    import torch

    def of_backend(path: str) -> _Setting:
        owner, _, name = f"backends.{path}".rpartition(".")

        def write(value: Any) -> None:
            setattr(attrgetter(owner)(torch), name, value)

        return _Setting(f"torch.backends.{path}", partial(attrgetter(f"backends.{path}"), torch), write)

    operators = ("cuda.matmul", "cudnn.conv", "cudnn.rnn", "mkldnn.matmul", "mkldnn.conv", "mkldnn.rnn")
    return [
        of_backend("fp32_precision"),
        of_backend("cudnn.fp32_precision"),
        _Setting(
            "TensorFloat-32 for matrix products", torch.get_float32_matmul_precision, torch.set_float32_matmul_precision
        ),
        of_backend("cudnn.allow_tf32"),
        *(of_backend(f"{operator}.fp32_precision") for operator in operators),
        of_backend("cudnn.benchmark"),
        _Setting("deterministic algorithms", torch.get_deterministic_debug_mode, torch.set_deterministic_debug_mode),
        _Setting("the number of threads", torch.get_num_threads, torch.set_num_threads),
        _Setting("gradient mode", torch.is_grad_enabled, torch.set_grad_enabled),
    ]
