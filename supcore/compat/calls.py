"""A decorator for functions that take the arguments of an earlier release beside today's.

A call with earlier arguments goes to a function of ``_arguments.py``, whose documentation says what to write today.
"""

import inspect
import warnings
from collections.abc import Callable, Mapping
from functools import partial, wraps
from typing import Any, cast

from supcore.compat.adapters import Function


def names_families(*values: Any, **options: Any) -> bool:
    """Whether a call of ``leaderboard`` names families alone where each network has a row of facts today."""
    facts = values[2] if len(values) > 2 else None
    has_families = any(not isinstance(known, Mapping) for known in (facts or {}).values())
    return has_families or "families" in options or "published" in options


def has_right_view(*values: Any, **options: Any) -> bool:
    """Whether a call of ``qualitative_panel`` has the right view, and a limit of disparities before the title."""
    return (len(values) > 6 and not isinstance(values[6], str)) or "max_disparity" in options


def lists_networks(*values: Any, **options: Any) -> bool:
    """Whether a call of ``named_sources`` has the networks themselves, in place of a function."""
    return "networks" in options or (len(values) > 1 and not callable(values[1]))


def earlier_call(
    name: str, arguments: tuple[str, ...], is_earlier: Callable[..., bool] | None = None, *, in_signature: bool = False
) -> Callable[[Function], Function]:
    """Pass calls with the arguments of an earlier release on to another function, with a warning.

    Args:
        name: of the function in ``_arguments.py`` that takes them.
        arguments: the names that only that function has. The decorated one lists them as ``earlier_arguments``.
        is_earlier: tells such a call by its arguments. By default, it is one that today's function cannot take.
        in_signature: let ``inspect.signature`` accept both kinds of calls, where a required argument has a new name.
    """

    def decorate(function: Function) -> Function:
        @wraps(function)
        def call(*values: Any, **options: Any) -> Any:
            looks_earlier = is_earlier(*values, **options) if is_earlier else not _takes(function, values, options)
            if not looks_earlier:
                return function(*values, **options)
            from supcore.compat import _arguments  # and with it pandas

            earlier = partial(getattr(_arguments, name), inspect.getmodule(function))
            if not _takes(earlier, values, options):
                return function(*values, **options)  # wrong in every release, which today's function says
            called = function.__qualname__.removesuffix(".__init__")
            warnings.warn(f"{called}: {earlier.func.__doc__}", DeprecationWarning, stacklevel=2)
            return earlier(*values, **options)

        call.earlier_arguments = arguments  # type: ignore[attr-defined]
        if in_signature:
            call.__signature__ = _either_signature(function, arguments)  # type: ignore[attr-defined]
        return cast(Function, call)

    return decorate


def _either_signature(function: Callable[..., Any], arguments: tuple[str, ...]) -> inspect.Signature:
    """The signature of a function with further arguments, in which none is required."""
    signature = inspect.signature(function)
    parameters = []
    for parameter in signature.parameters.values():
        parameters.append(parameter.replace(default=None) if parameter.default is parameter.empty else parameter)
    parameters += [inspect.Parameter(name, inspect.Parameter.KEYWORD_ONLY, default=None) for name in arguments]
    return signature.replace(parameters=parameters)


def _takes(function: Callable[..., Any], values: tuple[Any, ...], options: Mapping[str, Any]) -> bool:
    """Whether the arguments fit the signature of a function."""
    try:
        inspect.signature(function).bind(*values, **options)
    except TypeError:
        return False
    return True
