"""Validate the names and types of options, with error messages that state the expected values."""

import types
from collections.abc import Hashable, Iterable, Mapping, Sequence
from numbers import Integral, Real
from typing import Any, Literal, Union, get_args, get_origin

from supcore.errors import SupError, known_names
from supcore.utils.plain_numbers import to_builtin

_WORDS = {bool: "true or false", int: "a whole number", float: "a number", str: "text", types.NoneType: "null"}


def check_options(owner: str, known: Mapping[str, Any], options: Mapping[str, Any]) -> None:
    """Check options by name and type.

    Args:
        owner: the prefix of error messages, such as ``network psmnet``.
        known: type annotation of every option.
        options: values by name; a list may replace a tuple.

    Raises:
        SupError: an option is unknown, or its value has another type.
    """
    unknown = sorted(set(options) - set(known))
    if unknown:
        raise SupError(f"{owner}: unknown option {', '.join(unknown)}; {known_names(unknown[0], known)}")
    for name, value in options.items():
        words = _words(known[name])
        if words is None or _fits(value, known[name]):
            continue
        message = f"{owner}: {name} must be {words}, got {value!r}"
        if isinstance(value, str) and value.lstrip().startswith(("[", "(")):
            message += f"""; write lists in JSON, and keep the shell from removing its quotes: '{name}=["a", "b"]'"""
        raise SupError(message)


def as_annotated(known: Mapping[str, Any], options: Mapping[str, Any]) -> dict[str, Any]:
    """Convert only those NumPy values to Python values that :func:`check_options` would otherwise reject."""
    converted = dict(options)
    for name, value in options.items():
        if _words(known.get(name)) is not None and not _fits(value, known[name]):
            converted[name] = to_builtin(value)
    return converted


def _fits(value: Any, annotation: Any) -> bool:
    """Return whether a value matches a type annotation that :func:`_words` supports.

    A JSON schema validator is not sufficient: in Python, options may be Enum members, NumPy numbers, or any string.
    """
    kind = get_origin(annotation)
    parts = get_args(annotation)
    if kind is Literal:
        return isinstance(value, Hashable) and value in parts
    if kind in (Union, types.UnionType):
        return any(_fits(value, part) for part in parts)
    if kind in (tuple, list, Sequence):
        if not isinstance(value, list | tuple):
            return False
        if kind is tuple and Ellipsis not in parts:
            return len(value) == len(parts) and all(map(_fits, value, parts, strict=True))
        return all(_fits(item, parts[0]) for item in value)

    # In Python, bool is a subclass of int but int is not a float. Reject booleans, and accept integers as floats.
    if annotation in (int, float):
        return isinstance(value, Integral if annotation is int else Real) and not isinstance(value, bool)
    return isinstance(value, annotation)


def _words(annotation: Any) -> str | None:
    """Describe a type annotation in words. Return None for unsupported annotations, which are not checked here."""
    kind = get_origin(annotation)
    parts = get_args(annotation)
    if kind is Literal:
        return f"one of {', '.join(map(str, parts))}"
    if kind is None:
        return _WORDS.get(annotation) if isinstance(annotation, type) else None

    items = [_words(part) for part in parts if part is not Ellipsis]
    if not items or None in items:
        return None
    if kind in (Union, types.UnionType):
        return " or ".join(map(str, items))
    if kind is tuple and Ellipsis not in parts:
        return f"a list of {len(parts)}, each {items[0]}"
    if kind in (tuple, list, Sequence):
        return f"a list, each item {items[0]}"
    return None


def check_names(key: str, what: str, names: Iterable[str], known: Sequence[str]) -> None:
    """Check that all names that a configuration key refers to exist.

    Args:
        key: the configuration key, for the message.
        what: the kind of object that the names refer to, such as ``network``.
        names: the names to check.
        known: the valid names.

    Raises:
        SupError: a name is unknown. The message lists the valid names.
    """
    for name in names:
        if name not in known:
            raise SupError(f"config key {key}: unknown {what} {name!r}; {known_names(name, known)}")
