"""Check for optional packages, import modules lazily, and import user code by its path, ``package.module:Name``.

Editing user code makes results stale. ``source_files`` finds the user's source files without running them, for planning
a workflow, and ``code_hash`` finds the source files of an instantiated network.
"""

import ast
import hashlib
import inspect
import re
import sys
from annotationlib import Format
from collections.abc import Callable, Iterator, Mapping
from functools import cache
from importlib import import_module
from importlib.util import find_spec, resolve_name
from pathlib import Path
from typing import Any

from supcore.errors import SupError, known_names
from supcore.utils.files.package_files import SHIPPED
from supcore.utils.process.torch_settings import restoring_torch_settings

EXTRA = "supcore[workflow]"


def signature(function: Callable[..., Any]) -> inspect.Signature:
    """Return the signature of a user's function, whose annotations may use names that only type checkers import."""
    return inspect.signature(function, annotation_format=Format.FORWARDREF)


def require_workflow(part: str, *packages: str) -> None:
    """Check that packages of the ``workflow`` extra, given by their import names, are installed.

    Raises:
        ImportError: a package that ``part`` of the library needs is missing. The error's ``name`` is :data:`EXTRA`.
    """
    missing = [package for package in packages if find_spec(package) is None]
    if missing:
        raise ImportError(f"{part} needs {', '.join(missing)}: pip install '{EXTRA}'", name=EXTRA)


class LazyModule:
    """A proxy that imports a module only when one of its attributes is accessed.

    Unlike ``lazy_loader.load``, it stays out of ``sys.modules``, where importing PyTorch would load the module.
    """

    def __init__(self, name: str) -> None:
        self._name = name

    def __getattr__(self, name: str) -> Any:
        return getattr(import_module(self._name), name)


def is_import_path(name: str) -> bool:
    """Return whether a name is an import path, ``package.module:Name``, rather than a registry key."""
    module, colon, attribute = name.partition(":")
    return bool(module and colon and attribute)


def make_own_code_importable() -> None:
    """Add the working directory and the folder that contains the examples to ``sys.path``, for console scripts."""
    for folder in (str(SHIPPED), str(Path.cwd())):
        if folder in sys.path:
            sys.path.remove(folder)
        sys.path.insert(0, folder)


def import_from(path: str) -> object:
    """Import the object at ``package.module:Name``."""
    module, _, name = path.partition(":")
    try:
        with restoring_torch_settings():
            return getattr(import_module(module), name)
    except (ImportError, AttributeError, SyntaxError, ValueError) as error:
        raise SupError(f"{path} cannot be imported ({error}); correct the path or the module") from error


def find_entry[Kind](name: str, registry: Mapping[str, Kind], kind: type[Kind]) -> Kind:
    """Return the entry ``name`` of ``registry``, or import an instance of ``kind`` if ``name`` is an import path."""
    if name in registry:
        return registry[name]
    if not is_import_path(name):
        noun = re.sub("(?<=[a-z])(?=[A-Z])", " ", kind.__name__).lower()
        known = known_names(name, [*registry, "or an import path package.module:NAME"])
        raise SupError(f"unknown {noun} {name!r}; {known}")
    found = import_from(name)
    if not isinstance(found, kind):
        raise SupError(f"{name} is not a {kind.__name__}; define it with {kind.__module__}.{kind.__name__}")
    return found


@cache
def code_of(path: str) -> str:
    """Return a string that identifies a module's code: its name and, for modules outside supcore, a source hash.

    The hash also covers the modules that it imports from its own package.

    Args:
        path: ``package.module``, or ``package.module:Name`` for an object in the module.

    Raises:
        ImportError: the module's source file or the object is not found.
    """
    module, _, attribute = path.partition(":")
    top, *below = module.split(".")
    if top == "supcore":  # changes to the library's own code are tracked in utils/runtime/stage_versions.py
        return module
    root = place_of(top)
    source = source_file_at(root.joinpath(*below))
    if source is None:
        raise ImportError(f"no module {module} on Python's path")
    # Search the source text for the name, because importing the module may take seconds.
    text = source.read_text(encoding="utf-8", errors="replace")
    if attribute and not re.search(rf"\b{re.escape(attribute)}\b|import \*|__getattr__", text):
        raise ImportError(f"{source} has no {attribute}")
    content = b"".join(file.read_bytes() for file in sorted(module_sources(module, root)))
    return f"{module} {hashlib.sha256(content).hexdigest()[:16]}"


def place_of(package: str) -> Path:
    """Return the folder of a package, or the path of a single-file module without its suffix."""
    spec = find_spec(package)
    if spec is None:
        return Path(package)
    if spec.submodule_search_locations:
        return Path(next(iter(spec.submodule_search_locations)))
    return Path(spec.origin or package).with_suffix("")


def source_file_at(place: Path) -> Path | None:
    """Return the source file of the package or module at a path without suffix, or None if there is none."""
    for file in (place / "__init__.py", place.with_suffix(".py")):
        if file.is_file():
            return file
    return None


def module_sources(module: str, root: Path) -> set[Path]:
    """Return the source files of a module and of its transitive imports within its package, including C++ sources.

    Args:
        module: the module's import path.
        root: folder of the package.
    """
    package = module.partition(".")[0]
    files: set[Path] = set()
    pending = [module]
    while pending:
        name = pending.pop()
        top, *below = name.split(".")
        if top != package:
            continue
        file = source_file_at(root.joinpath(*below))
        if file is None or file in files:
            continue
        files.add(file)
        files.update(file.parent.glob("csrc/*.c*"))
        is_package = file.name == "__init__.py"
        pending += imported_names(file, name if is_package else name.rpartition(".")[0])
    return files


def imported_names(file: Path, package: str) -> Iterator[str]:
    """Yield the dotted names that a file imports, which may refer to modules or to objects in modules."""
    for node in ast.walk(ast.parse(file.read_bytes(), str(file))):
        if isinstance(node, ast.Import):
            for imported in node.names:
                yield imported.name
        elif isinstance(node, ast.ImportFrom):
            module = node.module or ""
            if node.level:
                module = resolve_name("." * node.level + module, package)
            yield module
            for imported in node.names:
                yield f"{module}.{imported.name}"
