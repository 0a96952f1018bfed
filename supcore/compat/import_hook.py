"""Lets Python import modules and names that only earlier releases had.

This needs a finder before Python's own. Modules that have moved, and about 250 that have no file any more, would do
with a finder behind it. But about 70 others have a file that lacks some of their names. Python asks a module itself for
a missing name, so either each of the 70 would have a line about earlier releases, or a finder adds it, as here.

``import supcore`` loads this file and ``moved.py``. The tables of names follow with the next module of the library.
"""

import json
import sys
import warnings
from collections import Counter
from collections.abc import Callable
from functools import cached_property, partial
from importlib import import_module
from importlib.abc import Loader, MetaPathFinder
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from importlib.util import find_spec
from pathlib import Path
from types import ModuleType
from typing import Any

from supcore.compat._safe_globals import offer_earlier_paths
from supcore.compat.moved import MOVED

# What is found here says in its documentation what to write today.
_DESCRIBED = tuple(
    f"supcore.compat.{module}" for module in ("functions", "parts", "summaries", "saved_networks", "unused")
)
_CONSTANTS = "supcore.compat.constants"

# Modules that own studies import from `supcore.studies.base`, as the bundled studies of 0.3.0 did.
_MODULES = ("supcore.corruptions", "supcore.reporting", "numpy")

# `make demo` of earlier releases ran Snakemake by these modules.
_SNAKEMAKE = ("supcore.workflow.forks", "supcore.workflow.fork_server")


