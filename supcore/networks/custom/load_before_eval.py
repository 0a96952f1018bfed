"""Load weights into a user's module in the same order as a typical test script: build, load, ``eval()``.

Some layers derive values from their weights in ``eval()``: a LoRA layer merges its update, an attention layer caches
its biases, and a block fuses its branches. Weights files contain the state before these changes.
"""

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from functools import partial
from typing import Any

import torch
from torch import Tensor, nn

from supcore.networks.base import StereoNetwork
from supcore.networks.custom.module_network import ModuleNetwork

State = dict[str, Any]


class AuthorsOrder:
    """Tracks the mode that a user's network was built in, and any changes that ``eval()`` made to its weights.

    Args:
        network: the network as its builder returned it.
        options: the options that the network was built with.
    """

    def __init__(self, network: StereoNetwork, options: Mapping[str, Any]) -> None:
        self.options = dict(options)
        self._was_built_for_training = _module(network).training
        self._is_as_built = True
        self._states: tuple[State, State] | None = None  # state dicts before and after `eval()`, if they differ

    def evaluate(self, network: StereoNetwork) -> None:
        """Call ``eval()`` on a network whose weights are loaded, and record any change to the weights."""
        before = _copied_state(network) if has_own_modes(network) else None
        network._foreign.call(network, network.eval)
        self._is_as_built = False
        self._states = None
        if before is not None and not _are_equal(before, network.state_dict()):
            self._states = (before, _copied_state(network))

    @contextmanager
    def as_built(self, network: StereoNetwork) -> Iterator[None]:
        """Put the network back in the mode that it was built in for the block, so that weights can be loaded."""
        if not self._is_as_built and not has_own_modes(network):
            yield
            return
        modes = {} if self._is_as_built else {layer: layer.training for layer in network.modules()}
        if modes and self._was_built_for_training:
            network._foreign.call(network, _module(network).train)
        try:
            yield
        finally:
            self.evaluate(network)
            if modes.get(network):
                network._foreign.call(network, partial(network.train, True))
            for layer, is_training in modes.items():
                layer.training = is_training

    def state_to_save(self, network: StereoNetwork) -> State:
        """Return the state dict that reproduces this network when a new instance loads it and calls ``eval()``."""
        if not has_own_modes(network):
            return network.state_dict()
        if self._states is not None and _are_equal(self._states[1], network.state_dict()):
            # Return the state saved before `eval()`, because `train()` may not undo the changes exactly.
            return self._states[0]
        with self.as_built(network):
            return _copied_state(network)


def _module(network: StereoNetwork) -> nn.Module:
    return network.net if isinstance(network, ModuleNetwork) else network


def has_own_modes(network: StereoNetwork) -> bool:
    """Whether ``train()`` or ``eval()`` of any layer may do more than set a flag."""
    classes = {type(layer) for layer in _module(network).modules()}
    return any(kind.train is not nn.Module.train or kind.eval is not nn.Module.eval for kind in classes)


def _copied_state(network: StereoNetwork) -> State:
    state = network.state_dict()
    return {name: value.to("cpu", copy=True) if isinstance(value, Tensor) else value for name, value in state.items()}


def _are_equal(copied: State, state: State) -> bool:
    if copied.keys() != state.keys():
        return False
    return all(torch.equal(value, state[name].cpu()) for name, value in copied.items() if isinstance(value, Tensor))
