"""Temporarily switch networks to evaluation mode."""

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from typing import Any, cast

from torch import nn


@contextmanager
def evaluation_mode(*networks: nn.Module) -> Iterator[None]:
    """Put networks in evaluation mode within the block, and restore the mode of every submodule afterwards.

    Modes are saved per submodule because they can differ: batch norms are often frozen during training.
    """
    modes: dict[nn.Module, bool] = {}
    for network in networks:
        modes |= {module: module.training for module in network.modules()}
    if not any(modes.values()):  # switching modes would cost 10 % of a step for the smallest networks
        yield
        return
    with ExitStack() as stack:
        for module in modes:
            if hasattr(type(module), "_around_evaluation"):  # the wrapper of a module that its user keeps training
                stack.enter_context(cast(Any, module)._around_evaluation())
        try:
            for network in networks:
                network.eval()
            yield
        finally:
            for network in networks:
                network.train(modes[network])  # a subclass may override train() with side effects
            for module, was_training in modes.items():
                module.training = was_training
