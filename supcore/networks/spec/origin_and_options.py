"""Metadata stored on a loaded network: the header of its weights file, and the options that the user has set."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, fields, replace
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from torch import nn

_ATTRIBUTE = "_weights_origin"
_CHOSEN = "_chosen_options"


@dataclass(frozen=True)
class WeightsOrigin:
    """The metadata in the header of a weights file. Attributes that the header lacks are None or empty.

    Attributes:
        architecture: name of the network that the weights were saved from.
        options: options of that network.
        forward_arguments: arguments that the builder of a user's module specified for its ``forward``.
        seen_pairs: hashes of the stereo pairs that the weights were fine-tuned on.
        original_hash: hash of the weights before fine-tuning.
        original_share: fraction of the original weights in a blend, in [0, 1). A file may contain any value here.
        failed_share: the highest such fraction with which the clean error failed the check of ``supcore defend``.
        defense: the method of ``supcore defend`` with which the weights were last fine-tuned.
        terms: the terms of use of the weights, which also apply to weights that are derived from them.
        shipped: whether the file contains defended weights that ship with supcore.
        command: the command that wrote the file.
    """

    architecture: str | None = None
    options: Mapping[str, Any] | None = None
    forward_arguments: Mapping[str, Any] | None = None
    seen_pairs: list[str] | None = None
    original_hash: str | None = None
    original_share: Any = None
    failed_share: float | None = None
    defense: str | None = None
    terms: str | None = None
    shipped: bool = False
    command: str | None = None

    @classmethod
    def from_header(cls, header: Mapping[str, Any]) -> WeightsOrigin:
        """Select the known entries of a header. Entries of a wrong type are ignored, since anyone may write a file."""
        entries: dict[str, Any] = {}
        for attribute in fields(cls):
            value = header.get(attribute.name)
            if value is not None and isinstance(value, _TYPES.get(attribute.name, object)):
                entries[attribute.name] = value
        return cls(**entries)

    def inherited_header(self) -> dict[str, Any]:
        """Return the header entries that describe the fine-tuning, for a file to which the weights are saved again."""
        names = ("seen_pairs", "original_hash", "original_share", "failed_share", "defense", "terms")
        entries = {name: getattr(self, name) for name in names}
        return {name: value for name, value in entries.items() if value is not None}


_TYPES: dict[str, Any] = {
    "options": Mapping,
    "forward_arguments": Mapping,
    "seen_pairs": list,
    "failed_share": int | float,
    "defense": str,
    "terms": str,
    "command": str,
}


def origin_of(network: nn.Module) -> WeightsOrigin:
    """Return the origin of the weights that were last loaded into a module; all defaults if none were loaded."""
    return WeightsOrigin(**vars(network).get(_ATTRIBUTE, {}))


def record_origin(network: nn.Module, origin: WeightsOrigin, **changes: Any) -> None:
    """Store an origin on a module, with ``changes`` to its attributes."""
    # Store a plain dict, so that a pickled module can be loaded without this class.
    vars(network)[_ATTRIBUTE] = dict(vars(replace(origin, **changes)))


def chosen_options(network: nn.Module) -> list[str]:
    """The names of the options that the user has set for a network; empty if it was not built by name."""
    return list(vars(network).get(_CHOSEN, ()))


def record_chosen_options(network: nn.Module, options: Mapping[str, Any]) -> None:
    """Store on a network which options the user has set. They take precedence over those of any weights."""
    vars(network)[_CHOSEN] = sorted(with_arguments(options))


def with_arguments(options: Mapping[str, Any]) -> dict[str, Any]:
    """Flatten the ``arguments`` of a user's module into its options, since each may also be given by itself."""
    if not isinstance(options.get("arguments"), dict | None):
        return dict(options)
    others = {name: value for name, value in options.items() if name != "arguments"}
    return others | (options.get("arguments") or {})
