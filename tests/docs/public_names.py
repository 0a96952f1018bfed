"""The names that the manual shows."""

import inspect
import re
from importlib import import_module

import supcore
from tests.docs.blocks import PAGES


def public_names():
    """The names of each module that a page shows: its ``__all__``, or a single one."""
    names = {"supcore": supcore.__all__}
    for page in PAGES:
        for shown in re.findall(r"^::: (\S+)", page.read_text(encoding="utf-8"), re.MULTILINE):
            module, _, name = shown.rpartition(".")
            found = getattr(import_module(module), name, None)
            if found is None or inspect.ismodule(found):
                names[shown] = import_module(shown).__all__
            else:
                names.setdefault(module, []).append(name)
    return names


def members(found):
    """Names that a program may use with a function or class: ``steps``, and for methods ``step.left``."""
    names = set(arguments(found))
    if isinstance(found, type):
        own = [base for base in found.__mro__ if base.__module__.startswith("supcore")]
        for name in {name for base in own for name in (*vars(base), *vars(base).get("__annotations__", ()))}:
            if not name.startswith("_"):
                names |= {name, *(f"{name}.{argument}" for argument in arguments(getattr(found, name, None)))}
    return names


def arguments(function):
    """The names of a function's arguments."""
    try:
        parameters = inspect.signature(function).parameters.values()
    except (TypeError, ValueError):  # not a function, or one of Python's own
        return []
    names = [p.name for p in parameters if p.name != "self" and p.kind not in (p.VAR_KEYWORD, p.VAR_POSITIONAL)]
    called = function.__init__ if isinstance(function, type) else function
    return [*names, *getattr(called, "earlier_arguments", ())]  # of the decorator earlier_call
