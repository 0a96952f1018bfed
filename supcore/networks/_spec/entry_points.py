"""The interface through which the user has reached the library. Advice must use the notation of that interface."""

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Literal

EntryPoint = Literal["python", "command", "configuration"]

_CURRENT: ContextVar[EntryPoint] = ContextVar("entry point", default="python")


@contextmanager
def entered_by(entry_point: EntryPoint) -> Iterator[None]:
    """Within the block, :func:`advice` addresses the users of this entry point."""
    token = _CURRENT.set(entry_point)
    try:
        yield
    finally:
        _CURRENT.reset(token)


def advice(*, python: str, command: str, configuration: str) -> str:
    """Select the text for the current entry point. Outside of commands and jobs, that is Python."""
    return {"python": python, "command": command, "configuration": configuration}[_CURRENT.get()]


def overriding_advice() -> str:
    """The advice on how to replace a network option that supcore has guessed."""
    remedy = advice(
        python="pass the option as a keyword argument",
        command="use --option",
        configuration="set the network's options in the configuration",
    )
    return f"to override, {remedy}"
