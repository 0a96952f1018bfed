"""Find a user's source files without running them, so that a workflow can be planned without PyTorch."""

import ast
import hashlib
import os
import re
import sysconfig
from collections.abc import Iterable, Sequence
from contextlib import suppress
from pathlib import Path

from supcore.errors import SupError, file_errors
from supcore.utils.files import lookup
from supcore.utils.imports import code_of, imported_names, module_sources, place_of, source_file_at


def located(name: str) -> tuple[Path | None, str]:
    """Return the folder to import from and the module name for ``path/file.py:Name`` or ``module:Name``.

    The folder is None for ``module:Name``.
    """
    place = name.rpartition(":")[0]
    if not (place.endswith(".py") or "/" in place or place.startswith(".")):
        return None, place
    file = Path(place).expanduser().absolute()
    with file_errors(f"{place}: cannot be read", "correct the path or the permissions"):
        is_python_file = file.suffix == ".py" and lookup.is_file(file)
    if not is_python_file:
        raise SupError(f"network {name}: {place} is not a Python file; check the path, or write module:ClassName")
    top = Path(os.path.normpath(file)).with_suffix("")
    parts = [top.name]
    is_in_package = bool(re.search(rb"^from \.", file.read_bytes(), re.MULTILINE))
    if not is_in_package and _imports_neighbor_in_src(file):
        return top.parent, top.name
    # Many repositories have an __init__.py in their root folder, although that folder is not used as a package.
    while is_in_package or ((top.parent / "__init__.py").is_file() and not _is_top(top.parent)):
        top = top.parent
        parts.insert(0, top.name)
        is_in_package = False
    return top.parent, ".".join(parts).removesuffix(".__init__")


def _imports_neighbor_in_src(file: Path) -> bool:
    """Return whether a file in ``src`` imports a sibling package as top-level, so that ``src`` is not a package."""
    if file.parent.name != "src":
        return False
    names = re.findall(r"^(?:from|import) (\w+)", file.read_text(encoding="utf-8", errors="replace"), re.MULTILINE)
    return "src" not in names and any((file.parent / name / "__init__.py").is_file() for name in names)


def _is_top(folder: Path) -> bool:
    return folder == Path.cwd() or (folder / ".git").exists() or not folder.name.isidentifier()


def source_of(name: str) -> Path | None:
    """Return the source file that a user's network name refers to, or None if it is not found."""
    folder, module = located(name)
    top, *below = module.split(".")
    with suppress(ImportError, ValueError):  # a class in a notebook has no file
        return source_file_at((place_of(top) if folder is None else folder / top).joinpath(*below))
    return None


def own_sources(name: str) -> set[Path]:
    """Return a user network's source file, and its transitive imports from its package or from the user's folders.

    The user's folders are the file's import root, the working directory, and folders that may be added to ``sys.path``.
    """
    _, module = located(name)
    source = source_of(name)
    if source is None or module.startswith("supcore."):
        return set()
    root = source.absolute().parents[module.count(".") + (source.name == "__init__.py")]
    if is_installed(source):
        return module_sources(module, root / module.partition(".")[0])

    folders = [root, Path.cwd()]
    files: set[Path] = set()
    pending = [module]
    while pending:
        imported = pending.pop()
        file = _first_file(folders, imported)
        if file is None or file in files:
            continue
        files.add(file)
        # Tolerate files with syntax errors, and invalid relative imports that are never executed.
        with suppress(ImportError, SyntaxError):
            folders = _named_folders(file) + folders
            pending += imported_names(file, imported if file.name == "__init__.py" else imported.rpartition(".")[0])
    return files


def _first_file(folders: Sequence[Path], module: str) -> Path | None:
    if module.partition(".")[0] in ("", "supcore"):
        return None
    candidates = (source_file_at(folder.joinpath(*module.split("."))) for folder in folders)
    return next((file.resolve() for file in candidates if file is not None), None)


def _named_folders(file: Path) -> list[Path]:
    """Return the folders that a file may add to ``sys.path``, guessed from its string literals."""
    content = file.read_bytes()
    if b"sys.path" not in content:
        return []
    folders = []
    for node in ast.walk(ast.parse(content)):
        if isinstance(node, ast.Constant) and isinstance(node.value, str) and node.value:
            folders += [start / os.path.expanduser(node.value) for start in (Path.cwd(), file.parent)]  # noqa: PTH111
    return list(filter(os.path.isdir, folders))  # unlike pathlib, os.path accepts any string without raising


def is_installed(file: Path) -> bool:
    """Return whether a file belongs to the standard library or to an installed package."""
    is_in_package = bool({"site-packages", "dist-packages"} & set(file.parts))
    return is_in_package or file.is_relative_to(sysconfig.get_path("stdlib"))


def digest(files: Iterable[Path]) -> str:
    """Hash the contents of source files, ignoring their paths and line endings."""
    contents = [file.read_bytes().replace(b"\r\n", b"\n") for file in {file.resolve() for file in files}]
    return hashlib.sha256(b"\0".join(sorted(contents))).hexdigest()[:16]


def planned_code(name: str) -> str:
    """Return a string that identifies a user network's code, and changes when any of its :func:`own_sources` does.

    For code in a single package, the string equals that of earlier releases, so that their results remain valid.

    Raises:
        ImportError: the network's source file is not found.
    """
    folder, module = located(name)
    sources = own_sources(name)
    if folder is not None:
        return digest(sources)
    of_package = code_of(name)
    others = {file.resolve() for file in sources}
    if others:
        others -= {file.resolve() for file in module_sources(module, place_of(module.partition(".")[0]))}
    return f"{of_package} {digest(others)}" if others else of_package
