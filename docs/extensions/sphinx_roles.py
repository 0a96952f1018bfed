"""Turn the cross-references in docstrings, such as ``:func:`name```, into links on the site."""

import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import griffe

# A cross-reference. With ``~``, only the last part of the name is printed.
ROLE = re.compile(r":(?:attr|class|data|func|meth|mod):`(~?)([\w.]+)`")
PACKAGE = "supcore"


class SphinxRoles(griffe.Extension):
    """Makes a link of each cross-reference whose name has an entry on a page, and code of the others."""

    def on_package(self, *, pkg: griffe.Module, **_: Any) -> None:
        """Rewrite every docstring once all modules are known."""
        if pkg.name == PACKAGE:
            _rewrite(pkg, frozenset(_documented(pkg)))


def _documented(package: griffe.Module) -> Iterator[str]:
    """The paths of the names that the pages show, at the places where they are defined."""
    for page in Path(__file__).parents[1].rglob("*.md"):
        for name in re.findall(r"^::: supcore\.(\S+)", page.read_text(encoding="utf-8"), re.MULTILINE):
            shown = package[name]
            if not shown.exports:
                yield shown.path
                continue
            for export in shown.exports:
                yield shown[export].canonical_path


def _rewrite(parent: griffe.Object, documented: frozenset[str]) -> None:
    """Rewrite the docstrings of an object and of everything in it."""
    if parent.docstring:
        text = parent.docstring.value
        parent.docstring.value = ROLE.sub(lambda role: _link(parent, documented, *role.groups()), text)
    for member in parent.members.values():
        if not member.is_alias:
            _rewrite(member, documented)


def _link(place: griffe.Object, documented: frozenset[str], short: str, name: str) -> str:
    """What replaces a cross-reference.

    Args:
        place: the object whose docstring has it.
        documented: the paths of the names that the pages show.
        short: ``~`` if only the last part of the name is printed, else empty.
        name: the name that it refers to.
    """
    printed_name = name.rpartition(".")[2] if short else name
    shown = f"`{printed_name}`"
    try:
        path = name if name.startswith(f"{PACKAGE}.") else place.resolve(name)
        target = place.package[path.removeprefix(f"{PACKAGE}.")]
    except griffe.NameResolutionError, KeyError:
        return shown
    if target.is_alias:
        target = target.final_target

    # Pages also show the members of a documented class or module, if they have a docstring.
    is_documented = target.path in documented
    if target.parent:
        is_documented = is_documented or target.parent.path in documented
    if target.docstring and is_documented:
        return f"[{shown}][{target.path}]"
    return shown
