"""Select the method of a defense from the user's settings, the pairs, and any unfinished run."""

from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

from supcore.networks._spec.advice import advice, option_text
from supcore.training._methods import METHODS
from supcore.utils.runtime.resume import read_state
from supcore.utils.validation.inputs import InputError


def select_method(name: str | None, settings: Mapping[str, Any], has_truth: bool, checkpoint: Path) -> tuple[str, str]:
    """Return the name of the method, and a line that describes the choice.

    Args:
        name: the method that the user has selected, if any.
        settings: the other arguments of :func:`supcore.defend`. Values that are None or False are not set.
        has_truth: whether any pair has ground truth.
        checkpoint: the file of an unfinished run, which need not exist.

    Raises:
        InputError: the method is unknown, or does not accept the settings or the pairs.
    """
    if name is not None and name not in METHODS:
        raise InputError(f"method must be one of {', '.join(METHODS)}, got {name!r}")

    # Some settings apply only to some methods, and restrict the choice.
    candidates = list(METHODS) if name is None else [name]
    for setting, value in settings.items():
        accepting = [other for other, method in METHODS.items() if setting in method.options]
        if not accepting or value is None or value is False:
            continue
        candidates = [other for other in candidates if other in accepting]
        if not candidates:
            needed = option_text("method", accepting[0])
            raise InputError(f"{option_text(setting)} needs {needed}; select that method, or remove the option")
    selected = candidates[0]

    # Up to version 0.12.0, the same call selected another method, whose unfinished work must not be lost.
    former = "stripes" if has_truth and not settings["thorough"] else "universal"
    note = f"{option_text('method', former)} selects the default of version 0.12"
    if former != selected and former in candidates and former in unfinished_job(checkpoint):
        note = f"the unfinished run began with it; {option_text('method', selected)} starts over with the default"
        selected = former

    if METHODS[selected].needs_truth and not has_truth:
        truth = advice(python="add it to the pairs", command="give --disparity", configuration="")
        default = option_text("method", next(iter(METHODS)))
        raise InputError(f"the method {selected} needs ground truth; {truth}, or use {default}")
    return selected, f"Method: {selected} ({note})"


def unfinished_job(checkpoint: Path) -> dict[str, Any]:
    """Return the description of the job in a checkpoint; empty if the file is missing or damaged."""
    with suppress(Exception):  # `train_stereo` reports a damaged checkpoint
        return dict(read_state(checkpoint)["job"])
    return {}
