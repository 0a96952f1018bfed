"""The one rule for finished and unfinished work: it is kept if its fingerprint equals that of today's job.

A fingerprint has all that decides a result, as plain values: settings, hashes of contents, and versions of stages.
The workflow stores it beside each result. ``supcore attack``, ``benchmark`` and ``defend`` store it in checkpoints.
"""

import json
import re
from collections.abc import Mapping, Set
from typing import Any

from supcore._store.changes import changed_settings

_VERSION = re.compile(r"(\w+) (\d+)")


def fingerprint_of(description: Mapping[str, Any]) -> dict[str, Any]:
    """The description of a job as JSON would return it, without what changes no result.

    Examples:
        >>> fingerprint_of({"device": "cuda", "threads": 4, "size": (8, 16), "versions": ["images 1", "attack 2"]})
        {'device': 'cuda', 'size': [8, 16], 'versions': {'attack': 2}}
    """
    text = json.dumps(_decisive(description), default=str)
    return dict(json.loads(text, parse_constant=str))  # NaN would not equal itself


def differences(recorded: Any, present: Any, name: str = "") -> list[str]:
    """Each entry in which two fingerprints differ, with its values if these are short. Equal ones have none.

    Examples:
        >>> differences({"attack": {"steps": 2}, "seed": 0}, {"attack": {"steps": 4}, "seed": 0})
        ['attack.steps 2 → 4']
    """
    return [change.words for change in changed_settings(recorded, present, name)]


def _decisive(value: Any) -> Any:
    """A description, or a value in it, without what changes no result."""
    if isinstance(value, Set):
        return sorted(map(_decisive, value), key=str)
    if isinstance(value, list | tuple):
        return [_decisive(item) for item in value]
    if not isinstance(value, Mapping):
        return value

    entries = {str(key): _decisive(item) for key, item in value.items()}
    # Every checkpoint is a candidate for the best result. For the last one, their distance does not matter.
    if "checkpoint_every" in entries and not _selects_best(entries):
        del entries["checkpoint_every"]
    # A GPU computes the same with any number of CPU threads.
    if entries.get("device") == "cuda":
        entries.pop("threads", None)
    if isinstance(entries.get("versions"), list):
        entries["versions"] = _raised(entries["versions"])
    if entries.keys() >= {"architecture", "options", "precision"}:
        _forget_place_of_network(entries)
    if entries.keys() >= {"datasets", "validation"}:
        _forget_names_of_splits(entries)
    return entries


def _selects_best(value: Any) -> bool:
    """Whether any mapping in a value has ``selection: best``."""
    if isinstance(value, dict):
        return value.get("selection") == "best" or any(map(_selects_best, value.values()))
    return isinstance(value, list) and any(map(_selects_best, value))


def _raised(versions: list[Any]) -> dict[str, Any]:
    """The versions beyond the first, by stage. So a result stays when its job begins to name a further stage."""
    raised: dict[str, Any] = {}
    for text in map(str, versions):
        stage, _, version = text.partition(" ")
        if version != "1":
            raised[stage] = int(version) if _VERSION.fullmatch(text) else version
    return raised


def _forget_place_of_network(network: dict[str, Any]) -> None:
    """Take paths out of the description of a network, whose files count by their contents."""
    architecture = str(network["architecture"])
    if not architecture.lower().endswith(".onnx"):
        network["architecture"] = architecture.rpartition("/")[2]
        return
    network["architecture"] = "ONNX"
    if str(network["options"].get("path")).endswith(".checkpoint"):  # a download of the workflow
        del network["options"]["path"]


def _forget_names_of_splits(recipe: dict[str, Any]) -> None:
    """Take the names of data sets out of a training's recipe, whose pairs count by their contents."""
    for splits in (recipe["datasets"], recipe["validation"]):
        for split in splits if isinstance(splits, list) else [splits]:
            if isinstance(split, dict):
                split.pop("dataset", None)
                split.pop("split", None)
