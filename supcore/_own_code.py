"""Which of a user's source files make up a network, so that an edit of them is noticed."""

import hashlib
import sys
import sysconfig
from contextlib import suppress
from pathlib import Path

from torch import nn

from supcore.imports import _imported


def own_code_hash(network: nn.Module) -> str | None:
    """A hash of the files with the classes of a network and its layers, and of the user's files that these import.

    Their paths do not count. Neither do installed packages, except that of the network's class. None if there are no
    such files, as for the library's networks.
    """
    package = type(network).__module__.partition(".")[0]
    pending = [type(layer).__module__ for layer in network.modules()]
    contents: dict[str, bytes] = {}
    while pending:
        name = pending.pop()
        file = _own_source(name, package)
        if file is None or name in contents:
            continue
        contents[name] = file.read_bytes().replace(b"\r\n", b"\n")
        with suppress(ImportError, SyntaxError):  # a relative import that never runs, or an edit in progress
            pending += _imported(file, sys.modules[name].__package__ or "")
    if not contents:
        return None
    return hashlib.sha256(b"\0".join(sorted(contents.values()))).hexdigest()[:16]


def _own_source(module: str, own_package: str) -> Path | None:
    """The source of an imported module, if it is the user's."""
    package = module.partition(".")[0]
    file = Path(getattr(sys.modules.get(module), "__file__", None) or "")
    if package == "supcore" or file.suffix != ".py" or not file.is_file():
        return None
    is_installed = {"site-packages", "dist-packages"} & set(file.parts)
    is_standard = file.is_relative_to(sysconfig.get_path("stdlib"))
    if package != own_package and (is_installed or is_standard):
        return None
    return file
