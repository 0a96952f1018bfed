"""Protect the unfinished work of fine-tuning methods that only an earlier release can finish.

This module does not import PyTorch when it is loaded, so that the workflow's planning can use it.
"""

from collections.abc import Collection
from contextlib import suppress
from pathlib import Path
from typing import Any

from supcore.errors import SupError
from supcore.migrations.checkpoints import REMOVED_METHODS, is_attack

LAST_RELEASE = "supcore 0.13.0"


def unfinished_job(checkpoint: str | Path) -> dict[str, Any]:
    """Return the description of the job in a checkpoint; empty if the file is missing or damaged."""
    from supcore.utils.runtime.resume import read_state

    with suppress(Exception):  # `train_stereo` reports a damaged checkpoint
        return dict(read_state(Path(checkpoint))["job"])
    return {}


def protect_checkpoint(checkpoint: str | Path, job_keys: Collection[str] = ()) -> None:
    """Refuse to start a training whose checkpoint would replace that of a removed method.

    Args:
        checkpoint: the file of an unfinished run, which need not exist.
        job_keys: the keys of the new job. A user's own extension may describe itself with the key of a removed method.

    Raises:
        SupError: a removed method wrote the checkpoint.
    """
    stored_job = unfinished_job(checkpoint)
    if is_attack(stored_job):
        from supcore.attack.sup.optimization_state import refuse_removed_method

        refuse_removed_method(checkpoint)
        return
    for method in REMOVED_METHODS:
        if method in stored_job and method not in job_keys:
            raise SupError(
                f"{checkpoint}: is an unfinished run of the removed method {method}; finish it with {LAST_RELEASE}, or "
                "move the file to start over (load_weights reads its weights)"
            )
