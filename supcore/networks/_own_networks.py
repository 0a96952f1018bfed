"""Build a user's network by its name: a subclass of ``StereoNetwork``, or anything that gives a module."""

import inspect
import re
from collections.abc import Callable, Mapping
from dataclasses import replace
from types import ModuleType
from typing import Any, TypeVar

import torch
from torch import nn

from supcore._own_code import files_of_layers, own_code_hash
from supcore._own_sources import located, own_sources
from supcore.checks import check_options
from supcore.errors import SupError
from supcore.networks._declared_options import MODULE_OPTIONS, ModuleOptions
from supcore.networks._module_network import ModuleNetwork
from supcore.networks._module_probe import check_declarations
from supcore.networks._repositories import Repository
from supcore.networks._surroundings import Surroundings, place_of
from supcore.networks.base import StereoNetwork
from supcore.networks.registry import _built, _checked_classes, _make_options, find_network

_OR = "and no other class of modules or function; name one"
Result = TypeVar("Result")


def build_own(name: str, options: Mapping[str, Any]) -> StereoNetwork:
    """The network, in evaluation mode on the CPU."""

    def build(builder: Any) -> StereoNetwork:
        if _is_subclass(builder):
            network = _built(name, *_checked_classes(name, builder), options)
        else:
            network = _around_module(name, builder, options)
        # Now, since the files may be edited while it runs.
        vars(network)["_code_hash"] = own_code_hash(network)
        files = own_sources(name) | files_of_layers(network)
        names_cuda = any(re.search(rb"cuda|get_device", file.read_bytes()) for file in files) or "cuda" in str(options)
        network._surroundings = Surroundings(name, Repository.of(name), names_cuda)
        return network

    return _with_builder(name, build)


def own_class_and_options(name: str) -> tuple[type, list[str]]:
    """The class of the network, and the names of its options."""

    def describe(builder: Any) -> tuple[type, list[str]]:
        if _is_subclass(builder):
            return builder, list(_checked_classes(name, builder)[1].__dataclass_fields__)
        return ModuleNetwork, [*inspect.signature(builder).parameters, *MODULE_OPTIONS]

    return _with_builder(name, describe)


def check_conventions(network: StereoNetwork) -> None:
    """Probe a user's network, which has its weights: to find its conventions, or to compare those of a subclass."""
    if isinstance(network, ModuleNetwork):
        network._complete_options()
    else:
        check_declarations(network)


def _with_builder(name: str, use: Callable[[Any], Result]) -> Result:
    """Import the class or function with this name, and use it."""
    _, module_name = located(name)
    attribute = name.rpartition(":")[2]

    def use_module(module: ModuleType) -> Result:
        builder = getattr(module, attribute, None)
        if not (issubclass(builder, nn.Module) if isinstance(builder, type) else _is_function(builder)):
            raise SupError(f"network {name}: {module_name} has no sub-class of StereoNetwork called {attribute}, {_OR}")
        return use(builder)

    repository = Repository.of(name)
    with Surroundings(name, repository)(torch.device("cpu")):
        try:
            return repository.load(use_module)
        except (ImportError, SyntaxError) as error:
            problem = f"network {name}: module {module_name} cannot be imported: {error}"
            if isinstance(error, SyntaxError) or not error.name:
                raise SupError(problem) from error
            if f"{module_name}.".startswith(f"{error.name}."):
                raise SupError(f"{problem}; run the command in its folder, or install its package") from error
            raise SupError(f"{problem}; {place_of(error)} needs {error.name}, so install or compile it") from error


def _is_function(builder: Any) -> bool:
    return callable(builder) and not isinstance(builder, nn.Module)


def _is_subclass(builder: Any) -> bool:
    return isinstance(builder, type) and issubclass(builder, StereoNetwork)


def _around_module(name: str, builder: Callable[..., Any], options: Mapping[str, Any]) -> ModuleNetwork:
    """Call the builder with its own options, and keep the conventions."""
    own = {key: value for key, value in options.items() if key in MODULE_OPTIONS}
    settings = _make_options(name, find_network(name), ModuleOptions, own)
    arguments = settings.arguments | {key: value for key, value in options.items() if key not in own}

    signature = inspect.signature(builder)
    if all(parameter.kind != parameter.VAR_KEYWORD for parameter in signature.parameters.values()):
        types = {key: parameter.annotation for key, parameter in signature.parameters.items()}
        check_options(f"network {name}", dict.fromkeys(MODULE_OPTIONS) | types, arguments)
    try:
        signature.bind(**arguments)
    except TypeError as error:
        raise SupError(f"network {name}: {error}; give it as an option, or name a function that passes it") from error

    module = builder(**arguments)
    if not isinstance(module, nn.Module):
        raise SupError(f"network {name}: gives a {type(module).__name__}; return a torch.nn.Module of two images")
    network = ModuleNetwork(module, replace(settings, arguments=arguments)).eval()
    if isinstance(module, StereoNetwork):  # whose conventions are known
        network._fill({"values": "0..1", "output": 0, "factor": 1.0, "padding_unit": 1})
    network.architecture = name
    return network
