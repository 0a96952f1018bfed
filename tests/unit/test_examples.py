"""The programs in ``examples/`` import functions and classes that exist."""

import ast
from importlib import import_module
from pathlib import Path
from types import ModuleType

import pytest

EXAMPLES = Path(__file__).parents[2] / "examples"


@pytest.mark.parametrize("path", sorted(EXAMPLES.glob("*.py")), ids=lambda path: path.stem)
def test_an_example_gets_no_module_where_it_needs_a_function(path):
    """A module of an earlier release may have the name of a function that has moved."""
    for node in ast.walk(ast.parse(path.read_text(encoding="utf-8"))):
        if isinstance(node, ast.ImportFrom) and str(node.module).startswith("supcore"):
            assert "._" not in ".".join([node.module, *(name.name for name in node.names)]), "a private name"
            module = import_module(node.module)
            for name in node.names:
                assert not isinstance(getattr(module, name.name), ModuleType), f"{node.module}.{name.name}"
