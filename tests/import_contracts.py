"""Two contracts of import-linter that its own do not cover: names beside modules, and circles among single files."""

import re
from graphlib import CycleError, TopologicalSorter
from pathlib import Path

from importlinter import Contract, ContractCheck, output

# Also in rules, which are no Python, and with the names of an import in parentheses.
IMPORT = re.compile(r"^ *(?:from (supcore[\w.]*) import (\([^)]*\)|.*)|import (supcore[\w.]*))", re.MULTILINE)
FOLDERS = ("supcore", "rules", "workflow_scripts", "examples", "docs/extensions")
# Every layer loads networks through the first package, and jobs make tables through the second. The third converts the
# pairs that users pass to functions. None of their names is promised to users.
SHARED = ("supcore.networks._spec.", "supcore.studies._reports.", "supcore.data._given_pairs.")


class _WithLines(Contract):
    def check(self, graph, verbose):
        lines = list(self.violations(graph))
        return ContractCheck(kept=not lines, metadata={"lines": lines})

    def render_broken_contract(self, check):
        for line in check.metadata["lines"]:
            output.print_error(line)


class PrivateToPackage(_WithLines):
    """A module or name with an underscore is imported only by files in its own folder, and by ``supcore.earlier``.

    A package with an underscore also serves the packages beside it. Those in ``SHARED`` serve the whole project.
    """

    def violations(self, graph):
        for folder in FOLDERS:
            for file in sorted([*Path(folder).rglob("*.py"), *Path(folder).rglob("*.smk")]):
                if not file.is_relative_to("supcore/earlier"):
                    yield from (f"{file} imports {path}" for path in foreign_private_paths(file))


def foreign_private_paths(file):
    """What a file imports of the private modules and names of other packages."""
    for source, names, module in IMPORT.findall(file.read_text(encoding="utf-8")):
        names = re.findall(r"(\w+)(?: as \w+)?", re.sub("#.*", "", names))
        for path in [module] if module else [f"{source}.{name}" for name in names]:
            above, underscore, rest = re.sub(r"\.__", ".", path).partition("._")
            place = Path(*above.split("."))
            package = place if place.is_dir() else place.parent
            private, _, inside = rest.partition(".")
            is_shared = (package / f"_{private}").is_dir() and file.is_relative_to(package) and "._" not in f".{inside}"
            serves_all = path.startswith(SHARED) and "._" not in rest
            if underscore and package != file.parent and not is_shared and not serves_all:
                yield path


class NoCircles(_WithLines):
    """No module imports itself by way of others, not even within a function."""

    def violations(self, graph):
        imported = {module: graph.find_modules_directly_imported_by(module) for module in graph.modules}
        try:
            TopologicalSorter(imported).prepare()
        except CycleError as error:
            yield " -> ".join(reversed(error.args[1]))
