"""Load weights whose names or shapes differ from a network's, if its own code for loading accepts them.

Hooks of ``load_state_dict`` rename the entries of older versions, as that of ``weight_norm`` does, or resize buffers.
What they accept cannot be predicted, so the load is tried, and undone if it fails.
"""

from collections import Counter, OrderedDict
from collections.abc import Iterator, Mapping
from copy import deepcopy
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import torch
from torch import Tensor, nn

from supcore.errors import SupError
from supcore.networks.base import StereoNetwork
from supcore.networks.loading._conversions import BATCH_COUNTER, check_finite, converted
from supcore.networks.loading._entries import Unreadable, has_shape
from supcore.networks.loading.state_dicts import _below, _metadata_below, _SavedState

_MOST_WRAPPERS = 4  # around the network that a file was saved from, as in `module._orig_mod.model.`
# These accept no more than the checks of names and shapes do.
_KNOWN_LOADERS = (nn.Module, nn.BatchNorm2d, nn.InstanceNorm2d, StereoNetwork)


@dataclass(frozen=True)
class HookedLoad:
    """What remains after a network's hooks have accepted a file.

    Attributes:
        unchanged: the network's entries that received no value.
        unused: the file's entries that belong to other parts of a wrapper.
    """

    unchanged: list[str]
    unused: list[str]


def has_load_hooks(network: nn.Module) -> bool:
    """Whether any layer has its own code for loading a state dict."""
    known = [kind._load_from_state_dict for kind in _KNOWN_LOADERS]
    for layer in network.modules():
        if layer._load_state_dict_pre_hooks or layer._load_state_dict_post_hooks:
            return True
        kind = type(layer)
        if kind._load_from_state_dict not in known or kind.load_state_dict is not nn.Module.load_state_dict:
            return True
    return False


def load_with_hooks(path: str | Path, network: nn.Module, saved: _SavedState, prefix: str) -> HookedLoad | None:
    """Try ``load_state_dict(strict=True)``, with and without the wrappers in the file and in the network.

    Args:
        path: the file, for messages.
        network: the network to load into.
        saved: the state dict in the file.
        prefix: the name of the module that the weights belong to; empty if it is not known.

    Returns:
        None if no attempt succeeds. The network then has its previous weights.

    Raises:
        SupError: the loaded weights are not finite. The network has its previous weights then, too.
    """
    entries = saved.others | saved.weights
    before = _Snapshot(network)
    for own_prefix, module in _inner_modules(network, prefix):
        for file_prefix in _wrapper_prefixes(saved.weights):
            state = _below(file_prefix, entries)
            if any(isinstance(value, Unreadable) for value in state.values()):
                continue
            metadata = _metadata_below(file_prefix, saved.metadata)
            if saved.is_current:
                metadata = getattr(module.state_dict(), "_metadata", None)
            weights = {own_prefix + name: value for name, value in state.items()}
            if _is_accepted(module, state, metadata):
                unchanged = [name for name in before.unchanged() if not before.equals(name, weights.get(name))]
                if len(unchanged) < len(before.tensors):  # an override that is not strict accepts any names
                    _check_values(path, network, weights, before)
                    unused = [name for name in saved.weights if not name.startswith(file_prefix)]
                    return HookedLoad([name for name in unchanged if not name.endswith(BATCH_COUNTER)], unused)
            before.restore()
    return None


def with_metadata(state: Mapping[str, Any], metadata: Mapping[str, Any] | None) -> dict[str, Any]:
    """A copy of a state dict, from which ``load_state_dict`` gives each module its metadata."""
    copied = OrderedDict(state)
    if metadata is not None:
        vars(copied)["_metadata"] = metadata
    return copied


def _inner_modules(network: nn.Module, prefix: str) -> Iterator[tuple[str, nn.Module]]:
    """The modules that a file may have been saved from, each with its prefix: those that contain all weights."""
    names = list(network.state_dict())
    for name, module in network.named_modules():
        own_prefix = f"{name}." if name else ""
        if prefix:
            if name == prefix.removesuffix("."):
                yield own_prefix, module
        elif all(entry.startswith(own_prefix) for entry in names):
            yield own_prefix, module


