"""Build a network by name. PyTorch is imported lazily, so that a configuration can be checked quickly."""

import importlib
from collections.abc import Mapping
from dataclasses import fields
from typing import Any

from supcore.errors import SupError
from supcore.networks.registry import (
    NetworkEntry,
    check_onnx_packages,
    checked_classes,
    find_network,
    is_onnx_file,
    is_own,
    make_options,
    network_of_classes,
    own_options,
)
from supcore.networks.spec.bare_modules import check_name
from supcore.networks.spec.origin_and_options import record_chosen_options
from supcore.utils.plain_numbers import to_builtin
from supcore.utils.validation.options import check_options


def build_network(name: str, **options: Any) -> Any:
    """Build a stereo network with freshly initialized weights, in evaluation mode.

    Args:
        name: a key of :data:`~supcore.networks.NETWORKS`; ``"stereo_matching/s2m2-l"`` for a network of the package
            ``stereo-matching``; ``"path/file.py:build"`` or ``"package.module:build"`` for your own function or class
            that returns a module; or the path of an ONNX file, which contains its weights.
        **options: fields of the network's options dataclass; the defaults are the published network.

    Returns:
        A :class:`~supcore.networks.base.StereoNetwork`. Call ``.train()`` on it to train it.

    Examples:
        The published network, and a small one:

        >>> build_network("psmnet").options.max_disparity
        192
        >>> network = build_network("psmnet_deform6", base_channels=4, pooling_sizes=(8, 4, 2, 1), max_disparity=16)
        >>> network.options.deformable_layers
        (3, 4)
    """
    check_name(name)
    if is_own(name):
        from supcore.networks.custom.builders import build_own

        network = build_own(name, options)
    else:
        network = network_of_classes(name, *_classes(name, find_network(name)), to_builtin(options))
    record_chosen_options(network, options)
    return network


def network_class(name: str) -> Any:
    """Return the class of a network. ``name`` is interpreted as in :func:`build_network`."""
    if is_own(name):
        from supcore.networks.custom.builders import own_class_and_options

        return own_class_and_options(name)[0]
    class_of_network, _ = _classes(name, find_network(name))
    return class_of_network


def option_names(name: str) -> list[str]:
    """Return the option names of a network. ``name`` is interpreted as in :func:`build_network`."""
    if is_own(name):
        from supcore.networks.custom.builders import own_class_and_options

        return list(own_class_and_options(name)[1])
    _, class_of_options = _classes(name, find_network(name))
    return [option.name for option in fields(class_of_options)]


def check_network_options(name: str, options: Mapping[str, Any]) -> None:
    """Validate the options of a network without importing PyTorch.

    For a user's network, only the option names are checked, and only if they can be read from its source code.
    """
    from supcore.networks.custom.declared_options import declared_options, forward_arguments, forward_takes_all

    entry = find_network(name)
    if entry.module.startswith("supcore."):
        make_options(name, entry, own_options(entry), options)
        return
    names = declared_options(name)
    if names is not None and "arguments" in names and not options.keys() <= set(names):
        names += options if forward_takes_all(name) else forward_arguments(name)
    if names is not None:
        check_options(f"network {name}", dict.fromkeys(names), options)


def _classes(name: str, entry: NetworkEntry) -> tuple[Any, Any]:
    """Import and return the network's class and its options class."""
    from supcore.networks.base import StereoNetwork  # imports PyTorch

    module = _import_module(name, entry.module)
    network = getattr(module, entry.network, None)
    if not (isinstance(network, type) and issubclass(network, StereoNetwork)):
        raise SupError(f"network {name}: {entry.module} has no sub-class of StereoNetwork called {entry.network}")
    return checked_classes(name, network)


def _import_module(name: str, module: str) -> Any:
    """Import the module of the network ``name``."""
    if is_onnx_file(name):
        check_onnx_packages(name)
    try:
        return importlib.import_module(module)
    except (ImportError, SyntaxError) as error:
        raise SupError(f"network {name}: module {module} cannot be imported: {error}") from error
