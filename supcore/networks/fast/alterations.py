"""Detect layers that a user has modified or hooked. Fast paths must call these layers instead of bypassing them."""

from torch import nn
from torch.nn.modules import module as all_modules

_UNCHANGED_CLASSES = ("torch.nn.modules.", "supcore.")


def is_altered(layer: nn.Module) -> bool:
    """Return whether a layer has hooks (e.g. from pruning) or user code (e.g. a subclass or parametrization)."""
    if layer._forward_hooks or layer._forward_pre_hooks or layer._backward_hooks or layer._backward_pre_hooks:
        return True
    if all_modules._global_forward_hooks or all_modules._global_forward_pre_hooks or all_modules._global_backward_hooks:
        return True
    return "forward" in layer.__dict__ or not type(layer).__module__.startswith(_UNCHANGED_CLASSES)


def has_altered_part(module: nn.Module) -> bool:
    """Return whether a module or any submodule has hooks or user code. Recursion is faster than ``modules()``."""
    if is_altered(module):
        return True
    return any(part is not None and has_altered_part(part) for part in module._modules.values())
