"""Convert NumPy's numbers to Python's, so that arguments of either kind give the same results and files."""

from dataclasses import fields
from typing import Any, cast


def to_builtin[Value](value: Value) -> Value:
    """Replace NumPy scalars with Python scalars, and NumPy vectors with tuples, also in lists, tuples and dictionaries.

    Examples:
        >>> import numpy as np
        >>> to_builtin({"seed": np.int64(1), "size": np.array([2, 3]), "name": "psmnet"})
        {'seed': 1, 'size': (2, 3), 'name': 'psmnet'}
    """
    given: Any = value
    if type(given) in (list, tuple):
        return cast(Value, type(given)(map(to_builtin, given)))
    if type(given) is dict:
        return cast(Value, {key: to_builtin(item) for key, item in given.items()})
    # NumPy is recognized by name, because planning a run does not import it.
    if type(given).__module__ != "numpy" or getattr(given, "ndim", 2) > 1:
        return value
    return cast(Value, tuple(given.tolist()) if given.ndim else given.item())


def make_fields_plain(options: Any) -> None:
    """Apply :func:`to_builtin` to every field of a dataclass, even if it is frozen."""
    for field in fields(options):
        object.__setattr__(options, field.name, to_builtin(getattr(options, field.name)))
