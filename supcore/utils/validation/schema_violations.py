"""Validate the content of a YAML file against a JSON schema, and explain violations.

The messages are those of the package jsonschema, except where these quote the schema or hide the cause.
"""

import re
from collections.abc import Iterator
from datetime import date
from typing import Any

from jsonschema import Draft202012Validator, ValidationError, validators  # type: ignore[import-untyped]
from jsonschema.exceptions import best_match  # type: ignore[import-untyped]

from supcore.errors import known_names, sanitized, without_password

_NO_TEXT = (int, float, date)  # types that YAML may parse unquoted text as; int includes booleans such as yes
_SHOWN = 150  # a long message is shortened to this many characters from each end


def _matches(validator: Any, pattern: str, instance: Any, _: Any) -> Iterator[Any]:
    """Implement the schema keyword ``pattern`` so that ``$`` does not match before a trailing newline."""
    strict_pattern = re.sub(r"\$$", r"\\Z", pattern)
    if validator.is_type(instance, "string") and not re.search(strict_pattern, instance):
        yield ValidationError(f"{instance!r} does not match {pattern!r}")


SchemaValidator = validators.extend(Draft202012Validator, {"pattern": _matches})


def first_violation(validator: Any, content: Any) -> tuple[str, str] | None:
    """Return the key of the most relevant violation, such as ``sups.epsilons[0]``, and an explanation; None if valid.

    The key is empty if the error is in the file as a whole.

    Args:
        validator: a :data:`SchemaValidator`.
        content: the parsed content of the file.
    """
    error = best_match(validator.iter_errors(content))
    if error is None:
        return None
    key = ""
    for part in error.absolute_path:
        key += f"[{part}]" if isinstance(part, int) else f".{sanitized(part)}"
    return key.removeprefix("."), _explanation(error, validator.schema.get("$defs", {}))


def _explanation(error: ValidationError, definitions: dict[str, Any]) -> str:
    """Explain a schema violation and how to fix it.

    Args:
        error: the error that the validator reported.
        definitions: the schema's ``$defs``, which several keys share.
    """
    keyword = error.validator
    rule = error.validator_value
    if keyword == "registry":
        return error.message
    if keyword == "type" and (misreading := _misreading(error)):
        return misreading
    if keyword == "oneOf" and all("required" in choice for choice in rule):
        return f"give exactly one of {', '.join(choice['required'][0] for choice in rule)}"
    if keyword == "not" and "required" in rule:
        return f"give only one of {', '.join(rule['required'])}"
    if keyword == "not":
        return f"{error.instance!r} has no meaning here; remove it"
    if keyword == "pattern" and "examples" in error.schema:
        examples = " or ".join(map(repr, error.schema["examples"]))
        return f"{sanitized(repr(error.instance))} does not match {examples}; correct this key"

    unexpected = re.search(r"\('(.+?)'.* (was|were) unexpected\)", error.message)
    if unexpected:
        key = unexpected[1]
        shared = definitions.get(error.schema.get("$ref", "").rpartition("/")[2], {})
        known = {**error.schema.get("properties", {}), **shared.get("properties", {})}
        return f"unknown key {sanitized(key)}; {known_names(key, known)}"

    message = without_password(" ".join(error.message.split()))
    if len(message) > 2 * _SHOWN:
        message = f"{message[:_SHOWN]} … {message[-_SHOWN:]}"
    return f"{message}; correct this key"


def _misreading(error: ValidationError) -> str | None:
    """Explain a type violation that is caused by how YAML parses numbers, dates and blanks; None for any other."""
    value = error.instance
    types = error.validator_value if isinstance(error.validator_value, list) else [error.validator_value]
    if re.fullmatch(r"[-+]?\d+e[-+]?\d+", str(value)):
        return f"YAML reads {value!r} as text; write the number with a point, as 1.0e-4"
    if "string" in types and isinstance(value, _NO_TEXT):
        is_number = type(value) in (int, float)
        found = f"the number {value}" if is_number else str(value)
        examples = "'000150'"
        if type(value) is int and value >= 60:  # YAML reads 2:40 as 160, in base 60
            examples += f" or '{value // 60}:{value % 60}'"
        return f"YAML reads it as {found}; put the text in quotes, such as {examples}"
    if value is None:
        return "is empty; give it a value, or remove the key"
    return None
