"""Build a user's network by name: a subclass of ``StereoNetwork``, or any callable that returns a module."""

import re
from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace
from functools import partial
from pathlib import Path
from types import ModuleType
from typing import Any

import numpy as np
import torch
from torch import Tensor, nn

from supcore.errors import SupError
from supcore.networks.base import StereoNetwork
from supcore.networks.custom.declared_options import MODULE_OPTIONS, ModuleOptions, forward_arguments
from supcore.networks.custom.environment import AWAITS_WEIGHTS, Surroundings, building_device, building_on, place_of
from supcore.networks.custom.load_before_eval import AuthorsOrder
from supcore.networks.custom.module_network import ModuleNetwork
from supcore.networks.custom.module_probe import check_declarations
from supcore.networks.custom.repositories import Repository
from supcore.networks.custom.shared_module import SharedModule, sources_of_classes
from supcore.networks.custom.wrappers import forward_parameters, unwrapped
from supcore.networks.registry import checked_classes, find_network, make_options, network_of_classes
from supcore.utils.imports import signature
from supcore.utils.imports.code_hash import files_of_layers, own_code_hash
from supcore.utils.imports.opened_files import noting_opened_files, opened_files
from supcore.utils.imports.source_files import located, own_sources
from supcore.utils.plain_numbers import to_builtin
from supcore.utils.process.torch_settings import restoring_torch_settings
from supcore.utils.validation.options import as_annotated, check_options

_OR = "and no other module class or function; specify one"
# These operators are implemented with torch.compile. If that is switched off, their gradients are missing or wrong.
_TRACED_OPERATORS = re.compile(
    rb"flex_attention|_higher_order_ops|torch\.(cond|while_loop)\b"
    rb"|from torch import (\([^)]*|[^\n]*)\b(cond|while_loop)\b"
)


def build_own(name: str, options: Mapping[str, Any]) -> StereoNetwork:
    """Build a user's network on the current build device, in evaluation mode unless weights will be loaded next."""
    repository = Repository.of(name)
    awaits_weights = AWAITS_WEIGHTS.get()

    def build(builder: Any) -> StereoNetwork:
        # Entering `building_on` again resets `awaits_weights` for any networks that the builder creates.
        with noting_opened_files(name, builds=True), building_on(building_device()):
            if _is_subclass(builder):
                _, class_of_options = checked_classes(name, builder)
                network = network_of_classes(
                    name, partial(_at_home, repository, builder), class_of_options, options, as_built=True
                )
            else:
                network = _around_module(name, repository, builder, options)
        _surround(network, name, repository, options, own_sources(name) | files_of_layers(network))
        return network

    # Move the network outside the `Surroundings` context, which would mark its unregistered tensors as on the GPU.
    network = _with_builder(name, build).to(building_device())
    network._foreign.order = AuthorsOrder(network, options)
    if not awaits_weights:
        network._foreign.order.evaluate(network)
    vars(network)["_opened_hashes"] = sorted(opened_files(name).values())
    return network


