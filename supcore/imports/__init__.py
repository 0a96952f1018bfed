"""Import optional packages, names at first use, and the code of users by its path, ``package.module:Name``.

An edit of a user's code makes results stale. ``own_sources`` finds its files without running them, for the plan of a
workflow, and ``own_code`` finds those of a network that has been built.
"""

import ast
import hashlib
import re
import sys
from collections.abc import Callable, Iterator, Mapping
from functools import cache
from importlib import import_module
from importlib.util import find_spec, resolve_name
from pathlib import Path
from typing import Any, TypeVar

from supcore._process.torch_settings import restoring_torch_settings
from supcore.errors import SupError, known_names
from supcore.files.package_files import SHIPPED

EXTRA = "supcore[workflow]"


def require_workflow(part: str, *packages: str) -> None:
    """Check that packages of the ``workflow`` extra, given by their import names, are installed.

    Raises:
        ImportError: one is missing, which ``part`` of the library needs; its ``name`` is :data:`EXTRA`.
    """
    missing = [package for package in packages if find_spec(package) is None]
    if missing:
        raise ImportError(f"{part} needs {', '.join(missing)}: pip install '{EXTRA}'", name=EXTRA)


def lazy_names(package: str) -> Callable[[str], Any]:
    """Make the ``__getattr__`` of a package, so that its light parts work without loading PyTorch.

    Names that its source imports below ``if TYPE_CHECKING`` are imported at first use, and listed in ``dir()``.

    Args:
        package: its ``__name__``.
    """
    contents = vars(sys.modules[package])
    modules = _late_imports(Path(contents["__file__"]))
    contents["__dir__"] = lambda: sorted({*contents, *modules})

    def get(name: str) -> Any:
        if name not in modules:
            raise AttributeError(f"module {package!r} has no attribute {name!r}")
        return getattr(__import__(modules[name], fromlist=[name]), name)  # as `from … import`, so also a module

    return get


def _late_imports(file: Path) -> dict[str, str]:
    """The names that a file imports below ``if TYPE_CHECKING``, each with its module."""
    modules = {}
    for block in ast.parse(file.read_text(encoding="utf-8")).body:
        if not isinstance(block, ast.If):
            continue
        for statement in block.body:
            if isinstance(statement, ast.ImportFrom):
                for imported in statement.names:
                    modules[imported.name] = statement.module or ""
    return modules


class LazyModule:
    """A module that is only imported when one of its names is used."""

    def __init__(self, name: str) -> None:
        self._name = name

    def __getattr__(self, name: str) -> Any:
        return getattr(import_module(self._name), name)


Kind = TypeVar("Kind")


def is_import_path(name: str) -> bool:
    """Whether a name is an import path rather than a key of one of the library's registries."""
    module, colon, attribute = name.partition(":")
    return bool(module and colon and attribute)


def make_own_code_importable() -> None:
    """Let Python import modules of the working directory and the examples, which commands do not find by themselves."""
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


def find_entry(name: str, registry: Mapping[str, Kind], kind: type[Kind]) -> Kind:
    """The entry ``name`` of one of the library's registries, or the instance of ``kind`` at an import path."""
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
    """The name of a module. Unless it is the library's, a hash of its code and of its imports from its package follows.

    Args:
        path: ``package.module``, or ``package.module:Name`` for something in it.

    Raises:
        ImportError: there is no source of it.
    """
    module, _, attribute = path.partition(":")
    top, *below = module.split(".")
    if top == "supcore":  # for the library's own code, the versions in running/stage_versions.py count
        return module
    root = _place_of(top)
    source = _file(root.joinpath(*below))
    if source is None:
        raise ImportError(f"no module {module} on Python's path")
    # Importing the module may take seconds. So its text is searched for the name instead.
    text = source.read_text(encoding="utf-8", errors="replace")
    if attribute and not re.search(rf"\b{re.escape(attribute)}\b|import \*|__getattr__", text):
        raise ImportError(f"{source} has no {attribute}")
    content = b"".join(file.read_bytes() for file in sorted(_sources(module, root)))
    return f"{module} {hashlib.sha256(content).hexdigest()[:16]}"


def _place_of(package: str) -> Path:
    """The folder of a package, or the path of a single module without its suffix."""
    spec = find_spec(package)
    if spec is None:
        return Path(package)
    if spec.submodule_search_locations:
        return Path(next(iter(spec.submodule_search_locations)))
    return Path(spec.origin or package).with_suffix("")


def _file(place: Path) -> Path | None:
    """The source of the package or module at a path without suffix; None if there is none."""
    for file in (place / "__init__.py", place.with_suffix(".py")):
        if file.is_file():
            return file
    return None


def _sources(module: str, root: Path) -> set[Path]:
    """The files of a module, and of all modules of its package that it imports, with the C++ code beside them.

    Args:
        module: its import path.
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
        file = _file(root.joinpath(*below))
        if file is None or file in files:
            continue
        files.add(file)
        files.update(file.parent.glob("csrc/*.c*"))
        is_package = file.name == "__init__.py"
        pending += _imported(file, name if is_package else name.rpartition(".")[0])
    return files


def _imported(file: Path, package: str) -> Iterator[str]:
    """The names that a file imports. Some are modules, and others may be names in a module."""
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
