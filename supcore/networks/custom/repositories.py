"""Isolate the modules of users' repositories, since many use the same package names, such as ``models`` or ``core``.

``sys.modules`` and ``sys.path`` are global. While a network's code runs, both are set up for its repository.
"""

import importlib
import os
import sys
from collections.abc import Callable, Collection, Iterator
from contextlib import contextmanager
from importlib.machinery import PathFinder
from pathlib import Path
from types import ModuleType
from typing import Any, ClassVar

from supcore.errors import SupError
from supcore.utils.imports.edited_modules import forget_if_edited, modules_of, note_sources
from supcore.utils.imports.source_files import is_installed, located


class Repository:
    """The import state of a user's network: the folders that it added to ``sys.path``, and the modules it imported."""

    _known: ClassVar[dict[tuple[Path, Path | None, str], Repository]] = {}
    _present: ClassVar[Repository | None] = None  # stays active after a call, so that pickling works
    _running: ClassVar[list[Repository]] = []

    def __init__(self, folder: Path | None, module: str) -> None:
        self._folder = folder
        self._module = module
        self._paths = [] if folder is None else [str(folder)]
        self._modules: dict[str, ModuleType] = {}
        self._hidden: dict[str, ModuleType] = {}  # other modules that share a name with this repository's modules
        self._working: Path | None = None  # the working directory that the repository's code needed or changed to

    @classmethod
    def of(cls, name: str) -> Repository:
        """Return the repository of the network ``name``."""
        return cls._at(*located(name))

    @classmethod
    def _at(cls, folder: Path | None, module: str) -> Repository:
        return cls._known.setdefault((Path.cwd(), folder, module), cls(folder, module))

    def __reduce__(self) -> tuple[Any, ...]:
        return Repository._at, (self._folder, self._module)

    def load[Result](self, use: Callable[[ModuleType], Result], sources: Collection[Path]) -> Result:
        """Import the network's module, again if its code has been edited, and call ``use`` on it.

        Args:
            use: receives the module.
            sources: the files that the module is known to import, including its own.
        """
        with self.entered():
            imported = modules_of(sources, self._modules)
            if forget_if_edited(imported):
                self._modules = {name: module for name, module in self._modules.items() if name not in imported}
            try:
                return self._without_namesakes(use)
            finally:
                note_sources(modules_of(sources, self._modules).values())

    def _without_namesakes[Result](self, use: Callable[[ModuleType], Result]) -> Result:
        """Call ``use`` on the module. Retry if a loaded module shadowed a module of the repository."""
        try:
            result = self._noting(use)
        except Exception:
            if not self._hide_namesakes():
                raise
        else:
            if not self._hide_namesakes():
                return result
        for name in self._modules:
            sys.modules.pop(name, None)
        self._modules.clear()
        return self._noting(use)

    def at_home[Result](self, function: Callable[[], Result], *, builds: bool = False) -> Result:
        """Call repository code, whose paths may be relative to the current working directory or to the repository.

        If the call fails in one directory, it is retried in the other. Calls that do not build the network always start
        in the current directory, because other threads may be reading images by relative paths. The working directory
        is restored afterwards.
        """
        ours = Path.cwd()
        theirs = self._working or self._folder or ours
        first, second = (theirs, ours) if builds and self._working else (ours, theirs)
        try:
            return self._within(first, ours, function)
        except Exception as error:  # a builder may also check for a file with an assertion
            if first == second or not (builds or isinstance(error, FileNotFoundError | ImportError)):
                raise
        return self._within(second, ours, function)

    def _within[Result](self, folder: Path, ours: Path, function: Callable[[], Result]) -> Result:
        paths = list(sys.path)
        try:
            if folder != ours:
                os.chdir(folder)
                importlib.invalidate_caches()
            result = function()
            if Path.cwd() != ours:
                self._working = Path.cwd()
            sys.path[:] = [path if path in paths else str(Path(path).absolute()) for path in sys.path]
            return result
        finally:
            if Path.cwd() != ours:
                os.chdir(ours)
            # Drop relative entries that a failed call added, because they depend on the working directory.
            sys.path[:] = [path for path in sys.path if path in paths or Path(path).is_absolute()]

    @contextmanager
    def entered(self) -> Iterator[None]:
        """Resolve imports to this repository within the block. Blocks can nest, as when a defense wraps a network."""
        self._become_present()
        self._running.append(self)
        try:
            yield
        finally:
            self._running.pop()
            if self._running:
                self._running[-1]._become_present()

    def _noting[Result](self, use: Callable[[ModuleType], Result]) -> Result:
        paths, names = list(sys.path), set(sys.modules)
        try:
            importlib.invalidate_caches()
            module = self.at_home(lambda: importlib.import_module(self._module), builds=True)
            if self._folder and not Path(module.__file__ or "").resolve().is_relative_to(self._folder.resolve()):
                raise SupError(f"{self._module}.py: has the name of a module that Python has loaded; rename the file")
            return use(module)
        finally:
            self._paths = [
                path for path in sys.path if path not in paths and not is_installed(Path(path))
            ] + self._paths
            self._modules |= {name: sys.modules[name] for name in sys.modules.keys() - names if _home(name)}

    def _become_present(self) -> None:
        previous = Repository._present
        if previous is self:
            return
        Repository._present = self
        if previous is not None:
            previous._leave()
        if self._paths:
            sys.path[:0] = self._paths
            self._hide_namesakes()
            sys.modules.update(self._modules)

    def _leave(self) -> None:
        """Remove the repository's folders and modules from the import state, unless it has no folders of its own."""
        if not self._paths:
            return
        folders = {Path(path).resolve() for path in self._paths}
        homes = {name: _home(name) for name in list(sys.modules)}
        for path in self._paths:
            if path in sys.path:
                sys.path.remove(path)
        folders -= {Path(path).resolve() for path in sys.path}
        for name, home in homes.items():
            # Also remove repository modules that were first imported during a forward pass.
            if name in self._modules or home in folders:
                self._modules[name] = sys.modules.pop(name)
        sys.modules.update(self._hidden)
        self._hidden = {}

    def _hide_namesakes(self) -> bool:
        """Hide loaded modules that shadow a module of this repository, and return whether there were any."""
        if not self._paths:
            return False
        folders = {Path(path).resolve() for path in self._paths}
        packages = set()
        for name in [name for name in list(sys.modules) if "." not in name and name not in self._modules]:
            home = _home(name)
            if home and _folder_of(PathFinder.find_spec(name)) in folders - {home}:
                packages.add(name)
        for name in [name for name in sys.modules if name.partition(".")[0] in packages]:
            self._hidden[name] = sys.modules.pop(name)
        return bool(packages)


def _home(name: str) -> Path | None:
    """Return the folder that a loaded module's package was imported from; None unless it is a user's package."""
    package = name.partition(".")[0]
    if package in ("supcore", "__main__") or package in sys.stdlib_module_names:
        return None
    return _folder_of(getattr(sys.modules.get(package), "__spec__", None))


def _folder_of(spec: Any) -> Path | None:
    """Return the folder that contains a module or package; None if the module is installed or has no file."""
    if spec is None or not (spec.has_location or spec.submodule_search_locations):
        return None
    place = next(iter(spec.submodule_search_locations or [spec.origin]))
    return None if "-packages/" in place else Path(place).parent.resolve()
