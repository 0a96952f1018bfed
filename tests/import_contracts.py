"""A contract for import-linter that its own do not cover: circles among single files."""

from graphlib import CycleError, TopologicalSorter

from importlinter import Contract, ContractCheck, output


class NoCircles(Contract):
    """No module imports itself by way of others, not even within a function."""

    def check(self, graph, verbose):
        imported = {module: graph.find_modules_directly_imported_by(module) for module in graph.modules}
        try:
            TopologicalSorter(imported).prepare()
        except CycleError as error:
            return ContractCheck(kept=False, metadata={"circle": " -> ".join(reversed(error.args[1]))})
        return ContractCheck(kept=True)

    def render_broken_contract(self, check):
        output.print_error(check.metadata["circle"])
