"""Locate the repository files that are distributed with the library, such as configurations and images."""

import os
from pathlib import Path

from supcore.errors import SupError

_PACKAGE = Path(__file__).resolve().parents[2]
_COPIES = _PACKAGE / "shipped_files"  # exists only in a wheel; created by setup.py
# The folder that contains Snakefile, config, resources and so on. In a checkout, it is the repository root.
SHIPPED = _COPIES if _COPIES.exists() else _PACKAGE.parent
# Relative paths that begin with one of these folders are resolved from any working directory.
_FOLDERS_FOR_USERS = ("config", "examples", "resources", "reference_results")


def shipped_file(path: str) -> Path:
    """Return the path of a file that is distributed with the library.

    Args:
        path: the path in the repository, such as ``config/weights.yaml``.
    """
    file = SHIPPED / path
    if not file.exists():
        raise SupError(f"{path}: not found in the installation, {SHIPPED}; reinstall supcore from a clone or a wheel")
    return file


def resolve_path[AnyPath: (str, Path)](path: AnyPath) -> AnyPath:
    """Expand a path, falling back to the library's file of that name if the working directory has no such file.

    Args:
        path: a file, a folder, or a pattern such as ``resources/streets/left/*.png``; ``~`` and ``$HOME`` are expanded.
    """
    path = type(path)(expanded(str(path)))
    # For a pattern, test whether the folder before the first wildcard or placeholder exists.
    place = Path(path)
    while any(sign in str(place) for sign in "*?{"):
        place = place.parent
    if _is_for_users(place) and _is_missing(place) and _exists(SHIPPED / place):
        return type(path)(SHIPPED / path)
    return path


def expanded(path: str) -> str:
    """Expand ``~`` and environment variables in a path, unless a file with the literal name exists."""
    has_abbreviation = path.startswith("~") or "$" in path
    if not has_abbreviation or _exists(Path(path)):
        return path
    return os.path.expanduser(os.path.expandvars(path))  # noqa: PTH111, Path.expanduser fails for unknown users


def normalized_path(path: str) -> str:
    """Return one spelling for all spellings of a path: expanded, and relative if it is below the working directory.

    Links are not followed, so the result does not depend on whether the path exists.
    """
    place = Path(os.path.normpath(expanded(path)))
    return str(place.relative_to(Path.cwd()) if place.is_relative_to(Path.cwd()) else place)


def portable_path[AnyPath: (str, Path)](path: AnyPath) -> AnyPath:
    """Return the path to store in results: relative to the repository if the file is distributed with the library."""
    if not Path(path).is_relative_to(SHIPPED):
        return path
    name = Path(path).relative_to(SHIPPED)
    return type(path)(name) if _is_for_users(name) else path


def _exists(path: Path) -> bool:
    """Return whether a path exists, without raising an error for names that ``Path.exists`` cannot handle."""
    return os.access(path, os.F_OK)


def _is_missing(path: Path) -> bool:
    """Return whether a relative path is known not to exist. A folder without permission may hide the user's file."""
    for folder in path.parents[:-1]:
        if folder.is_dir() and not os.access(folder, os.X_OK):
            return False
    return not _exists(path)


def _is_for_users(path: Path) -> bool:
    return bool(path.parts) and path.parts[0] in _FOLDERS_FOR_USERS