class EarlierModules(MetaPathFinder, Loader):
    """Finds modules that have moved or are gone, and adds their earlier names to those that still exist.

    ``names.json`` says where each name is now, and ``make names`` writes it.
    """

    def __init__(self) -> None:
        # What `import supcore` needs itself is imported before there is a finder.
        for name, module in list(sys.modules.items()):
            if _is_todays(name):
                self.exec_module(module)

    @cached_property
    def names(self) -> dict[str, dict[str, dict[str, str]]]:
        """``moved`` says where names are today, and ``gone`` what to write instead: by module, and by name there."""
        content: dict[str, Any] = json.loads(Path(__file__).with_name("names.json").read_text(encoding="utf-8"))
        return content

    @cached_property
    def packages(self) -> set[str]:
        """Packages with modules that have lost names. Some of them are modules today."""
        return {module.rpartition(".")[0] for names in self.names.values() for module in names}

    @cached_property
    def changed_modules(self) -> set[str]:
        """Modules that have lost names, by their paths of then and of today, and packages that have lost modules."""
        changed = {*self.names["moved"], *self.names["gone"], *self.packages}
        changed.update(path.rpartition(".")[0] for path in MOVED)
        return changed | {MOVED[path] for path in changed & MOVED.keys()}

    @cached_property
    def earlier_paths(self) -> dict[str, list[str]]:
        """The earlier paths of the names that have moved by themselves, by their paths of today."""
        paths: dict[str, list[str]] = {}
        for module, names in self.names["moved"].items():
            for name, today in names.items():
                paths.setdefault(today, []).append(f"{module}.{name}")
        return paths

    @cached_property
    def earlier_modules(self) -> dict[str, list[str]]:
        """The earlier paths of each module that has moved as a whole, by its current path."""
        paths: dict[str, list[str]] = {}
        for earlier, today in MOVED.items():
            paths.setdefault(today, []).append(earlier)
        return paths

    @cached_property
    def new_homes(self) -> set[str]:
        """Modules whose classes files of ``torch.save`` may name by other paths."""
        return {*MOVED.values(), *(path.rpartition(".")[0] for path in self.earlier_paths)}

    def find_spec(self, name: str, path: Any = None, target: Any = None) -> ModuleSpec | None:
        """Find a module that has moved or lost names; None leaves it to Python."""
        if name in MOVED:
            todays: Any = find_spec(MOVED[name])
            return ModuleSpec(name, _SameModule(todays), origin=todays.origin)
        if not _is_todays(name) or not (name in self.changed_modules or name in self.new_homes):
            return None
        existing = PathFinder.find_spec(name, path, target)
        if existing is None or not isinstance(existing.loader, SourceFileLoader):
            return ModuleSpec(name, self, origin=name, is_package=name in self.packages)
        existing.loader = _WithEarlierNames(name, existing.loader.path)
        existing.loader.finder = self
        return existing

    def create_module(self, spec: ModuleSpec) -> ModuleType:
        """A module that is gone."""
        return _CallableModule(spec.name)

    def get_code(self, name: str) -> Any:
        """The code of the module that has most of its names, for ``python -m``."""
        if name in _SNAKEMAKE:
            name = "snakemake.__main__"
            return find_spec(name).loader.get_code(name)  # type: ignore[union-attr]
        places = Counter(place.rpartition(".")[0] for place in self.names["moved"].get(name, {}).values())
        found = find_spec(places.most_common(1)[0][0]) if places else None
        return found and found.loader and found.loader.get_code(found.name)  # type: ignore[attr-defined]

    def exec_module(self, module: ModuleType) -> None:
        """Look names up in a module; its own ``__getattr__``, if its source defines one, comes last."""
        names = vars(module)
        names["__getattr__"] = partial(self._find, module, names.get("__getattr__"))

    def _find(self, module: ModuleType, own: Callable[[str], Any] | None, name: str) -> Any:
        paths = [module.__name__, *self.earlier_modules.get(module.__name__, ())]
        for place in paths:
            if name == "__path__" and place in self.packages:
                return []  # it was a package, whose modules are found here
            if name in self.names["gone"].get(place, {}):
                raise ImportError(f"{place}.{name} is gone; now use {self.names['gone'][place][name]}")
            if name in self.names["moved"].get(place, {}):
                return self._moved_name(module, place, name)
            # For `from package import module`, Python would look below the package's path of today.
            inner = f"{place}.{name}"
            if inner in MOVED or (place in MOVED and inner in self.changed_modules):
                return import_module(inner)
        if own:
            return own(name)
        raise AttributeError(f"module {module.__name__!r} has no attribute {name!r}")

    def _moved_name(self, module: ModuleType, place: str, name: str) -> Any:
        """What a module had under this name, when its path was ``place``; with a warning."""
        today = self.names["moved"][place][name]
        todays_place, _, todays_name = today.rpartition(".")
        found: Any = import_module(today) if today in _MODULES else getattr(import_module(todays_place), todays_name)
        said = f"{place}.{name} is now {today}"
        if todays_place == _CONSTANTS:
            found = found[f"{place}.{name}"]
            said = f"{place}.{name}: Now the value itself, {found!r}"
        elif todays_place in _DESCRIBED and name.isupper():
            said = f"{place}.{name}: Now ``supcore.data.layouts.find_layout(name)``."
        elif todays_place in _DESCRIBED:  # some are partial functions
            said = f"{place}.{name}: {getattr(found, 'func', found).__doc__}"
        warnings.warn(said, DeprecationWarning, stacklevel=3)
        setattr(module, name, found)  # so that this is said once
        return found


def _is_todays(name: str) -> bool:
    """Return whether a module belongs to the library, excluding this package's modules, which have lost no names."""
    return f"{name}.".startswith("supcore.") and not name.startswith("supcore.compat.")


class _SameModule(Loader):
    """Puts today's module under an earlier path. A second module would have classes and settings of its own."""

    def __init__(self, todays: ModuleSpec) -> None:
        self.todays = todays

    def exec_module(self, module: ModuleType) -> None:
        sys.modules[module.__name__] = import_module(self.todays.name)

    def get_code(self, name: str) -> Any:
        """For ``python -m``."""
        return self.todays.loader.get_code(self.todays.name)  # type: ignore[union-attr]


class _CallableModule(ModuleType):
    """Takes the place of a function that a later release had at the same path, supcore.reporting.grouped_bars."""

    def __call__(self, *arguments: Any, **named_arguments: Any) -> Any:
        function = getattr(self, self.__name__.rpartition(".")[2])
        return function(*arguments, **named_arguments)


class _WithEarlierNames(SourceFileLoader):
    finder: EarlierModules

    def exec_module(self, module: ModuleType) -> None:
        super().exec_module(module)
        if module.__name__ in self.finder.changed_modules:
            self.finder.exec_module(module)
        earlier_modules = self.finder.earlier_modules.get(module.__name__, [])
        offer_earlier_paths(module, earlier_modules, self.finder.earlier_paths)
