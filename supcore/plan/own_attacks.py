"""Describe a user's attack for the fingerprint of its jobs, without importing it."""

from collections.abc import Mapping
from typing import Any

from supcore.errors import SupError
from supcore.plan.configured_files import declared_contents
from supcore.utils.imports import is_import_path
from supcore.utils.imports.source_files import planned_code


def own_attack(source: str, own_keys: Mapping[str, Any]) -> dict[str, Any]:
    """Return the import path and the options of a source's attack, and the hashes of its code and declared files.

    Raises:
        SupError: the code or a declared file is not found.
    """
    key = f"sups.sources.{source}"
    name = own_keys["attack"]
    remedy = "specify a function as file.py:name or package.module:name"
    if not is_import_path(name):
        raise SupError(f"config key {key}.attack: is {name!r}; {remedy}")
    try:
        code = planned_code(name)
    except (ImportError, SupError) as error:
        problem = str(error).removeprefix(f"network {name}: ").partition("; ")[0]
        raise SupError(f"config key {key}.attack: {problem}; {remedy}") from None

    attack = {"function": name, "options": dict(sorted(own_keys.get("options", {}).items())), "code": code}
    if own_keys.get("files"):
        attack["files"] = dict(declared_contents(f"{key}.files", tuple(own_keys["files"])))
    return attack
