"""Find the Python names that the manual shows, which are the public ones.

``python -m tests.docs.public_names`` writes them to ``public_names.txt``, with their arguments and members.
"""

import inspect
import pkgutil
import re
from annotationlib import Format
from importlib import import_module
from pathlib import Path

import supcore
from tests.docs.blocks import PAGES, REPOSITORY

LIST = Path(__file__).with_suffix(".txt")
_ADDED_BY_THE_READER = {"supcore.metrics.squared_error"}  # in the guide to adding a metric
_IMPORT = re.compile(r"from (supcore[\w.]*) import (\([^)]*\)|[\w, ]+)")
_PATH = re.compile(r"(?<![\w/.-])supcore(?:\.\w+)+(?::\w+)?")


def reference_names():
    """The names of each module that the API reference renders: its ``__all__``, or a single one."""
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


def shown_paths():
    """The import paths in the manual and the examples. A path that does not exist raises an error."""
    paths = set()
    for module, names in reference_names().items():
        paths.update(f"{module}.{name}" for name in names)
    examples = [
        file for file in (REPOSITORY / "examples").rglob("*") if file.suffix in (".py", ".ipynb", ".smk", ".yaml")
    ]
    for file in [*PAGES, *examples]:
        text = file.read_text(encoding="utf-8")
        paths.update(path.replace(":", ".") for path in _PATH.findall(text))
        for module, names in _IMPORT.findall(text):
            for name in filter(str.strip, names.strip("()").split(",")):
                paths.add(f"{module}.{name.split()[0]}")
    return sorted(set(filter(None, map(_object_path, paths - _ADDED_BY_THE_READER))))


def _object_path(path):
    """The path of the function, class or value that ``path`` is, or is a member of. None for a module."""
    if inspect.ismodule(pkgutil.resolve_name(path)):
        return None
    while not inspect.ismodule(pkgutil.resolve_name(parent := path.rpartition(".")[0])):
        path = parent
    return path


def listed_lines():
    """One line per path and member. Members are listed once, with the public class that defines them."""
    objects = {path: pkgutil.resolve_name(path) for path in shown_paths()}
    classes = {found for found in objects.values() if isinstance(found, type)}
    described = set()
    lines = []
    for path, found in objects.items():
        lines.append(path + _arguments(found))
        if isinstance(found, type) and found not in described:
            described.add(found)
            for name in _members(found, classes):
                lines.append(f"    {name}{_arguments(getattr(found, name, None))}")
    return lines


def _members(public_class, public_classes):
    """The public attributes and methods of a class, without those that it inherits from another public class."""
    names = set()
    for base in public_class.__mro__:
        if base.__module__.startswith("supcore"):
            names.update(vars(base), inspect.get_annotations(base, format=Format.FORWARDREF))
    for base in public_classes.intersection(public_class.__mro__[1:]):
        names.difference_update(_members(base, set()))
    return sorted(name for name in names if not name.startswith("_"))


def _arguments(found):
    """The arguments of one of our functions or classes, such as ``(left, right, *, seed=…)``; otherwise ""."""
    constructor = found.__init__ if isinstance(found, type) else found
    if not inspect.isroutine(constructor) or not (getattr(constructor, "__module__", "") or "").startswith("supcore"):
        return ""
    parameters = []
    for parameter in inspect.signature(constructor).parameters.values():
        if parameter.name != "self" and not parameter.name.startswith("_"):
            default = parameter.empty if parameter.default is parameter.empty else ...
            parameters.append(parameter.replace(annotation=parameter.empty, default=default))
    return str(inspect.Signature(parameters)).replace("Ellipsis", "…")


if __name__ == "__main__":
    LIST.write_text("\n".join(listed_lines()) + "\n", encoding="utf-8")