def _wrapper_prefixes(weights: Mapping[str, Any]) -> Iterator[str]:
    """The empty prefix, and ever longer ones that more than half of the names begin with."""
    prefix = ""
    yield prefix
    for _ in range(_MOST_WRAPPERS):
        parts = Counter(name.partition(".")[0] for name in _below(prefix, weights) if "." in name)
        if not parts or 2 * max(parts.values()) <= len(weights):
            return
        prefix += f"{parts.most_common(1)[0][0]}."
        yield prefix


def _is_accepted(module: nn.Module, state: Mapping[str, Any], metadata: Mapping[str, Any] | None) -> bool:
    """Load a state dict, and return whether every entry on both sides was matched."""
    try:
        # A hook may change its tensors in place, and the next attempt needs the stored values.
        result = module.load_state_dict(with_metadata(deepcopy(state), metadata))
    except Exception:  # the user's hooks may raise anything for entries that they do not expect
        return False
    return not (getattr(result, "missing_keys", None) or getattr(result, "unexpected_keys", None))


def _check_values(path: str | Path, network: nn.Module, weights: Mapping[str, Any], before: "_Snapshot") -> None:
    """Apply the checks of every other load to a network that has its new weights already."""
    loaded = network.state_dict()
    same_names = {name: value for name, value in weights.items() if has_shape(value) and has_shape(loaded.get(name))}
    parameters = dict(network.named_parameters(remove_duplicate=False))
    buffers = {name: value for name, value in before.values.items() if name not in parameters}
    try:
        check_finite(path, loaded, buffers)
        converted(path, same_names, loaded, parameters)
    except SupError:
        before.restore()
        raise


class _Snapshot:
    """The parameters and buffers of a network before a load.

    Attributes:
        tensors: the network's own tensors, by name.
        values: a copy of each on the CPU.
    """

    def __init__(self, network: nn.Module) -> None:
        self._network = network
        state = network.state_dict(keep_vars=True)
        self.tensors = {name: value for name, value in state.items() if isinstance(value, Tensor)}
        self.values = {}
        for name, value in self.tensors.items():
            if has_shape(value) and value.layout == torch.strided:
                self.values[name] = value.detach().to("cpu", copy=True)
        self._versions = self._current_versions()
        self._registries: list[tuple[dict[str, Any], dict[str, Any]]] = []
        for layer in network.modules():
            self._registries += [(each, dict(each)) for each in (layer._parameters, layer._buffers, layer._modules)]

    def unchanged(self) -> list[str]:
        """The names of the tensors that were neither replaced nor written to."""
        state = self._network.state_dict(keep_vars=True)
        versions = self._current_versions()
        names = []
        for name, value in self.tensors.items():
            if state.get(name) is not value or versions.get(name) != self._versions.get(name):
                continue
            # Writing through `.data` does not raise the version.
            if not has_shape(value) or self.equals(name, value):
                names.append(name)
        return names

    def equals(self, name: str, value: Any) -> bool:
        """Whether a value is the one that the network had for an entry."""
        previous = self.values.get(name)
        if previous is None or not has_shape(value) or value.shape != previous.shape:
            return False
        return value.to(previous).equal(previous)

    def restore(self) -> None:
        """Give the network its previous tensors and values. A lazy module that was initialized stays so."""
        for registry, entries in self._registries:
            registry.clear()
            registry.update(entries)
        with torch.no_grad():
            for name, value in self.values.items():
                tensor = self.tensors[name]
                if tensor.shape != value.shape or tensor.dtype != value.dtype:
                    tensor.data = value.to(tensor.device, copy=True)
                elif not tensor.cpu().equal(value):
                    tensor.copy_(value)
        self._versions = self._current_versions()

    def _current_versions(self) -> dict[str, int]:
        """PyTorch's count of the writes to each tensor. Those created in inference mode have none."""
        return {name: self.tensors[name]._version for name in self.values if not self.tensors[name].is_inference()}
