"""Read a network's option names from the user's source code, so that an invalid option fails before any job starts."""

import ast
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass, field, fields
from typing import Any

from supcore.networks.options import ONLY_IF_SET, OnnxValues
from supcore.utils.imports.source_files import own_sources, source_of


@dataclass(frozen=True)
class ModuleOptions:
    """Options of a plain ``nn.Module``. Conventions are defined as for ONNX files, and are auto-detected if None.

    Attributes:
        output: index into the tensors that the module returns, including those in lists and dicts; -1 is the last.
        padding_unit: the height and width of images are padded to a multiple of this value.
        arguments: arguments for the function that builds the module, or else for its ``forward``. Each can also be
            passed as a separate option.
    """

    values: OnnxValues | None = None
    right_first: bool | None = None
    bgr: bool | None = None
    output: int | None = None
    channel: int | None = None
    is_depth: bool | None = None
    factor: float | None = None
    padding_unit: int | None = None
    arguments: dict[str, Any] = field(default_factory=dict)
    reference_width: int | None = field(default=None, metadata=ONLY_IF_SET)

    def __post_init__(self) -> None:
        if self.factor == 0 or (self.channel or 0) < 0 or (self.padding_unit is not None and self.padding_unit < 1):
            raise ValueError("factor must not be 0, channel must not be negative, and padding_unit must be at least 1")
        if self.reference_width is not None and (self.factor is None or self.reference_width < 1):
            raise ValueError("reference_width must be at least 1, and needs a factor")


MODULE_OPTIONS = tuple(option.name for option in fields(ModuleOptions))


def declared_options(name: str) -> list[str] | None:
    """Return the option names of a user's network; None if they cannot be determined from its source file alone."""
    source = source_of(name)
    try:
        definitions = _by_name(ast.parse(source.read_bytes())) if source else {}
    except SyntaxError:  # the error is reported when the file is imported
        return None
    attribute = name.rpartition(":")[2]
    definition = definitions.get(attribute)
    if not isinstance(definition, ast.ClassDef):
        return _of_function(definition)

    bases = [ast.unparse(base).rpartition(".")[2] for base in definition.bases]
    if bases == ["Module"]:
        return _of_function(_by_name(definition).get("__init__"))
    options = definitions.get(f"{attribute}Options")
    if isinstance(options, ast.ClassDef) and not options.bases:
        return [ast.unparse(line.target) for line in options.body if isinstance(line, ast.AnnAssign)]
    constructor = _by_name(definition).get("__init__")
    takes_nothing = constructor is None or _of_function(constructor) == list(MODULE_OPTIONS)
    return [] if bases == ["StereoNetwork"] and takes_nothing else None


def forward_arguments(name: str) -> list[str]:
    """Return the parameters that follow the two images in any ``forward`` method in a user's source files."""
    names = set()
    for arguments in _forward_signatures(name):
        names |= {argument.arg for argument in (*arguments.args[3:], *arguments.kwonlyargs)}
    return sorted(names)


def forward_takes_all(name: str) -> bool:
    """Return whether any ``forward`` method in a user's source files has ``**kwargs``."""
    return any(arguments.kwarg for arguments in _forward_signatures(name))


def _forward_signatures(name: str) -> Iterator[ast.arguments]:
    for file in own_sources(name):
        with suppress(SyntaxError):
            for node in ast.walk(ast.parse(file.read_bytes())):
                if isinstance(node, ast.FunctionDef) and node.name == "forward":
                    yield node.args


def _by_name(block: ast.Module | ast.ClassDef) -> dict[str, ast.stmt]:
    return {line.name: line for line in block.body if isinstance(line, ast.ClassDef | ast.FunctionDef)}


def _of_function(function: ast.stmt | None) -> list[str] | None:
    if not isinstance(function, ast.FunctionDef) or function.args.kwarg or function.decorator_list:
        return None
    names = [argument.arg for argument in (*function.args.args, *function.args.kwonlyargs) if argument.arg != "self"]
    return [*names, *MODULE_OPTIONS]
