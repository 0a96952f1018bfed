"""Look through the wrappers that a training loop puts around a module, without changing the user's objects."""

import inspect
from collections.abc import Iterator
from contextlib import contextmanager

from torch import nn
from torch.nn.parallel import DistributedDataParallel
from torch.optim.swa_utils import AveragedModel

from supcore.utils.imports import signature


def unwrapped(module: nn.Module) -> nn.Module:
    """Return the module inside any nesting of ``DataParallel``, ``DistributedDataParallel`` and ``torch.compile``."""
    if isinstance(module, nn.DataParallel | DistributedDataParallel):
        return unwrapped(module.module)
    compiled = module._modules.get("_orig_mod")
    return module if compiled is None else unwrapped(compiled)


def forward_parameters(module: nn.Module) -> tuple[list[str], bool]:
    """Return the names of the parameters of ``forward`` after the two images, and whether it accepts any keyword."""
    module = unwrapped(module)
    if type(module).forward is AveragedModel.forward:  # it passes all arguments on
        return forward_parameters(module.get_submodule("module"))
    try:
        parameters = list(signature(module.forward).parameters.values())
    except ValueError:  # compiled code has no signature
        return [], False
    positional = (inspect.Parameter.POSITIONAL_ONLY, inspect.Parameter.POSITIONAL_OR_KEYWORD)
    names = [parameter.name for parameter in parameters if parameter.kind in positional][2:]
    names += [parameter.name for parameter in parameters if parameter.kind == parameter.KEYWORD_ONLY]
    return names, any(parameter.kind == parameter.VAR_KEYWORD for parameter in parameters)


@contextmanager
def on_this_rank(module: nn.Module) -> Iterator[None]:
    """Within the block, ``DistributedDataParallel`` layers inside a module do not communicate with other ranks."""
    layers = []
    for layer in module.modules():
        if isinstance(layer, DistributedDataParallel) and "forward" not in vars(layer):
            layers.append(layer)
    for layer in layers:
        vars(layer)["forward"] = layer.module.__call__  # shadows the method of the class on this instance
    try:
        yield
    finally:
        for layer in layers:
            del vars(layer)["forward"]
