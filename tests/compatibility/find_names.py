"""Write ``supcore/compat/names.json``, where the names of all releases are today: ``make names``.

It reads ``names.txt`` of each release and the syntax trees of the package, and finds what has only moved. What has
another name, or is gone, is in ``supcore/compat/names.py``. What has moved with its whole module needs no entry.
"""

import ast
import json
from collections import Counter, defaultdict
from pathlib import Path
from runpy import run_path

HERE = Path(__file__).parent
PACKAGE = HERE.parents[1] / "supcore"
TABLE = PACKAGE / "compat/names.json"
# Layers that are not public, which files of `torch.save(network)` name all the same.
SAVED_LAYERS = dict.fromkeys(
    ("supcore.networks.aanet", "supcore.networks.aanet_refinement", "supcore.networks.aanet.refinement"),
    "_ResidualBlock",
)
FUNCTIONS = "supcore.compat.functions"
# Not imported, since the package needs the very file that is written here.
LISTS = run_path(str(PACKAGE / "compat/names.py"))
GONE, MODULES, NAMES = LISTS["GONE"], LISTS["MODULES"], LISTS["NAMES"]
MOVED = run_path(str(PACKAGE / "compat/moved.py"))["MOVED"]
CONSTANTS = "supcore.compat.constants.VALUES"
VALUES = run_path(str(PACKAGE / "compat/constants.py"))["VALUES"]


def in_moved_module(path):
    """The path of a name after its module has moved as a whole."""
    module, _, name = path.rpartition(".")
    return f"{MOVED.get(module, module)}.{name}"


RENAMED = {in_moved_module(earlier): today for earlier, today in NAMES.items()}


def released_names():
    """The names of each module that a release had, each with whether it was only a value, such as a constant."""
    names = defaultdict(dict)
    for file in HERE.glob("*/names.txt"):
        for line in file.read_text(encoding="utf-8").splitlines():
            found, _, values = line.partition("=")
            module, *found = found.split()
            names[module] |= dict.fromkeys(values.split(), True) | dict.fromkeys(found, False)
    for module, layer in SAVED_LAYERS.items():
        names[module][layer] = False
    for module, _, name in (path.rpartition(".") for path in NAMES):
        names[module].setdefault(name, False)  # those files omit re-exported names, and some omit the commands
    return names


def imported_names():
    """Map the public names that a released module imported, and has since lost, to their defining paths."""
    lines = (line for file in HERE.glob("*/imports.txt") for line in file.read_text(encoding="utf-8").splitlines())
    return dict(line.split() for line in lines)


class Package:
    """Today's names, from the syntax trees."""

    def __init__(self):
        self.names = {}  # of each module, defined there or not
        self.places = defaultdict(list)  # modules that define a function or class
        self.public = {}  # the name in the reference, which stays, of what an inner module defines
        for file in sorted(PACKAGE.rglob("*.py")):
            module = ".".join(file.relative_to(PACKAGE.parent).with_suffix("").parts).removesuffix(".__init__")
            if "._" in module:  # a private module may use an old name for something else
                continue
            source = file.read_text(encoding="utf-8")
            self.names[module] = set()
            if file.name == "__init__.py":
                self.public |= exports(module, ast.parse(source))
            for node in ast.parse(source).body:
                self.names[module].update(names_of(node))
                is_partial = module == FUNCTIONS and isinstance(node, ast.Assign)
                if isinstance(node, ast.FunctionDef | ast.ClassDef) or is_partial:
                    for name in names_of(node):
                        self.places[name].append(module)

    def find(self, module, name, siblings):
        """Where a name of an earlier module is; None if that is unknown.

        A name that several modules define is taken from the one that has most of its siblings.
        """
        counts = Counter(self.places[other][0] for other in sorted(siblings) if len(self.places[other]) == 1)
        for place in (MOVED.get(module, module), renamed(module), *(place for place, _ in counts.most_common())):
            if name in self.names.get(place, ()):
                return f"{place}.{name}"
            if today := RENAMED.get(f"{place}.{name}"):
                if today in self.names:
                    return today  # a module
                place, _, name = today.rpartition(".")
                return self.find(place, name, siblings) if place in self.names else today
        return f"{self.places[name][0]}.{name}" if len(self.places[name]) == 1 else None


def exports(package, tree):
    """What a package lists in ``__all__`` and imports from its modules, by the place there."""
    imported = {}
    listed = []
    for node in ast.walk(tree):
        if isinstance(node, ast.ImportFrom):
            for alias in node.names:
                imported[alias.name] = f"{node.module}.{alias.name}"
        if isinstance(node, ast.Assign) and ast.unparse(node.targets[0]) == "__all__":
            listed = ast.literal_eval(node.value)
    return {imported[name]: f"{package}.{name}" for name in listed if name in imported}


def names_of(node):
    """Names that a statement at the top of a module binds, or lists in ``__all__``."""
    if isinstance(node, ast.If):  # what a package imports at first use
        return [name for statement in node.body for name in names_of(statement)]
    if isinstance(node, ast.FunctionDef | ast.ClassDef):
        return [node.name]
    if isinstance(node, ast.ImportFrom):
        return [alias.asname or alias.name for alias in node.names]
    if isinstance(node, ast.Assign) and ast.unparse(node.targets[0]) == "__all__":
        return ast.literal_eval(node.value)
    targets = getattr(node, "targets", [getattr(node, "target", None)])
    return [part.id for target in targets for part in getattr(target, "elts", [target]) if isinstance(part, ast.Name)]


def renamed(module):
    """The module that has replaced another one, or its package, by the list in ``supcore/compat/names.py``."""
    package, _, last = module.rpartition(".")
    found = MODULES.get(module) or (f"{renamed(package)}.{last}" if package else module)
    return MOVED.get(found, found)


def table():
    """By module and name: where it is now, and what to write instead of what is gone (None if nobody has said)."""
    package = Package()
    moved, gone = defaultdict(dict), defaultdict(dict)
    for module, names in released_names().items():
        for name, is_value in names.items():
            earlier = f"{module}.{name}"
            if earlier in VALUES:
                moved[module][name] = CONSTANTS
                continue
            found = None if earlier in GONE else package.find(module, name, names)
            has_stayed = found == in_moved_module(earlier)
            if not has_stayed:
                found = package.public.get(found, found)
            if found is None and is_value and name[0].isupper() and not name.isupper():
                found = "typing.Any"  # a type such as Literal["F", "H", "Q"], for annotations alone
            if found is None:
                above = (earlier.rsplit(".", level)[0] for level in range(earlier.count(".")))
                instead = "the value itself, which was internal" if is_value else None
                gone[module][name] = next((GONE[part] for part in above if part in GONE), instead)
            elif not has_stayed and found != earlier:
                moved[module][name] = found
    for earlier, definition in imported_names().items():
        module, _, name = earlier.rpartition(".")
        home, _, defined_name = definition.rpartition(".")
        moved[module][name] = moved.get(home, {}).get(defined_name, in_moved_module(definition))
    return {"moved": moved, "gone": gone}


if __name__ == "__main__":
    TABLE.write_text(json.dumps(table(), indent=1, sort_keys=True, ensure_ascii=False) + "\n", encoding="utf-8")
    run_path(str(PACKAGE / "compat/_stubs.py"))["write_stubs"](PACKAGE.parent)
