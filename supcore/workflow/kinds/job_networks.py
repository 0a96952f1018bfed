"""Find the descriptions of networks in the params of a job."""

from collections.abc import Iterator
from typing import Any

from supcore.utils.cache.result import Result


def networks_of(result: Result) -> list[dict[str, Any]]:
    """Return the descriptions of the networks that a job builds."""
    return list(networks_in(result.params))


def networks_in(value: Any) -> Iterator[dict[str, Any]]:
    """Yield the descriptions of networks at any depth of a value."""
    if isinstance(value, dict) and value.keys() >= {"architecture", "options", "precision"}:
        yield value
    elif isinstance(value, dict):
        yield from networks_in([value[key] for key in sorted(value, key=str)])
    elif isinstance(value, list):
        for item in value:
            yield from networks_in(item)
