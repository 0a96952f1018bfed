"""Forget imported modules whose files have been edited, so that a long-lived process, such as a notebook, runs them."""

import sys
from collections.abc import Collection, Iterable
from contextlib import suppress
from importlib.machinery import SourceFileLoader
from pathlib import Path
from types import ModuleType
from weakref import WeakKeyDictionary

from supcore.utils.imports.source_files import digest

_DIGESTS: WeakKeyDictionary[ModuleType, str] = WeakKeyDictionary()  # of each module's file, when it was imported


def modules_of(files: Collection[Path], others: Iterable[str]) -> dict[str, ModuleType]:
    """Return the imported source modules that come from these files, or that have one of the names ``others``."""
    stems = {file.parent.name if file.stem == "__init__" else file.stem for file in files}
    resolved = {file.resolve() for file in files}
    names = set(others)
    modules = {}
    for name, module in list(sys.modules.items()):
        if name not in names and name.rpartition(".")[2] not in stems:
            continue
        has_source = type(getattr(module, "__loader__", None)) is SourceFileLoader and _file_of(module).is_file()
        if has_source and (name in names or _file_of(module).resolve() in resolved):
            modules[name] = module
    return modules


def note_sources(modules: Iterable[ModuleType]) -> None:
    """Remember the content of the files that modules have been imported from."""
    for module in modules:
        if module not in _DIGESTS:
            _DIGESTS[module] = digest([_file_of(module)])


def forget_if_edited(modules: dict[str, ModuleType]) -> bool:
    """Remove all these modules from ``sys.modules`` if any was edited, since they refer to each other.

    Returns:
        Whether they were removed, so that the next import runs their files again.
    """
    edited = [module for module in modules.values() if _is_edited(module)]
    if not edited:
        return False
    for module in edited:
        # Python trusts its compiled copy after an edit within the same second that keeps the file's size.
        with suppress(OSError, AttributeError, TypeError):
            Path(vars(module)["__spec__"].cached).unlink()
    for name, module in modules.items():
        del sys.modules[name]
        # `from package import module` would find the old module as an attribute of a package that remains.
        package, _, attribute = name.rpartition(".")
        if package not in modules and getattr(sys.modules.get(package), attribute, None) is module:
            delattr(sys.modules[package], attribute)
    return True


def _is_edited(module: ModuleType) -> bool:
    file = _file_of(module)
    if module in _DIGESTS:
        return _DIGESTS[module] != digest([file])

    # The user's program has imported the module. Its compiled copy records the file's time and size then (PEP 552).
    with suppress(OSError, AttributeError, TypeError):
        header = Path(vars(module)["__spec__"].cached).read_bytes()[:16]
        flags, time, size = (int.from_bytes(header[start : start + 4], "little") for start in (4, 8, 12))
        status = file.stat()
        return not flags and (time, size) != (int(status.st_mtime) % 2**32, status.st_size)
    return False


def _file_of(module: ModuleType) -> Path:
    return Path(getattr(module, "__file__", None) or "")
