"""Decorators for functions and classes that also take the names, values and files of earlier releases.

A decorated function keeps its signature, and does what its source says for every call that is written for today.
"""

import warnings
from collections.abc import Callable
from functools import wraps
from importlib import import_module
from operator import attrgetter
from typing import Any, TypeVar, cast

Function = TypeVar("Function", bound=Callable[..., Any])
Class = TypeVar("Class", bound=type)


def adapted_by(adapter: str) -> Callable[[Function], Function]:
    """Let an adapter translate what earlier releases gave to a function.

    Args:
        adapter: a function of this package, such as ``networks.build_earlier_network``. It gets the decorated function
            and the arguments of the call. Its module is imported at the first call.
    """
    module, _, name = adapter.partition(".")

    def decorate(function: Function) -> Function:
        @wraps(function)
        def call(*values: Any, **options: Any) -> Any:
            adapt = getattr(import_module(f"supcore.compat.{module}"), name)
            return adapt(function, *values, **options)

        return cast(Function, call)

    return decorate


def renamed_arguments(**names: str) -> Callable[[Function], Function]:
    """Let a function accept earlier names of its arguments, such as ``optimiser="optimizer"``, with a warning.

    The instances of a decorated class have the earlier names as attributes, too.
    """

    def decorate(function: Function) -> Function:
        if isinstance(function, type):
            function.__init__ = decorate(function.__init__)  # type: ignore[misc]
            for earlier, today in names.items():
                setattr(function, earlier, property(attrgetter(today)))
            return function

        @wraps(function)
        def call(*values: Any, **options: Any) -> Any:
            for earlier in names.keys() & options.keys():
                message = f"{function.__qualname__}: {earlier} is now {names[earlier]}"
                warnings.warn(message, DeprecationWarning, stacklevel=2)
                options[names[earlier]] = options.pop(earlier)
            return function(*values, **options)

        return cast(Function, call)

    return decorate


def earlier_members(place: str, names: str) -> Callable[[Class], Class]:
    """Give a class the methods and properties that only earlier releases had.

    They are found on the class as on its instances, and by ``super()``, which ``__getattr__`` could not do.

    Args:
        place: a class of this package that defines them, such as ``plans.EarlierPlan``. Its module is imported when
            one of them is asked for.
        names: their names, with spaces between them.
    """

    def decorate(todays_class: Class) -> Class:
        for name in names.split():
            setattr(todays_class, name, _EarlierMember(place, name))
        return todays_class

    return decorate


class _EarlierMember:
    """Stands for a method or property of a class of this package."""

    def __init__(self, place: str, name: str) -> None:
        self.module, _, self.class_name = place.partition(".")
        self.name = name

    def __get__(self, instance: Any, owner: type | None = None) -> Any:
        earlier_class = getattr(import_module(f"supcore.compat.{self.module}"), self.class_name)
        return vars(earlier_class)[self.name].__get__(instance, owner)
