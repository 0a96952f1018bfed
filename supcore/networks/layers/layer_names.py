"""Select a network's layers with the name patterns in a training recipe."""

from collections.abc import Collection, Sequence
from fnmatch import fnmatchcase

from supcore.errors import SupError


def matching_names(names: Collection[str], patterns: Sequence[str], *, key: str, kind: str) -> list[str]:
    """Return the names that match any of the patterns, in their original order. ``*`` matches any text.

    Args:
        names: the layer names to choose from.
        patterns: the patterns from the recipe.
        key: the recipe key that contains the patterns, for the error message.
        kind: a description of the layer type, for the error message.

    Raises:
        SupError: a pattern matches no name.
    """
    chosen: set[str] = set()
    for pattern in patterns:
        matches = [name for name in names if fnmatchcase(name, pattern)]
        if not matches:
            examples = ", ".join(list(names)[:3]) or "none"
            raise SupError(f"{key}: {pattern!r} matches no {kind}; the first ones are: {examples}")
        chosen.update(matches)
    return [name for name in names if name in chosen]
