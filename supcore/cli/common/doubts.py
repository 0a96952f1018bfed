"""The ``--despite-doubts`` option, which turns failed plausibility checks into warnings."""

from functools import wraps
from typing import Any

import click

from supcore.cli.common.options import Command
from supcore.utils.validation.plausibility import noted_doubts, noting_doubts


def doubts_option(command: Command) -> Command:
    """Add ``--despite-doubts`` to a command. :func:`recorded_doubts` returns its failed plausibility checks."""

    @wraps(command)
    def noting(despite_doubts: bool, **given: Any) -> Any:
        with noting_doubts(despite_doubts):
            return command(**given)

    text = (
        "Print a warning and continue if a plausibility check fails. These checks detect likely mistakes in the "
        "pairs, the ground truth and the network's output, such as a wrong unit."
    )
    return click.option("--despite-doubts", is_flag=True, help=text)(noting)


def recorded_doubts() -> dict[str, list[str]]:
    """Return the plausibility checks that have failed so far as ``{"doubts": [...]}``, or ``{}`` if none failed."""
    doubts = noted_doubts()
    return {"doubts": doubts} if doubts else {}
