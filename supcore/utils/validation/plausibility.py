"""Report failed plausibility checks, such as a suspected wrong unit. Severe failures raise unless overridden.

A definite problem, such as a missing file or NaN in a result, raises a :class:`~supcore.errors.SupError` instead.
"""

import logging
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, field

from supcore.errors import SupError

__all__ = ["DoubtError", "FailedCheck", "noting_doubts", "report_failed_checks"]

logger = logging.getLogger(__name__)

OVERRULING = (
    "To continue anyway, pass --despite-doubts (despite_doubts: true in a configuration, "
    "supcore.utils.validation.plausibility.noting_doubts(despite_doubts=True) in Python)"
)


class DoubtError(SupError):
    """A plausibility check found strong evidence that a result would be wrong. Override with :func:`noting_doubts`."""


@dataclass(frozen=True)
class FailedCheck:
    """A failed plausibility check.

    Attributes:
        text: one line with what was measured, the likely cause and the remedy.
        is_strong: whether the evidence is strong enough to raise an error by default.
        topic: groups a finding that many files share. Within :func:`noting_doubts`, only the first failed check of each
            topic causes a warning.
    """

    text: str
    is_strong: bool = False
    topic: str = ""


def _log(text: str) -> None:
    logger.warning("Warning: %s", text)


@dataclass(frozen=True)
class _Block:
    """The state of one :func:`noting_doubts` context."""

    despite_doubts: bool = False
    warn: Callable[[str], object] = _log
    texts: list[str] = field(default_factory=list)
    topics: set[str] = field(default_factory=set)


_BLOCK: ContextVar[_Block | None] = ContextVar("doubts", default=None)


def report_failed_checks(*doubts: FailedCheck) -> None:
    """Report failed plausibility checks. Within :func:`noting_doubts`, each warning is issued only once.

    Raises:
        DoubtError: a failure is severe (``is_strong``) and not overridden. Warnings for the others are issued first.
    """
    block = _BLOCK.get() or _Block()
    stopping = []
    for failed_check in doubts:
        if failed_check.is_strong and not block.despite_doubts:
            stopping.append(failed_check.text)
        elif failed_check.text not in block.texts and failed_check.topic not in block.topics:
            if failed_check.topic:
                block.topics.add(failed_check.topic)
            block.texts.append(failed_check.text)
            block.warn(failed_check.text)
    if stopping:
        raise DoubtError(". ".join([*stopping, OVERRULING]))


@contextmanager
def noting_doubts(despite_doubts: bool = False, warn: Callable[[str], object] | None = None) -> Iterator[list[str]]:
    """Collect the warnings of plausibility checks that fail within the block, and yield the list of their messages.

    Args:
        despite_doubts: only warn about severe failures instead of raising an error. Nested blocks inherit this setting.
        warn: called with each message. By default, messages are passed to the enclosing block, or else logged.

    Examples:
        >>> with noting_doubts(despite_doubts=True, warn=print) as doubts:
        ...     report_failed_checks(FailedCheck("truth.png: seems to be a depth", is_strong=True))
        truth.png: seems to be a depth
        >>> len(doubts)
        1
    """
    outer = _BLOCK.get() or _Block()

    def pass_on(text: str) -> None:
        if text not in outer.texts:
            outer.texts.append(text)
            outer.warn(text)

    block = _Block(despite_doubts or outer.despite_doubts, warn or pass_on, topics=outer.topics)
    token = _BLOCK.set(block)
    try:
        yield block.texts
    finally:
        _BLOCK.reset(token)


def are_doubts_overruled() -> bool:
    """Return whether severe plausibility failures currently only warn. A new process does not inherit this setting."""
    return (_BLOCK.get() or _Block()).despite_doubts


def noted_doubts() -> list[str]:
    """Return the warnings that the innermost :func:`noting_doubts` block has collected so far."""
    return list((_BLOCK.get() or _Block()).texts)
