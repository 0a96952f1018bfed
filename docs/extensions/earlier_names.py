"""Write the tables of ``docs/reference/earlier-names.md``: ``python -m docs.extensions.earlier_names``.

A marker above each table, ``<!-- names: NAME … -->``, lists the dictionaries of ``supcore.compat.names`` to include.
"""

import re
from collections.abc import Iterator
from pathlib import Path

from supcore.compat import names as earlier_names

PAGE = Path(__file__).parents[1] / "reference/earlier-names.md"
# A marker, the table below it, and the line that ends the table.
TABLE = re.compile(r"(<!-- names: (.+?) -->\n).*?(<!-- end of names -->\n)", re.DOTALL)


def written(page: str) -> str:
    """Return the page with its tables regenerated."""
    return TABLE.sub(_with_current_table, page)


def _with_current_table(old: re.Match[str]) -> str:
    """Return a marker followed by its regenerated table."""
    mark, names, end = old.groups()
    return f"{mark}\n{table(names.split())}\n\n{end}"


def table(names: list[str]) -> str:
    """Return a Markdown table of the earlier and current names in the given dictionaries."""
    pairs: list[tuple[str, str]] = []
    for name in names:
        pairs += changes(getattr(earlier_names, name))
    lines = ["| Earlier | Current |", "|---|---|"]
    lines += [f"| `{earlier}` | `{today}` |" for earlier, today in sorted(pairs)]
    return "\n".join(lines)


def changes(names: dict[str, str | dict[str, str]]) -> Iterator[tuple[str, str]]:
    """Yield pairs of an earlier and a current name. A key with renamed values yields one pair per value."""
    for earlier, today in names.items():
        if isinstance(today, str):
            yield earlier, today
            continue
        for earlier_value, value in today.items():
            yield f"{earlier}: {earlier_value}", value


if __name__ == "__main__":
    PAGE.write_text(written(PAGE.read_text(encoding="utf-8")), encoding="utf-8")
