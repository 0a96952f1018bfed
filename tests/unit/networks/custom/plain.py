"""A module as the library wraps a user's, without a file to import."""

from supcore.networks.custom.declared_options import ModuleOptions
from supcore.networks.custom.module_network import ModuleNetwork


def as_users_module(module):
    """The module takes images in [0, 1] of any size, and returns pixels. Each size is still tried first."""
    return ModuleNetwork(module, ModuleOptions(values="0..1", output=0, factor=1.0, padding_unit=1)).eval()
