"""Generate the key tables in ``config/README.md`` from the configuration schema. ``make keys`` runs this script.

The marker above each table, ``<!-- keys of PATH -->``, selects the keys to list. ``PATH`` is a location in the schema,
such as ``sups.sources.<name>``.
"""

import json
import re
from pathlib import Path
from typing import Any

from supcore.workflow.config.schema import complete_schema, names_in

REPOSITORY = Path(__file__).parents[2]
PAGE = REPOSITORY / "config/README.md"
SCHEMA = complete_schema({}, REPOSITORY / "config/config.schema.yaml")
# A mark, the table below it, and the line that ends the table.
TABLE = re.compile(r"(<!-- keys of (\S+) -->\n).*?(<!-- end of keys -->\n)", re.DOTALL)
# The sections whose keys `supcore studies` and the schema itself describe.
ELSEWHERE = ("studies", "training", "finetuning")
# How a reference to another key begins. Other references are to types.
COMMON = "#/properties/"
# The description of the keys that are such references.
OVERRIDES = "Override the key of the same name for this source."

Rule = dict[str, Any]  # the part of the schema for a key


def written(page: str) -> str:
    """The page with current tables."""
    paths = [*ELSEWHERE, *(path for _, path, _ in TABLE.findall(page))]

    def with_current_table(old: re.Match[str]) -> str:
        mark, path, end = old.groups()
        return f"{mark}\n{table(path, paths)}\n\n{end}"

    return TABLE.sub(with_current_table, page)


def table(path: str, paths: list[str]) -> str:
    """The table of the keys below one of the paths. Keys below the others are left out, as they are in other tables."""
    lines = ["| key | default | description |", "|---|---|---|"]
    if path == "configuration":
        lines += rows(SCHEMA, "", "", paths)
    else:
        lines += rows(rule_at(path), f"{path}.", f"{path}.", paths)
    return "\n".join(lines)


def rule_at(path: str) -> Rule:
    """The rule at a path through the schema."""
    rule = SCHEMA
    for name in path.split("."):
        is_chosen = name == "<name>"  # a name that the user chooses
        rule = resolved(rule["additionalProperties"] if is_chosen else rule["properties"][name])
    return rule


def rows(mapping: Rule, place: str, table_place: str, paths: list[str]) -> list[str]:
    """Rows for the keys of a mapping and of the mappings in it.

    Args:
        mapping: the rule of the mapping.
        place: the path of the mapping, with a dot at its end.
        table_place: the path of the table, with a dot at its end. The names of keys are printed without it.
        paths: the paths that have a table of their own.
    """
    lines = []
    common = []
    for name, rule in mapping.get("properties", {}).items():
        path = f"{place}{name}"
        printed_name = f"`{path.removeprefix(table_place)}`"
        if rule.get("$ref", "").startswith(COMMON):
            common.append(printed_name)
            continue
        lines.append(f"| {printed_name} | {default(name, mapping)} | {meaning(rule)} |")
        if path not in paths and "$ref" not in rule:
            lines += rows(rule, f"{path}.", table_place, paths)
    if common:
        lines.append(f"| {', '.join(common)} | | {OVERRIDES} |")

    # The mappings below names that the user chooses.
    inner = mapping.get("additionalProperties")
    if isinstance(inner, dict) and "$ref" not in inner and f"{place}<name>" not in paths:
        lines += rows(inner, f"{place}<name>.", table_place, paths)
    return lines


def default(name: str, mapping: Rule) -> str:
    """What the column of defaults says of a key in a mapping."""
    if name in mapping.get("required", ()):
        return "required"
    rule = mapping["properties"][name]
    if "default" not in rule:
        return ""
    value = json.dumps(rule["default"]).strip('"')
    return f"`{value}`"


def meaning(rule: Rule) -> str:
    """The description of a key, and the names that are valid for it, if it takes names."""
    description = f"{resolved(rule)['description'].removesuffix('.')}."  # a study's description has no final period
    names = values(rule)
    if names:
        return f"{description} Values: {names}."
    return description


def values(rule: Rule) -> str:
    """The names that are valid for a key, or for each entry of its list; empty if it takes no names."""
    rule = resolved(rule)
    names = list(rule.get("enum", ()))
    if "registry" in rule:
        names += names_in(rule["registry"])
    if names:
        return ", ".join(f"`{name}`" for name in names)

    if "items" in rule:
        entries = values(rule["items"])
        if entries:
            return f"a list of {entries}"

    # The value follows one of several rules.
    alternatives = [rule["else"]] if "else" in rule else rule.get("oneOf", ())
    return ", or ".join(filter(None, map(values, alternatives)))


def resolved(rule: Rule) -> Rule:
    """A rule with the entries of the one that it refers to. Its own entries replace those."""
    target: Any = {}
    if "$ref" in rule:
        target = SCHEMA
        for name in rule["$ref"].removeprefix("#/").split("/"):
            target = target[name]
    merged = {**target, **rule}
    merged.setdefault("properties", {})
    return merged


if __name__ == "__main__":
    page = PAGE.read_text(encoding="utf-8")
    PAGE.write_text(written(page), encoding="utf-8")
