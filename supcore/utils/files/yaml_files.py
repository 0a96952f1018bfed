"""Read untrusted YAML, rejecting duplicate keys and aliases that expand to huge values."""

import copy
import io
import json
from contextlib import suppress
from functools import lru_cache
from pathlib import Path
from typing import Any

import yaml

from supcore.errors import sanitized
from supcore.utils.files import require_regular

LARGEST = 2 * 2**20  # bytes; PyYAML reads a megabyte in ten seconds
DEEPEST = 100
MOST_VALUES = 1_000_000  # limit on the number of values after all aliases are expanded
LONGEST_NUMBER = 18  # digits; Python raises an error when printing integers with thousands of digits


class _Loader(yaml.SafeLoader):
    """A safe YAML loader that rejects duplicate keys and reports the position of invalid values."""

    def compose_mapping_node(self, anchor: Any) -> yaml.MappingNode:
        node = super().compose_mapping_node(anchor)
        seen = set()
        for key, _ in node.value:
            if isinstance(key, yaml.ScalarNode):
                if (key.tag, key.value) in seen:
                    raise yaml.MarkedYAMLError(
                        problem=f"duplicate key {sanitized(key.value)!r}", problem_mark=key.start_mark
                    )
                seen.add((key.tag, key.value))
        return node

    def construct_object(self, node: yaml.Node, deep: bool = False) -> Any:
        try:
            return super().construct_object(node, deep)
        except yaml.YAMLError, RecursionError:
            raise
        except Exception as error:  # a value that is invalid for its tag can raise almost any exception
            # The last part of a YAML tag is the type name, such as `timestamp`.
            kind = node.tag.rpartition(":")[2]
            problem = f"{sanitized(node.value)!r} is not a valid {kind}"
            raise yaml.MarkedYAMLError(problem=problem, problem_mark=node.start_mark) from error


def read_yaml(path: str | Path) -> Any:
    """Read a YAML file that contains only plain values.

    Raises:
        OSError: the file cannot be read.
        ValueError: the file is not valid UTF-8 or YAML, has a duplicate key, or is too large. The message is a single
            line that is meant to follow the file name.
    """
    require_regular(path)
    size = Path(path).stat().st_size
    if size > LARGEST:
        raise ValueError(f"has {size / 2**20:.0f} MiB, which exceeds the limit of {LARGEST / 2**20:.0f} MiB")
    return copy.deepcopy(_parsed(Path(path).read_bytes()))


@lru_cache(maxsize=64)
def _parsed(file: bytes) -> Any:
    """Parse the bytes of a YAML file. The result is cached, since planning a run reads each file several times."""
    # Pass a stream: given a string, PyYAML would quote source lines in its errors, which could reveal a password.
    with io.TextIOWrapper(io.BytesIO(file), encoding="utf-8") as stream:
        try:
            content = yaml.load(stream, _Loader)
        except yaml.MarkedYAMLError as error:
            mark = error.problem_mark or error.context_mark
            place = "an unknown place"
            if mark:
                place = f"line {mark.line + 1}, column {mark.column + 1}"
            problem = sanitized(error.problem or error.context, 200)
            hint = ""
            if "mapping values" in problem:
                hint = "; text with a colon needs quotes, such as '160:'"
            raise ValueError(f"{problem} in {place}{hint}") from error
        except UnicodeDecodeError as error:
            raise ValueError("is not saved as UTF-8") from error
        except yaml.YAMLError as error:
            raise ValueError(sanitized(" ".join(str(error).split()), 300)) from error
        except RecursionError as error:
            raise ValueError("nests too deep") from error
    # Like Snakemake, prefer to parse the file as JSON, because YAML would parse the number 5e-05 as a string.
    with suppress(ValueError):
        content = json.loads(file)
    check_size(content)
    return content


def blank_keys(path: str | Path) -> set[tuple[str, ...]]:
    """Return the full paths of the keys that have no value, in a file that :func:`read_yaml` has accepted.

    YAML parses a blank value as ``null``, but unlike an explicit ``null``, a blank is often an accidental leftover.
    """
    return set(_blank_keys(Path(path).read_bytes()))


@lru_cache(maxsize=64)
def _blank_keys(file: bytes) -> list[tuple[str, ...]]:
    blank = []
    waiting: list[tuple[tuple[str, ...], Any]] = [((), yaml.compose(file, yaml.SafeLoader))]
    while waiting:
        keys, node = waiting.pop()
        if isinstance(node, yaml.MappingNode):
            waiting += [((*keys, str(key.value)), value) for key, value in node.value]
        elif isinstance(node, yaml.ScalarNode) and node.tag.endswith(":null") and not node.value:
            blank.append(keys)
    return blank


def check_size(content: Any) -> None:
    """Reject parsed content that would be too slow to validate, or that Python cannot print.

    Raises:
        ValueError: the content is nested too deeply, expands to too many values, or contains huge integers.
    """
    count = 0
    # The stack contains the values that remain to be checked, each with its nesting depth.
    waiting = [(content, 0)]
    while waiting:
        value, depth = waiting.pop()
        count += 1
        if isinstance(value, int) and abs(value) >= 10**LONGEST_NUMBER:
            raise ValueError(f"contains a number of more than {LONGEST_NUMBER} digits")
        if depth > DEEPEST:  # also catches a list that contains itself
            raise ValueError(f"nests more than {DEEPEST} levels deep")
        if count > MOST_VALUES:
            raise ValueError("its aliases expand to too many values")
        parts: list[Any] = []
        if isinstance(value, dict):
            parts = [*value.keys(), *value.values()]
        elif isinstance(value, list):
            parts = value
        waiting += [(part, depth + 1) for part in parts]
