"""Train a network that belongs to the caller: restore its settings afterwards, and its weights after a failure."""

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from copy import deepcopy

import torch
from torch import nn

from supcore.networks import StereoNetwork
from supcore.networks.spec.origin_and_options import origin_of, record_origin
from supcore.utils.runtime.device import forked_random_state


@contextmanager
def borrowed(network: StereoNetwork, seed: int) -> Iterator[None]:
    """Enable training within the block, whatever the caller's modes are, and seed the random number generators.

    Afterwards, the network has its former modes, ``requires_grad`` flags and gradients. If the block raises any
    exception, it also has its former weights.
    """
    modes = {module: module.training for module in network.modules()}
    flags = [(parameter, parameter.requires_grad, parameter.grad) for parameter in network.parameters()]
    random_state = forked_random_state(network.device, seed)
    with random_state, torch.inference_mode(False), torch.enable_grad(), _without_autocast(network.device):
        weights = deepcopy(network.state_dict())
        origin = origin_of(network)
        try:
            network.eval()
            if not any(requires_grad for _, requires_grad, _ in flags):
                network.requires_grad_()  # a class written for inference may have frozen all parameters
            yield
        except BaseException:
            _restore_modes(modes)  # first, because a change of mode may merge or unmerge an adapter
            network.load_state_dict(weights)
            record_origin(network, origin)
            raise
        else:
            _restore_modes(modes)
        finally:
            for parameter, requires_grad, gradient in flags:
                parameter.requires_grad_(requires_grad)
                parameter.grad = gradient


def _restore_modes(modes: Mapping[nn.Module, bool]) -> None:
    """Give each module its mode, parents first. A layer's own ``train()`` may do more than set the flag."""
    for module, was_training in modes.items():
        if module.training != was_training:
            module.train(was_training)
    for module, was_training in modes.items():
        module.training = was_training


@contextmanager
def _without_autocast(device: torch.device) -> Iterator[None]:
    """Suspend the caller's autocast, which keeps its first copy of each weight until its outermost block ends.

    A ``torch.autocast(enabled=False)`` block would itself keep the copies of a network's own autocast alive.
    """
    was_enabled = torch.is_autocast_enabled(device.type)
    was_caching = torch.is_autocast_cache_enabled()
    torch.set_autocast_enabled(device.type, False)
    torch.set_autocast_cache_enabled(False)
    try:
        yield
    finally:
        torch.clear_autocast_cache()
        torch.set_autocast_cache_enabled(was_caching)
        torch.set_autocast_enabled(device.type, was_enabled)
