"""Convert command-line strings to the numbers, booleans and nulls that the schema expects.

Snakemake leaves ``true``, ``false`` and all nested values as strings, as in ``--config 'sups={"epsilons": [0.01]}'``.
"""

import copy
from collections.abc import Collection, Iterable, Iterator
from contextlib import suppress
from typing import Any

import yaml
from jsonschema import ValidationError  # type: ignore[import-untyped]


def read_as_yaml(config: dict[str, Any], given: Collection[str], validator: Any) -> None:
    """Convert command-line strings to the numbers, booleans or nulls that the schema requires, in place.

    A string is kept wherever the schema accepts it, so that a split can be named ``000150``.

    Args:
        config: the merged configuration.
        given: the top-level keys that the command line sets.
        validator: the validator of the whole configuration.
    """
    errors = validator.iter_errors(copy.deepcopy(config))
    for error in _wrong_values(errors):
        *parents, last = error.absolute_path
        from_command_line = error.absolute_path[0] in given
        if not from_command_line or not isinstance(error.instance, str):
            continue
        value = _scalar(error.instance)
        if isinstance(value, str):
            continue
        place: Any = config
        for key in parents:
            place = place[key]
        place[last] = value


def _scalar(text: str) -> str | float | bool | None:
    """Parse a string as a YAML number, boolean or null. Return other strings unchanged."""
    with suppress(yaml.YAMLError):
        value = yaml.safe_load(text)
        if value is None or isinstance(value, bool | int | float):
            return value
    return text


def _wrong_values(errors: Iterable[ValidationError]) -> Iterator[ValidationError]:
    """Yield the validation errors about wrong types and invalid choices, including nested errors."""
    for error in errors:
        if error.validator in ("type", "enum"):
            yield error
        yield from _wrong_values(error.context)
