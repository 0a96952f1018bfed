"""Writes down the names of the library, for the tests of later versions.

``python -m tests.compatibility.public_names FOLDER`` writes two files. ``names.txt`` has the public names of each
module, with values such as constants after a ``=``. ``members.txt`` has the arguments of each function in the
reference, and the attributes and methods of each class. Some releases have only the reference's names in both.
"""

import ast
import inspect
import re
import sys
from importlib import import_module
from pathlib import Path

import supcore
from tests.compatibility.find_names import names_of
from tests.docs.blocks import PAGES


def public_names():
    """The names of each module that a page shows: its ``__all__``, or a single one."""
    names = {"supcore": supcore.__all__}
    for page in PAGES:
        for shown in re.findall(r"^::: (\S+)", page.read_text(encoding="utf-8"), re.MULTILINE):
            module, _, name = shown.rpartition(".")
            found = getattr(import_module(module), name, None)
            if found is None or inspect.ismodule(found):
                names[shown] = import_module(shown).__all__
            else:
                names.setdefault(module, []).append(name)
    return names


def defined_names():
    """Of each public module of today's code, its public functions and classes, and its public values."""
    package = Path(supcore.__file__).parent
    names = {}
    for file in package.rglob("*.py"):
        module = ".".join(file.relative_to(package.parent).with_suffix("").parts).removesuffix(".__init__")
        if "._" in module or module.startswith("supcore.compat"):
            continue
        definitions, values = set(), set()
        for node in ast.parse(file.read_text(encoding="utf-8")).body:
            if not isinstance(node, ast.If | ast.ImportFrom):
                kind = definitions if isinstance(node, ast.FunctionDef | ast.ClassDef) else values
                kind.update(name for name in names_of(node) if not name.startswith("_"))
        names[module] = definitions, values
    return names


def members(found):
    """Names that a program may use with a function or class: ``steps``, and for methods ``step.left``."""
    names = set(arguments(found))
    if isinstance(found, type):
        own = [base for base in found.__mro__ if base.__module__.startswith("supcore")]
        for name in {name for base in own for name in (*vars(base), *vars(base).get("__annotations__", ()))}:
            if not name.startswith("_"):
                names |= {name, *(f"{name}.{argument}" for argument in arguments(getattr(found, name, None)))}
    return names


def arguments(function):
    """The names of a function's arguments."""
    try:
        parameters = inspect.signature(function).parameters.values()
    except (TypeError, ValueError):  # not a function, or one of Python's own
        return []
    names = [p.name for p in parameters if p.name != "self" and p.kind not in (p.VAR_KEYWORD, p.VAR_POSITIONAL)]
    called = function.__init__ if isinstance(function, type) else function
    return [*names, *getattr(called, "earlier_arguments", ())]  # of the decorator earlier_call


def main(folder):
    folder.mkdir(exist_ok=True)
    names = sorted(public_names().items())
    lines = []
    for module, (definitions, values) in sorted(defined_names().items()):
        definitions.update(dict(names).get(module, ()))
        values -= definitions
        if definitions or values:
            lines.append(" ".join([module, *sorted(definitions), "=", *sorted(values)]).removesuffix(" ="))
    (folder / "names.txt").write_text("\n".join(lines) + "\n", encoding="utf-8")
    objects = {f"{module}.{name}": getattr(import_module(module), name) for module, found in names for name in found}
    lines = [" ".join([name, *sorted(members(found))]) for name, found in sorted(objects.items()) if callable(found)]
    (folder / "members.txt").write_text("\n".join(lines) + "\n", encoding="utf-8")


if __name__ == "__main__":
    main(Path(*sys.argv[1:]))
