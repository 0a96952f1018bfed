"""Describe why a result is stale.

A :class:`Change` is one reason, in the words that the user sees in the plan. :func:`changed_settings` compares recorded
settings with the current ones, and returns reasons such as ``attack.steps 40 → 64``.
"""

import re
from dataclasses import dataclass
from typing import Any

from supcore.errors import sanitized

# Longer "old → new" texts are omitted from messages, because they are unreadable hashes or lists.
_LONGEST_VALUES = 60


@dataclass(frozen=True)
class Change:
    """One reason why a result is stale.

    Attributes:
        words: the description of the reason that is shown to the user.
        setting: the path of the changed setting, such as ``attack.steps``; empty for other reasons.
        is_damage: whether an output file was modified after its job wrote it.
    """

    words: str
    setting: str = ""
    is_damage: bool = False


def changed_settings(recorded: Any, present: Any, name: str = "") -> list[Change]:
    """List the entries that differ between two JSON values.

    Each change includes the old and new values if they are short. ``name`` is the dotted path of the compared setting.
    """
    if recorded == present:
        return []
    changes = []
    if isinstance(recorded, dict) and isinstance(present, dict):
        absent = 1 if name.endswith("versions") else "(not set)"  # fingerprints omit stage versions equal to 1
        for key in recorded | present:
            path = f"{name}.{key}" if name else key
            changes += changed_settings(recorded.get(key, absent), present.get(key, absent), path)
    elif _is_list_of_mappings(recorded) and _is_list_of_mappings(present) and len(recorded) == len(present):
        for recorded_item, present_item in zip(recorded, present, strict=True):
            changes += changed_settings(recorded_item, present_item, name)
    if changes:
        return changes
    values = f"{recorded} → {present}"
    is_readable = len(values) <= _LONGEST_VALUES and not re.search("[0-9a-f]{16}", values)
    return [Change(sanitized(f"{name} {values}" if is_readable else name, 200), setting=name)]


def _is_list_of_mappings(value: Any) -> bool:
    return isinstance(value, list) and all(isinstance(item, dict) for item in value)
