"""Give a user's module its weights in the order of its authors' script: build, load, ``eval()``.

Some layers compute from their weights in ``eval()``: a LoRA layer merges its update, an attention layer caches its
biases, and a block fuses its branches. Files of weights have the state before that.
"""

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from functools import partial
from typing import Any

import torch
from torch import Tensor, nn

from supcore.networks.base import StereoNetwork
from supcore.networks.own.module_network import ModuleNetwork

State = dict[str, Any]


class AuthorsOrder:
    """Knows how a user's network was built, and what its ``eval()`` has done since.

    Args:
        network: as its builder has left it.
        options: that it was built with.
    """

    def __init__(self, network: StereoNetwork, options: Mapping[str, Any]) -> None:
        self.options = dict(options)
        self._was_built_for_training = _module(network).training
        self._is_as_built = True
        self._states: tuple[State, State] | None = None  # before and after `eval()`, if that has changed weights

    def evaluate(self, network: StereoNetwork) -> None:
        """Call ``eval()`` on a network that has its weights."""
        before = _copied_state(network) if _has_own_modes(network) else None
        network._foreign.call(network, network.eval)
        self._is_as_built = False
        self._states = None
        if before is not None and not _are_equal(before, network.state_dict()):
            self._states = (before, _copied_state(network))

    @contextmanager
    def as_built(self, network: StereoNetwork) -> Iterator[None]:
        """Within the block, the network is in the mode that its builder has left it in, and can take weights."""
        if not self._is_as_built and not _has_own_modes(network):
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
        """The state dict that gives today's network again, if a new one loads it and then calls ``eval()``."""
        if not _has_own_modes(network):
            return network.state_dict()
        if self._states is not None and _are_equal(self._states[1], network.state_dict()):
            return self._states[0]  # exact, even if `train()` cannot undo what `eval()` has done
        with self.as_built(network):
            return _copied_state(network)


def _module(network: StereoNetwork) -> nn.Module:
    return network.net if isinstance(network, ModuleNetwork) else network


def _has_own_modes(network: StereoNetwork) -> bool:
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
