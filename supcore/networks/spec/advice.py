"""Track whether the user works through Python, a command or a configuration, so that advice uses the right syntax."""

import json
from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Literal

EntryPoint = Literal["python", "command", "configuration"]

_CURRENT: ContextVar[EntryPoint] = ContextVar("entry point", default="python")


@contextmanager
def entered_by(entry_point: EntryPoint) -> Iterator[None]:
    """Make :func:`advice` select the text for ``entry_point`` within the block."""
    token = _CURRENT.set(entry_point)
    try:
        yield
    finally:
        _CURRENT.reset(token)


def advice(*, python: str, command: str, configuration: str) -> str:
    """Return the text for the current entry point. Outside of commands and workflow jobs, the entry point is Python."""
    return {"python": python, "command": command, "configuration": configuration}[_CURRENT.get()]


def overriding_advice() -> str:
    """Return advice on how to override a network option that supcore has guessed."""
    remedy = advice(
        python="pass the option as a keyword argument",
        command="use --option",
        configuration="set the network's options in the configuration",
    )
    return f"to override, {remedy}"


def setting_advice(name: str, value: object) -> str:
    """Return advice on how to set a network option, in a form that the user can paste.

    Examples:
        >>> with entered_by("command"):
        ...     setting_advice("values", "0..1")
        'add --option values=0..1'
    """
    return advice(
        python=f"pass {name}={value!r}",
        command=f"add --option {name}={value if isinstance(value, str) else json.dumps(value)}",
        configuration=f"give the network the options {{{name}: {json.dumps(value)}}}",
    )


def option_text(name: str, value: object = None) -> str:
    """Spell an argument of a function that a command wraps, as a keyword argument or as a command-line option.

    Examples:
        >>> option_text("clean_share", 0.5)
        'clean_share=0.5'
        >>> with entered_by("command"):
        ...     option_text("clean_share", 0.5), option_text("steps")
        ('--clean-share 0.5', '--steps')
    """
    if _CURRENT.get() != "command":
        return name if value is None else f"{name}={value!r}"
    flag = f"--{name.replace('_', '-')}"
    return flag if value is None or value is True else f"{flag} {value}"
