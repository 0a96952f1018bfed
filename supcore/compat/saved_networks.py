"""Networks that ``torch.save(network, path)`` of an earlier release has saved whole, with the layers of that release.

Only a user's own ``torch.load(path, weights_only=False)`` opens such files, since that runs code from them.
"""

from collections.abc import Callable
from dataclasses import fields
from typing import Any, ClassVar

import torch
from torch import nn

from supcore.utils.imports import import_from

_CONTAINERS = (nn.Module, nn.Sequential, nn.ModuleList, nn.ModuleDict)
_OF_EVERY_MODULE = frozenset(vars(nn.Module()))
# Attributes of networks up to 0.6.0, and their names in the collaborator that has them today.
_OF_COLLABORATOR = {
    "_surroundings": "surroundings",
    "_foreign_kernels": "kernels",
    "_search_options": "search_options",
    "_saved_part": "saved_part",
    "_open_ranges": "open_ranges",
}


def set_earlier_state(todays: Callable[..., None], network: Any, state: dict[str, Any]) -> None:
    """Adapts ``StereoNetwork.__setstate__``."""
    foreign = state.get("_foreign")
    if foreign is None:
        foreign = {"saved_part": "net"} if "_is_complete" in state else {}  # a user's module
        foreign |= {name: state.pop(earlier) for earlier, name in _OF_COLLABORATOR.items() if earlier in state}
    elif not isinstance(foreign, dict):  # a subclass has a `__getstate__` of its own
        foreign = vars(foreign)
    todays(network, state | {"_foreign": foreign})


def renew_layers(network: Any) -> None:
    """Give the layers of a ``StereoNetwork`` today's classes and attributes, in place.

    Every parameter stays the same object, so that an optimizer from the same file goes on training it. Layers,
    attributes and hooks that a user has put into the network stay, too.
    """
    options = network.options
    if options is None or not _is_ours(network):
        return  # a network from elsewhere, whose layers belong to its own code

    known = {}
    for option in fields(options):
        if hasattr(options, option.name):
            known[option.name] = getattr(options, option.name)
    network_class: Any = type(network)
    with torch.random.fork_rng(devices=[]):
        todays = network_class(type(options)(**known))
    todays.to(network.device).train(network.training)
    todays.architecture = network.architecture
    todays.precision = network.precision
    _renew(network, todays)


def _renew(saved: nn.Module, todays: nn.Module) -> None:
    """Make a saved layer like the one that a new network has in its place, but for its tensors."""
    is_plain_form = _is_ours(todays) and isinstance(todays, type(saved))  # such as a Conv3d where a faster one is today
    if not (_is_ours(saved) or is_plain_form or type(saved) in _CONTAINERS):
        return
    if type(saved) in _CONTAINERS and not (_is_ours(todays) or type(todays) in _CONTAINERS):
        return  # a user has put several layers in the place of one

    saved.__class__ = type(todays)
    for name, value in vars(todays).items():
        is_kept = name in _OF_EVERY_MODULE or (is_plain_form and not _is_ours(saved) and name in vars(saved))
        if not is_kept:
            vars(saved)[name] = value
    for name in todays._non_persistent_buffers_set:
        vars(saved).pop(name, None)
        saved.register_buffer(name, todays._buffers[name], persistent=False)

    for name, layer in todays._modules.items():
        saved_layer = saved._modules.get(name)
        if saved_layer is None:
            vars(saved).pop(name, None)
            saved._modules[name] = layer
        elif layer is not None:
            _renew(saved_layer, layer)


def _is_ours(layer: nn.Module) -> bool:
    return type(layer).__module__.startswith("supcore.")


# ---- layers that are gone, which hold their weights until then -------------------------------------------------------
class CostAggregator(nn.Module):
    """Now a part of ``supcore.networks.architectures.deeppruner.DeepPruner``."""


class DisparitySmoothing(nn.Module):
    """Now a part of ``supcore.networks.architectures.deeppruner.DeepPruner``."""


class DeformableKernel(nn.Module):
    """Now a part of ``supcore.networks.layers.blocks.DeformableConvolution``."""


class MobileNetV2(nn.Module):
    """Now a part of ``supcore.networks.architectures.igev_features.Features``."""


class SeparableConvolution(nn.Module):
    """Now a part of ``supcore.networks.architectures.igev_features.Features``."""


# ---- layers that a function makes today ------------------------------------------------------------------------------
class _MadeByFunction(nn.Sequential):
    """A file needs the class. A program that calls it gets what the function makes."""

    function: ClassVar[str]

    def __new__(cls, *values: Any, **options: Any) -> Any:
        if not values and not options:
            return super().__new__(cls)
        make: Any = import_from(cls.function)
        return make(*values, **options)


class ConvNormReLU(_MadeByFunction):
    """Now ``supcore.networks.architectures.aanet_layers.conv_norm_relu``."""

    function = "supcore.networks.architectures.aanet_layers:conv_norm_relu"


class Conv2d(_MadeByFunction):
    """Now ``supcore.networks.architectures.igev_features.conv_2d``."""

    function = "supcore.networks.architectures.igev_features:conv_2d"


class Conv3d(_MadeByFunction):
    """Now ``supcore.networks.architectures.igev.conv_3d``."""

    function = "supcore.networks.architectures.igev:conv_3d"
