"""Convert metadata files of format 0, which used other names for the settings and inputs of a SUP."""

from collections.abc import Mapping
from typing import Any

# The names in format 0, and the current ones.
_INPUTS = {"training": "training_manifest", "validation": "validation_manifest"}
_STEP_RULES = {"normalised": "normalized"}
# The params that identify a SUP of format 0.
_PARAMS = {"settings", "alpha", "selection", "snapshots"}


def current_provenance(content: Mapping[str, Any]) -> dict[str, Any]:
    """Return the content of a metadata file with the current names.

    Raises:
        KeyError: the content is not that of a metadata file. It may also cause a TypeError or an AttributeError.
    """
    params = dict(content["settings"].get("params", {}))
    if not params.keys() >= _PARAMS:
        return dict(content)

    steps = {**params.pop("settings"), "snapshot_steps": params.pop("snapshots")}
    steps["step_rule"] = _STEP_RULES.get(steps["step_rule"], steps["step_rule"])
    params["attack"] = steps | {name: params.pop(name) for name in ("alpha", "selection")}
    inputs = {_INPUTS.get(name, name): file for name, file in content["inputs"].items()}
    return {**content, "inputs": inputs, "settings": {**content["settings"], "params": params}}
