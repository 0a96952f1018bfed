"""Find and hash the user's source files that define a network, so that edits to them are detected."""

import sys
from contextlib import suppress
from pathlib import Path
from typing import cast

from torch import nn

from supcore.utils.imports import imported_names, is_import_path
from supcore.utils.imports.source_files import digest, is_installed, own_sources


def own_code_hash(network: nn.Module) -> str | None:
    """Hash the source files that define a network and its layers, and the user's files that they import.

    File paths do not affect the hash. Installed packages are excluded, except for the package that defines the
    network's class. Return None if there are no such files, as for the library's networks.
    """
    if "_code_hash" in vars(network):  # cached when the network was built
        return cast(str | None, vars(network)["_code_hash"])
    package = type(network).__module__.partition(".")[0]
    pending = [type(layer).__module__ for layer in network.modules()]
    files: set[Path] = set()
    while pending:
        name = pending.pop()
        file = _own_source(name, package)
        if file is None or file in files:
            continue
        files.add(file)
        # Tolerate files with syntax errors, and invalid relative imports that are never executed.
        with suppress(ImportError, SyntaxError):
            pending += imported_names(file, sys.modules[name].__package__ or "")
    for part in network.modules():
        name = getattr(part, "architecture", "")
        if isinstance(name, str) and is_import_path(name) and name.rpartition(":")[2].isidentifier():
            files |= own_sources(name)
    return digest(files) if files else None


def files_of_layers(network: nn.Module) -> set[Path]:
    """Return the source files of all layer classes, including installed packages other than PyTorch and supcore."""
    names = {type(layer).__module__ for layer in network.modules()}
    files = [_own_source(name, name.partition(".")[0]) for name in names]
    return {file for file in files if file is not None}


def _own_source(module: str, own_package: str) -> Path | None:
    """Return the source file of an imported module if it is user code, and None otherwise."""
    package = module.partition(".")[0]
    file = Path(getattr(sys.modules.get(module), "__file__", None) or "")
    if package in ("supcore", "torch") or file.suffix != ".py" or not file.is_file():
        return None
    if package != own_package and is_installed(file):
        return None
    return file
