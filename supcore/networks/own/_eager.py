"""Run code under ``torch.compile`` eagerly, without importing the compiler for code that never uses it.

Compiled code needs a C++ compiler, and would be recompiled for every trial size and every ``TorchFunctionMode`` of
ours. PyTorch's switches import ``torch._dynamo``, which takes seconds. Nothing can be compiled before that module is
imported, so the switch is set only if it is already loaded, or as soon as the user's code imports it.
"""

import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from types import ModuleType

import torch

_COMPILER = "torch._dynamo"


@contextmanager
def running_eagerly() -> Iterator[None]:
    """Within the block, ``torch.compile`` has no effect on how code runs. The previous setting is restored afterwards.

    ``torch.compile(module)`` still returns its wrapper, so the names in a state dict do not change.
    """
    with ExitStack() as stack:
        if _COMPILER in sys.modules:
            _switch_off_compiler(stack)
        elif not any(isinstance(finder, _Finder) for finder in sys.meta_path):  # an outer block is already waiting
            finder = _Finder(lambda: _switch_off_compiler(stack))
            sys.meta_path.insert(0, finder)
            stack.callback(sys.meta_path.remove, finder)
        yield


def _switch_off_compiler(stack: ExitStack) -> None:
    """Switch compilation off until the stack is closed."""
    if not hasattr(torch.compiler, "set_stance"):  # before PyTorch 2.6
        stack.enter_context(torch._dynamo.config.patch(disable=True))
        return
    # PyTorch refuses this within a compiled function. In that case the caller has asked to compile the whole network.
    with suppress(RuntimeError):
        stack.enter_context(torch.compiler.set_stance("force_eager"))


class _Finder:
    """Calls a function when the compiler has been imported, before the importing code continues."""

    def __init__(self, on_import: Callable[[], None]) -> None:
        self._on_import = on_import

    def find_spec(self, name: str, path: Sequence[str] | None, target: ModuleType | None = None) -> ModuleSpec | None:
        spec = PathFinder.find_spec(name, path, target) if name == _COMPILER else None
        if spec is None or type(spec.loader) is not SourceFileLoader:
            return None
        spec.loader = _Loader(spec.loader, self._on_import)
        return spec


class _Loader(SourceFileLoader):
    def __init__(self, original: SourceFileLoader, on_import: Callable[[], None]) -> None:
        super().__init__(original.name, original.path)
        self._on_import = on_import

    def exec_module(self, module: ModuleType) -> None:
        super().exec_module(module)
        self._on_import()
