"""Reuse a finished SUP when the user enables ``second_start``.

With ``second_start``, a SUP is optimized from two initializations. If the SUP that a job replaces was computed with
otherwise identical settings, it already is the result of the first initialization, so only the second one is run.
"""

from collections.abc import Mapping
from typing import Any

import pandas as pd

from supcore.attack.sup.optimization import SupResult
from supcore.attack.sup.snapshots import load_snapshots
from supcore.perturbation import StereoPerturbation
from supcore.utils.files import read_json, sha256
from supcore.workflow.jobs.job import Job


def finished_first_start(running: Job) -> tuple[StereoPerturbation, SupResult] | None:
    """Return the SUP that this ``train_sup`` job replaces, if it can serve as the first initialization's result.

    The device, commit and run time of that SUP are added to the job's provenance as ``first_start``. Returns None if no
    SUP can be reused. See also ``optimize_sup``.
    """
    assert running._making is not None
    present = running._making.fingerprint()
    attack = dict(present["settings"]["attack"])
    if not attack.pop("second_start", False) or attack["selection"] != "last" or running._making.order.forced_by:
        return None
    wanted = present | {"settings": present["settings"] | {"attack": attack}}

    for folder, earlier in running._making.replaced():
        table = folder / "history.csv"
        snapshots = folder / "snapshots.safetensors"
        if _decisive(earlier) != _decisive(wanted) or not (table.is_file() and snapshots.is_file()):
            continue
        if [[sha256(table)], [sha256(snapshots)]] != [earlier["outputs"]["history"], earlier["outputs"]["snapshots"]]:
            continue
        history: list[Any] = pd.read_csv(table).to_dict("records")
        # If the validation pairs have changed, only the last row of the history can be recomputed.
        if len(history) > 1 and earlier["inputs"] != present["inputs"]:
            continue
        provenance = read_json(folder / "sup.json")
        running.settings["first_start"] = {key: provenance.get(key) for key in ("device", "git_commit", "seconds")}
        running.log.info("reusing the finished SUP in %s as the result of the first initialization", folder)
        return StereoPerturbation.load(folder / "sup.safetensors"), SupResult(history, load_snapshots(snapshots))
    return None


def _decisive(fingerprint: Mapping[str, Any]) -> list[Any]:
    """Return the part of a fingerprint that determines the final tiles of a SUP."""
    inputs = fingerprint["inputs"] | {"validation_manifest": None}
    return [fingerprint["settings"], inputs, fingerprint.get("opened", {})]
