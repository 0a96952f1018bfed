"""Reject a plain ``torch.nn.Module`` where supcore needs a network that declares its conventions."""

import sys
from typing import Any

from supcore.errors import SupError


def check_network(network: Any) -> None:
    """Raise an error that names ``from_module`` if a value is a module without the attributes of a StereoNetwork."""
    if _is_module(network) and not hasattr(network, "_foreign"):
        raise SupError(f"{type(network).__name__} is not a StereoNetwork; wrap it with supcore.from_module(module)")


def check_name(name: Any) -> None:
    """Raise an error that names ``from_module`` if a module is passed in place of the name of a network."""
    if _is_module(name):
        raise SupError(
            f"expected the name of a network, got a {type(name).__name__}; wrap a module that is already in memory "
            "with supcore.from_module(module)"
        )


def _is_module(value: Any) -> bool:
    torch = sys.modules.get("torch")  # planning a run does not import PyTorch
    return torch is not None and isinstance(value, torch.nn.Module)