def from_module(module: nn.Module, **options: Any) -> StereoNetwork:
    """Wrap a module that is already in memory as a network that supcore can attack and evaluate.

    The network shares the module's weights and runs on the module's device, even if either changes later. It calls the
    module in evaluation mode. After every prediction, attack or evaluation, the module has its former values, training
    mode and ``requires_grad`` flags, so it can be attacked between two epochs of its training.

    The module's conventions, such as its input range, are auto-detected on first use, which requires trained weights.

    Args:
        module: accepts a batch of left images and a batch of right images, and returns disparities. The network calls
            the module inside any ``DataParallel``, ``DistributedDataParallel`` or ``torch.compile`` wrappers directly.
        **options: the options of ``load_pretrained("mine.py:build")``: conventions such as ``values``, ``output`` and
            ``factor``, and additional arguments of the module's ``forward``.

    Raises:
        SupError: ``module`` is not a module, or an option is unknown or invalid.

    Examples:
        >>> import torch
        >>> class Difference(torch.nn.Module):
        ...     def forward(self, left, right):
        ...         return 1 + (left - right).abs().mean(dim=1)
        >>> module = Difference().train()
        >>> network = from_module(module, values="0..1", output=0, factor=1, padding_unit=1)
        >>> network.predict(*torch.rand(2, 1, 3, 32, 64)).shape, module.training
        (torch.Size([1, 1, 32, 64]), True)
    """
    if not isinstance(module, nn.Module):
        raise SupError(
            f"from_module: got a {type(module).__name__}; pass a torch.nn.Module, or load a network by its name with "
            "load_pretrained"
        )
    module = unwrapped(module)
    kind = type(module)
    name = f"{kind.__module__}:{kind.__name__}"
    repository = Repository._at(None, kind.__module__)
    with torch.inference_mode(False):  # the buffers of the wrapper must support gradients
        network = _around_module(name, repository, lambda: module, options, SharedModule)
    network.training = False
    _surround(network, name, repository, options, files_of_layers(network), sources_of_classes(network))
    return network


def _surround(
    network: StereoNetwork,
    name: str,
    repository: Repository,
    options: Mapping[str, Any],
    files: Iterable[Path],
    more_code: Iterable[bytes] = (),
) -> None:
    """Set up the environment in which a network runs, according to what its source code uses."""
    # Hash the code now, because the files may be edited while the network runs.
    vars(network)["_code_hash"] = own_code_hash(network)
    code = [*(file.read_bytes() for file in files), *more_code]
    moves = rb"cuda|get_device|\.cpu\(\)" + (rb"|\.to\(|type_as|device=" if _has_constants(network) else b"")
    names_cuda = any(re.search(moves, text) for text in code) or "cuda" in str(options)
    needs_tracing = any(map(_TRACED_OPERATORS.search, code))
    network._foreign.surroundings = Surroundings(name, repository, names_cuda, needs_tracing)


def own_class_and_options(name: str) -> tuple[type, list[str]]:
    """Return the class of a user's network and the names of its options."""

    def describe(builder: Any) -> tuple[type, list[str]]:
        if _is_subclass(builder):
            return builder, list(checked_classes(name, builder)[1].__dataclass_fields__)
        return ModuleNetwork, [*signature(builder).parameters, *forward_arguments(name), *MODULE_OPTIONS]

    return _with_builder(name, describe)


def check_conventions(network: StereoNetwork) -> None:
    """Auto-detect the conventions of a user's module, or verify those of a subclass. The weights must be loaded."""
    if isinstance(network, ModuleNetwork):
        network._complete_options()
    else:
        check_declarations(network)


def _with_builder[Result](name: str, use: Callable[[Any], Result]) -> Result:
    """Import the class or function that ``name`` refers to, and return the result of calling ``use`` on it."""
    _, module_name = located(name)
    attribute = name.rpartition(":")[2]

    def use_module(module: ModuleType) -> Result:
        builder = getattr(module, attribute, None)
        if not (issubclass(builder, nn.Module) if isinstance(builder, type) else _is_function(builder)):
            raise SupError(f"network {name}: {module_name} has no sub-class of StereoNetwork called {attribute}, {_OR}")
        return use(builder)

    repository = Repository.of(name)
    # Many files change PyTorch settings on import. No prediction is affected, so restore the settings silently.
    with Surroundings(name, repository)(building_device()), restoring_torch_settings():
        try:
            return repository.load(use_module, own_sources(name))
        except (ImportError, SyntaxError) as error:
            if isinstance(error, ImportError) and error.name == "torch.jit":
                raise  # `Surroundings` has a better remedy
            problem = f"network {name}: module {module_name} cannot be imported: {error}"
            if isinstance(error, SyntaxError) or not error.name:
                raise SupError(problem) from error
            if f"{module_name}.".startswith(f"{error.name}."):
                raise SupError(f"{problem}; run the command in its folder, or install its package") from error
            raise SupError(f"{problem}; {place_of(error)} needs {error.name}, so install or compile it") from error


