"""Let a class that a user has allowed for ``torch.load(weights_only=True)`` be allowed by its earlier paths, too.

PyTorch knows an allowed class by its path of today, and a file names the path at which it was saved.
"""

import sys
from collections.abc import Iterator
from types import ModuleType
from typing import Any

_waiting: list[tuple[type, str]] = []  # until PyTorch is imported


class _Nothing:
    """What an entry allows while the user has not allowed its class."""


class _EarlierPath(tuple[Any, ...]):
    """An entry ``(class, path)`` of PyTorch's allowed globals, which holds only while the class itself is one."""

    allowed: tuple[type, str]

    def __iter__(self) -> Iterator[Any]:
        is_allowed = self.allowed[0] in sys.modules["torch"].serialization.get_safe_globals()
        return iter(self.allowed) if is_allowed else super().__iter__()


def offer_earlier_paths(module: ModuleType, earlier_modules: list[str], earlier_names: dict[str, list[str]]) -> None:
    """Tell PyTorch of the earlier paths of the classes of a module that has just been imported.

    Args:
        module: the module.
        earlier_modules: its own earlier paths.
        earlier_names: the earlier paths of names that have moved by themselves, by their paths of today.
    """
    for name, value in vars(module).items():
        if isinstance(value, type) and value.__module__ == module.__name__:
            paths = [f"{earlier}.{name}" for earlier in earlier_modules]
            _waiting.extend((value, path) for path in paths + earlier_names.get(f"{module.__name__}.{name}", []))

    serialization = getattr(sys.modules.get("torch"), "serialization", None)
    if serialization is None or not hasattr(serialization, "get_unsafe_globals_in_checkpoint"):  # before PyTorch 2.6
        return
    while _waiting:
        kind, path = _waiting.pop()
        entry = _EarlierPath((_Nothing, f"not allowed: {path}"))
        entry.allowed = (kind, path)
        serialization.add_safe_globals([entry])
