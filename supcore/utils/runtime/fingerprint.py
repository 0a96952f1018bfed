"""Fingerprints: a result or checkpoint is reused only if its fingerprint equals the current job's fingerprint.

A fingerprint contains everything that determines a result, as plain values: settings, file hashes and stage versions.
The workflow stores it next to each result. ``supcore attack``, ``benchmark`` and ``defend`` store it in checkpoints.
"""

import json
import re
from collections.abc import Mapping, Set
from typing import Any

_VERSION = re.compile(r"(\w+) (\d+)")


def fingerprint_of(description: Mapping[str, Any]) -> dict[str, Any]:
    """Convert a job description to a JSON-compatible fingerprint, dropping entries that cannot affect the result.

    Examples:
        >>> fingerprint_of({"device": "cuda", "threads": 4, "size": (8, 16), "versions": ["images 1", "attack 2"]})
        {'device': 'cuda', 'size': [8, 16], 'versions': {'attack': 2}}
    """
    text = json.dumps(_decisive(description), default=str)
    return dict(json.loads(text, parse_constant=str))  # keep NaN as text, because NaN != NaN


def forget_batch_on_gpu(settings: dict[str, Any]) -> None:
    """Set the batch size of an evaluation on a GPU to 1, in place, so that changing it invalidates no result.

    It affects only the rounding, which varies between GPU runs anyway. The entry is not removed, because the names of
    cached metrics are hashes of the settings.
    """
    if settings.get("device") == "cuda" and "batch" in settings:
        settings["batch"] = 1


def _decisive(value: Any) -> Any:
    """Recursively remove the entries that cannot affect the result from a job description."""
    if isinstance(value, Set):
        return sorted(map(_decisive, value), key=str)
    if isinstance(value, list | tuple):
        return [_decisive(item) for item in value]
    if not isinstance(value, Mapping):
        return value
    if value.keys() >= {"function", "options", "code"}:  # a user's attack, which the hash of its code identifies
        return {**value, "function": value["function"].rpartition("/")[2]}

    entries = {str(key): _decisive(item) for key, item in value.items()}
    # The checkpoint interval affects the result only if the best checkpoint is selected instead of the last.
    if "checkpoint_every" in entries and not _selects_best(entries):
        del entries["checkpoint_every"]
    # GPU results do not depend on the number of CPU threads.
    if entries.get("device") == "cuda":
        entries.pop("threads", None)
        forget_batch_on_gpu(entries)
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
    """Map stages to their versions, omitting version 1, so that listing an additional stage invalidates no result."""
    raised: dict[str, Any] = {}
    for text in map(str, versions):
        stage, _, version = text.partition(" ")
        if version != "1":
            raised[stage] = int(version) if _VERSION.fullmatch(text) else version
    return raised


def _forget_place_of_network(network: dict[str, Any]) -> None:
    """Remove file paths from a network description, because the network's files are identified by their contents."""
    architecture = str(network["architecture"])
    if not architecture.lower().endswith(".onnx"):
        network["architecture"] = architecture.rpartition("/")[2]
        return
    network["architecture"] = "ONNX"
    # The suffix `.checkpoint` marks a file that the workflow downloaded.
    if str(network["options"].get("path")).endswith(".checkpoint"):
        del network["options"]["path"]


def _forget_names_of_splits(recipe: dict[str, Any]) -> None:
    """Remove dataset and split names from a training recipe, because the pairs are identified by their contents."""
    for splits in (recipe["datasets"], recipe["validation"]):
        for split in splits if isinstance(splits, list) else [splits]:
            if isinstance(split, dict):
                split.pop("dataset", None)
                split.pop("split", None)
