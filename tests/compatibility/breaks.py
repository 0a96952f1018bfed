"""Breaks of the library since each release that nobody has decided on: ``python -m tests.compatibility.breaks``.

griffe compares names, arguments, defaults and base classes with those of the release, without importing them. What
``supcore/compat`` takes care of is no break. Others need an entry there, or in ``decided_breaks.txt`` with a reason.
"""

import ast
import json
import re
import sys
from fnmatch import fnmatchcase
from pathlib import Path
from runpy import run_path

import griffe

HERE = Path(__file__).parent
REPOSITORY = HERE.parents[1]
RELEASES = (
    "f40571a", "45200deb", "124fd536", "6019e7b7", "088b2c62",
    "b26a94f2", "9171a4e5", "151dff67", "c262f344", "2f5e5715", "3eb7f320", "48a7688a", "a6bd1145",
    "dc5a0b25",
)  # fmt: skip
MOVED = run_path(str(REPOSITORY / "supcore/compat/moved.py"))["MOVED"]
NAMES = run_path(str(REPOSITORY / "supcore/compat/names.py"))["NAMES"]
RENAMED = {(old.rpartition(".")[2], new.rpartition(".")[2]) for old, new in NAMES.items()}


def todays_package():
    """Today's library, with its moved modules also at their old paths. So their contents are still compared."""
    package = griffe.load("supcore", search_paths=[REPOSITORY])
    for old, new in MOVED.items():
        place, _, name = old.rpartition(".")
        # The module itself: griffe does not look behind an alias that was none before.
        package.modules_collection[place].members[name] = package.modules_collection[new]
    return package


def todays_path(path):
    """The path of something after its module has moved."""
    for old in sorted(MOVED, key=len, reverse=True):  # a module and its package may have moved to different places
        if f"{path}.".startswith(f"{old}."):
            return MOVED[old] + path.removeprefix(old)
    return path


def earlier_names():
    """Paths of what ``supcore/compat`` takes care of: modules and names."""
    table = json.loads((REPOSITORY / "supcore/compat/names.json").read_text(encoding="utf-8"))
    found = set()
    for names_by_module in table.values():
        for module, names in names_by_module.items():
            found.add(todays_path(module))
            found.update(todays_path(f"{module}.{name}") for name in names)
    return found


def decided():
    """Patterns of paths whose breaks stay."""
    lines = (HERE / "decided_breaks.txt").read_text(encoding="utf-8").splitlines()
    return [line.split()[0] for line in lines if line and not line.startswith("#")]


def explained(breakage):
    """What griffe says of a break, without colors."""
    return re.sub(r"\x1b\[\d+m", "", breakage.explain())


def decorators(breakage):
    """The source of the decorators of today's function."""
    found = breakage.obj
    return "" if found.is_alias else " ".join(str(decorator.value) for decorator in getattr(found, "decorators", ()))


def is_renamed_argument(breakage):
    """Whether a function has lost an argument that ``supcore/compat`` passes on under today's name."""
    if breakage.kind is griffe.BreakageKind.PARAMETER_ADDED_REQUIRED:
        return re.search(rf"renamed_arguments\(\w+='{breakage.new_value.name}'", decorators(breakage)) is not None
    if breakage.kind is griffe.BreakageKind.PARAMETER_REMOVED:
        return f"renamed_arguments({breakage.old_value.name}=" in decorators(breakage)
    return False


def earlier_members(package):
    """Paths of the members that the decorator ``earlier_members`` gives to the classes of a package."""
    paths = set()
    for member in package.members.values():
        if member.is_alias:
            continue
        if member.is_module:
            paths |= earlier_members(member)
        for decorator in getattr(member, "decorators", ()):
            if decorator.callable_path.endswith(".earlier_members"):
                names = ast.literal_eval(str(decorator.value.arguments[1]))
                paths.update(f"{member.path}.{name}" for name in names.split())
    return paths


def is_false_alarm(breakage):
    """Whether today's code has the same by means that griffe cannot follow."""
    if breakage.kind is griffe.BreakageKind.OBJECT_CHANGED_KIND:
        return str(getattr(breakage.obj, "value", "")).startswith("partial(")
    if breakage.kind is griffe.BreakageKind.CLASS_REMOVED_BASE:  # griffe compares only the direct bases
        ancestors = {ancestor.path for ancestor in breakage.obj.mro()}
        return all(todays_path(base.canonical_path) in ancestors for base in breakage.old_value)
    if breakage.kind is griffe.BreakageKind.PARAMETER_CHANGED_DEFAULT:  # the same object, under its new name
        return (str(breakage.old_value.default), str(breakage.new_value.default)) in RENAMED
    if breakage.kind is griffe.BreakageKind.PARAMETER_REMOVED:
        return breakage.old_value.name.startswith("_")  # a private argument
    return breakage.obj.path.endswith(".__getattr__")  # the names that it gave are found


def breaks(release, today):
    """The path and the explanation of each break since a release that ``supcore/compat`` does not take care of."""
    before = griffe.load_git("supcore", ref=release, repo=REPOSITORY)
    found = earlier_names() | earlier_members(today)
    for breakage in griffe.find_breaking_changes(before, today):
        path = todays_path(breakage.obj.path.removesuffix(".__init__"))
        is_removed = breakage.kind is griffe.BreakageKind.OBJECT_REMOVED
        is_call = "earlier_call(" in decorators(breakage)
        # A shell gives the arguments of a command by name, and the tests of the commands have the earlier ones.
        is_command = "click.command(" in decorators(breakage)
        if is_call or is_command or is_renamed_argument(breakage) or (is_removed and path in found):
            continue
        if not is_false_alarm(breakage):
            yield path, f"{release}: {path}: {explained(breakage)}"


def problems():
    """A line for each break that nobody has decided on, and for each decision without a break."""
    today = todays_package()
    patterns = decided()
    used = set()
    lines = []
    for release in RELEASES:
        for path, line in breaks(release, today):
            matching = {pattern for pattern in patterns if fnmatchcase(path, pattern)}
            used |= matching
            if not matching:
                lines.append(line)
    unused = [pattern for pattern in patterns if pattern not in used]
    return lines + [f"decided_breaks.txt: {pattern} is no break; delete it" for pattern in unused]


if __name__ == "__main__":
    lines = problems()
    print(*lines, f"{len(lines)} breaks that nobody has decided on, or decisions without a break", sep="\n")
    sys.exit(bool(lines))
