"""Provenance of format 0, which had other names for the settings and inputs of a SUP."""

import json
import os
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any

from supcore.compat.names import CONFIG_VALUES
from supcore.utils.files import read_json
from supcore.utils.runtime.provenance import _origin

# Inputs of a SUP: their names in format 0 and today's.
_INPUTS = {"training": "training_manifest", "validation": "validation_manifest"}
# The params that tell a SUP of format 0.
_PARAMS = {"settings", "alpha", "selection", "snapshots"}


def read_earlier_provenance(todays: Callable[[str | Path], dict[str, Any]], path: str | Path) -> dict[str, Any]:
    """Adapts :func:`supcore.utils.runtime.provenance.read_provenance`. Raises an error for other JSON files."""
    return todays_provenance(todays(path))


def todays_provenance(content: Mapping[str, Any]) -> dict[str, Any]:
    """The content of a provenance file with today's names.

    Raises:
        KeyError: it is no provenance; or a TypeError or an AttributeError.
    """
    params = dict(content["settings"].get("params", {}))
    if not params.keys() >= _PARAMS:
        return dict(content)

    steps = {**params.pop("settings"), "snapshot_steps": params.pop("snapshots")}
    steps["step_rule"] = CONFIG_VALUES["sups.step_rule"].get(steps["step_rule"], steps["step_rule"])
    params["attack"] = steps | {name: params.pop(name) for name in ("alpha", "selection")}
    inputs = {_INPUTS.get(name, name): file for name, file in content["inputs"].items()}
    return {**content, "inputs": inputs, "settings": {**content["settings"], "params": params}}


def is_made(
    path: str | Path, *, artifacts: Mapping[str, str], inputs: Mapping[str, str], settings: Mapping[str, Any]
) -> bool:
    """Whether these results exist, made with these settings from these inputs and by the installed packages.

    Args:
        path: the JSON file of :func:`write_provenance`.
        artifacts: name to path of each result.
        inputs: name to path of each input.
        settings: those known before the job; it may have added more.
    """
    # What the file would say if the results were made now.
    try:
        stored = read_json(path)
        expected = {**stored, **_origin(artifacts, inputs)}
        expected["settings"] = {**stored["settings"], **settings}
    except (OSError, ValueError, TypeError, KeyError):
        return False
    as_stored = json.loads(json.dumps(expected, default=str))
    return bool(as_stored == stored) and all(map(os.path.exists, artifacts.values()))
