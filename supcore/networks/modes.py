"""Use networks in evaluation mode, and leave each of their modules in the mode that it had."""

from collections.abc import Iterator
from contextlib import contextmanager

from torch import nn


@contextmanager
def evaluation_mode(*networks: nn.Module) -> Iterator[None]:
    """Within the block, the networks are in evaluation mode.

    A network's own mode does not tell those of its parts: batch norms are often frozen during a training.
    """
    modes: dict[nn.Module, bool] = {}
    for network in networks:
        modes |= {module: module.training for module in network.modules()}
    if not any(modes.values()):  # switching would take a tenth of a step of the smallest networks
        yield
        return
    try:
        for network in networks:
            network.eval()
        yield
    finally:
        for network in networks:
            network.train(modes[network])  # which a class may have overridden to do more
        for module, was_training in modes.items():
            module.training = was_training
