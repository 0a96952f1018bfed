"""Networks, their weights and their options by the names that earlier releases had for them."""

from collections.abc import Callable, Mapping
from dataclasses import fields
from pathlib import Path
from typing import TYPE_CHECKING, Any

from supcore.compat.names import todays_network
from supcore.networks._spec.bare_modules import check_name
from supcore.networks._spec.metadata import WeightsOrigin
from supcore.networks.registry import ZOO, find_network, own_options

if TYPE_CHECKING:
    from supcore.data.download.registry import Registry, WeightsEntry
    from supcore.networks.base import StereoNetwork


def build_earlier_network(todays: Callable[..., "StereoNetwork"], name: str, **options: Any) -> "StereoNetwork":
    """Adapts :func:`supcore.networks.build_network`."""
    check_name(name)
    name, _, options = todays_network(name, "", options)
    return todays(name, **options)


def load_earlier_network(
    todays: Callable[..., "StereoNetwork"], name: str, weights: str | Path | None = None, **options: Any
) -> "StereoNetwork":
    """Adapts :func:`supcore.networks.load_pretrained`."""
    check_name(name)
    name, weights, options = todays_network(name, weights, options)
    return todays(name, weights, **options)


def find_earlier_entry(todays: Callable[..., "WeightsEntry"], registry: "Registry", network: str, weights: str) -> Any:
    """Adapts :meth:`supcore.data.download.registry.Registry.entry`."""
    if network not in registry.weights:
        network, weights, _ = todays_network(network, weights, {})
    return todays(registry, network, weights)


def read_earlier_network(todays: Callable[[str, Path], tuple[str, Any]], name: str, path: Path) -> tuple[str, Any]:
    """Adapts the function that reads what a weights file states about its network."""
    name, options = todays(name, path)
    if str(name).startswith(ZOO) and isinstance(options, dict):
        return todays_options(name, options)
    return name, options


def find_earlier_origin(todays: Callable[[Any], WeightsOrigin], network: Any) -> WeightsOrigin:
    """Adapts ``origin_of``. A network that version 0.9.0 or earlier saved whole contains the header of its weights."""
    attributes = vars(network)
    if "_weights_header" in attributes and "_weights_origin" not in attributes:
        return WeightsOrigin.from_header(attributes["_weights_header"])
    return todays(network)


def todays_options(name: str, stored: Mapping[str, Any]) -> tuple[str, dict[str, Any]]:
    """Today's name and options of a network from the package stereo-matching whose weights are in a file.

    Such a file may have all options of the package, also those that the network does not read.
    """
    name, _, options = todays_network(name, "", stored)
    known = [option.name for option in fields(own_options(find_network(name)))]
    return name, {option: value for option, value in options.items() if option in known}