def _has_constants(network: nn.Module) -> bool:
    """Return whether any layer has an unregistered tensor or array, which ``.cuda()`` would leave on the CPU."""
    values: list[Any] = []
    for layer in network.modules():
        for value in vars(layer).values():
            values += value if isinstance(value, list | tuple) else [value]
    return any(isinstance(value, Tensor | np.ndarray) for value in values)


def _is_function(builder: Any) -> bool:
    return callable(builder) and not isinstance(builder, nn.Module)


def _is_subclass(builder: Any) -> bool:
    return isinstance(builder, type) and issubclass(builder, StereoNetwork)


def _at_home(repository: Repository, builder: Callable[..., Any], /, *values: Any, **arguments: Any) -> Any:
    return repository.at_home(partial(builder, *values, **arguments), builds=True)


def _around_module(
    name: str,
    repository: Repository,
    builder: Callable[..., Any],
    options: Mapping[str, Any],
    wrapper: type[ModuleNetwork] = ModuleNetwork,
) -> ModuleNetwork:
    """Call the builder and wrap its module. The remaining options are conventions or ``forward`` arguments."""
    _, arguments = _divided(name, options)
    parameters = signature(builder).parameters
    takes_all = any(parameter.kind == parameter.VAR_KEYWORD for parameter in parameters.values())
    types = {key: parameter.annotation for key, parameter in parameters.items()}
    for_builder = {key: value for key, value in arguments.items() if takes_all or key in types}
    if not takes_all:
        for_builder = as_annotated(types, for_builder)
        check_options(f"network {name}", types, for_builder)
        arguments |= for_builder
    try:
        signature(builder).bind(**for_builder)
    except TypeError as error:
        raise SupError(
            f"network {name}: {error}; pass it as an option, or specify a function that passes it"
        ) from error

    # The builder may return (module, options). The user's options take precedence, and a user-specified `factor` also
    # discards the builder's `reference_width`.
    module, stated = _at_home(repository, builder, **for_builder), {}
    if isinstance(module, tuple) and len(module) == 2 and isinstance(module[1], Mapping):
        module, stated = module[0], dict(module[1])
    if not isinstance(module, nn.Module):
        raise SupError(
            f"network {name}: returns a {type(module).__name__}; return a torch.nn.Module that accepts two images"
        )
    if options.get("factor") is not None:
        stated.pop("reference_width", None)
    given = {key: value for key, value in options.items() if value is not None or key not in MODULE_OPTIONS}
    settings, _ = _divided(name, stated | given)
    network = wrapper(module, replace(settings, arguments=arguments))

    # A builder with **kwargs may ignore arguments that are meant for `forward`, so pass them to `forward` as well.
    _, for_forward = _divided(name, stated)
    network._stated_arguments = dict(for_forward)
    of_forward, forward_takes_all = forward_parameters(network.net) if arguments or for_forward else ([], False)
    for key, value in arguments.items():
        if key in for_forward or key not in for_builder or (key not in types and key in of_forward):
            for_forward[key] = value
    if not forward_takes_all:
        check_options(f"network {name}", dict.fromkeys([*MODULE_OPTIONS, *types, *of_forward]), for_forward)
    network._forward_arguments = for_forward
    if isinstance(module, StereoNetwork):  # a StereoNetwork declares its conventions, so auto-detection is skipped
        network._fill({"values": "0..1", "output": 0, "factor": 1.0, "padding_unit": 1})
    network.architecture = name
    return network


def _divided(name: str, options: Mapping[str, Any]) -> tuple[ModuleOptions, dict[str, Any]]:
    """Split options into the validated conventions and the arguments for the builder or ``forward``."""
    own = {key: options[key] for key in MODULE_OPTIONS if key in options}
    for key in own.keys() - {"arguments"}:  # the user's code receives the values in `arguments` unchanged
        own[key] = to_builtin(own[key])
    settings = make_options(name, find_network(name), ModuleOptions, own)
    return settings, settings.arguments | {key: value for key, value in options.items() if key not in own}
