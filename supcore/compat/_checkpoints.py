"""Compare the job in a checkpoint of an earlier release with today's, as far as that release has described it."""

import warnings
from collections.abc import Callable
from contextlib import suppress
from importlib import import_module
from typing import Any


def compare_earlier_job(todays: Callable[..., list[str]], stored: dict[str, Any], job: dict[str, Any]) -> list[str]:
    """Adapts ``supcore.utils.runtime.resume._changes``."""
    if isinstance(stored.get("benchmark"), list) and stored["benchmark"][1:] == ["0.6.0.dev0"]:
        stored = stored | {"benchmark": stored["benchmark"][0]}
    if "versions" in job:
        stored = {"versions": []} | stored  # the first version of each stage

    unknown = [key for key in ("source_files", "opened_files") if key not in str(stored)]
    params = stored.get("rest", {}).get("params")
    if params is not None and "versions" not in params:  # up to 0.2.0, with hashes of the library's code
        stored = stored | {"rest": stored["rest"] | {"params": params | {"versions": []}}}
        unknown += ["code", "changes", "images"]
    return todays(_comparable(stored, tuple(unknown)), _comparable(job, tuple(unknown)))


def _comparable(value: Any, unknown: tuple[str, ...]) -> Any:
    """A job, or a value in it, with today's paths of classes, and without the keys that begin as ``unknown``."""
    if isinstance(value, list | tuple):
        return [_comparable(item, unknown) for item in value]
    if not isinstance(value, dict):
        return value
    entries = {key: _comparable(item, unknown) for key, item in value.items() if not str(key).startswith(unknown)}
    if isinstance(entries.get("class"), str):
        entries["class"] = _todays_class(entries["class"])
    return entries


def _todays_class(path: str) -> str:
    """The import path of a class today. The library's classes may have moved since a checkpoint was written."""
    if not path.startswith("supcore."):
        return path
    module, _, name = path.rpartition(".")
    with suppress(ImportError, AttributeError), warnings.catch_warnings(action="ignore"):
        found = getattr(import_module(module), name)
        return f"{found.__module__}.{found.__qualname__}"
    return path
