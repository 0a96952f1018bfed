"""Run code that uses ``torch.compile`` in eager mode.

Compiled code needs a C++ compiler, and would be recompiled for every trial size and for each of supcore's
``TorchFunctionMode`` contexts. Forcing eager mode imports PyTorch's compiler, which takes about two seconds, so it is
only done for users' modules.
"""

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress

import torch


@contextmanager
def running_eagerly() -> Iterator[None]:
    """Within the block, ``torch.compile`` has no effect on how code runs. The previous setting is restored afterwards.

    ``torch.compile(module)`` still returns its wrapper, so the names in a state dict do not change.
    """
    with ExitStack() as stack:
        # set_stance raises inside a compiled function. The caller is then deliberately compiling the network.
        with suppress(RuntimeError):
            stack.enter_context(torch.compiler.set_stance("force_eager"))
        yield
