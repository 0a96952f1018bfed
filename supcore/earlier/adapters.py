"""Functions of today that also take the names, values and files of earlier releases.

``modules.py`` calls :func:`adapt_functions` after each import, so that these functions do not know of it.
"""

import warnings
from collections.abc import Callable
from functools import wraps
from importlib import import_module
from operator import attrgetter
from types import ModuleType
from typing import Any

Function = Callable[..., Any]

# Arguments with another name today: by module, and by function there. Those of a class are its attributes, too.
ARGUMENTS = {
    "supcore.data.layouts.datasets": {"kitti2012": {"grey": "gray"}},
    "supcore.data.overlap": {"shared_images": {"looks": "fingerprints"}},
    "supcore.download.registry": {"RemoteFile": {"licence": "license"}},
    "supcore.training.options": {
        "OneCycle.scheduler": {"optimiser": "optimizer"},
        "Piecewise.scheduler": {"optimiser": "optimizer"},
    },
}

# Functions that an adapter calls in its own way: by module, and by name there. An adapter is a function of this
# package, whose module is imported at the first call. It gets today's function and the arguments.
ADAPTERS = {
    "supcore.attack.universal": {"UniversalAttack": "attacks.make_earlier_attack"},
    "supcore.data.image_cache": {"_find_change": "image_caches.find_change_of_earlier_cache"},
    "supcore.download.registry": {
        "Registry.entry": "networks.find_earlier_entry",
        "read_yaml": "configurations.read_earlier_registry",
    },
    "supcore.networks.pretrained": {
        "_read_network": "networks.read_earlier_network",
        "load_pretrained": "networks.load_earlier_network",
    },
    "supcore.networks.registry": {"build_network": "networks.build_earlier_network"},
    "supcore.provenance": {"read_provenance": "provenance.read_earlier_provenance"},
    "supcore.workflow.jobs.kept_records": {"KeptRecords": "results.keep_earlier_errors"},
    "supcore.workflow.jobs.tables": {"read_table": "tables.read_earlier_table"},
    "supcore.workflow.schema": {"complete_config": "configurations.complete_earlier_config"},
}

ADAPTED_MODULES = ARGUMENTS.keys() | ADAPTERS.keys()


def adapt_functions(module: ModuleType) -> None:
    """Replace the functions of a module that are in one of the tables."""
    for path, names in ARGUMENTS.get(module.__name__, {}).items():
        found = _replace(module, path, renamed_arguments(**names))
        if isinstance(found, type):
            for earlier, today in names.items():
                setattr(found, earlier, property(attrgetter(today)))
    for path, adapter in ADAPTERS.get(module.__name__, {}).items():
        _replace(module, path, _calling(adapter))


def _replace(module: ModuleType, path: str, change: Callable[[Function], Function]) -> Any:
    """Change a function, a method such as ``Piecewise.scheduler``, or how a class is called; returns what was there."""
    class_name, _, name = path.rpartition(".")
    owner = getattr(module, class_name) if class_name else module
    found = getattr(owner, name)
    if isinstance(found, type):
        found.__init__ = change(found.__init__)  # type: ignore[misc]
    else:
        setattr(owner, name, change(found))
    return found


def renamed_arguments(**names: str) -> Callable[[Function], Function]:
    """Let a function accept earlier names of its arguments, such as ``optimiser="optimizer"``, with a warning."""

    def decorate(function: Function) -> Function:
        @wraps(function)
        def call(*values: Any, **options: Any) -> Any:
            for earlier in names.keys() & options.keys():
                message = f"{function.__qualname__}: {earlier} is now {names[earlier]}"
                warnings.warn(message, DeprecationWarning, stacklevel=2)
                options[names[earlier]] = options.pop(earlier)
            return function(*values, **options)

        return call

    return decorate


def _calling(adapter: str) -> Callable[[Function], Function]:
    """Let an adapter such as ``networks.build_earlier_network`` take the place of a function."""
    module, _, name = adapter.partition(".")

    def decorate(function: Function) -> Function:
        @wraps(function)
        def call(*values: Any, **options: Any) -> Any:
            adapt = getattr(import_module(f"supcore.earlier.{module}"), name)
            return adapt(function, *values, **options)

        return call

    return decorate
