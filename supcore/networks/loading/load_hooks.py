"""Pass the entries of a file, under their stored names, to a network that has its own code for loading.

Hooks of ``load_state_dict`` may rename the entries of older versions, as ``weight_norm`` does, or resize buffers. Which
entries they accept cannot be predicted, so this module only lists possible attempts; ``verification`` runs them.
"""

from collections import Counter, OrderedDict
from collections.abc import Iterator, Mapping
from copy import deepcopy
from functools import partial
from typing import Any

from torch import nn

from supcore.networks.base import StereoNetwork
from supcore.networks.custom.module_network import ModuleNetwork
from supcore.networks.loading.entries import Unreadable
from supcore.networks.loading.state_dicts import SavedState, below, metadata_below
from supcore.networks.loading.verification import Attempt

_MOST_WRAPPERS = 4  # maximum number of wrapper prefixes in a file's names, as in `module._orig_mod.model.`
# The loading code of these classes accepts nothing beyond matching names and shapes, so it does not count as a hook.
_KNOWN_LOADERS = (nn.Module, nn.BatchNorm2d, nn.InstanceNorm2d, StereoNetwork)


def has_load_hooks(network: nn.Module) -> bool:
    """Whether any layer has its own code for loading a state dict."""
    known = [kind._load_from_state_dict for kind in _KNOWN_LOADERS]
    for layer in network.modules():
        if layer._load_state_dict_pre_hooks or layer._load_state_dict_post_hooks:
            return True
        if type(layer)._load_from_state_dict not in known:
            return True
        if getattr(layer.load_state_dict, "__func__", None) is not nn.Module.load_state_dict:
            return True
    return False


def hook_attempts(network: nn.Module, saved: SavedState, prefix: str) -> Iterator[Attempt]:
    """Yield ``load_state_dict`` attempts, with and without the wrapper prefixes of the file and of the network.

    Args:
        network: the network to load into.
        saved: the state dict in the file.
        prefix: the name of the module that the weights belong to; empty if it is not known.
    """
    for own_prefix, module in list(_inner_modules(network, prefix)):
        for file_prefix in _wrapper_prefixes(saved.weights):
            state = below(file_prefix, saved.others | saved.weights)
            if any(isinstance(value, Unreadable) for value in state.values()):
                continue
            metadata = metadata_below(file_prefix, saved.metadata)
            if saved.is_current:
                metadata = getattr(module.state_dict(), "_metadata", None)
            entries = {own_prefix + name: value for name, value in state.items()}
            unused = [name for name in saved.weights if not name.startswith(file_prefix)]
            yield Attempt(
                partial(_load_module, module, own_prefix, metadata), entries, own_prefix, unused=unused, is_own=True
            )


def with_metadata(state: Mapping[str, Any], metadata: Mapping[str, Any] | None) -> dict[str, Any]:
    """Return a copy of a state dict with ``_metadata`` attached, which ``load_state_dict`` passes to each module."""
    copied = OrderedDict(state)
    if metadata is not None:
        vars(copied)["_metadata"] = deepcopy(metadata)  # `assign=True` modifies the metadata
    return copied


def _load_module(
    module: nn.Module, prefix: str, metadata: Mapping[str, Any] | None, entries: Mapping[str, Any]
) -> None:
    # A hook may change its tensors in place, and the verification needs the stored values.
    module.load_state_dict(with_metadata(deepcopy(below(prefix, entries)), metadata))


def _inner_modules(network: nn.Module, prefix: str) -> Iterator[tuple[str, nn.Module]]:
    """Yield (prefix, module) for the module named by ``prefix``, or else for each module that contains all weights."""
    names = list(network.state_dict())
    for name, module in network.named_modules():
        own_prefix = f"{name}." if name else ""
        if isinstance(module, ModuleNetwork):  # loading supcore's wrapper would bypass the module's own method
            continue
        if prefix:
            if name == prefix.removesuffix("."):
                yield own_prefix, module
        elif all(entry.startswith(own_prefix) for entry in names) and (names or name in ("", "net")):
            yield own_prefix, module


def _wrapper_prefixes(weights: Mapping[str, Any]) -> Iterator[str]:
    """Yield the empty prefix, then increasingly long prefixes that more than half of the names share."""
    prefix = ""
    yield prefix
    for _ in range(_MOST_WRAPPERS):
        parts = Counter(name.partition(".")[0] for name in below(prefix, weights) if "." in name)
        if not parts or 2 * max(parts.values()) <= len(weights):
            return
        prefix += f"{parts.most_common(1)[0][0]}."
        yield prefix
